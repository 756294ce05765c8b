// What the contract `QuorateLight` takes besides a file: the coordinates that files leave out, and all of it encoded.

import { bls12_381 } from "@noble/curves/bls12-381.js";
import { parse } from "./bls.js";
import { copy, hex, integer, join, unhex, whole } from "./bytes.js";
import { isBeacon, type Pin, readFile } from "./client.js";
import type { ErrorCode } from "./error.js";

const { G1, G2 } = bls12_381;

export type Hex = `0x${string}`;

/** A coordinate in two words, the higher one first. */
export type Halves = [high: bigint, low: bigint];

/** The y of the points in a file, which has only their x. */
export interface EvmPoints {
  signature: Halves;
  /** Of the beacon's signature, and of the key that it vouches for: zeros in files without them. */
  beacon: Halves;
  key: [...Halves, ...Halves];
}

/** What the calls of each function begin with. */
const SELECTORS = {
  finality: "09f0b9d1",
  account: "dc5f4210",
  noAccount: "b35e97c3",
  asset: "d59e1ff3",
  receipt: "180246d7",
  entry: "bcd83cd9",
  learn: "b1add38d",
} as const;

export type EvmFunction = keyof typeof SELECTORS;

/** A call of the contract. Libraries take `functionName` and `args`; a contract of your own, which asks that one, takes `args`. */
export interface EvmCall {
  functionName: EvmFunction;
  args: [proof: Hex, points: EvmPoints];
  /** All of it encoded: the data of a transaction. */
  data: Hex;
}

/** Whose key a contract pins. */
export interface EvmPin {
  isBeacon: boolean;
  chain: Hex;
  shard: number;
  epoch: bigint;
  /** x and y. */
  groupKey: bigint[];
}

function halves(coordinate: bigint): Halves {
  return [coordinate >> 256n, BigInt.asUintN(256, coordinate)];
}

function signatureY(bytes: Uint8Array, code: ErrorCode): Halves {
  const point = parse((bytes) => G1.Point.fromBytes(bytes), bytes, code, "a signature");
  return halves(point.toAffine().y);
}

function keyOf(bytes: Uint8Array): Record<"x" | "y", [...Halves, ...Halves]> {
  const { x, y } = parse((bytes) => G2.Point.fromBytes(bytes), bytes, "group-key", "a key").toAffine();
  return { x: [...halves(x.c0), ...halves(x.c1)], y: [...halves(y.c0), ...halves(y.c1)] };
}

function words(...numbers: (bigint | number | boolean)[]): string {
  return numbers.map((number) => BigInt(number).toString(16).padStart(64, "0")).join("");
}

/**
 * The call that proves in the EVM what a `.proof` file claims. With `"learn"` the one that makes a contract under a beacon's key remember
 * the shard's, so that later calls cost less. This finds the points and verifies nothing: the contract does.
 * @throws {ProofError} if the bytes are no such file, or one of its points is none.
 */
export function evmCall(bytes: Uint8Array | ArrayBuffer, functionName?: "learn"): EvmCall {
  if (functionName !== undefined && functionName !== "learn") throw new TypeError('the file says which function is called, unless that is "learn"');
  const file = copy(bytes);
  const { source, signature, claim } = readFile(file);
  const beacon = "key" in source ? source : undefined;
  const points: EvmPoints = {
    signature: signatureY(signature, "signature"),
    beacon: beacon ? signatureY(beacon.signature, "beacon-signature") : [0n, 0n],
    key: beacon ? keyOf(beacon.key).y : [0n, 0n, 0n, 0n],
  };
  const kind = claim.claim.kind;
  const name = functionName ?? (kind === "no-account" ? "noAccount" : kind);
  const proof = hex(renewed(file, claim.value));
  const length = proof.length / 2;
  const data = words(9 * 32, ...points.signature, ...points.beacon, ...points.key, length) +
    proof.padEnd(64 * Math.ceil(length / 32), "0");
  return { functionName: name, args: [`0x${proof}`, points], data: `0x${SELECTORS[name]}${data}` };
}

/** A file as version 4 has it, which is the one that the contract reads: there the value has its length in front. */
function renewed(file: Uint8Array, value: Uint8Array | undefined): Uint8Array {
  if (file[0] === 4) return file;
  const end = value ? value.byteOffset - file.byteOffset : file.length;
  const length = value ? integer(value.length, 4) : new Uint8Array();
  return join(integer(4, 2), file.subarray(2, end), length, file.subarray(end));
}

/** What the contract's constructor takes, from what `quorate genesis show --pin` prints; `data` goes behind the contract's code. */
export function evmPin(pin: Pin): { args: [EvmPin]; data: Hex } {
  const ofBeacon = isBeacon(pin);
  const chain = hex(unhex(ofBeacon ? pin.network : pin.chain, 32, ofBeacon ? "network" : "chain"));
  const [shard, epoch] = ofBeacon ? [0, 0n] : [Number(whole(pin.shard, 32, "shard")), whole(pin.epoch, 64, "epoch")];
  const { x, y } = keyOf(unhex(pin.groupKey, 96, "groupKey"));
  const groupKey = [...x, ...y];
  const data = words(ofBeacon, BigInt(`0x${chain}`), shard, epoch, ...groupKey);
  return { args: [{ isBeacon: ofBeacon, chain: `0x${chain}`, shard, epoch, groupKey }], data: `0x${data}` };
}
