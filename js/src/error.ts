/** Why a file proves nothing. Other languages use the same names. */
export type ErrorCode =
  /** The bytes are no `.proof` file, or not one that this package can read. */
  | "malformed"
  /** A key is no usable point: the pinned one, or one that a beacon's record names. */
  | "group-key"
  /** The committee's signature is no usable point. */
  | "signature"
  /** The committee did not sign this. A change that makes a file lie ends here, or at the beacon's signature. */
  | "not-signed"
  /** The beacon's signature is no usable point. */
  | "beacon-signature"
  /** The beacon does not vouch for the committee's key. */
  | "not-signed-by-beacon"
  /** The file starts from a beacon's key, and a committee's is pinned. */
  | "needs-beacon"
  /** The file starts from a committee's own key, and a beacon's is pinned. */
  | "no-record"
  /** The file is of another shard than the pinned key. */
  | "wrong-shard"
  /** The file is of an epoch before the pinned key's, or its older head is of a later epoch than the signed one. */
  | "wrong-epoch"
  /** The height is below those that the committee's key certifies. */
  | "before-term"
  /** What stands in the state does not show what is claimed. */
  | "state";

/** Thrown for everything that is not proved. */
export class ProofError extends Error {
  override readonly name = "ProofError";
  /** Stays the same whatever the message says. */
  readonly code: ErrorCode;

  constructor(code: ErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function malformed(message: string): never {
  throw new ProofError("malformed", message);
}
