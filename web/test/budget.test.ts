import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gzipSync } from "node:zlib";

/** What a browser loads before the first list, compressed. */
const BUDGET = 60_000;

test("the page loads little before its first list", () => {
  const dist = new URL("../../../crates/api/console/dist/", import.meta.url);
  const page = readFileSync(new URL("index.html", dist), "utf8");
  const loaded = [...page.matchAll(/(?:src|href)="\/([^"]+)"/g)].map(([, name]) => name ?? "");
  assert.ok(loaded.includes("app.js"), page);
  const sizes = ["index.html", ...loaded].map(
    (name) => gzipSync(readFileSync(new URL(name, dist))).length,
  );
  const total = sizes.reduce((sum, size) => sum + size, 0);
  assert.ok(total <= BUDGET, `${total} bytes`);
});
