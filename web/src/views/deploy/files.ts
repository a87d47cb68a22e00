// Files that somebody wants to deploy. They can be dropped on any view, which then shows them.

import { mayOpen } from "../../access/views.ts";
import { go } from "../../router.ts";

/** A file with its text. */
export interface Chosen {
  name: string;
  text: string;
  /** The bytes are deployed, since the broker decides whether they are valid text. */
  bytes: ArrayBuffer;
}

/** Larger files are no models, and would fill the page's memory. */
const BYTES_MAX = 16 << 20;

let chosen: Chosen[] = [];
const changed = new EventTarget();

/** What was chosen last. */
export const chosenFiles = () => chosen;

/** Tells `listener` whenever other files are chosen; the result ends that. */
export function onChosen(listener: () => void): () => void {
  changed.addEventListener("chosen", listener);
  return () => changed.removeEventListener("chosen", listener);
}

/** Chooses files in addition to those before; one with the same name takes its place. */
export async function choose(files: Iterable<File>): Promise<void> {
  const all = [...files];
  const large = all.find((file) => file.size > BYTES_MAX);
  // Nothing is left out in silence: what is deployed would lack a part.
  if (large) return alert(`${large.name} exceeds the limit of 16 MB. No file was added.`);
  const read = await Promise.all(all.map(readFile));
  const names = new Set(read.map((file) => file.name));
  setChosen([...chosen.filter((file) => !names.has(file.name)), ...read]);
}

async function readFile(file: File): Promise<Chosen> {
  const bytes = await file.arrayBuffer();
  const start = new TextDecoder("latin1").decode(bytes.slice(0, 100));
  const marked = { ÿþ: "utf-16le", þÿ: "utf-16be" }[start.slice(0, 2)];
  // A declaration that is readable as ASCII is not UTF-16, whatever it says.
  const declared = /^<\?xml[^>]*encoding\s*=\s*["'](?!utf-16|unicode)([^"']+)/i.exec(start)?.[1];
  return { name: file.name, text: decoder(marked ?? declared).decode(bytes), bytes };
}

/** The broker, too, reads a file with an unknown label as UTF-8. */
function decoder(label: string | undefined): TextDecoder {
  try {
    return new TextDecoder(label);
  } catch {
    return new TextDecoder();
  }
}

export function setChosen(files: Chosen[]): void {
  chosen = files;
  changed.dispatchEvent(new Event("chosen"));
}

/** Lets files be dropped anywhere on the page. */
export function acceptDrops(): void {
  const root = document.documentElement;
  const hasFiles = (event: DragEvent) => event.dataTransfer?.types.includes("Files") ?? false;
  addEventListener("dragover", (event) => {
    if (!hasFiles(event)) return;
    event.preventDefault();
    if (mayOpen("deploy")) root.dataset.drop = "files";
  });
  addEventListener("dragleave", (event) => {
    if (event.relatedTarget === null) delete root.dataset.drop;
  });
  addEventListener("drop", (event) => {
    delete root.dataset.drop;
    if (!hasFiles(event)) return;
    event.preventDefault();
    if (!mayOpen("deploy")) return;
    const files = [...(event.dataTransfer?.files ?? [])];
    choose(files).then(() => {
      if (location.pathname !== "/deploy") go("/deploy");
    });
  });
}
