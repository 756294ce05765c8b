import { bytesToNumberLE, numberToBytesLE } from "@noble/curves/utils.js";
import { bytesToHex, concatBytes, hexToBytes } from "@noble/hashes/utils.js";
import { malformed } from "./error.js";

// What the curves need anyway is in every page already.
export { bytesToHex as hex, concatBytes as join };

/** Exactly `length` bytes of hexadecimal. */
export function unhex(text: string, length: number, what: string): Uint8Array {
  if (typeof text !== "string" || text.length !== 2 * length || !/^[0-9a-f]*$/i.test(text)) {
    throw new TypeError(`${what} must be ${2 * length} hexadecimal digits`);
  }
  return hexToBytes(text);
}

/** A number below 2^`bits`. `BigInt` alone makes 0 of an empty field of a form, and takes a `number` that was rounded. */
export function whole(value: number | bigint, bits: number, what: string): bigint {
  if (typeof value !== "bigint" && !Number.isSafeInteger(value)) throw new TypeError(`${what} must be a bigint, or a whole number below 2^53`);
  if (BigInt(value) >> BigInt(bits)) throw new RangeError(`${what} is out of range`);
  return BigInt(value);
}

/** A copy of a file. `Uint8Array` alone makes an empty one of a text or a promise. */
export function copy(file: Uint8Array | ArrayBuffer): Uint8Array {
  if (file?.byteLength === undefined) throw new TypeError("a file must be a Uint8Array or an ArrayBuffer");
  return new Uint8Array(file);
}

export function equal(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && left.every((byte, at) => byte === right[at]);
}

/** A number of `length` bytes, the lowest first. */
export function integer(value: number | bigint, length: number): Uint8Array {
  return numberToBytesLE(BigInt(value), length);
}

/** Reads the canonical encoding: integers with the lowest byte first, counts in front of lists, nothing between. */
export class Reader {
  readonly bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  take(length: number): Uint8Array {
    if (length > this.bytes.length - this.at) malformed("the file ends too early");
    return this.bytes.subarray(this.at, (this.at += length));
  }

  /** What was read since the place `start`. */
  since(start: number): Uint8Array {
    return this.bytes.subarray(start, this.at);
  }

  finish(): void {
    if (this.at !== this.bytes.length) malformed("there are bytes after the end");
  }

  big(length: number): bigint {
    return bytesToNumberLE(this.take(length));
  }

  signed(length: number): bigint {
    return BigInt.asIntN(8 * length, this.big(length));
  }

  /** At most 32 bits. */
  small(length: number): number {
    return Number(this.big(length));
  }

  flag(): boolean {
    const flag = this.small(1);
    if (flag > 1) malformed("a flag is neither 0 nor 1");
    return flag === 1;
  }

  hash(): Uint8Array {
    return this.take(32);
  }

  /** 32 bytes in hexadecimal. */
  id(): string {
    return bytesToHex(this.hash());
  }

  hashes(count: number): Uint8Array[] {
    return Array.from({ length: count }, () => this.hash());
  }

  list<T>(limit: number, entry: () => T): T[] {
    const count = this.small(4);
    if (count > limit) malformed("a list is too long");
    const entries: T[] = [];
    while (entries.length < count) entries.push(entry());
    return entries;
  }

  /** A value with its length in front. */
  sized(): Reader {
    return new Reader(this.take(this.small(4)));
  }
}
