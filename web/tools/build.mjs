// Builds the console into crates/api/console/dist, which is committed: whoever builds Skep needs no
// Node.js. File names are fixed, so that the history stays small.
//
//   node tools/build.mjs            builds
//   node tools/build.mjs --compare  fails if the committed files are not what the source gives

import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { licenses } from "./licenses.mjs";
import { builds, web } from "./options.mjs";

const committed = join(web, "../crates/api/console/dist");
const mode = process.argv[2];

async function buildInto(directory) {
  const built = await Promise.all(builds(directory).map((options) => build(options)));
  const inputs = Object.assign({}, ...built.map(({ metafile }) => metafile.inputs));
  const page = await readFile(join(web, "src/index.html"), "utf8");
  await writeFile(join(directory, "index.html"), page);
  await writeFile(join(directory, "icon.svg"), await readFile(join(web, "src/icon.svg"), "utf8"));
  await writeFile(join(directory, "licenses.txt"), await licenses(web, inputs));
}

async function compare() {
  const fresh = await mkdtemp(join(tmpdir(), "skep-console-"));
  try {
    await buildInto(fresh);
    const names = new Set([...(await readdir(fresh)), ...(await readdir(committed))]);
    const read = (directory, name) => readFile(join(directory, name), "utf8").catch(() => null);
    const differing = [];
    for (const name of names) {
      if ((await read(fresh, name)) !== (await read(committed, name))) differing.push(name);
    }
    if (differing.length > 0) {
      console.error(
        `error: crates/api/console/dist is not what web/ gives: ${differing.join(", ")}.` +
          " Run npm run build in web/ and commit the result.",
      );
      process.exitCode = 1;
    }
  } finally {
    await rm(fresh, { recursive: true });
  }
}

if (mode === "--compare") await compare();
else await buildInto(committed);
