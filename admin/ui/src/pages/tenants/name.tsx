import { useEffect } from "preact/hooks";
import { api, ok } from "../../api/client";
import { Name } from "../../kit";
import { operator } from "../../session";
import { createStore, useStore } from "../../store";

/** The names of all tenants by their ids. It is empty when there are more than a call returns. */
const names = createStore<ReadonlyMap<string, string>>(new Map());
let read = 0; // when, in milliseconds
operator.subscribe(() => void (read = 0));

async function load(): Promise<void> {
  if (Date.now() - read < 60_000) return;
  read = Date.now();
  const { items, next } = await ok(api.GET("/api/v1/usage", { params: { query: { limit: 1000 } } }));
  names.set(new Map(next ? [] : items.flatMap((t) => (t.name ? [[t.tenant, t.name]] : []))));
}

/** A tenant's name if it has one, with the id on hover. Otherwise the id. */
export function TenantName({ id }: { id: string }) {
  const name = useStore(names).get(id);
  useEffect(() => void load().catch(() => undefined), [id]); // without names, the ids are shown
  return <Name title={name ? `${name} (${id})` : id}>{name ?? id}</Name>;
}
