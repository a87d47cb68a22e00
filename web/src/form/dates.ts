// Date and time fields that report invalid text. form-js alone rolls it over into another date,
// rounds it or clears it.

import { Datetime, type Form } from "@bpmn-io/form-js-viewer";
import type { Component } from "./components.ts";
import { runEffectsEagerly } from "./eager-effects.ts";
import { parseDate, parseTime } from "./parse.ts";
import {
  type FieldInstance,
  type FieldProperties,
  fieldsOf,
  type Listen,
  overrideValidation,
  service,
} from "./services.ts";

interface Calendar {
  config: { dateFormat: string };
  isEnabled(date: Date): boolean;
  setDate(date: unknown, notify?: boolean): void;
}

type Input = HTMLInputElement & { _flatpickr?: Calendar };

export const DATE_FIELD = ".fjs-form-field-datetime";
/** The intervals that form-js supports, in minutes. */
const INTERVALS = [1, 5, 10, 15, 30, 60];
const DEFAULT_INTERVAL = 15;

function problemOf(input: Input, field: Component): string | undefined {
  if (!input.value.trim()) return undefined;
  const calendar = input._flatpickr;
  if (calendar) {
    const date = parseDate(input.value, calendar.config.dateFormat);
    if (!date) return `Enter a valid date as ${input.placeholder} or yyyy-mm-dd.`;
    if (calendar.isEnabled(date)) return undefined;
    return `The date must not be ${field.disallowPassedDates ? "in the past" : "before 1900"}.`;
  }
  const time = parseTime(input.value, !!field.use24h);
  if (time === undefined) return "Enter a valid time, such as 15:00 or 3:00 PM.";
  const interval = INTERVALS.find((one) => one === field.timeInterval) ?? DEFAULT_INTERVAL;
  return time % interval === 0 ? undefined : `Enter a time in steps of ${interval} minutes.`;
}

function parseStrictly(calendar: Calendar): void {
  const { setDate } = calendar;
  calendar.setDate = (given, notify) => {
    if (typeof given !== "string" || !given.trim()) return setDate(given, notify);
    const date = parseDate(given, calendar.config.dateFormat);
    if (date && calendar.isEnabled(date)) setDate(date, notify);
  };
}

/** West of Greenwich, the conversion of form-js puts midnight UTC on the previous day. */
function render(props: FieldProperties) {
  const { field, onChange } = props;
  if (field.subtype !== "datetime" || field.timeSerializingFormat !== "utc_normalized")
    return Datetime(props);
  return Datetime({
    ...props,
    field: { ...field, timeSerializingFormat: "utc_offset" },
    onChange: ({ value }: { value: string | null }) =>
      onChange({ value: value && `${new Date(value).toISOString().slice(0, 16)}Z` }),
  });
}

export function strictDates(form: Form, listen: Listen): void {
  service(form, "formFields").register(
    "datetime",
    Object.assign(render, { config: Datetime.config }),
  );
  for (const type of ["focus", "blur", "keydown", "mousedown", "click"])
    listen(type, ({ target }) => (target as Element).closest(DATE_FIELD) && runEffectsEagerly());
  const typedIn = new WeakSet<Input>();
  const inputsOf = ({ id, indexes }: FieldInstance) => {
    const prefix = [`fjs-form-${form._id}-${id}`, ...Object.values(indexes ?? {})].join("_");
    return ["date", "time"]
      .map((part) => document.getElementById(`${prefix}-${part}`) as Input)
      .filter((input) => typedIn.has(input));
  };
  overrideValidation(form, (instance, _, field) => {
    if (field.type !== "datetime") return undefined;
    const problems = inputsOf(instance).flatMap((input) => problemOf(input, field) ?? []);
    return problems.length > 0 ? problems : undefined;
  });
  listen("input", (event) => {
    // flatpickr fires this event too.
    if (!event.isTrusted) return;
    const input = event.target as Input;
    if (input._flatpickr && !typedIn.has(input)) parseStrictly(input._flatpickr);
    typedIn.add(input);
  });
  const onCommit = (event: Event) => {
    const input = event.target as Input;
    // A new error would move the calendar in the middle of a click.
    if (((event as FocusEvent).relatedTarget as Element | null)?.closest(".flatpickr-calendar"))
      return;
    const isKey = event instanceof KeyboardEvent;
    if (isKey && (event.key !== "Enter" || input.parentElement?.querySelector(".fjs-dropdownlist")))
      return;
    const instance = fieldsOf(form, "datetime").find((one) => inputsOf(one).includes(input));
    if (!instance) return;
    const problem = problemOf(input, instance.field);
    if (problem || input.closest(".fjs-has-errors"))
      service(form, "viewerCommands").updateFieldInstanceValidation(instance, instance.value);
    if (!problem || input._flatpickr) return;
    // The time picker must not parse the text. An input event closes its list.
    event.stopPropagation();
    if (isKey) event.preventDefault();
    input.dispatchEvent(new Event("input"));
  };
  for (const type of ["blur", "focusout", "keydown"]) listen(type, onCommit);
}
