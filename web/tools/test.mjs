// Runs the tests: those without a browser, or with the argument `browser` those that drive one
// against the broker at SKEP_CONSOLE. Those of `access` need a broker with authorizations and
// tenants; those of `standby` need a standby, which they promote at SKEP_MANAGEMENT; those of
// `starter` need an empty broker, and those of `rewind` a continuous backup that has begun. Further
// arguments choose files by a part of their names. Without them, SKEP_CONSOLE_TESTS chooses
// among those of `browser`.

import { spawnSync } from "node:child_process";
import { mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import { build } from "esbuild";
import { web } from "./options.mjs";

const [first, ...rest] = process.argv.slice(2);
const isBrowser = ["browser", "access", "standby", "starter", "rewind"].includes(first);
const parts = isBrowser || !first ? rest : [first, ...rest];
if (first === "browser" && parts.length === 0) {
  parts.push(...(process.env.SKEP_CONSOLE_TESTS?.match(/\S+/g) ?? []));
}
const folder = join(web, "test", isBrowser ? first : "");
const isChosen = (name) => parts.length === 0 || parts.some((part) => name.includes(part));
const names = (await readdir(folder)).filter((name) => name.endsWith(".test.ts") && isChosen(name));
if (names.length === 0) {
  console.error(`error: no test in ${folder} is called like that`);
  process.exit(1);
}
const built = join(web, "test/built");
await mkdir(built, { recursive: true });
await build({
  entryPoints: names.map((name) => join(folder, name)),
  outdir: built,
  outExtension: { ".js": ".mjs" },
  bundle: true,
  platform: "node",
  format: "esm",
  target: "node20",
  packages: "external",
  jsx: "automatic",
  jsxImportSource: "preact",
  sourcemap: "inline",
  loader: { ".css": "empty" },
});
const files = names.map((name) => join(built, name.replace(/\.ts$/, ".mjs")));
// One browser at a time: they share the broker and the machine.
const flags = ["--enable-source-maps", "--test", "--test-concurrency=1", "--test-reporter=spec"];
const ran = spawnSync(process.execPath, [...flags, ...files], { stdio: "inherit" });
process.exit(ran.status ?? 1);
