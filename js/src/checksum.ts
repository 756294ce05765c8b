// The text of a payee. No entry point has this: a key that somebody has typed would get a right checksum even if it is wrong.

import { bech32m } from "@scure/base";
import { integer, join } from "./bytes.js";

export const PREFIX = "quorate";

export function payeeText(owner: Uint8Array, sub: number): string {
  return bech32m.encode(PREFIX, bech32m.toWords(join(owner, integer(sub, 4))));
}
