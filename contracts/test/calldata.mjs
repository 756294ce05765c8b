// What the npm package makes of each of the vectors that prove something: data of the contract's constructor, and of the call.

import { readFileSync } from "node:fs";
import { evmCall, evmPin } from "../../js/dist/evm.js";

const { files } = JSON.parse(readFileSync(new URL("../../docs/vectors/light.json", import.meta.url), "utf8"));
const good = files.filter(({ proved }) => proved);
console.log(JSON.stringify(good.map(({ what, pin, file, proved }) => {
  const bytes = Uint8Array.fromHex(file);
  return { what, proved, pin: evmPin(pin).data.slice(2), call: evmCall(bytes).data.slice(2) };
})));
