// What it costs to verify: size of all of it in a page, and processor time.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { brotliCompressSync, gzipSync } from "node:zlib";
import { build } from "esbuild";

const here = import.meta.dirname;
/** With gzip, which every web server has. */
const SIZE_MAX = 38_000;
/** Bounds that hold on slow machines, too; the printed figures are those to watch. */
const FIRST_MS_MAX = 2_500;
const LATER_MS_MAX = 600;

test("it is small", async (context) => {
  const built = await build({
    stdin: { contents: 'export * from "quorate-light";', resolveDir: here },
    bundle: true, minify: true, format: "esm", target: "es2022", legalComments: "none", write: false,
  });
  const [{ contents }] = built.outputFiles;
  const size = gzipSync(contents, { level: 9 }).length;
  context.diagnostic(`${contents.length} bytes minified, ${size} with gzip, ${brotliCompressSync(contents).length} with Brotli`);
  assert(size <= SIZE_MAX, `${size} bytes`);
});

test("it is quick", (context) => {
  // A process of its own, so that the first time is one.
  const program = `
    const before = process.cpuUsage();
    const spent = () => { const { user, system } = process.cpuUsage(before); return (user + system) / 1000; };
    const { readFileSync } = await import("node:fs");
    const { files } = JSON.parse(readFileSync("../../docs/vectors/light.json", "utf8"));
    const good = files.filter(({ pin, proved }) => proved && pin.chain).map(({ file }) => Uint8Array.fromHex(file));
    const start = spent();
    const { LightClient } = await import("quorate-light");
    const client = LightClient.of(files[0].pin);
    client.verify(good[0]);
    const first = spent();
    for (const file of good.slice(1, 11)) client.verify(file);
    console.log(JSON.stringify([first - start, (spent() - first) / 10]));`;
  const [first, later] = JSON.parse(execFileSync(process.execPath, ["--input-type=module", "-e", program], { cwd: here, encoding: "utf8" }));
  context.diagnostic(`first verification, with loading: ${first.toFixed(0)} ms of processor time; later ones ${later.toFixed(0)} ms`);
  assert(first <= FIRST_MS_MAX && later <= LATER_MS_MAX, `${first} ms, ${later} ms`);
});
