// Loads a part of the page that only some views need.

const styles = new Map<string, Promise<unknown>>();

type Part = "chart" | "diagram" | "form" | "decision";

/** Loads `/NAME.css`, once. */
export async function loadStyles(name: Part | "cluster"): Promise<void> {
  if (!styles.has(name)) {
    const link = document.createElement("link");
    link.rel = "stylesheet";
    link.href = `/${name}.css`;
    const loaded = new Promise((done) => {
      link.onload = done;
      link.onerror = done;
      document.head.append(link);
    });
    styles.set(name, loaded);
  }
  await styles.get(name);
}

/**
 * Loads `/NAME.js` with its style sheet. The type is that of its
 * module, for example `typeof import("../form.ts")`.
 */
export async function loadPart<T>(name: Part): Promise<T> {
  await loadStyles(name);
  const file = `/${name}.js`;
  return import(file) as Promise<T>;
}
