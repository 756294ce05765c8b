// Builds the page into a folder: build.mjs DIR. What `quorate explore` serves stands in crates/cli/explorer.

import { copyFile, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { build } from "esbuild";

const here = import.meta.dirname;
const out = process.argv[2] ?? join(here, "../../crates/cli/explorer");
await mkdir(out, { recursive: true });
await build({
  entryPoints: [join(here, "explorer.ts")],
  outfile: join(out, "explorer.js"),
  bundle: true,
  minify: true,
  format: "esm",
  target: "es2022",
  // Licences of what is in it go along.
  legalComments: "eof",
});
for (const file of ["index.html", "explorer.css"]) await copyFile(join(here, file), join(out, file));
