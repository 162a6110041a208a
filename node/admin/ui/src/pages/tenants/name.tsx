import { useEffect } from "preact/hooks";
import { api, ok } from "../../api/client";
import { Name } from "../../kit";
import { operator } from "../../session";
import { createStore, useStore } from "../../store";

/** The names of the tenants that pages have asked for, by their ids. */
const names = createStore<ReadonlyMap<string, string | undefined>>(new Map());

/** When each name was asked for, in milliseconds. */
const asked = new Map<string, number>();

operator.subscribe(() => asked.clear());

/** The ids that the next calls will ask for. */
const waiting: string[] = [];

/** So many of the longest ids fit into a URL that proxies accept. */
const idsPerCall = 50;

/** Asks for a name, together with the others that the page needs at this moment. */
function ask(id: string): void {
  if (!id || Date.now() - (asked.get(id) ?? 0) < 60_000) return;
  asked.set(id, Date.now());
  if (waiting.length === 0) setTimeout(loadWaiting);
  waiting.push(id);
}

function loadWaiting(): void {
  while (waiting.length > 0) load(waiting.splice(0, idsPerCall)).catch(() => undefined); // without names, the ids are shown
}

async function load(ids: readonly string[]): Promise<void> {
  const response = await ok(api.GET("/api/v1/tenants:names", { params: { query: { ids: ids.join(" ") } } }));
  const found = new Map(Object.entries(response.names));
  names.set(new Map([...names.get(), ...ids.map((id) => [id, found.get(id)] as const)]));
}

/** Tells the other parts of the UI a name that a page has loaded or changed. */
export function rememberName(id: string, name: string | undefined): void {
  asked.set(id, Date.now());
  if (names.get().get(id) !== name) names.set(new Map(names.get()).set(id, name));
}

/** The names that are known, by id. It loads none. */
export function useKnownNames(): ReadonlyMap<string, string | undefined> {
  return useStore(names);
}

/** A tenant's name if it has one. Otherwise the id. */
export function useTenantName(id: string): string {
  useEffect(() => ask(id), [id]);
  return useKnownNames().get(id) ?? id;
}

/** The same, with the id on hover. */
export function TenantName({ id }: { id: string }) {
  const name = useTenantName(id);
  return <Name title={name === id ? id : `${name} (${id})`}>{name}</Name>;
}

/** A tenant's name with its id beside it, for where an operator decides: tenants can share a name, and phones have no hover. */
export function TenantNameAndId({ id }: { id: string }) {
  const name = useTenantName(id);
  return <><Name>{name}</Name>{name !== id && <> <small><Name>{id}</Name></small></>}</>;
}
