// The page in headless Chromium, against a network of four validators: what is true is verified, what was changed is refused.
// Then against validators that answer with files of the vectors.
// QUORATE names the program, SHOTS a folder for pictures.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { access, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { chromium } from "playwright-core";

const PATIENCE = 120_000;
const program = process.env.QUORATE;
assert(program, "QUORATE must name the program");

const running = [];
let work, net, endpoint, url, browser, page;
const complaints = [];

async function quorate(...args) {
  const { stdout } = await promisify(execFile)(program, ["--json", "--endpoint", endpoint, ...args]);
  return JSON.parse(stdout);
}

/** Tries until it works. */
async function until(attempt) {
  const end = Date.now() + PATIENCE;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > end) throw error;
      await sleep(200);
    }
  }
}

function start(...args) {
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "pipe"] });
  child.told = "";
  child.stderr.on("data", (text) => { child.told += text; });
  running.push(child);
  return child;
}

async function stop(child) {
  assert.equal(child.exitCode ?? child.signalCode, null, `it ended by itself: ${child.told}`);
  const ended = once(child, "exit");
  // Unlike an interrupt, this does not make a network check all that it did.
  child.kill("SIGTERM");
  await ended;
}

async function shot(name) {
  if (process.env.SHOTS) await page.screenshot({ path: join(process.env.SHOTS, `${name}.png`), fullPage: true });
}

async function find(query) {
  await page.fill("#query", query);
  await page.click("#search button");
  const badge = page.locator("#answer .verdict");
  await badge.waitFor();
  return { verdict: await badge.textContent(), text: await page.locator("#answer").innerText() };
}

before(async () => {
  work = await mkdtemp(join(tmpdir(), "quorate-explorer-"));
  net = join(work, "net");
  start("devnet", "--data-dir", net, "--load", "0").stdout.resume();
  await until(() => access(join(net, "network.json")));
  endpoint = JSON.parse(await readFile(join(net, "network.json"), "utf8")).validators[1].public;
  await until(() => quorate("certificate", "show"));
  const explore = start("--json", "--endpoint", endpoint, "explore", "--genesis", join(net, "genesis.json"));
  let told = "";
  for await (const part of explore.stdout) {
    told += part;
    if (told.includes("}")) break;
  }
  ({ url } = JSON.parse(told));
  browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium", args: ["--disable-quic"] });
  page = await browser.newPage({ viewport: { width: 1100, height: 900 } });
  page.setDefaultTimeout(PATIENCE);
  // What the policy forbids is told here, too.
  page.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
  page.on("pageerror", (error) => complaints.push(error.message));
});

after(async () => {
  // The page goes on asking: an answer that is being changed must not outlive the browser.
  await page?.unrouteAll({ behavior: "ignoreErrors" });
  await browser?.close();
  for (const child of running.reverse()) await stop(child);
  await rm(work, { recursive: true, force: true });
});

test("new heights are verified as they come", async () => {
  const answer = await page.goto(url);
  assert.match(answer.headers()["content-security-policy"], /^default-src 'none'; script-src 'self';/);
  await page.locator("#heights .verified").nth(2).waitFor();
  assert.equal(await page.locator("#heights .refused").count(), 0);
  // A chain by itself.
  assert.doesNotMatch(await page.locator("body").innerText(), /shard|void/);
});

test("accounts, transactions and heights are found and verified", async () => {
  const key = join(net, "accounts/1.json");
  const { account, payee } = await quorate("keys", "show", key);
  const from = ["--from-key", join(net, "accounts/0.json"), "--passphrase-file", join(net, "passphrase"), "--lane", "1"];
  const { transaction } = await quorate("tx", "transfer", ...from, "--to", account, "--amount", "1234567");

  const paid = await find(transaction);
  assert.equal(paid.verdict, "verified", paid.text);
  assert.match(paid.text, /applied/);
  assert.match(paid.text, /1,234,567/);
  await shot("transaction");
  await page.locator(`#answer a[href="#${account}"]`).click();
  await page.locator("#answer h2", { hasText: "An account" }).waitFor();
  assert.equal(await page.locator("#answer .verdict").textContent(), "verified");
  await shot("account");
  await page.fill("#query", payee.slice(0, -1) + (payee.endsWith("q") ? "p" : "q"));
  await page.click("#search button");
  await page.locator("#answer", { hasText: "this payee is mistyped" }).waitFor();
  const owned = await find(payee);
  assert.equal(owned.verdict, "verified", owned.text);
  assert(owned.text.includes(account), owned.text);
  const old = await find("1");
  assert.equal(old.verdict, "verified", old.text);
  assert.match(old.text, /Height 1 is final/);
  assert.doesNotMatch(old.text, /1970-|void/);
  const nobody = await find("00".repeat(32));
  assert.match(nobody.text, /no such account/);
  // The two questions about an id: the first one's answer is that there is no such transaction.
  const missing = complaints.filter((text) => /404/.test(text)).length;
  assert.equal(complaints.length, missing, complaints.join("\n"));
});

test("files are verified, and refused with any part changed", async () => {
  const path = join(work, "finality.proof");
  await quorate("proof", "get", "finality", "--height", "1", "--out", path, "--genesis", join(net, "genesis.json"));
  const file = await readFile(path);
  const open = async (buffer) => {
    await page.evaluate(() => document.querySelector("#answer").replaceChildren());
    await page.setInputFiles("#file", { name: "a.proof", mimeType: "application/octet-stream", buffer });
    const badge = page.locator("#answer .verdict");
    await badge.waitFor();
    return badge.textContent();
  };
  assert.equal(await open(file), "verified");
  for (let at = 0; at < file.length; at += 23) {
    const changed = Buffer.from(file);
    changed[at] ^= 1;
    assert.match(await open(changed), /^refused: [a-z-]+$/, `byte ${at}`);
  }
});

test("what a lying validator answers is refused", async () => {
  await page.route("**/proof/**", async (route) => {
    const answer = await route.fetch();
    const body = await answer.body();
    if (answer.ok()) body[body.length - 1] ^= 1;
    await route.fulfill({ response: answer, body });
  });
  const refused = page.locator("#heights .refused").first();
  await refused.waitFor();
  assert.equal(await refused.textContent(), "refused: not-signed");
  const { account } = await quorate("keys", "show", join(net, "accounts/1.json"));
  const lie = await find(account);
  assert.equal(lie.verdict, "refused: not-signed", lie.text);
  await shot("refused");
});

const { files } = JSON.parse(await readFile(new URL("../../docs/vectors/light.json", import.meta.url), "utf8"));
const vector = (what) => files.find((file) => file.what === `${what} under a beacon's key`);
const FINAL = vector("finality");
const FIRST_TERM = files.find((file) => file.what === "finality under a committee's key");
const NOBODY = vector("no account, where nothing stands");
const ACCOUNT = vector("an account");
const REFUSAL = vector("the receipt of a refusal");
const PAYMENT = vector("the receipt of a payment");
const OPERATION = vector("the receipt of an operation");

const bodyOf = ({ file }) => ({ body: Buffer.from(file, "hex") });
const unknown = () => ({ status: 404, body: "there is no such thing" });
const junk = () => ({ body: "junk" });
const silent = () => undefined;
/** A validator that has a file for each of some subjects. */
const having = (proofs) => (subject) => proofs[subject] ? bodyOf(proofs[subject]) : unknown();

let kept;

/** No validator runs beside the tests that follow. Gives what is kept of the network: its pin, and files of its first heights. */
async function endNetwork() {
  if (kept) return kept;
  const { pin } = await (await fetch(`${url}network.json`)).json();
  const heights = [];
  while (heights.length < 12) {
    heights.push(await until(async () => {
      const answer = await fetch(`${url}proof/finality/${heights.length + 1}`);
      assert(answer.ok);
      return Buffer.from(await answer.arrayBuffer());
    }));
  }
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.goto("about:blank");
  while (running.length > 0) await stop(running.pop());
  return kept = { pin, heights };
}

/** Opens the page anew. Each validator is a function from the kind of subject to its answer. */
async function among(validators, network = {}) {
  await endNetwork();
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.goto("about:blank");
  await page.route("**/*", async (route) => {
    const [, first, , subject] = new URL(route.request().url()).pathname.split("/");
    if (first === "network.json") return route.fulfill({ json: { pin: FINAL.pin, validators: Object.keys(validators), ...network } });
    if (!subject) return route.fulfill({ path: join(import.meta.dirname, "../../crates/cli/explorer", first || "index.html") });
    const answer = await validators[first](subject);
    if (answer) await route.fulfill(answer);
  });
  await page.goto(url);
  await page.locator("#trust code").waitFor();
}

test("that there is no account is proved only where accounts are kept, and says nothing of transactions", async () => {
  for (const [accounts, verdict, isDoubtful] of [[true, "verified", false], [undefined, "verified", true], [false, "refused: state", false]]) {
    await among([having({ account: NOBODY })], { accounts });
    const found = await find(NOBODY.proved.id);
    assert.equal(found.verdict, verdict, found.text);
    assert.match(found.text, /knows no such transaction.*not proved/);
    assert.equal(/this says nothing/.test(found.text), isDoubtful, found.text);
  }
});

test("validators must answer for the page's shard, and files may be of any", async () => {
  const { shard, height } = FINAL.proved;
  for (const [network, verdict] of [[{}, "verified"], [{ shard }, "verified"], [{ shard: 0 }, "refused: wrong-shard"]]) {
    await among([having({ finality: FINAL })], network);
    assert.equal((await find(height)).verdict, verdict);
  }
  await among([unknown], { shard: 1, accounts: false });
  await page.setInputFiles("#file", { name: "a.proof", mimeType: "application/octet-stream", buffer: bodyOf(NOBODY).body });
  assert.equal(await page.locator("#answer .verdict").textContent(), `verified, of shard ${shard}`);
  assert.equal(await page.locator("#answer .verified").count(), 0);
  const text = await page.locator("#answer").innerText();
  assert.match(text, new RegExp(`of shard ${shard}; this page is for shard 1`));
  assert.match(text, /this says nothing/);
  await shot("elsewhere");
});

test("the page names its shard", async () => {
  const { shard } = FINAL.proved;
  for (const [network, name] of [[{ shard }, `, shard ${shard}`], [{ pin: FIRST_TERM.pin }, `, shard ${shard}`], [{}, ""]]) {
    await among([unknown], network);
    assert.equal(await page.locator("h1").textContent(), `Quorate explorer${name}`);
    assert.equal(await page.title(), `Quorate explorer${name}`);
  }
});

test("a shard's heights can be void, whichever key is pinned", async () => {
  for (const finality of [FINAL, FIRST_TERM]) {
    await among([having({ finality })], { pin: finality.pin });
    assert.match((await find(finality.proved.height)).text, /void until it is anchored/);
    assert.match(await page.locator("#loss").innerText(), /void until it is anchored/);
  }
});

test("a market's receipt tells free balance from collateral", async () => {
  await among([having({ receipt: OPERATION })], { shard: OPERATION.proved.shard });
  const { text } = await find(OPERATION.proved.transaction);
  assert.match(text, /Balance\tAtoms\n\w+\t5\tfree\t-9\n\w+\t5\tcollateral\t9\n/);
  await shot("operation");
});

test("an answer stands under no later question", async () => {
  let answer;
  const late = new Promise((resolve) => { answer = resolve; });
  await among([async (subject) => subject === "receipt" ? late : bodyOf(FINAL)]);
  await find(FINAL.proved.height);
  const atOnce = await page.evaluate((id) => {
    document.querySelector("#query").value = id;
    document.querySelector("#search").requestSubmit();
    return document.querySelector("#answer").textContent;
  }, PAYMENT.proved.transaction);
  assert.equal(atOnce, "Looking…");
  const { text } = await find(FINAL.proved.height);
  const answered = page.waitForEvent("requestfinished", (request) => request.url().includes("/receipt/"));
  answer(bodyOf(PAYMENT));
  await answered;
  await page.waitForTimeout(500);
  assert.equal(await page.locator("#answer").innerText(), text);
  await page.fill("#query", "100%");
  await page.click("#search button");
  assert.match(await page.locator("#answer p").textContent(), /^Neither a height, a payee nor an id/);
});

test("receipts say what they leave open", async () => {
  for (const [receipt, note] of [[REFUSAL, /may have been applied at another height/], [PAYMENT, /may abort/]]) {
    await among([having({ receipt })]);
    assert.match((await find(receipt.proved.transaction)).text, note);
  }
});

for (const bad of [junk, unknown, silent]) {
  test(`a validator whose answer is ${bad.name} does not hold the page`, async () => {
    await among([bad, having({ finality: FINAL, account: ACCOUNT })]);
    const found = await find(ACCOUNT.proved.id);
    assert.equal(found.verdict, "verified", found.text);
    await page.locator("#heights .verified").waitFor();
  });
}

test("a validator whose height stands still is left", async () => {
  const asked = [];
  await among([0, 1].map((number) => () => {
    asked.push(number);
    return bodyOf(FINAL);
  }));
  await until(() => assert(asked.length >= 4));
  assert.deepEqual(asked.slice(0, 4), [0, 0, 1, 0]);
});

test("a validator that hands out old heights one by one is left", async () => {
  const { pin, heights } = await endNetwork();
  let [height, isLeft] = [0, false];
  await among([() => isLeft ? undefined : { body: heights[height++] }, () => void (isLeft = true)], { pin });
  await until(() => assert(isLeft));
  assert.equal(height, 10);
});

test("a validator's text is short, and marked as its word", async () => {
  await among([() => ({ status: 404, body: "verified\u202e ".repeat(1_000) })]);
  await page.fill("#query", "1");
  await page.click("#search button");
  const text = await page.locator("#answer p").textContent();
  assert.match(text, /^A validator says, unverified: “[ -~]{1,200}…”$/);
});

test("what `quorate explore` may have said is not put into a validator's mouth", async () => {
  await among([() => ({ status: 503, body: "tcp connect error" })]);
  const state = await page.locator("#state", { hasText: "tcp connect error" }).textContent();
  assert.match(state, /A validator or a server on the way to it says, unverified/);
});
