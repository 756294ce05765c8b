import { ed25519 } from "@noble/curves/ed25519.js";
import { bech32m } from "@scure/base";
import { hex, Reader } from "./bytes.js";
import { PREFIX } from "./checksum.js";
import { accountId } from "./trees.js";

/** Characters of every payee. */
const LENGTH = 72;

/** All that it takes to open an account, and to pay to it. */
export interface Payee {
  /** The key that owns the account, in hexadecimal. */
  owner: string;
  /** Number of the account among its owner's. */
  sub: number;
  /** The account's id, in hexadecimal. */
  account: string;
}

/** Why a text is no payee. Other languages use the same names. */
export type PayeeErrorCode =
  /** It does not begin like one. */
  | "no-payee"
  /** Characters are missing, or too many. */
  | "length"
  /** It has both small and capital letters. */
  | "case"
  /** A character is wrong. */
  | "checksum"
  /** The checksum is right, and what it covers is not. */
  | "content";

/** Thrown for a text that is no payee. Its message is for whoever has typed that. */
export class PayeeError extends Error {
  override readonly name = "PayeeError";
  /** Stays the same whatever the message says. */
  readonly code: PayeeErrorCode;

  constructor(code: PayeeErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/** Reads what `quorate keys show` prints as `payee`. Blanks around it are left out. */
export function readPayee(payee: string): Payee {
  if (typeof payee !== "string") throw new TypeError("a payee must be a string");
  // Of Unicode's white space, `trim` leaves this one.
  const text = payee.replaceAll("\x85", " ").trim();
  // Of ASCII alone: the Kelvin sign would become a k.
  const small = text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  if (!small.startsWith(PREFIX)) {
    throw new PayeeError("no-payee", "a payee is needed, which begins with `quorate1`: ask the account's owner for it");
  }
  const { length } = [...text];
  if (length !== LENGTH) throw new PayeeError("length", `a payee has ${LENGTH} characters, this has ${length}: copy it again`);
  if (text !== small && /[a-z]/.test(text)) {
    throw new PayeeError("case", "this payee has both small and capital letters: write all of them small");
  }
  const checked = bech32m.decodeUnsafe(small);
  if (!checked) throw new PayeeError("checksum", "this payee is mistyped, for its checksum is wrong: copy it again");
  const bytes = bech32m.fromWordsUnsafe(checked.words);
  // A longer prefix leaves room for fewer.
  if (bytes?.length === 36) {
    const reader = new Reader(bytes);
    const [owner, sub] = [reader.hash(), reader.small(4)];
    if (canBeOwned(owner)) return { owner: hex(owner), sub, account: hex(accountId(owner, sub)) };
  }
  throw new PayeeError("content", "the program that made this payee is at fault: it is not a key that somebody can have, a number, and nothing else");
}

/** Whether a secret can have this key: it is a point of prime order then, in its one encoding. */
function canBeOwned(key: Uint8Array): boolean {
  if (!ed25519.utils.isValidPublicKey(key, false)) return false;
  const point = ed25519.Point.fromBytes(key);
  return point.isTorsionFree() && !point.isSmallOrder();
}
