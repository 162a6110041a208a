import { useEffect, useState } from "preact/hooks";
import { Dialog } from "../kit";

const keys = [
  ["/", "Search tenants, users, requests, IP addresses, routes and services"],
  ["u", "Go to the latest Undo"],
  ["?", "Show this help"],
  ["Esc", "Close the dialog or list"],
  ["Tab", "Go to the next link, button or field"],
] as const;

/** Focuses the search box on "/", focuses Undo on "u", and opens the help on "?", unless the viewer is typing. */
export function Help({ find }: { find: () => void }) {
  const [open, setOpen] = useState(false);
  useEffect(() => {
    const pressed = (e: KeyboardEvent) => {
      const at = e.target instanceof HTMLElement ? e.target : null;
      if (e.ctrlKey || e.metaKey || e.altKey || at?.closest("input, select, textarea, dialog")) return;
      if (e.key === "/") {
        e.preventDefault();
        find();
      } else if (e.key === "?") setOpen(true);
      else if (e.key === "u") [...document.querySelectorAll<HTMLElement>(".toast .undo")].at(-1)?.focus();
    };
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, [find]);
  if (!open) return null;
  return (
    <Dialog title="Help" onClose={() => setOpen(false)}>
      <dl class="keys">{keys.map(([key, does]) => <><dt><kbd>{key}</kbd></dt><dd>{does}</dd></>)}</dl>
      <p>To share a view with its filters, copy its URL. To zoom in on a chart, drag across it.</p>
      <p>Everything here is also available in the <a href="/api/v1/reference" target="_blank" rel="noreferrer">admin API</a>.</p>
    </Dialog>
  );
}
