import { useEffect } from "preact/hooks";
import { api, ok } from "../../api/client";
import { operator } from "../../session";
import { createStore, useStore } from "../../store";

const names = createStore<ReadonlyMap<string, string>>(new Map());
let read = 0; // when, in milliseconds
operator.subscribe(() => void (read = 0));

async function load(): Promise<void> {
  if (Date.now() - read < 60_000) return;
  read = Date.now();
  const { items } = await ok(api.GET("/api/v1/operators"));
  // People may be able to choose their name. One that two have is no name.
  const shared = (name: string) => items.filter((o) => o.display_name === name || o.name === name).length > 1;
  names.set(new Map(items.map((o) => [o.name, o.display_name !== o.name && shared(o.display_name) ? `${o.display_name} (${o.name})` : o.display_name])));
}

/** The names by which people know the operators, by the names that the API records. */
export function usePeople(): ReadonlyMap<string, string> {
  useEffect(() => void load().catch(() => undefined), []); // without them, the recorded names are shown
  return useStore(names);
}

/** An operator, by the same name as in the header, with the recorded one on hover. */
export function Person({ name }: { name: string }) {
  return <bdi title={name}>{usePeople().get(name) ?? name}</bdi>;
}
