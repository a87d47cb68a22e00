// Serves the page while it is being changed, and passes all else on to a broker.
//
//   node tools/serve.mjs [PORT] [BROKER]    by default 8090 and http://127.0.0.1:8080

import { readdirSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer, request } from "node:http";
import { extname, join } from "node:path";
import { context } from "esbuild";
import { builds, web } from "./options.mjs";

const port = Number(process.argv[2] ?? 8090);
const broker = new URL(process.argv[3] ?? "http://127.0.0.1:8080");
const source = join(web, "src");
const plain = { write: false, minify: false, sourcemap: "linked" };
const built = await Promise.all(builds("/").map((options) => context({ ...options, ...plain })));
const types = {
  ".js": "text/javascript",
  ".css": "text/css",
  ".map": "application/json",
  ".svg": "image/svg+xml",
};

createServer(async (asked, answer) => {
  const path = new URL(asked.url, "http://localhost").pathname;
  try {
    if (/^\/(v1|v2|sign-in\/|sign-out)/.test(path) || asked.method !== "GET") {
      pass(asked, answer);
    } else if (extname(path) in types && path !== "/icon.svg") {
      const file = await fileAt(path);
      answer.writeHead(file ? 200 : 404, { "Content-Type": types[extname(path)] });
      answer.end(file?.contents);
    } else {
      const isIcon = path === "/icon.svg";
      answer.writeHead(200, { "Content-Type": isIcon ? types[".svg"] : "text/html" });
      answer.end(await readFile(join(source, isIcon ? "icon.svg" : "index.html")));
    }
  } catch (error) {
    answer.writeHead(500).end(String(error));
  }
}).listen(port, "127.0.0.1", () => console.log(`http://127.0.0.1:${port}, with ${broker.href}`));

let cache = { changed: 0, results: [] };

async function fileAt(path) {
  const names = readdirSync(source, { recursive: true });
  const changed = Math.max(...names.map((name) => statSync(join(source, name)).ctimeMs));
  if (changed !== cache.changed) cache = { changed, results: [] };
  const { results } = cache;
  for (const [index, one] of built.entries()) {
    results[index] ??= one.rebuild();
    const { outputFiles } = await results[index];
    const file = outputFiles.find((output) => output.path === path);
    if (file) return file;
  }
}

function pass(asked, answer) {
  // The broker compares Origin with Host, so both stay as the browser sent them.
  const { headers } = asked;
  const passed = request(new URL(asked.url, broker), { method: asked.method, headers }, (given) => {
    answer.writeHead(given.statusCode, given.headers);
    given.pipe(answer);
  });
  passed.on("error", () => answer.writeHead(502).end());
  answer.on("close", () => passed.destroy());
  asked.pipe(passed);
}
