// Number fields that keep the typed text. form-js alone drops keys that it does not expect, and
// takes every comma for a decimal point.

import { type Form, Numberfield } from "@bpmn-io/form-js-viewer";
import { DECIMAL, parseNumber } from "./parse.ts";
import { type FieldProperties, overrideValidation, service } from "./services.ts";

/** The value of a field whose text is not a number. */
export const INVALID = "NaN";

// A number field would round a long number, so it keeps the digits as a string until submission.
const sanitizeNumber = Numberfield.config.sanitizeValue;
Numberfield.config.sanitizeValue = (options) => {
  const { value } = options;
  const isLong =
    typeof value === "string" && value.length > 15 && /^-?(0|[1-9]\d*)(\.\d+)?$/.test(value);
  return isLong && String(Number(value)) !== value ? value : sanitizeNumber(options);
};

interface VirtualNode {
  type?: unknown;
  props?: { children?: VirtualNode | VirtualNode[]; onKeyDown?: (event: KeyboardEvent) => void };
}

function inputOf(node: VirtualNode | undefined): VirtualNode["props"] {
  if (node?.type === "input") return node.props;
  return [node?.props?.children ?? []].flat().map(inputOf).find(Boolean);
}

function fieldValue(text: string, formField: object): unknown {
  if (!text.trim()) return null;
  const value = parseNumber(text, DECIMAL);
  return value ? Numberfield.config.sanitizeValue({ value, formField }) : INVALID;
}

export function strictNumbers(form: Form): void {
  const typed = new Map<string, string>();
  const stepping = new Set<string>();
  const render = (props: FieldProperties) => {
    const { domId, field, value, onChange } = props;
    // Only the steps of the arrow keys are left to form-js.
    const onStep: typeof onChange = (update) => stepping.delete(domId) && onChange(update);
    const tree = Numberfield({
      ...props,
      value: value === INVALID ? null : value,
      onChange: onStep,
    });
    const input = inputOf(tree) ?? {};
    const step = input.onKeyDown;
    const text = typed.get(domId) ?? "";
    Object.assign(input, {
      value: fieldValue(text, field) === value ? text : String(value ?? ""),
      onKeyPress: undefined,
      onKeyDown: (event: KeyboardEvent) => {
        if (value === INVALID || !["ArrowUp", "ArrowDown"].includes(event.code)) return;
        if (!(event.target as HTMLInputElement).readOnly) stepping.add(domId);
        step?.(event);
      },
      // preact/compat may have renamed `onInput`.
      ["oninput" in input ? "oninput" : "onInput"]: ({ target }: { target: HTMLInputElement }) => {
        typed.set(domId, target.value);
        onChange({ value: fieldValue(target.value, field) });
      },
    });
    return tree;
  };
  service(form, "formFields").register(
    "number",
    Object.assign(render, { config: Numberfield.config }),
  );
  overrideValidation(form, (_, value, field) =>
    field.type === "number" && value === INVALID
      ? [`Enter a number without thousands separators, such as 5000 or 1250${DECIMAL}75.`]
      : undefined,
  );
}
