import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Icon } from "./icon";
import { toastError, useSubmit } from "./toast";

interface ActionProps {
  children: ComponentChildren;
  /** The action. A failure is shown in a toast. */
  run: () => unknown;
  look?: "main" | "danger" | "quiet" | undefined;
  disabled?: boolean | undefined;
  title?: string | undefined;
}

/** A button that runs an action. It is disabled while the action runs. */
export function Action({ children, run, look, disabled, title }: ActionProps) {
  const [busy, setBusy] = useState(false);
  const submit = useSubmit();
  const click = async () => {
    setBusy(true);
    try {
      await submit(run);
    } catch (error) {
      toastError(error);
    } finally {
      setBusy(false);
    }
  };
  return (
    <button type="button" class={look} disabled={disabled === true || busy} aria-busy={busy} title={title} onClick={click}>
      {children}
    </button>
  );
}

/** A button that copies a text, for ids, keys and commands. */
export function Copy({ text, label = "Copy" }: { text: string; label?: string }) {
  const [copied, setCopied] = useState(false);
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useEffect(() => () => clearTimeout(timer.current), []);
  const copy = async () => {
    await toClipboard(text);
    setCopied(true);
    clearTimeout(timer.current);
    timer.current = setTimeout(() => setCopied(false), 2000);
  };
  return (
    <button type="button" class="quiet copy" aria-label={copied ? "Copied" : label} title={copied ? "Copied" : label}
      onClick={() => void copy().catch(toastError)}>
      <Icon name={copied ? "check" : "copy"} />
    </button>
  );
}

async function toClipboard(text: string): Promise<void> {
  if (window.isSecureContext) return navigator.clipboard.writeText(text);
  // There is no clipboard API on pages that came over plain HTTP from another machine.
  const area = document.createElement("textarea");
  area.value = text;
  (document.querySelector("dialog[open]") ?? document.body).append(area);
  area.select();
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- there is no alternative there
  const done = document.execCommand("copy");
  area.remove();
  if (!done) throw new Error("Could not copy. Select the text and copy it manually.");
}
