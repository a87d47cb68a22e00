// Adapts the components of a form to hidden variables.

export interface Component {
  type: string;
  key?: string;
  path?: string;
  description?: string;
  defaultValue?: unknown;
  disabled?: boolean;
  allowAddRemove?: boolean;
  expression?: string;
  valuesKey?: string;
  serializeToString?: boolean;
  subtype?: string;
  disallowPassedDates?: boolean;
  use24h?: boolean;
  timeInterval?: number;
  timeSerializingFormat?: string;
  validate?: { required?: boolean };
  components?: Component[];
}

export interface Adapted {
  schema: Component;
  /** Placeholders of the hidden variables that have no field, for templates. */
  placeholders: Record<string, string>;
  /** The keys of the expression fields that depend on a hidden variable. */
  uncomputed: string[];
}

export function adapt(original: Component, hidden: readonly string[]): Adapted {
  const schema = structuredClone(original);
  const all = flatten(schema, []);
  for (const { component, path } of all) {
    if (hidden.includes(path[0] ?? "")) markHidden(component, path.length > 1);
  }
  const unbound = hidden.filter((name) => !all.some(({ path }) => path[0] === name));
  return {
    schema,
    placeholders: Object.fromEntries(unbound.map((name) => [name, "(hidden value)"])),
    uncomputed: disableExpressions(
      all.map(({ component }) => component),
      hidden,
    ),
  };
}

/** The FEEL in the expressions and templates of a form. */
function expressionsIn(value: unknown): string[] {
  if (typeof value !== "string") return Object.values(value ?? {}).flatMap(expressionsIn);
  if (value.startsWith("=")) return [value];
  return value
    .split("{{")
    .slice(1)
    .map((part) => part.split("}}")[0] ?? "");
}

/** Those of `names` that occur in the expressions, templates or option sources of a form. */
export function variablesRead(schema: unknown, names: readonly string[]): string[] {
  const words = (text: string) => ` ${text.replace(/[^\p{L}\p{N}_]+/gu, " ")} `;
  const sources = flatten(schema as Component, []).map(({ component }) => component.valuesKey);
  const code = expressionsIn(schema).map((text) => text.replace(/"(?:[^"\\]|\\.)*"/g, " "));
  const all = words([...code, ...sources].join(" "));
  return names.filter((name) => all.includes(words(name).replace(/ +/g, " ")));
}

/** Those of `names` that a form shows or sets. A task without a form shows all variables. */
export function variablesUsed(schema: unknown, names: string[]): string[] {
  if (!schema) return names;
  const bound = flatten(schema as Component, []).map(({ path }) => path[0]);
  const used = new Set([...bound, ...variablesRead(schema, names)]);
  return names.filter((name) => used.has(name));
}

/** Those of `names` that no enabled field of a form sets. */
export function variablesWithoutField(schema: unknown, names: string[]): string[] {
  const fields = flatten(schema as Component, []).filter(
    ({ component }) => component.key && component.disabled !== true,
  );
  return names.filter((name) => !fields.some(({ path }) => path[0] === name));
}

export const hasFilePicker = (schema: unknown) =>
  flatten(schema as Component, []).some(({ component }) => component.type === "filepicker");

function flatten(
  component: Component,
  parent: string[],
): { component: Component; path: string[] }[] {
  // Earlier Modelers write a list as `path`, which form-js ignores.
  const own = [component.key, component.path].find((one) => one && typeof one === "string");
  const path = own ? [...parent, ...own.split(".")] : parent;
  return [
    { component, path },
    ...(component.components ?? []).flatMap((one) => flatten(one, path)),
  ];
}

function markHidden(component: Component, isMember: boolean): void {
  component.allowAddRemove = false;
  if (!component.key) return;
  delete component.defaultValue;
  // Setting one member would replace the whole variable, whose other members are unknown.
  if (isMember) component.disabled = true;
  const note = isMember
    ? "Hidden value. It cannot be changed here."
    : "Hidden value. It is kept unless you enter a new one.";
  const own = component.description ?? "";
  component.description = `${note} ${own.startsWith("=") ? `{{${own.slice(1)}}}` : own}`.trim();
}

/** An expression over a hidden variable would store a result computed from a placeholder. */
function disableExpressions(components: Component[], hidden: readonly string[]): string[] {
  const unknown = [...hidden];
  for (const name of unknown) {
    for (const component of components) {
      const { type, key, disabled, expression = "" } = component;
      if (type !== "expression" || !key || disabled) continue;
      const paths = expression.replace(/"(?:[^"\\]|\\.)*"/g, "").split(/[^\p{L}\p{N}_.]+/u);
      if (!paths.some((path) => `.${path}.`.includes(`.${name}.`))) continue;
      component.disabled = true;
      unknown.push(key);
    }
  }
  return unknown.slice(hidden.length);
}
