// Compiles the contracts of this folder, and of those that are named. Prints what deploying and calling them takes, as JSON.

import { readdirSync, readFileSync } from "node:fs";
import solc from "solc";

const here = import.meta.dirname;
const files = readdirSync(here).filter((name) => name.endsWith(".sol"));
const sources = Object.fromEntries([...files, ...process.argv.slice(2)].map((name) =>
  [name, { content: readFileSync(new URL(name, import.meta.url), "utf8") }]));
const settings = {
  evmVersion: "prague",
  viaIR: true,
  optimizer: { enabled: true, runs: 10_000 },
  outputSelection: { "*": { "*": ["abi", "evm.bytecode.object", "evm.methodIdentifiers"] } },
};

const { contracts, errors = [] } = JSON.parse(solc.compile(JSON.stringify({ language: "Solidity", sources, settings })));
if (errors.length > 0) {
  console.error(errors.map(({ formattedMessage }) => formattedMessage).join("\n"));
  process.exit(1);
}
const compiled = Object.values(contracts).flatMap((found) => Object.entries(found));
const deployable = compiled.filter(([, { evm }]) => Object.keys(evm.methodIdentifiers).length > 0);
console.log(JSON.stringify(Object.fromEntries(deployable.map(([name, { abi, evm }]) =>
  [name, { abi, bytecode: `0x${evm.bytecode.object}`, selectors: evm.methodIdentifiers }]))));
