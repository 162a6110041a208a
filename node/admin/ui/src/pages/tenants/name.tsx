import { useEffect } from "preact/hooks";
import { api, ok } from "../../api/client";
import { Name } from "../../kit";
import { operator } from "../../session";
import { createStore, useStore } from "../../store";

/** The names of the tenants that pages have asked for, by their ids. */
const names = createStore<ReadonlyMap<string, string | undefined>>(new Map());

/** When each name was asked for, in milliseconds. */
const asked = new Map<string, number>();

/** The first page of all tenants, and when it was asked for. With most platforms that is all, so one call is enough. */
let first: { at: number; page: ReturnType<typeof list> } | undefined;

operator.subscribe(() => {
  asked.clear();
  first = undefined;
});

const fresh = (at = 0) => Date.now() - at < 60_000;
const list = (query: { limit?: number; tenant?: string }) => ok(api.GET("/api/v1/usage", { params: { query } }));

async function load(id: string): Promise<void> {
  if (fresh(asked.get(id))) return;
  asked.set(id, Date.now());
  if (!first || !fresh(first.at)) first = { at: Date.now(), page: list({ limit: 1000 }) };
  const { items, next } = await first.page;
  const tenant = items.find((t) => t.tenant === id) ?? (next ? (await list({ tenant: id })).items[0] : undefined);
  rememberName(id, tenant?.name);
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
  useEffect(() => void load(id).catch(() => undefined), [id]); // without names, the ids are shown
  return useKnownNames().get(id) ?? id;
}

/** The same, with the id on hover. */
export function TenantName({ id }: { id: string }) {
  const name = useTenantName(id);
  return <Name title={name === id ? id : `${name} (${id})`}>{name}</Name>;
}
