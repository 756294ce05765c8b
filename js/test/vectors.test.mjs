// What every implementation must make of the same files: docs/vectors/light.json.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { LightClient, ProofError } from "quorate-light";

const { files, reasons } = JSON.parse(readFileSync(new URL("../../docs/vectors/light.json", import.meta.url), "utf8"));

/** As the vectors write it: integers of more than 32 bits are strings. */
function shown(proved) {
  return JSON.parse(JSON.stringify(proved, (_, value) =>
    typeof value === "bigint" ? String(value) : value instanceof Map ? Object.fromEntries(value) : value));
}

function bytesOf(hex) {
  return Uint8Array.fromHex(hex);
}

function changed(file, { at, put }) {
  if (put === undefined) return file.slice(0, at);
  const bytes = new Uint8Array(Math.max(file.length, at + put.length / 2));
  bytes.set(file);
  bytes.set(bytesOf(put), at);
  return bytes;
}

function errorOf(verify) {
  try {
    return { proved: shown(verify()) };
  } catch (error) {
    if (!(error instanceof ProofError)) throw error;
    return { error: error.code };
  }
}

for (const { what, pin, file, proved, error, changed: changes } of files) {
  test(what, () => {
    const bytes = bytesOf(file);
    const outcome = errorOf(() => LightClient.of(pin).verify(bytes));
    assert.deepEqual(outcome, proved ? { proved } : { error });
    if (changes.length === 0) return;
    // One client for all: what it remembers must not make it take anything.
    const client = LightClient.of(pin);
    for (const change of changes) {
      const outcome = errorOf(() => client.verify(changed(bytes, change)));
      assert.deepEqual(outcome, { error: change.error }, change.what);
    }
    assert.deepEqual(errorOf(() => client.verify(bytes)), { proved }, "once more");
  });
}

test("the reasons of refusals are those of validators", async () => {
  const { REASONS } = await import(new URL("reasons.js", import.meta.resolve("quorate-light")));
  assert.deepEqual({ ...REASONS }, reasons);
});

test("a file may be an ArrayBuffer, as browsers hand them out", () => {
  const { pin, file, proved } = files.find(({ what }) => what === "finality under a beacon's key");
  assert.deepEqual(errorOf(() => LightClient.of(pin).verify(bytesOf(file).buffer)), { proved });
});

test("a client remembers nothing in the caller's memory", () => {
  const { pin, file, changed: changes } = files.find(({ what }) => what === "finality under a beacon's key");
  const client = LightClient.of(pin);
  const buffer = Buffer.from(file, "hex");
  client.verify(buffer);
  buffer.set(changed(bytesOf(file), changes.find(({ error }) => error === "not-signed-by-beacon")));
  assert.deepEqual(errorOf(() => client.verify(buffer)), { error: "not-signed-by-beacon" });
});
