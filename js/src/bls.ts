import { bls12_381 } from "@noble/curves/bls12-381.js";
import { type ErrorCode, ProofError } from "./error.js";

const DST = "BLS_SIG_BLS12381G1_XMD:SHA-256_SSWU_RO_NUL_";
const { G1, G2, millerLoopBatch, fields, utils } = bls12_381;

/** What a pairing needs of a point of G2. They are the same for every signature. */
type Lines = ReturnType<typeof utils.calcPairingPrecomputes>;

/** Those of the negated generator, once they were needed. */
let generator: Lines | undefined;

/** A point of the group that is not its identity: under that, anything would verify. */
export function parse<P extends { assertValidity(): void; is0(): boolean }>(
  read: (bytes: Uint8Array) => P, bytes: Uint8Array, code: ErrorCode, what: string,
): P {
  try {
    const point = read(bytes);
    point.assertValidity();
    if (!point.is0()) return point;
  } catch {
    // Whatever is wrong with it, it is refused below.
  }
  throw new ProofError(code, `${what} is no usable point of the group`);
}

/** A committee's public key, ready to verify with. */
export class GroupKey {
  readonly #lines: Lines;

  constructor(bytes: Uint8Array) {
    this.#lines = utils.calcPairingPrecomputes(parse((bytes) => G2.Point.fromBytes(bytes), bytes, "group-key", "the group key"));
  }

  /** Whether e(signature, g2) = e(H(message), key). */
  signed(message: Uint8Array, signature: Uint8Array, code: ErrorCode, whose: string): boolean {
    const g1 = parse((bytes) => G1.Point.fromBytes(bytes), signature, code, `${whose}'s signature`).toAffine();
    const hashed = G1.hashToCurve(message, { DST }).toAffine();
    // `shortSignatures.verify` would first compute tables of the generator, for a third of a second, and all lines each time.
    generator ??= utils.calcPairingPrecomputes(G2.Point.BASE.negate());
    const product = millerLoopBatch([[generator, g1.x, g1.y], [this.#lines, hashed.x, hashed.y]]);
    return fields.Fp12.eql(fields.Fp12.finalExponentiate(product), fields.Fp12.ONE);
  }
}
