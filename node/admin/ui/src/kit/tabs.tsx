import { useLayoutEffect, useRef } from "preact/hooks";

interface TabsProps<Name extends string> {
  /** What the views are of, for screen readers. */
  label: string;
  /** The names of the views in the address, and their titles. */
  tabs: readonly (readonly [Name, string, ...unknown[]])[];
  at: Name;
  href: (name: Name) => string;
}

/** Links to the views of a page. */
export function Tabs<Name extends string>({ label, tabs, at, href }: TabsProps<Name>) {
  const bar = useRef<HTMLElement>(null);
  useLayoutEffect(() => { // a phone may be too narrow for all of them
    const current = bar.current?.querySelector<HTMLElement>("[aria-current]");
    if (bar.current && current) bar.current.scrollLeft = current.offsetLeft - (bar.current.clientWidth - current.offsetWidth) / 2;
  }, [at]);
  return (
    <nav ref={bar} class="tabs" aria-label={label}>
      {tabs.map(([name, title]) => <a key={name} href={href(name)} aria-current={name === at ? "page" : undefined}>{title}</a>)}
    </nav>
  );
}

interface SwitchProps {
  label: string;
  /** Values and their labels. */
  options: readonly (readonly [string, string])[];
  value: string;
  onChange: (value: string) => void;
}

/** A choice of a few values that are all in view. */
export function Switch({ label, options, value, onChange }: SwitchProps) {
  return (
    <span class="switch" role="group" aria-label={label}>
      {options.map(([v, words]) => <button key={v} type="button" aria-pressed={v === value} onClick={() => onChange(v)}>{words}</button>)}
    </span>
  );
}
