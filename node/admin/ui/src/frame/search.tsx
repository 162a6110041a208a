import { useLocation } from "preact-iso";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { useHref } from "../address";
import { api, ok } from "../api/client";
import { Icon, searchText } from "../kit";
import { pages } from "../pages";
import { searchKeys } from "../pages/keys/search";

interface Hit {
  kind: string;
  text: string;
  href: string;
}

const address = /^(\d{1,3}(\.\d{1,3}){3}|(?=.*::|(.*:){7})[0-9a-f:.]+)(\/\d{1,3})?$/i;
/** Clients may choose any such id (telemetry/requestid.go). */
const requestId = /^[\w.:~+/=-]{1,128}$/;

/** Finds tenants, users and operators by e-mail address, API keys, requests by id, addresses, routes, services and pages. */
export function Search({ box }: { box: { current: HTMLInputElement | null } }) {
  const [text, setText] = useState("");
  const [hits, setHits] = useState<Hit[]>([]);
  const [searched, setSearched] = useState(""); // the text that all hits have arrived for
  const [failed, setFailed] = useState<string[]>([]); // what could not be searched
  const [entered, setEntered] = useState(false); // Enter waits for the hits of the text
  const [at, setAt] = useState(0);
  const [open, setOpen] = useState(false);
  const { route } = useLocation();
  const href = useHref();
  const make = useRef(href);
  make.current = href;
  const id = useId();

  useEffect(() => {
    const wanted = text.trim();
    if (!wanted) {
      setHits([]);
      return;
    }
    const abort = new AbortController();
    const timer = setTimeout(() => {
      const show = (now: Hit[]) => {
        if (!abort.signal.aborted) setHits(now);
      };
      void search(wanted, make.current, abort.signal, show).then((unsearched) => {
        if (abort.signal.aborted) return;
        setFailed(unsearched);
        setSearched(text);
      });
    }, 150);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [text]);

  const type = (now: string) => {
    setText(now);
    setSearched("");
    setEntered(false);
    setAt(0);
  };
  const go = (hit: Hit | undefined) => {
    setEntered(false);
    if (!hit) return;
    type("");
    setOpen(false);
    document.getElementById("main")?.focus({ preventScroll: true });
    route(hit.href);
  };
  const complete = text === searched;
  useEffect(() => {
    if (entered && complete) go(hits[at]);
  });
  const pressed = (e: KeyboardEvent) => {
    if (e.key === "ArrowDown" || e.key === "ArrowUp") {
      e.preventDefault();
      setAt((at + (e.key === "ArrowDown" ? 1 : hits.length - 1)) % Math.max(hits.length, 1));
    } else if (e.key === "Enter") {
      if (at > 0) go(hits[at]); // chosen with the arrows
      else setEntered(true);
    } else if (e.key === "Escape") {
      type("");
      box.current?.blur();
    }
  };
  const leave = () => {
    setOpen(false);
    setEntered(false);
  };
  const unsearched = failed.length > 0 && ` Could not search ${failed.join(", ")}.`;
  const shown = open && hits.length > 0;
  return (
    <div class="search">
      <Icon name="search" />
      <input ref={box} type="text" enterkeyhint="search" value={text} placeholder="Search tenant, email, key ID, request ID, IP or route" aria-label="Search"
        role="combobox" aria-expanded={shown} aria-controls={id} aria-autocomplete="list" aria-activedescendant={shown ? `${id}-${at}` : undefined}
        autocomplete="off" spellcheck={false}
        onInput={(e) => type(e.currentTarget.value)} onFocus={() => setOpen(true)} onBlur={leave} onKeyDown={pressed} />
      <kbd aria-hidden="true">/</kbd>
      <ul id={id} role="listbox" aria-label="Results" hidden={!shown}>
        {hits.map((h, i) => (
          <li key={`${h.text} ${h.href}`} id={`${id}-${i}`} role="option" aria-selected={i === at}
            onMouseDown={(e) => e.preventDefault()} onClick={() => go(h)}>
            <span>{h.text}</span> <small>{h.kind}</small>
          </li>
        ))}
        {complete && unsearched && <li role="option" aria-selected={false} aria-disabled><small>{unsearched}</small></li>}
      </ul>
      {open && text && complete && hits.length === 0 && (
        <p role="status">No results.{unsearched}{text.includes("@") && " Search by email finds only users who are logged in."}</p>
      )}
    </div>
  );
}

type Href = ReturnType<typeof useHref>;

/**
 * Shows hits as they arrive, and returns what could not be searched. Keys come first, because the other searches and
 * their links put the text into URLs.
 */
async function search(text: string, href: Href, signal: AbortSignal, show: (hits: Hit[]) => void): Promise<string[]> {
  const guessed = guesses(text, href);
  show(guessed.filter((hit) => hit.kind === "page"));
  const asKey = await keys(text, href, signal);
  if (asKey.length > 0) {
    show(asKey);
    return [];
  }
  show(guessed);
  const results = await Promise.allSettled(Object.values(sources).map((find) => find(text, href, signal)));
  show([...results.flatMap((r) => (r.status === "fulfilled" ? r.value : [])), ...guessed]);
  return Object.keys(sources).filter((_, i) => results[i]?.status === "rejected");
}

/** The key with this secret or id, and its requests. Of a revoked key, only the requests are left. */
async function keys(text: string, href: Href, signal: AbortSignal): Promise<Hit[]> {
  const page = await searchKeys(text, { limit: 1 }, signal, true).catch(() => undefined); // the rest works without the database
  const key = page?.items[0];
  const id = key?.id ?? searchText(text);
  // A search for the text also finds the requests in which the key was rejected.
  const requests = { kind: "requests with this key", text: id, href: href("/requests", undefined, { q: id }) };
  if (key) return [{ kind: "API key", text: key.name, href: href("/keys", id) }, requests];
  return id === text ? [] : [requests];
}

/** What the text may be, judged by its form. */
function guesses(text: string, href: Href): Hit[] {
  const hits: Hit[] = [];
  if (address.test(text)) {
    hits.push({ kind: "security events", text, href: href("/security", undefined, { address: text }) });
    hits.push({ kind: "requests", text, href: href("/requests", undefined, { address: text }) });
  }
  const low = text.toLowerCase();
  for (const p of pages) {
    const word = low.length > 2 && p.words?.split(" ").find((w) => w.startsWith(low));
    if (p.title.toLowerCase().startsWith(low)) hits.push({ kind: "page", text: p.title, href: href(p.path) });
    else if (word) hits.push({ kind: "page", text: `${p.title}: ${word}`, href: href(p.path) });
  }
  if (requestId.test(text) && !address.test(text)) hits.push({ kind: "look up as request ID", text, href: href("/requests", text) });
  return hits;
}

/** Each finds the things whose name has the text. */
const sources = { tenants, users, operators, routes, services };

/** Adds a link to the whole list if there are more matches than hits. */
function withRest(hits: Hit[], matches: number, plural: string, href: string): Hit[] {
  return matches > hits.length ? [...hits, { kind: "page", text: `More ${plural}…`, href }] : hits;
}

async function tenants(q: string, href: Href, signal: AbortSignal): Promise<Hit[]> {
  const { items, total } = await ok(api.GET("/api/v1/usage", { params: { query: { q, limit: 6 } }, signal }));
  const hits = items.map((t) => ({ kind: "tenant", text: t.name ? `${t.name} · ${t.tenant}` : t.tenant, href: href("/tenants", t.tenant) }));
  return withRest(hits, total, "tenants", href("/tenants", undefined, { q }));
}

/** Fewer letters are a part of too many addresses. */
const shortestPerson = 3;

async function users(q: string, href: Href, signal: AbortSignal): Promise<Hit[]> {
  if (q.length < shortestPerson) return [];
  const { items, next } = await ok(api.GET("/api/v1/sessions", { params: { query: { q, sort: "-began", limit: 50 } }, signal }));
  const names = new Set(items.map((s) => s.display_name ?? s.subject)); // a user may have several sessions
  const hits = [...names].slice(0, 5).map((name) => ({ kind: "user", text: name, href: href("/sessions", undefined, { q: name }) }));
  return withRest(hits, next ? Infinity : names.size, "users", href("/sessions", undefined, { q }));
}

async function operators(q: string, href: Href, signal: AbortSignal): Promise<Hit[]> {
  if (!q.includes("@")) return [];
  const { items } = await ok(api.GET("/api/v1/operators", { signal }));
  const match = items.filter((o) => `${o.display_name} ${o.name}`.toLowerCase().includes(q.toLowerCase()));
  const hits = match.slice(0, 3).map((o) => ({ kind: "operator", text: o.display_name, href: href("/audit", undefined, { operator: o.name }) }));
  return withRest(hits, match.length, "operators", href("/operators"));
}

async function routes(q: string, href: Href, signal: AbortSignal): Promise<Hit[]> {
  const { items } = await ok(api.GET("/api/v1/routes", { signal }));
  const match = items.filter((r) => `${r.name} ${r.host ?? ""}${r.path}`.toLowerCase().includes(q.toLowerCase()));
  const hits = match.slice(0, 5).map((r) => ({ kind: "route", text: r.name, href: href("/routes", r.name) }));
  return withRest(hits, match.length, "routes", href("/routes"));
}

async function services(q: string, href: Href, signal: AbortSignal): Promise<Hit[]> {
  const { items } = await ok(api.GET("/api/v1/services", { signal }));
  const match = items.filter((s) => s.name.toLowerCase().includes(q.toLowerCase()));
  const hits = match.slice(0, 5).map((s) => ({ kind: "service", text: s.name, href: href("/routes", undefined, { service: s.name }) }));
  return withRest(hits, match.length, "services", href("/routes"));
}
