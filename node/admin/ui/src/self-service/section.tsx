import type { ComponentChildren } from "preact";
import { useId } from "preact/hooks";

/** A part of the page, with its controls beside the title. */
export function Section({ title, controls, children }: { title: string; controls?: ComponentChildren; children: ComponentChildren }) {
  const id = useId();
  return (
    <section aria-labelledby={id}>
      <div class="heading"><h2 id={id}>{title}</h2>{controls}</div>
      {children}
    </section>
  );
}
