// Chooses the columns of a list of instances.

import { useState } from "preact/hooks";
import { refine } from "../../router.ts";
import { Dropdown } from "../../ui/menu.tsx";
import { columns } from "./columns.tsx";

/** The menu of columns. Variables are columns, too. */
export function Columns({ names }: { names: readonly string[] }) {
  const [variable, setVariable] = useState("");
  const show = (next: readonly string[]) => refine({ columns: next.join(",") || undefined });
  const order = [...columns.map((column) => column.name)];
  const toggle = (name: string) => {
    if (names.includes(name)) return show(names.filter((one) => one !== name));
    const at = order.indexOf(name);
    // A column comes where it stands in the menu.
    const behind = names.findIndex((one) => order.indexOf(one) > at);
    const next = [...names];
    next.splice(behind < 0 ? names.length : behind, 0, name);
    show(next);
  };
  const add = (event: Event) => {
    event.preventDefault();
    // A comma stands between columns in the address.
    const name = variable.trim().replaceAll(",", "");
    if (name && !names.includes(`=${name}`)) {
      const behind = names.indexOf("started");
      const next = [...names];
      next.splice(behind < 0 ? names.length : behind, 0, `=${name}`);
      show(next);
    }
    setVariable("");
  };
  const variables = names.filter((name) => name.startsWith("="));
  return (
    <Dropdown label="Columns">
      {[...columns.map(({ name, title }) => ({ name, title })), ...variables.map(asItem)].map(
        ({ name, title }) => (
          <label key={name}>
            <input type="checkbox" checked={names.includes(name)} onChange={() => toggle(name)} />
            {title}
          </label>
        ),
      )}
      <form onSubmit={add}>
        <input
          aria-label="Variable to show"
          placeholder="Variable, such as orderId"
          value={variable}
          onInput={(event) => setVariable(event.currentTarget.value)}
        />
      </form>
      <button type="button" class="plain" onClick={() => show([])}>
        Reset to default
      </button>
    </Dropdown>
  );
}

const asItem = (name: string) => ({ name, title: name.slice(1) });
