import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { exact } from "./numbers";

/** Says below a list that it is not complete. The children say how to see the rest. */
export function Rest({ shown, total, children }: { shown: number; total: number; children: ComponentChildren }) {
  if (shown >= total) return null;
  return <p class="rest">Showing {exact(shown)} of {exact(total)}. {children}</p>;
}

interface FewProps<T> {
  of: readonly T[];
  /** How many items are shown at first. */
  first: number;
  /** If the API may have cut the list too, this says how to see the items beyond it. */
  beyond?: ComponentChildren;
  children: (shown: readonly T[]) => ComponentChildren;
}

/** The first items of a list, with the number of all items and a button that shows them. */
export function Few<T>({ of, first, beyond, children }: FewProps<T>) {
  const [open, setOpen] = useState(false);
  const shown = open ? of : of.slice(0, first);
  const more = beyond ? "Show more" : "Show all";
  return (
    <>
      {children(shown)}
      {of.length > first && (
        <p class="rest">
          Showing {exact(shown.length)} of {beyond && "at least "}{exact(of.length)}. {open && beyond}{" "}
          <button type="button" class="link" onClick={() => setOpen(!open)}>{open ? "Show fewer" : more}</button>
        </p>
      )}
    </>
  );
}
