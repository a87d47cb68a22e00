// Controls that the identity pages share.

import { useId } from "preact/hooks";
import { mayOpen } from "../../access/views.ts";
import { search } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { type Item, idOf, type Kind, labelOf, mayManage, pageOf } from "./kinds.ts";

/** Ids that an input suggests. */
const SUGGESTIONS = 20;

/** A filter for the objects whose id contains a text. */
export const idContains = (kind: Kind, text: string) =>
  text ? { [kind.id.name]: { $like: `*${text.replace(/[\\*?]/g, "\\$&")}*` } } : {};

/** An id, with a link to its page if the caller may open it. */
export function Reference({ kind, id }: { kind: Kind | undefined; id: string }) {
  const hasPage = kind && mayOpen("identity") && mayManage(kind, "READ", id);
  return hasPage ? <a href={pageOf(kind, id)}>{id}</a> : <span>{id}</span>;
}

interface Control {
  label: string;
  value: string;
  change: (value: string) => void;
}

export function Input(
  props: Control & {
    hint?: string | undefined;
    isRequired?: boolean;
    isPassword?: boolean;
    suggestions?: readonly string[] | undefined;
  },
) {
  const id = useId();
  const attributes = {
    value: props.value,
    required: props.isRequired,
    "aria-labelledby": `${id}-label`,
    "aria-describedby": props.hint && `${id}-hint`,
    onInput: (event: Event) => props.change((event.currentTarget as HTMLInputElement).value),
  };
  return (
    <label class="field" for={id}>
      <span id={`${id}-label`}>{props.label}</span>
      {props.isPassword ? (
        <input id={id} {...attributes} type="password" autocomplete="new-password" />
      ) : (
        <input
          id={id}
          {...attributes}
          list={props.suggestions && `${id}-list`}
          autocomplete="off"
          autocapitalize="off"
        />
      )}
      {props.hint && <small id={`${id}-hint`}>{props.hint}</small>}
      {props.suggestions && (
        <datalist id={`${id}-list`}>
          {props.suggestions.map((value) => (
            <option key={value} value={value} />
          ))}
        </datalist>
      )}
    </label>
  );
}

/** Suggests stored ids, and accepts any: users and groups may come from an identity provider. */
export function IdInput({
  kind,
  ...props
}: Omit<Control, "label"> & { kind: Kind; isRequired?: boolean; hint?: string }) {
  const { data = [] } = useLoaded(
    async (signal) => {
      if (!mayManage(kind, "READ")) return [];
      const query = { filter: idContains(kind, props.value), page: { limit: SUGGESTIONS } };
      return (await search<Item>(`/${kind.path}`, query, signal)).items.map((item) =>
        idOf(kind, item),
      );
    },
    [kind.type, props.value],
    { live: false },
  );
  return <Input label={kind.id.label} isRequired suggestions={data} {...props} />;
}

/** An option is a value, or a value and its label. */
export function Select(
  props: Control & { options: readonly (string | readonly [string, string])[] },
) {
  return (
    <label class="field">
      {props.label}
      <select
        aria-label={props.label}
        value={props.value}
        onChange={(event) => props.change(event.currentTarget.value)}
      >
        {props.options.map((option) => {
          const [value, label] = typeof option === "string" ? [option, option] : option;
          return (
            <option key={value} value={value}>
              {label}
            </option>
          );
        })}
      </select>
    </label>
  );
}

export const optionsOf = (kinds: Kind[]) =>
  kinds.map((kind) => [kind.type, labelOf(kind)] as const);
