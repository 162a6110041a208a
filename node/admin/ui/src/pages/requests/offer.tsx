import type { ComponentChildren } from "preact";

/** What helps with a request: a sentence, and the buttons and links that do it. */
export function Offer({ text, children }: { text: ComponentChildren; children?: ComponentChildren }) {
  return (
    <section class="requests-next" aria-label="Next step">
      <p>{text}</p>
      <div class="buttons">{children}</div>
    </section>
  );
}
