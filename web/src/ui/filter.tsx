// A filter of words that can be typed, changed and taken away. The address holds them.

import { useEffect, useId, useRef, useState } from "preact/hooks";
import { type Known, type Offer, offersFor } from "../offers.ts";
import { readLine } from "../parse-words.ts";
import { address, go, type Place, usePlace } from "../router.ts";
import { faultIn, joined, type Meaning, typed, type Word, withWords, wordsOf } from "../words.ts";
import type { Filters } from "./listing.tsx";

interface Properties {
  meanings: readonly Meaning[];
  /** Values that exist, such as the ids of processes. */
  known: Known;
  example: string;
}

/** The filter of a list that has words. */
export function wordFilters({ path, query }: Place, props: Properties): Filters {
  const fault = faultIn(query, props.meanings);
  const rest = fault ? {} : withWords(query, [], props.meanings);
  return {
    fields: (
      <div class="field words">
        <span aria-hidden="true">Filter</span>
        <Filter {...props} />
      </div>
    ),
    isActive: wordsOf(query, props.meanings).length > 0,
    fault: fault || undefined,
    clear: () => go(address(path, rest), { replace: true }),
  };
}

function Filter(props: Properties) {
  const { meanings, known } = props;
  const place = usePlace();
  const words = wordsOf(place.query, meanings);
  const [text, setText] = useState("");
  const [fault, setFault] = useState("");
  const input = useRef<HTMLInputElement>(null);
  const id = useId();
  /** The word that was taken back for editing; unchanged, it is not parsed again. */
  const edited = useRef<Word | undefined>(undefined);
  /** Lines that were entered before the processes had loaded, with their provisional words. */
  const early = useRef<{ line: string; words: readonly Word[] }[]>([]);
  const isLoaded = (known?.process?.length ?? 0) > 0;

  const show = (next: readonly Word[]) => {
    go(address(place.path, withWords(place.query, next, meanings)), { replace: true });
  };
  const remove = (index: number) => show(words.filter((_, at) => at !== index));
  /** These words with what was typed, or `undefined` if that is no word. */
  const withTyped = (given: string, others: readonly Word[]): readonly Word[] | undefined => {
    if (!given.trim()) return others;
    const isUnchanged = edited.current && given === typed(edited.current);
    const more =
      isUnchanged && edited.current ? [edited.current] : readLine(given, meanings, known);
    if (typeof more === "string") {
      setFault(more);
      return undefined;
    }
    if (!isLoaded) early.current.push({ line: given, words: more });
    return more.reduce((all, word) => joined(all, word, meanings), others);
  };
  useEffect(() => {
    if (!isLoaded) return;
    let next: readonly Word[] = wordsOf(new URLSearchParams(location.search), meanings);
    const lines = early.current.splice(0);
    for (const { line, words: provisional } of lines) {
      const texts = new Set(provisional.map(typed));
      const others = next.filter((word) => !texts.has(typed(word)));
      if (others.length + texts.size === next.length) next = withTyped(line, others) ?? next;
    }
    if (lines.length > 0) show(next);
  }, [isLoaded]);
  const add = (given: string): boolean => {
    const next = withTyped(given, words);
    if (!next) return false;
    if (next !== words) show(next);
    setText("");
    setFault("");
    return true;
  };
  const edit = (index: number) => {
    const word = words[index];
    const others = words.filter((_, at) => at !== index);
    const next = withTyped(text, others);
    if (!word || !next) return;
    show(next);
    edited.current = word;
    setText(typed(word));
    input.current?.focus();
  };

  return (
    <div class="filter">
      <ul aria-label="Filter">
        {words.map((word, index) => (
          <li key={`${word.name}=${word.value}`} data-name={word.name}>
            <button type="button" class="word" onClick={() => edit(index)} title="Edit">
              <Shown word={word} />
            </button>
            <button
              type="button"
              aria-label={`Remove ${typed(word)}`}
              onClick={() => remove(index)}
            >
              <svg viewBox="0 0 10 10" aria-hidden="true">
                <path d="M2 2l6 6M8 2l-6 6" stroke="currentColor" stroke-width="1.500" />
              </svg>
            </button>
          </li>
        ))}
      </ul>
      <Typing
        {...props}
        id={id}
        input={input}
        text={text}
        fault={fault}
        hint={words.length === 0 ? `such as ${props.example}` : "and …"}
        type={(next) => {
          setText(next);
          setFault("");
        }}
        add={add}
        removeLast={() => words.length > 0 && edit(words.length - 1)}
      />
      <p id={`${id}-fault`} class="fault" role="alert">
        {fault}
      </p>
    </div>
  );
}

function Shown({ word }: { word: Word }) {
  const text = typed(word);
  const name = text.startsWith(`${word.name}:`) ? word.name : "";
  return (
    <>
      {name && <span class="muted">{name}: </span>}
      {name ? word.value : text}
    </>
  );
}

function Typing(props: {
  meanings: readonly Meaning[];
  known?: Known;
  id: string;
  input: { current: HTMLInputElement | null };
  text: string;
  fault: string;
  hint: string;
  type: (text: string) => void;
  add: (text: string) => boolean;
  removeLast: () => void;
}) {
  const { id, text, input } = props;
  const [isOpen, setOpen] = useState(false);
  const [at, setAt] = useState(-1);
  const offers = isOpen ? offersFor(text, props.meanings, props.known ?? {}) : [];
  const type = (next: string) => {
    props.type(next);
    setAt(-1);
  };
  const take = (offer: Offer) => {
    if (offer.isBegun) type(offer.text);
    else props.add(offer.text);
    setAt(-1);
    input.current?.focus();
  };
  const press = (event: KeyboardEvent) => {
    const offer = offers[at];
    if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      event.preventDefault();
      setOpen(true);
      const step = event.key === "ArrowDown" ? 1 : -1;
      setAt((now) => Math.max(-1, Math.min(offers.length - 1, now + step)));
    } else if (event.key === "Enter") {
      event.preventDefault();
      if (offer) take(offer);
      else if (props.add(text)) setOpen(false);
    } else if (event.key === "Escape" && isOpen) {
      event.preventDefault();
      setOpen(false);
    } else if (event.key === "Backspace" && text === "") {
      event.preventDefault();
      props.removeLast();
    }
  };
  return (
    <div class="typing">
      <input
        ref={input}
        type="text"
        role="combobox"
        aria-label="Add to the filter"
        aria-autocomplete="list"
        aria-expanded={offers.length > 0}
        aria-controls={`${id}-offers`}
        aria-activedescendant={at >= 0 ? `${id}-${at}` : undefined}
        aria-invalid={props.fault !== ""}
        aria-describedby={props.fault ? `${id}-fault` : undefined}
        autocomplete="off"
        spellcheck={false}
        placeholder={props.hint}
        value={text}
        onInput={(event) => {
          type(event.currentTarget.value);
          setOpen(true);
        }}
        onClick={() => setOpen(true)}
        onKeyDown={press}
        onBlur={() => {
          setOpen(false);
          // Whoever goes on to a repair expects that what was typed counts.
          props.add(text);
        }}
      />
      <div id={`${id}-offers`} role="listbox" aria-label="Words" hidden={offers.length === 0}>
        {offers.map((offer, index) => (
          <div
            key={offer.text}
            id={`${id}-${index}`}
            role="option"
            tabIndex={-1}
            aria-selected={index === at}
            onMouseDown={(event) => {
              event.preventDefault();
              take(offer);
            }}
          >
            <span>{offer.text}</span>
            <small>{offer.about}</small>
          </div>
        ))}
      </div>
    </div>
  );
}
