import { GroupKey } from "./bls.js";
import { copy, equal, hex, integer, join, Reader, unhex, whole } from "./bytes.js";
import { type Claim, readClaim, type ReadClaim } from "./claim.js";
import { malformed, ProofError } from "./error.js";
import { content, HISTORY_FIELD, path, RECORD_FIELD, tag, tagged } from "./trees.js";

/** A beacon's key, for all shards and epochs of its network. */
export interface BeaconPin {
  /** The network's id: 64 hexadecimal digits. */
  network: string;
  /** 192 hexadecimal digits. */
  groupKey: string;
}

/** The key of a chain that no beacon speaks for. */
export interface ChainPin {
  /** The chain's id: 64 hexadecimal digits. */
  chain: string;
  shard: number;
  /** The first epoch that the key speaks for. */
  epoch: number | bigint;
  /** 192 hexadecimal digits. */
  groupKey: string;
}

/** What a reader must know and takes from somebody it trusts. `quorate genesis show --pin` prints it. */
export type Pin = BeaconPin | ChainPin;

/** Which kind a pin is of. */
export function isBeacon(pin: Pin): pin is BeaconPin {
  if (!pin?.groupKey) throw new TypeError("a pin must be what `quorate genesis show --pin` prints, parsed");
  return "network" in pin;
}

/** Where and when a claim holds. */
export interface Place {
  chain: string;
  shard: number;
  epoch: bigint;
  height: bigint;
  /** Milliseconds since the Unix epoch: a median of what validators said. */
  time: bigint;
  /** The hash of the header at that height. */
  hash: string;
  /** The height that the committee signed: this one, or a later one that proves it. */
  newest: bigint;
}

/** What a file proves. Compare it with what was asked for: a proof about another account is a good proof, too. */
export type Proved = Place & Claim;

interface Head {
  chain: Uint8Array;
  shard: number;
  epoch: bigint;
  height: bigint;
  time: bigint;
}

/** What signatures are for: all of a header in 94 bytes. */
function hashOf({ chain, shard, epoch, height, time }: Head, root: Uint8Array): Uint8Array {
  return tagged("header", integer(2, 2), chain, integer(shard, 4), integer(epoch, 8), integer(height, 8),
    integer(time, 8), root);
}

function signingBytes(hash: Uint8Array): Uint8Array {
  return join(tag("finality"), hash);
}

const SHARDS_MAX = 256;

/** What a beacon signed: that a shard has this key. */
interface Vouched {
  /** All of it as it stands in the file. */
  bytes: Uint8Array;
  shard: number;
  epoch: bigint;
  first: bigint;
  key: Uint8Array;
  signature: Uint8Array;
  /** What the beacon of a network must have signed. */
  hash: (network: Uint8Array) => Uint8Array;
}

function chainOf(network: Uint8Array, shard: number): Uint8Array {
  return tagged("shrd-chn", network, integer(shard, 4));
}

function readVouched(reader: Reader): Vouched {
  const start = reader.at;
  const beacon = { epoch: reader.big(8), height: reader.big(8), time: reader.big(8) };
  const above = reader.hashes(3);
  const signature = reader.take(48);
  const record = reader.big(8);
  const origin = reader.hash();
  const shards = reader.small(4);
  if (shards > SHARDS_MAX) malformed("too many shards");
  const from = reader.at;
  const [shard, epoch] = [reader.small(4), reader.big(8)];
  reader.hash();
  const key = reader.take(96);
  reader.take(2);
  const first = reader.big(8);
  const entry = reader.since(from);
  const rootOf = path(reader, BigInt(shard) - 1n, BigInt(shards));
  const hash = (network: Uint8Array) => {
    const named = tagged("ep-rec", integer(1, 2), network, integer(record, 8), integer(shards, 4), rootOf(entry), origin);
    const head = { chain: chainOf(network, 0), shard: 0, ...beacon };
    return hashOf(head, content(RECORD_FIELD, named, above));
  };
  return { bytes: reader.since(start), shard, epoch, first, key, signature, hash };
}

/** An older head, and what the newest one must contain to prove it. */
interface Past {
  epoch: bigint;
  height: bigint;
  time: bigint;
  newestContent: (hash: Uint8Array) => Uint8Array;
}

function readPast(reader: Reader, newest: bigint): Past {
  const past = { height: reader.big(8), epoch: reader.big(8), time: reader.big(8) };
  const rootOf = path(reader, past.height, newest);
  const above = reader.hashes(3);
  const newestContent = (hash: Uint8Array) => {
    const root = tagged("mmr-root", integer(newest, 8), rootOf(hash));
    return content(HISTORY_FIELD, root, above);
  };
  return { ...past, newestContent };
}

interface File {
  /** What the file says of the key that signed it. */
  source: Vouched | { shard: number; epoch: bigint };
  height: bigint;
  time: bigint;
  signature: Uint8Array;
  past: Past | undefined;
  claim: ReadClaim;
}

export function readFile(bytes: Uint8Array): File {
  if (bytes[0] === 0x7b) malformed("this is JSON, and no .proof file");
  const reader = new Reader(bytes);
  const version = reader.small(2);
  if (version !== 3 && version !== 4) malformed(`a file of version ${version}: this package reads 3 and 4`);
  const kind = reader.small(1);
  const source = kind === 1 ? { shard: reader.small(4), epoch: reader.big(8) }
    : kind === 2 ? readVouched(reader)
    : malformed("a key from an unknown source");
  const [height, time, signature] = [reader.big(8), reader.big(8), reader.take(48)];
  const past = reader.flag() ? readPast(reader, height) : undefined;
  const claim = readClaim(reader, version);
  reader.finish();
  return { source, height, time, signature, past, claim };
}

/** Whose signature is looked for, and what it may speak for. */
interface Committee {
  key: GroupKey;
  chain: Uint8Array;
  shard: number;
  epoch: bigint;
  /** Whether later committees sign with the same key. */
  stays: boolean;
  /** The lowest height that it certifies. */
  first: bigint;
}

/** Verifies `.proof` files under one pinned key. It keeps no state but what it verified last, and needs no network. */
export class LightClient {
  readonly #beacon: { key: GroupKey; network: Uint8Array } | undefined;
  /** The pinned one; under a beacon's key the one that it vouched for last. */
  #committee: Committee | undefined;
  #vouched: Uint8Array | undefined;

  private constructor(pin: Pin) {
    const ofBeacon = isBeacon(pin);
    const key = new GroupKey(unhex(pin.groupKey, 96, "groupKey"));
    if (ofBeacon) {
      this.#beacon = { key, network: unhex(pin.network, 32, "network") };
    } else {
      const [chain, epoch] = [unhex(pin.chain, 32, "chain"), whole(pin.epoch, 64, "epoch")];
      this.#committee = { key, chain, shard: Number(whole(pin.shard, 32, "shard")), epoch, stays: true, first: 0n };
    }
  }

  /** Trusts a beacon's key, and with it all committees of its network. */
  static beacon(pin: BeaconPin): LightClient {
    if (!isBeacon(pin)) throw new TypeError("this pin is of one chain");
    return new LightClient(pin);
  }

  /** Trusts the key of one chain. */
  static chain(pin: ChainPin): LightClient {
    if (isBeacon(pin)) throw new TypeError("this pin is of a beacon");
    return new LightClient(pin);
  }

  /** Trusts whichever key `quorate genesis show --pin` printed. */
  static of(pin: Pin): LightClient {
    return new LightClient(pin);
  }

  /**
   * Checks a whole `.proof` file and says what it proves.
   * @throws {ProofError} if it proves nothing.
   */
  verify(bytes: Uint8Array | ArrayBuffer): Proved {
    // A copy, for a part of it is remembered.
    const file = readFile(copy(bytes));
    const { key, chain, shard, epoch, stays, first } = this.#committeeOf(file);
    const { source, height, time, past, claim } = file;
    // Hashes are computed from the claim upwards, and the signature is for what comes out.
    const newest = { chain, shard: source.shard, epoch: source.epoch, height, time };
    const about = past ? { ...newest, height: past.height, epoch: past.epoch, time: past.time } : newest;
    const hash = hashOf(about, claim.content());
    const signed = past ? hashOf(newest, past.newestContent(hash)) : hash;
    if (source.shard !== shard) throw new ProofError("wrong-shard", `of shard ${source.shard}, the key is for ${shard}`);
    if (source.epoch !== epoch && !(stays && source.epoch > epoch)) {
      throw new ProofError("wrong-epoch", `of epoch ${source.epoch}, the key is for ${epoch}`);
    }
    if (height < first) throw new ProofError("before-term", `height ${height} under a key whose term begins at ${first}`);
    if (!key.signed(signingBytes(signed), file.signature, "signature", "the committee")) {
      throw new ProofError("not-signed", "the committee did not sign this: it is forged or damaged, or the pin is of another chain");
    }
    // Else the key of a term that has ended could speak for later ones.
    if (about.epoch > source.epoch) throw new ProofError("wrong-epoch", `of epoch ${about.epoch}, the key is for ${source.epoch}`);
    return { ...about, chain: hex(chain), hash: hex(hash), newest: height, ...claim.claim };
  }

  #committeeOf({ source }: File): Committee {
    if (!this.#beacon) {
      if ("key" in source) throw new ProofError("needs-beacon", "the file starts from a beacon's key: pin that");
      return this.#committee as Committee;
    }
    if (!("key" in source)) {
      throw new ProofError("no-record", "the file starts from a committee's own key: fetch it with beacon");
    }
    if (this.#committee && this.#vouched && equal(this.#vouched, source.bytes)) return this.#committee;
    const { key, network } = this.#beacon;
    const message = signingBytes(source.hash(network));
    if (!key.signed(message, source.signature, "beacon-signature", "the beacon")) {
      throw new ProofError("not-signed-by-beacon", "the beacon does not vouch for the committee's key");
    }
    const { shard, epoch, first } = source;
    const chain = chainOf(network, shard);
    this.#committee = { key: new GroupKey(source.key), chain, shard, epoch, stays: false, first };
    this.#vouched = source.bytes;
    return this.#committee;
  }
}
