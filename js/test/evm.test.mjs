// What contracts are called with. That they verify it, `contracts/test` shows.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { evmCall, evmPin } from "quorate-light/evm";

const { files } = JSON.parse(readFileSync(new URL("../../docs/vectors/light.json", import.meta.url), "utf8"));
const named = (what) => files.find((file) => file.what === what);

test("each claim has its function, and old files become new ones", () => {
  for (const [what, name] of [
    ["no account, where nothing stands", "noAccount"], ["an asset", "asset"], ["the receipt of a payment", "receipt"],
  ]) {
    const now = evmCall(Uint8Array.fromHex(named(`${what} under a committee's key`).file));
    assert.equal(now.functionName, name);
    assert.equal(now.args[0], `0x${named(`${what} under a committee's key`).file}`);
    assert.deepEqual(evmCall(Uint8Array.fromHex(named(`${what}, version 3`).file)), now);
    assert.deepEqual(evmCall(Uint8Array.fromHex(named(`${what}, version 3`).file).buffer), now);
  }
  const learn = evmCall(Uint8Array.fromHex(named("finality under a beacon's key").file), "learn");
  assert.equal(learn.functionName, "learn");
});

test("what is no file, no point or no pin is refused at once", () => {
  const { file, pin, changed } = named("finality under a committee's key");
  const identity = changed.find(({ what }) => what === "signature: the identity");
  const forged = Uint8Array.fromHex(file);
  forged.set(Uint8Array.fromHex(identity.put), identity.at);
  assert.throws(() => evmCall(forged), { name: "ProofError", code: "signature" });
  assert.throws(() => evmCall(Uint8Array.fromHex(file).slice(0, 50)), { name: "ProofError", code: "malformed" });
  assert.throws(() => evmPin({ ...pin, groupKey: `c0${"00".repeat(95)}` }), { name: "ProofError", code: "group-key" });
  assert.throws(() => evmCall(Uint8Array.fromHex(file), "receipt"), /the file says which function/);
  assert.throws(() => evmCall(file), /must be a Uint8Array/);
  assert.throws(() => evmPin(JSON.stringify(pin)), /parsed/);
  assert.throws(() => evmPin({ ...pin, chain: "00" }), /chain must be 64 hexadecimal digits/);
});
