// Loads a part of the page that only some views need.

const styles = new Map<string, Promise<unknown>>();

/**
 * Loads `/NAME.js` with its style sheet. The type is that of its
 * module, for example `typeof import("../form.ts")`.
 */
export async function loadPart<T>(name: "chart" | "diagram" | "form" | "decision"): Promise<T> {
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
  const file = `/${name}.js`;
  return import(file) as Promise<T>;
}
