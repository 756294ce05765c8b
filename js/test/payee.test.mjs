// What every implementation must make of payees: docs/vectors/payees.json.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Signer } from "quorate-light/orders";
import { PayeeError, readPayee } from "quorate-light/payee";

const vectors = JSON.parse(readFileSync(new URL("../../docs/vectors/payees.json", import.meta.url), "utf8"));

for (const { what, text, payee, owner, sub, account } of vectors.payees) {
  test(`a payee: ${what}`, () => {
    assert.deepEqual(readPayee(text), { owner, sub, account });
    assert.equal(new Signer(Uint8Array.fromHex(vectors.seed), sub).payee, payee);
  });
}

for (const { what, text, code } of vectors.refused) {
  test(`no payee: ${what}`, () => assert.throws(() => readPayee(text), (error) => error instanceof PayeeError && error.code === code));
}

test("what is no number of an account is refused", () => {
  for (const sub of ["", "0x10", true, -1, 0.5, 2 ** 32]) assert.throws(() => new Signer(new Uint8Array(32), sub), /sub must be/);
});
