// Types for the internals of form-js that the console uses.

import type { Form } from "@bpmn-io/form-js-viewer";
import type { Component } from "./components.ts";
import type { Path } from "./values.ts";

export interface FieldInstance {
  id: string;
  instanceId: string;
  valuePath: Path;
  /** The value at the last rendering. */
  value: unknown;
  indexes?: Record<string, number>;
  expressionContextInfo: object;
}

export interface FieldProperties {
  field: Component;
  domId: string;
  value: unknown;
  onChange: (update: { value: unknown }) => void;
}

interface Services {
  expressionLanguage: { evaluate(expression: string, context: object): unknown };
  fileRegistry: { getAllFiles(): Map<string, File[]>; setFiles(key: string, files: File[]): void };
  formFields: { register(type: string, render: (props: FieldProperties) => unknown): void };
  formFieldRegistry: { get(id: string): Component };
  formFieldInstanceRegistry: { getAll(): FieldInstance[]; getAllKeyed(): FieldInstance[] };
  validator: { validateFieldInstance(field: FieldInstance, value: unknown): string[] };
  viewerCommands: { updateFieldInstanceValidation(field: FieldInstance, value: unknown): void };
}

export const service = <Name extends keyof Services>(form: Form, name: Name) =>
  form.get(name) as Services[Name];

export type Listen = (type: string, listener: (event: Event) => void) => void;

/** The visible, enabled fields of these types. */
export const fieldsOf = (form: Form, ...types: string[]) =>
  service(form, "formFieldInstanceRegistry")
    .getAllKeyed()
    .map((instance) => ({
      ...instance,
      field: service(form, "formFieldRegistry").get(instance.id),
    }))
    .filter(({ field }) => types.includes(field.type) && !field.disabled);

/** Where `check` returns a list of errors, that list replaces the field's own validation. */
export function overrideValidation(
  form: Form,
  check: (instance: FieldInstance, value: unknown, field: Component) => string[] | undefined,
): void {
  const validator = service(form, "validator");
  const validate = validator.validateFieldInstance.bind(validator);
  validator.validateFieldInstance = (instance, value) => {
    const field = service(form, "formFieldRegistry").get(instance.id);
    return (field && check(instance, value, field)) ?? validate(instance, value);
  };
}
