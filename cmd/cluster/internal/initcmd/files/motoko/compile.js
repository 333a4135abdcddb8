// Compiles counter.mo. It may import mo:core, and the .mo files in this folder and below.
const fs = require("fs");
const path = require("path");
const motoko = require("motoko");

function load(folder) {
  for (const entry of fs.readdirSync(folder, { withFileTypes: true })) {
    const name = path.join(folder, entry.name);
    if (entry.isDirectory() && entry.name !== "node_modules") load(name);
    else if (name.endsWith(".mo")) motoko.write(name, fs.readFileSync(name, "utf8"));
  }
}

motoko.loadPackage(require("motoko/packages/latest/core.json"));
load(".");
const findings = motoko.check("counter.mo");
for (const { source, range, message } of findings) {
  console.error(`${source}:${range.start.line + 1}:${range.start.character + 1}: ${message}`);
}
const error = 1;
if (findings.some(finding => finding.severity === error)) process.exit(1);
fs.writeFileSync("counter.wasm", motoko.wasm("counter.mo", "ic").wasm);
