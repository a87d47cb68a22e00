// Keeps the values in text components from becoming HTML or Markdown.
//
// No escape sequence works everywhere in Markdown: code spans and link targets each have their own
// rules. So punctuation is masked as letters and digits, and restored in the rendered HTML.

import { FeelersTemplating, MarkdownRenderer } from "@bpmn-io/form-js-viewer";
import { mapStrings } from "./values.ts";

const MASK = `m${Math.random().toString(36).slice(2)}`;
const MASKED = new RegExp(`${MASK}(\\d+)x`, "g");

const mask = (text: string) =>
  text.replace(/[\s!-/:-@[-`{-~]/g, (character) => `${MASK}${character.charCodeAt(0)}x`);

const unmask = (text: string) =>
  text.replace(MASKED, (_, code) => String.fromCharCode(Number(code)));

/** Names that FEEL can refer to must stay as they are. */
const maskName = (name: string) => (/^[\p{L}\p{N}_ ]*$/u.test(name) ? name : mask(name));

class Templating extends FeelersTemplating {
  override evaluate(
    template: string,
    context: object = {},
    options: Parameters<FeelersTemplating["evaluate"]>[2] = {},
  ): string {
    // Labels are plain text and pass no `strict`. HTML components bring their own sanitizer.
    const isMarkdown = "strict" in options && !("sanitizer" in options);
    if (!isMarkdown) return super.evaluate(template, context, options);
    const sanitizer = (value: unknown) => mask(String(value ?? ""));
    const masked = super.evaluate(template, context, { ...options, sanitizer });
    if (!template.includes('"')) return masked;
    // Markdown in a string literal is the author's, as in `="# " + name`. Masking the variables
    // instead of the results preserves it, but is only correct if the text stays the same.
    const formatted = super.evaluate(
      template,
      mapStrings(context, mask, maskName) as object,
      options,
    );
    return unmask(formatted) === unmask(masked) ? formatted : masked;
  }
}

class Markdown extends MarkdownRenderer {
  override render(markdown: string): string {
    return super
      .render(markdown)
      .replace(MASKED, (_, code) => (code === "10" ? "<br>" : `&#${code};`));
  }
}

/** A module of form-js. */
export const escapedTemplates = {
  templating: ["value", new Templating()],
  markdownRenderer: ["value", new Markdown()],
};
