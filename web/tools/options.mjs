// How esbuild makes the page.

import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** The folder `web`. */
export const web = join(dirname(fileURLToPath(import.meta.url)), "..");

/** Parts with libraries or styles of their own, which come when a view shows them. */
const parts = {
  chart: "chart.ts",
  cluster: "cluster.css",
  diagram: "diagram.ts",
  form: "form.ts",
  decision: "decision.ts",
};

const common = (outdir) => ({
  absWorkingDir: web,
  outdir,
  bundle: true,
  minify: true,
  format: "esm",
  target: ["es2022"],
  jsx: "automatic",
  jsxImportSource: "preact",
  legalComments: "none",
  metafile: true,
  loader: {
    ".woff2": "dataurl",
    ".woff": "empty",
    ".ttf": "empty",
    ".eot": "empty",
    ".svg": "text",
    ".bpmn": "text",
    ".dmn": "text",
    ".form": "text",
  },
});

/**
 * The builds that make the page. The first gives `app`, which is all that a list needs; `model`, the
 * views that show processes; and `chunk` with what both use. Names are fixed, so there may be no
 * other views apart: a second set of common code would get the same name.
 */
export const builds = (outdir) => [
  {
    ...common(outdir),
    entryPoints: { app: "src/app.tsx" },
    splitting: true,
    chunkNames: "[name]",
  },
  {
    ...common(outdir),
    entryPoints: Object.fromEntries(
      Object.entries(parts).map(([name, file]) => [name, `src/${file}`]),
    ),
  },
];
