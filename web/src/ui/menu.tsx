// A button that opens a list of actions. The browser's popover handles Escape and outside clicks.

import type { ComponentChildren } from "preact";
import { useId } from "preact/hooks";

export interface MenuItem {
  label: string;
  run: () => void;
  isDanger?: boolean | undefined;
}

/** A button with a panel that opens below it. */
export function Dropdown(props: { label: string; children: ComponentChildren }) {
  const id = useId();
  return (
    <>
      <button type="button" class="dropdown" popovertarget={id}>
        {props.label}
      </button>
      <div id={id} popover="auto" class="menu" role="group" aria-label={props.label}>
        {props.children}
      </div>
    </>
  );
}

export function Menu({ label, items }: { label: string; items: readonly MenuItem[] }) {
  if (items.length === 0) return null;
  return (
    <Dropdown label={label}>
      {items.map((item) => (
        <button
          key={item.label}
          type="button"
          class={item.isDanger ? "menu-item danger" : "menu-item"}
          onClick={(event) => {
            event.currentTarget.parentElement?.hidePopover();
            item.run();
          }}
        >
          {item.label}
        </button>
      ))}
    </Dropdown>
  );
}
