import { isValidElement, toChildArray, type ComponentChildren } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { useQuery } from "../address";
import { keyPrefix } from "../session";
import { Icon } from "./icon";
import { withoutSecret } from "./secret";

/** Filters above a table. A phone shows the first, and a button for the others that says how many of them are set. */
export function Filters({ children }: { children: ComponentChildren }) {
  const [query] = useQuery();
  const [open, setOpen] = useState(false);
  const [first, ...others] = toChildArray(children);
  const set = others.filter((child) => isValidElement(child) && query[(child.props as Partial<FindProps>).name ?? ""]).length;
  return (
    <div class={open ? "filters open" : "filters"} role="search">
      {first}
      {others.length > 0 && (
        <button type="button" class="filters-more" aria-expanded={open} onClick={() => setOpen(!open)}>
          <Icon name="filter" /> Filters{set > 0 && <strong>{set}</strong>}
        </button>
      )}
      {others}
    </div>
  );
}

interface FindProps {
  /** The parameter of the view's address. */
  name: string;
  label: string;
}

/** The text of a search field as it may go into a URL: trimmed, and an API key cut to its id. */
export function searchText(text: string): string {
  return withoutSecret(text.trim(), keyPrefix.get());
}

/** A text filter whose value is in the address. complete turns what people type into that value. */
export function Find({ name, label, complete = (text) => text }: FindProps & { complete?: (text: string) => string }) {
  const [query, setQuery] = useQuery();
  return <TextFilter label={label} value={query[name] ?? ""} clean={(text) => complete(searchText(text))} onChange={(value) => setQuery({ [name]: value })} />;
}

interface TextFilterProps {
  label: string;
  value: string;
  /** Turns the typed text into the value. */
  clean: (text: string) => string;
  onChange: (value: string) => void;
}

/** A text filter. It is applied when the typing stops. */
export function TextFilter({ label, value, clean, onChange }: TextFilterProps) {
  const [text, setText] = useState(value);
  const id = useId();
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  const applied = useRef(value);
  const apply = useRef(onChange); // the address may change during the wait, as by another filter
  apply.current = onChange;
  useEffect(() => {
    // Only a change from outside replaces the text. Without its beginning, the rest of a key would not be recognised.
    if (value !== applied.current) setText(value);
    applied.current = value;
  }, [value]);
  useEffect(() => () => clearTimeout(timer.current), []);
  const typed = (now: string) => {
    setText(now);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => {
      applied.current = clean(now);
      apply.current(applied.current);
    }, 250);
  };
  return (
    <div class="filter">
      <label for={id}>{label}</label>
      <input id={id} type="search" value={text} spellcheck={false} autocomplete="off" onInput={(e) => typed(e.currentTarget.value)} />
    </div>
  );
}

interface ChoiceProps extends FindProps {
  /** Values and their labels. "" stands for all. */
  options: readonly (readonly [string, string])[];
}

/** A filter with a few values to choose from. */
export function Choice({ name, label, options }: ChoiceProps) {
  const [query, setQuery] = useQuery();
  const id = useId();
  return (
    <div class="filter">
      <label for={id}>{label}</label>
      <select id={id} value={query[name] ?? ""} onChange={(e) => setQuery({ [name]: e.currentTarget.value })}>
        {options.map(([value, words]) => <option key={value} value={value}>{words}</option>)}
      </select>
    </div>
  );
}
