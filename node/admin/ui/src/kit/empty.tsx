import type { ComponentChildren } from "preact";
import { Copy } from "./button";

/** A placeholder for an empty list: why it is empty, and how to fill it. */
export function Empty({ title, children }: { title: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <h2>{title}</h2>
      {children}
    </div>
  );
}

/** A command with a button to copy it. */
export function Command({ text }: { text: string }) {
  return <div class="command"><code>{text}</code><Copy text={text} label="Copy command" /></div>;
}
