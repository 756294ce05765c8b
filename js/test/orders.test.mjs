// What every implementation must sign: docs/vectors/orders.json.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { Signer } from "quorate-light/orders";

const vectors = JSON.parse(readFileSync(new URL("../../docs/vectors/orders.json", import.meta.url), "utf8"));
const shown = ({ id, bytes }) => ({ id, signed: bytes.toHex() });
/** The vectors write integers of more than 32 bits as strings; ids have other digits, or more. */
const numbers = (values) => Object.fromEntries(Object.entries(values).map(([name, value]) =>
  [name, /^\d{1,20}$/.test(value) ? BigInt(value) : value]));

for (const { what, seed, sub, owner, account, order, cancel, id, signed } of [...vectors.orders, ...vectors.cancels]) {
  test(what, () => {
    const signer = new Signer(Uint8Array.fromHex(seed), sub);
    assert.deepEqual([signer.owner, signer.account], [owner, account]);
    const made = order ? signer.order(numbers(order)) : signer.cancel(numbers(cancel));
    assert.deepEqual(shown(made), { id, signed });
  });
}

test("key stores open with their passphrase", async () => {
  const { content, passphrase } = vectors.keystore;
  const signer = await Signer.open(JSON.stringify(content), passphrase);
  assert.equal(signer.owner, content.pubkey);
  await assert.rejects(Signer.open(JSON.stringify(content), "another"), /the passphrase is wrong/);
});

test("what no order can say is refused", () => {
  const signer = new Signer(new Uint8Array(32));
  const order = numbers(vectors.orders[0].order);
  assert.throws(() => signer.order({ ...order, lots: -1 }), /lots is out of range/);
  assert.throws(() => signer.order({ ...order, nonce: 2n ** 64n }), /nonce is out of range/);
  assert.throws(() => signer.order({ ...order, limitPrice: 2n ** 63n }), /limitPrice is out of range/);
  assert.throws(() => signer.order({ ...order, side: "long" }), /side must be buy or sell/);
  assert.throws(() => signer.order({ ...order, venue: "00" }), /venue must be 64 hexadecimal digits/);
  assert.throws(() => new Signer(new Uint8Array(31)), /32 bytes/);
});

test("nothing is signed that its writer may have meant otherwise", () => {
  const signer = new Signer(new Uint8Array(32));
  const order = numbers(vectors.orders[0].order);
  for (const name of ["shard", "instrument", "lots", "limitPrice", "feeCapPpm", "expires", "nonce"]) {
    for (const value of ["", " ", "10", false, null, undefined, 1.5, 2 ** 53]) {
      assert.throws(() => signer.order({ ...order, [name]: value }), new RegExp(`${name} must be a bigint`));
    }
  }
  assert.throws(() => signer.order({ ...order, reduceOnly: "false" }), /reduceOnly must be true or false/);
  assert.throws(() => signer.order({ ...order, reduce_only: true }), /reduce_only is none of these fields/);
  const cancel = numbers(vectors.cancels[0].cancel);
  assert.throws(() => signer.cancel({ ...cancel, belowNonce: "" }), /belowNonce must be a bigint/);
  assert.throws(() => signer.cancel({ ...cancel, lanes: 1 }), /lanes is none of these fields/);
});

test("what is no key is named", async () => {
  const { content, passphrase } = vectors.keystore;
  assert.throws(() => new Signer("a".repeat(32)), /is a Uint8Array/);
  await assert.rejects(Signer.open("ada.json", passphrase), /the text in the file/);
  await assert.rejects(Signer.open("{}", passphrase), /no key store of a wallet/);
  await assert.rejects(Signer.open(JSON.stringify(content), Buffer.from(passphrase)), /passphrase must be a string/);
});
