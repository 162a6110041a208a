import type { ComponentChildren } from "preact";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { useHref } from "../address";
import { Action, Icon } from "../kit";
import { groups } from "../pages";
import { operator, signOut } from "../session";
import { useStore } from "../store";
import { Emergencies } from "./emergencies";
import { Help } from "./help";
import { Nodes } from "./nodes";
import { TimeRange } from "./range";
import { Search } from "./search";

interface FrameProps {
  /** The page's path. */
  at: string;
  /** Keeps the page without showing it. */
  hidden: boolean;
  children: ComponentChildren;
}

/** The header, navigation and help around every page. */
export function Frame({ at, hidden, children }: FrameProps) {
  const [open, setOpen] = useState(false); // the navigation, on a phone
  const href = useHref();
  const box = useRef<HTMLInputElement>(null);
  const find = useCallback(() => box.current?.focus(), []);
  useEffect(() => setOpen(false), [at]);
  return (
    <div class="frame" hidden={hidden}>
      <a class="skip" href="#main">Skip to content</a>
      <header>
        <button type="button" class="quiet menu" aria-label="Pages" aria-expanded={open} onClick={() => setOpen(!open)}><Icon name="menu" /></button>
        <a class="brand" href={href("/")}>sluice</a>
        <Search box={box} />
        <TimeRange open={at === "/audit"} />
        <Nodes />
        <Who />
      </header>
      <nav class={open ? "open" : ""} aria-label="Pages">
        {groups.map(({ title, pages }) => (
          <div key={title} class="group" role="group" aria-label={title}>
            {title && <small aria-hidden="true">{title}</small>}
            {pages.map((p) => (
              <a key={p.path} href={href(p.path)} aria-current={p.path === at ? "page" : undefined} onClick={() => setOpen(false)}><Icon name={p.icon} />{p.title}</a>
            ))}
          </div>
        ))}
        <Who />
      </nav>
      <main id="main" tabIndex={-1}>
        <Emergencies />
        {children}
      </main>
      <Help find={find} />
    </div>
  );
}

function Who() {
  const who = useStore(operator);
  if (!who) return null;
  return (
    <span class="who">
      <span title={who.name}>{who.display_name} ({who.role})</span>
      <Action look="quiet" run={signOut}>Sign out</Action>
    </span>
  );
}
