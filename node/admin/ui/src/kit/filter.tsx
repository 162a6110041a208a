import { isValidElement, toChildArray, type ComponentChildren } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { useQuery } from "../address";
import { Icon } from "./icon";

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

/** A text filter. It is applied when the typing stops. */
export function Find({ name, label }: FindProps) {
  const [query, setQuery] = useQuery();
  const given = query[name] ?? "";
  const [text, setText] = useState(given);
  const id = useId();
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useEffect(() => setText(given), [given]);
  useEffect(() => () => clearTimeout(timer.current), []);
  const typed = (value: string) => {
    setText(value);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => setQuery({ [name]: value.trim() }), 250);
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
