import { blake3 } from "@noble/hashes/blake3.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { equal, integer, join, type Reader } from "./bytes.js";
import { malformed, ProofError } from "./error.js";

/** Every hash and every signature begins with eight bytes that say what it is for. */
export function tag(name: string, length = 8): Uint8Array {
  const bytes = new Uint8Array(length);
  bytes.set(new TextEncoder().encode(name));
  return bytes;
}

export function tagged(name: string, ...parts: Uint8Array[]): Uint8Array {
  return sha256(join(tag(name), ...parts));
}

/** A leaf of a list's tree, as RFC 6962 has it. */
export function leaf(bytes: Uint8Array): Uint8Array {
  return sha256(join(Uint8Array.of(0), bytes));
}

function node(left: Uint8Array, right: Uint8Array): Uint8Array {
  return sha256(join(Uint8Array.of(1), left, right));
}

/** The root above `hash`: bit i of `sides` is set if sibling i stands on the left. */
export function climb(hash: Uint8Array, sides: bigint, siblings: Uint8Array[]): Uint8Array {
  return siblings.reduce((below, sibling, step) =>
    (sides >> BigInt(step)) & 1n ? node(sibling, below) : node(below, sibling), hash);
}

/** Reads the siblings of leaf `index` of a list of `size`. Gives the root that follows from an entry in that place. */
export function path(reader: Reader, index: bigint, size: bigint): (entry: Uint8Array) => Uint8Array {
  if (index < 0n || index >= size) malformed("no such position in the list");
  const siblings: Uint8Array[] = [];
  let sides = 0n;
  for (let last = size - 1n; last > 0n; index >>= 1n, last >>= 1n) {
    // Below the last leaf, levels without a sibling are left out.
    if (!(index & 1n) && index >= last) continue;
    sides |= (index & 1n) << BigInt(siblings.length);
    siblings.push(reader.hash());
  }
  return (entry) => climb(leaf(entry), sides, siblings);
}

/** Parts of a header that can be proved by themselves, by their place among its eight. */
export const STATE_FIELD = 0n;
export const RECEIPTS_FIELD = 1n;
export const HISTORY_FIELD = 3n;
export const RECORD_FIELD = 5n;

/** What a header's head says of all its parts, from one of them. */
export function content(field: bigint, value: Uint8Array, siblings: Uint8Array[]): Uint8Array {
  return climb(leaf(value), field, siblings);
}

/** Most siblings on a path in the state. */
export const STATE_DEPTH = 256;

function keyed(name: string, left: Uint8Array, right: Uint8Array): Uint8Array {
  return blake3(join(left, right), { key: tag(name, 32) });
}

/** Where something stands in the state. */
export function place(kind: number, id: Uint8Array): Uint8Array {
  return blake3(join(tag("st-key"), Uint8Array.of(kind), id));
}

export function accountId(owner: Uint8Array, sub: number): Uint8Array {
  return blake3(join(tag("acct-id"), owner, integer(sub, 4)));
}

function bit(hash: Uint8Array, depth: number): number {
  return ((hash[depth >> 3] ?? 0) >> (7 - (depth & 7))) & 1;
}

function stateRoot(at: Uint8Array, end: Uint8Array, siblings: Uint8Array[]): Uint8Array {
  return siblings.reduceRight((below, sibling, depth) =>
    bit(at, depth) ? keyed("st-node", sibling, below) : keyed("st-node", below, sibling), end);
}

/** The root of the state in which `value` stands there. */
export function present(at: Uint8Array, value: Uint8Array, siblings: Uint8Array[]): Uint8Array {
  const hashed = blake3(join(tag("st-value"), value));
  return stateRoot(at, keyed("st-leaf", at, hashed), siblings);
}

/** The root of the state in which nothing stands there, but `other` at the end of the path, if anything does. */
export function absent(at: Uint8Array, other: [Uint8Array, Uint8Array] | undefined, siblings: Uint8Array[]): Uint8Array {
  if (!other) return stateRoot(at, new Uint8Array(32), siblings);
  const [stands] = other;
  if (equal(stands, at)) throw new ProofError("state", "the proof shows that it is there");
  if (siblings.some((_, depth) => bit(stands, depth) !== bit(at, depth))) {
    throw new ProofError("state", "the proof's leaf is not on the path");
  }
  return stateRoot(at, keyed("st-leaf", ...other), siblings);
}
