import { createStore } from "../../store";

/** A counter that grows with each change of bans and their exceptions, so that lists of them reload. */
export const changes = createStore(0);

export function changed(): void {
  changes.set(changes.get() + 1);
}
