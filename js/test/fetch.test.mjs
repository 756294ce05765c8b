// Asking validators, and what a caller may get wrong.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { FetchError, fetchProof, LightClient } from "quorate-light";

const { files } = JSON.parse(readFileSync(new URL("../../docs/vectors/light.json", import.meta.url), "utf8"));
const named = (what) => files.find((file) => file.what === what);

const alone = named("finality under a committee's key");
const beacon = named("finality under a beacon's key");
/** What a beacon answers: from the byte that says where the key comes from, up to the newest height. */
const key = Uint8Array.fromHex(beacon.file).slice(2, Uint8Array.fromHex(beacon.file).length - (8 + 8 + 48 + 1 + 33));

const asked = [];
const server = createServer((request, response) => {
  asked.push(request.url);
  if (request.url === "/proof/finality") return response.end(Uint8Array.fromHex(alone.file));
  if (request.url === "/proof/key/7") return response.end(key);
  if (request.url === "/proof/finality/1") return response.end(Buffer.alloc(17 * 1024 * 1024));
  if (request.url === "/proof/finality/2") return response.destroy();
  response.writeHead(404).end("there is no such thing\n");
});
let url;
before(async () => {
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  url = `http://127.0.0.1:${server.address().port}/`;
});
after(() => {
  server.close();
  server.closeAllConnections();
});

test("a validator's file verifies, under either key", async () => {
  const file = await fetchProof(url, { finality: "newest" });
  assert.equal(LightClient.chain(alone.pin).verify(file).kind, "finality");
  const rebased = await fetchProof(url, { finality: "newest" }, { beacon: url });
  assert.deepEqual(rebased, Uint8Array.fromHex(beacon.file));
  assert.equal(LightClient.beacon(beacon.pin).verify(rebased).kind, "finality");
});

test("each subject has its address, and refusals come through", async () => {
  const id = "ab".repeat(32);
  for (const [subject, path] of [
    [{ finality: 12n }, "/proof/finality/12"],
    [{ account: id }, `/proof/account/${id}`],
    [{ account: id, height: 7 }, `/proof/account/${id}?height=7`],
    [{ receipt: id }, `/proof/receipt/${id}`],
  ]) {
    const refused = (error) => error instanceof FetchError && error.status === 404 && /no such thing/.test(error.message);
    await assert.rejects(fetchProof(url, subject), refused);
    assert.equal(asked.at(-1), path);
  }
  await assert.rejects(fetchProof(url, { finality: 1 }), /too long/);
  await assert.rejects(fetchProof(url, { finality: 12 }, { signal: AbortSignal.abort() }), { name: "AbortError" });
});

test("a pin that is none is refused at once", () => {
  assert.throws(() => LightClient.chain({ ...alone.pin, groupKey: "00" }), /groupKey must be 192 hexadecimal digits/);
  assert.throws(() => LightClient.chain({ ...alone.pin, shard: undefined }), TypeError);
  assert.throws(() => LightClient.beacon({ ...beacon.pin, network: undefined }), /network must be 64/);
  assert.throws(() => LightClient.chain({ ...alone.pin, epoch: "" }), /epoch must be a bigint/);
  assert.throws(() => LightClient.of(JSON.stringify(alone.pin)), /--pin` prints, parsed/);
  assert.throws(() => LightClient.beacon(alone.pin), /is of one chain/);
  assert.throws(() => LightClient.chain(beacon.pin), /is of a beacon/);
});

test("a caller's slip is not blamed on the file or the validator", async () => {
  const client = LightClient.of(alone.pin);
  for (const file of [alone.file, Promise.resolve(), undefined]) assert.throws(() => client.verify(file), /must be a Uint8Array/);
  assert.throws(() => client.verify(Buffer.from('{"header": {}}')), { code: "malformed", message: /is JSON/ });
  for (const subject of ["ab".repeat(32), undefined, { account: new Uint8Array(32) }, { transaction: "ab" }]) {
    await assert.rejects(fetchProof(url, subject), /ask for \{ finality \}/);
  }
  await assert.rejects(fetchProof(url, { finality: "latest" }), /finality must be/);
  await assert.rejects(fetchProof(url, { account: "ab", height: null }), /height must be/);
});

test("an address that gives no answer is named", async () => {
  await assert.rejects(fetchProof(url, { finality: 2 }), { name: "TypeError", message: /no answer from http:\/\/127.0.0.1:\d+: / });
});

test("answers are read where fetch has no streams", async (context) => {
  let bytes = Uint8Array.fromHex(alone.file);
  context.mock.method(globalThis, "fetch", async () => ({ ok: true, status: 200, arrayBuffer: async () => bytes.buffer }));
  assert.deepEqual(await fetchProof(url, { finality: "newest" }), bytes);
  bytes = new Uint8Array(17 * 1024 * 1024);
  await assert.rejects(fetchProof(url, { finality: "newest" }), /too long/);
});

test("an answer may come byte by byte", async (context) => {
  const bytes = Uint8Array.from({ length: 200_000 }, (_, at) => at);
  let at = 0;
  const body = new ReadableStream({ pull: (stream) => at < bytes.length ? stream.enqueue(bytes.slice(at, ++at)) : stream.close() });
  context.mock.method(globalThis, "fetch", async () => new Response(body));
  assert.deepEqual(await fetchProof(url, { finality: "newest" }), bytes);
});
