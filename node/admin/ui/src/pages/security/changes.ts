import { useEffect } from "preact/hooks";
import type { Load } from "../../kit";
import { createStore } from "../../store";

/** A counter that grows with each change of bans, bypasses and security rules, so that whatever shows them reloads. */
export const changes = createStore(0);

export function changed(): void {
  changes.set(changes.get() + 1);
}

/** Loads data again after each such change. */
export function useFresh<T>(load: Load<T>): Load<T> {
  const { reload } = load;
  useEffect(() => changes.subscribe(reload), [reload]);
  return load;
}
