// Keeps what is typed between the completion of a task and the appearance of the next form.

let text = "";

function onKey(event: KeyboardEvent): void {
  const { key } = event;
  // Further text is meant for another field.
  if (key === "Tab" || key === "Escape") removeEventListener("keydown", onKey, true);
  const isShortcut = (event.ctrlKey || event.metaKey) && !event.getModifierState("AltGraph");
  if (isShortcut || !(event.target as Element).matches("body, main, h1, .task")) return;
  if (key === "Backspace") text = text.slice(0, -1);
  else if (key.length === 1) text += key;
  else return;
  event.preventDefault();
  event.stopPropagation();
}

export function startTypeAhead(): void {
  text = "";
  addEventListener("keydown", onKey, true);
}

export function discardTypeAhead(): void {
  text = "";
  removeEventListener("keydown", onKey, true);
}

/** Enters the text in the focused field of the task. */
export function flushTypeAhead(): void {
  if (text && document.activeElement?.matches(".task :read-write"))
    document.execCommand("insertText", false, text);
  discardTypeAhead();
}
