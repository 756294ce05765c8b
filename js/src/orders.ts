import { ed25519 } from "@noble/curves/ed25519.js";
import { blake3 } from "@noble/hashes/blake3.js";
import { scryptAsync } from "@noble/hashes/scrypt.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { equal, hex, integer, join, unhex, whole } from "./bytes.js";
import { payeeText } from "./checksum.js";
import { accountId, tag } from "./trees.js";

/** Permission for a venue to trade for an account. Ids are 64 hexadecimal digits. */
export interface Order {
  chain: string;
  shard: number;
  /** The only venue that may fill it. */
  venue: string;
  instrument: number;
  side: "buy" | "sell";
  /** Most lots, over all fills. */
  lots: number | bigint;
  /** The worst price, in 1e-8 of the quote asset for a unit of the underlying. */
  limitPrice: number | bigint;
  /** The highest fee, in millionths of the value traded. */
  feeCapPpm: number;
  /** Whether fills may only make a position smaller. */
  reduceOnly?: boolean;
  /** The last millisecond of the chain's time at which it is good. */
  expires: number | bigint;
  /** Counts an account's orders up, so that all before one can be cancelled. */
  nonce: number | bigint;
}

/** An order to the market itself: no order with a lower nonce is filled at the venue any more, once the unbonding rounds are over. */
export interface Cancel {
  chain: string;
  shard: number;
  venue: string;
  belowNonce: number | bigint;
  /** One of the account's independent sequences; 0 if absent. */
  lane?: number;
  /** The lane's next number. */
  sequence: number | bigint;
  /** The last round at which it may be ordered. */
  validUntilRound: number | bigint;
}

/** What was signed: its id in hexadecimal, and the bytes to send. */
export interface Signed {
  id: string;
  bytes: Uint8Array;
}

/** An owner's key, and one of its accounts. */
export class Signer {
  readonly #seed: Uint8Array;
  /** The public key, in hexadecimal. */
  readonly owner: string;
  /** The account, in hexadecimal. */
  readonly account: string;
  /** The account with a checksum, for whoever pays to it. */
  readonly payee: string;

  /** The key of 32 secret bytes, and the account with this number among the owner's. */
  constructor(seed: Uint8Array, sub = 0) {
    if (!ArrayBuffer.isView(seed) || seed.length !== 32) throw new TypeError("a secret key is a Uint8Array of 32 bytes");
    // An empty field of a form would pass for 0.
    if (!Number.isInteger(sub) || sub < 0 || sub >= 2 ** 32) throw new RangeError("sub must be a whole number below 2^32");
    this.#seed = Uint8Array.from(seed);
    const owner = ed25519.getPublicKey(seed);
    this.owner = hex(owner);
    this.account = hex(accountId(owner, sub));
    this.payee = payeeText(owner, sub);
  }

  /** Opens a key store that `quorate keys new` wrote: its text. */
  static async open(keystore: string, passphrase: string, sub = 0): Promise<Signer> {
    if (typeof keystore !== "string" || !keystore.trimStart().startsWith("{")) throw new TypeError("keystore must be the text in the file");
    if (typeof passphrase !== "string") throw new TypeError("passphrase must be a string");
    const { crypto: { kdf, cipher, checksum } = {}, sealing } = JSON.parse(keystore.trimStart());
    const known = kdf?.function === "scrypt" && cipher?.function === "aes-128-ctr" && checksum?.function === "sha256";
    if (!known || sealing) throw new TypeError("this is no key store of a wallet");
    const text = passphrase.normalize("NFKD").replace(/[\0-\x1f\x7f-\x9f]/g, "");
    const { n, r, p, dklen, salt } = kdf.params;
    const derived = await scryptAsync(text, unhex(salt, 32, "salt"), { N: n, r, p, dkLen: dklen, maxmem: 2 ** 31 });
    const message = unhex(cipher.message, 32, "message");
    if (!equal(sha256(join(derived.subarray(16), message)), unhex(checksum.message, 32, "checksum"))) {
      throw new TypeError("the passphrase is wrong");
    }
    const key = await crypto.subtle.importKey("raw", derived.slice(0, 16), "AES-CTR", false, ["decrypt"]);
    const counter = Uint8Array.from(unhex(cipher.params.iv, 16, "iv"));
    const seed = await crypto.subtle.decrypt({ name: "AES-CTR", counter, length: 128 }, key, Uint8Array.from(message));
    return new Signer(new Uint8Array(seed), sub);
  }

  /** Signs an order: bytes for the venue. */
  order(order: Order): Signed {
    only(order, "chain shard venue instrument side lots limitPrice feeCapPpm reduceOnly expires nonce");
    const { reduceOnly = false } = order;
    if (typeof reduceOnly !== "boolean") throw new TypeError("reduceOnly must be true or false");
    if (order.side !== "buy" && order.side !== "sell") throw new TypeError("side must be buy or sell");
    // The chain reads it with a sign, and would sell at any price.
    whole(order.limitPrice, 63, "limitPrice");
    const content = join(
      number(2, 2, "version"), unhex(order.chain, 32, "chain"), number(order.shard, 4, "shard"),
      unhex(this.account, 32, "account"), unhex(order.venue, 32, "venue"), number(order.instrument, 4, "instrument"),
      flag(order.side === "buy"), number(order.lots, 8, "lots"), number(order.limitPrice, 8, "limitPrice"),
      number(order.feeCapPpm, 4, "feeCapPpm"), flag(reduceOnly), number(order.expires, 8, "expires"),
      number(order.nonce, 8, "nonce"),
    );
    const id = blake3(join(tag("order-id"), content));
    return { id: hex(id), bytes: join(content, this.#sign("ord-sig", id)) };
  }

  /** Signs a cancel: an operation for any validator, like those of `quorate margin`. */
  cancel(cancel: Cancel): Signed {
    only(cancel, "chain shard venue belowNonce lane sequence validUntilRound");
    const one = number(1, 4, "count");
    const content = join(
      number(1, 2, "version"), unhex(cancel.chain, 32, "chain"), number(cancel.shard, 4, "shard"),
      one, unhex(this.account, 32, "account"), number(cancel.lane ?? 0, 2, "lane"), number(cancel.sequence, 8, "sequence"),
      number(0, 4, "dependencies"), number(cancel.validUntilRound, 8, "validUntilRound"), number(0, 16, "fee"),
      number(28, 1, "kind"), unhex(cancel.venue, 32, "venue"), number(cancel.belowNonce, 8, "belowNonce"),
    );
    const id = blake3(join(tag("stl-op"), content));
    return { id: hex(id), bytes: join(content, one, this.#sign("stl-sig", id)) };
  }

  #sign(purpose: string, id: Uint8Array): Uint8Array {
    return ed25519.sign(join(tag(purpose), id), this.#seed);
  }
}

function flag(value: boolean): Uint8Array {
  return Uint8Array.of(value ? 1 : 0);
}

function number(value: number | bigint, length: number, what: string): Uint8Array {
  return integer(whole(value, 8 * length, what), length);
}

/** Refuses other fields than these: a misspelt one would be signed as if it were not there. */
function only(fields: object, names: string): void {
  const other = Object.keys(fields).find((name) => !names.split(" ").includes(name));
  if (other !== undefined) throw new TypeError(`${other} is none of these fields: ${names}`);
}
