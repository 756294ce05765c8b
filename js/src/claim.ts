import { hex, Reader } from "./bytes.js";
import { malformed } from "./error.js";
import { type Outcome, readReceipt } from "./receipt.js";
import { absent, accountId, climb, content, leaf, place, present, RECEIPTS_FIELD, STATE_DEPTH, STATE_FIELD } from "./trees.js";

/** Balances by the number of the asset, in atoms. An asset of which there is nothing is left out. */
export type Balances = Map<number, bigint>;

/** That the height is final. */
export interface Finality {
  kind: "finality";
}

/** What an account has after the height. */
export interface Account {
  kind: "account";
  id: string;
  /** The Ed25519 key that signs for it. */
  owner: string;
  /** Number of the account among its owner's. */
  sub: number;
  /** Next sequence number of each lane that was ever used. */
  lanes: Map<number, bigint>;
  /** What the owner can spend. */
  free: Balances;
  /** What waits for the outcome of transactions on other shards. */
  held: Balances;
  /** How many holds there were so far. */
  locks: bigint;
}

/** That there is no such account after the height. On the chain of a market this says nothing: accounts stand elsewhere there. */
export interface NoAccount {
  kind: "no-account";
  id: string;
}

/** An asset's totals after the height, in atoms. */
export interface Asset {
  kind: "asset";
  id: number;
  /** How many digits of an amount stand behind the point. */
  decimals: number;
  supply: bigint;
  fees: bigint;
}

/** What became of a transaction at the height. */
export type Receipt = { kind: "receipt"; transaction: string } & Outcome;

/** What a market keeps under a key after the height: bytes, in hexadecimal. */
export interface Entry {
  kind: "entry";
  key: string;
  value: string;
}

export type Claim = Finality | Account | NoAccount | Asset | Receipt | Entry;

/** A claim, and what a header must contain for it to hold. */
export interface ReadClaim {
  claim: Claim;
  /** The bytes of an account, an asset or a receipt as they stand in the file. */
  value?: Uint8Array;
  content: () => Uint8Array;
}

const LANES_MAX = 64;
const ASSETS_MAX = 256;
const MERKLE_DEPTH = 64;
/** Lengths of the keys of a market's entries, from the first kind on. */
const ENTRY_KEYS = [1, 1, 5, 5, 5, 33, 5, 33, 69, 33, 33, 1, 65, 33];
const FIRST_ENTRY = 16;

export function readClaim(reader: Reader, version: number): ReadClaim {
  /** A value and its bytes: from version 4 on they have their length in front. */
  function value<T>(read: (reader: Reader) => T): [T, Uint8Array] {
    const inner = version > 3 ? reader.sized() : reader;
    const start = inner.at;
    const found = read(inner);
    if (version > 3) inner.finish();
    return [found, inner.since(start)];
  }
  /** The state's root, once its siblings are read and those above it. */
  function inState(root: (siblings: Uint8Array[]) => Uint8Array): () => Uint8Array {
    const siblings = reader.list(STATE_DEPTH, () => reader.hash());
    const above = reader.hashes(3);
    return () => content(STATE_FIELD, root(siblings), above);
  }

  switch (reader.small(1)) {
    case 1: {
      const named = reader.hash();
      return { claim: { kind: "finality" }, content: () => named };
    }
    case 2: {
      const [account, bytes] = value(readAccount);
      const id = accountId(account.owner, account.sub);
      const claim: Account = { kind: "account", id: hex(id), ...account, owner: hex(account.owner) };
      return { claim, value: bytes, content: inState((siblings) => present(place(1, id), bytes, siblings)) };
    }
    case 3: {
      const id = reader.hash();
      const other: [Uint8Array, Uint8Array] | undefined = reader.flag() ? [reader.hash(), reader.hash()] : undefined;
      const claim: NoAccount = { kind: "no-account", id: hex(id) };
      return { claim, content: inState((siblings) => absent(place(1, id), other, siblings)) };
    }
    case 4: {
      const id = reader.take(4);
      const [asset, bytes] = value((reader) =>
        ({ decimals: reader.small(1), supply: reader.big(16), fees: reader.big(16) }));
      const claim: Asset = { kind: "asset", id: new Reader(id).small(4), ...asset };
      return { claim, value: bytes, content: inState((siblings) => present(place(2, id), bytes, siblings)) };
    }
    case 5: {
      const [receipt, bytes] = value(readReceipt);
      const path = reader.list(MERKLE_DEPTH, () => reader.hash());
      const sides = reader.big(8);
      if (sides >> BigInt(path.length)) malformed("a path that is not canonical");
      const above = reader.hashes(3);
      const root = () => climb(leaf(bytes), sides, path);
      return { claim: { kind: "receipt", ...receipt }, value: bytes, content: () => content(RECEIPTS_FIELD, root(), above) };
    }
    case 6: {
      if (version < 4) malformed("a claim of an unknown kind");
      const key = reader.sized().bytes;
      const kind = key[0] ?? 0;
      if (key.length !== ENTRY_KEYS[kind - FIRST_ENTRY]) malformed("a key of an unknown kind");
      const bytes = reader.sized().bytes;
      const claim: Entry = { kind: "entry", key: hex(key), value: hex(bytes) };
      return { claim, content: inState((siblings) => present(place(kind, key.subarray(1)), bytes, siblings)) };
    }
    default:
      return malformed("a claim of an unknown kind");
  }
}

function strange(): never {
  malformed("an account that is not canonical");
}

/**
 * Numbers that rise, each with amounts that are not all zero: one account has one encoding. Amounts are four times as wide. Gives the last
 * number.
 */
function rising(reader: Reader, count: number, width: number, last: number, ...into: Balances[]): number {
  while (count-- > 0) {
    const number = reader.small(width);
    const found = into.filter((of) => {
      const amount = reader.big(4 * width);
      return amount && of.set(number, amount);
    });
    if (number <= last || !found.length) strange();
    last = number;
  }
  return last;
}

function readAccount(reader: Reader) {
  const version = reader.small(2);
  const lanes: Balances = new Map();
  const free: Balances = new Map();
  const held: Balances = new Map();
  let [owner, sub, locks] = [reader.bytes, 0, 0n];
  if (version === 3) {
    let blocks = reader.small(2);
    sub = reader.small(4);
    locks = reader.big(8);
    const first = reader.big(8);
    if (first) lanes.set(0, first);
    owner = reader.hash();
    let last = -1;
    // How many lanes the block before has. They come behind all balances, and only their last block may have room for more.
    let before = 0;
    while (blocks-- > 0) {
      const block = new Reader(reader.take(64));
      const size = block.bytes[60]!;
      if (before && (before < 6 || !size)) strange();
      last = size ? rising(block, size, 2, before && last, lanes) : rising(block, 1, 4, last, free, held);
      before = size;
      const left = 60 - block.at;
      if (block.big(4 + left) !== BigInt(size) << BigInt(8 * left)) strange();
    }
    if (!locks && held.size) strange();
  } else if (version === 1 || version === 2) {
    owner = reader.hash();
    sub = reader.small(4);
    rising(reader, reader.small(4), 2, -1, lanes);
    rising(reader, reader.small(4), 4, -1, free);
    if (version === 2) {
      rising(reader, reader.small(4), 4, -1, held);
      locks = reader.big(8);
      if (!locks) strange();
    }
  } else {
    malformed("an account of an unknown kind");
  }
  if (lanes.size > LANES_MAX || free.size > ASSETS_MAX || held.size > ASSETS_MAX) strange();
  return { owner, sub, lanes, free, held, locks };
}
