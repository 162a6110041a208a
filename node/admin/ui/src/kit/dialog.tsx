import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { away } from "../session";
import { useStore } from "../store";
import { Icon } from "./icon";
import { dialogs, Toasts } from "./toast";

interface DialogProps {
  title: string;
  /** Called when the viewer closes the dialog, by Esc or its button. The caller then stops rendering it. */
  onClose: () => void;
  /** It shows something that cannot be shown again, such as a secret. Only a button in it closes it. */
  keep?: boolean;
  children: ComponentChildren;
}

/** A modal dialog, open for as long as it is rendered. */
export function Dialog({ title, onClose, keep = false, children }: DialogProps) {
  const box = useRef<HTMLDialogElement>(null);
  const id = useId();
  const at = useRef<HTMLElement>(undefined); // what had the focus in the dialog
  const shown = useStore(away) === undefined; // an open dialog would block the sign-in page
  useLayoutEffect(() => {
    // At once, so that a second click cannot reach the page behind the dialog.
    if (!shown) return;
    const dialog = box.current;
    const before = document.activeElement;
    const focused = at.current;
    dialog?.showModal();
    // After a sign-in, a question inside this dialog has opened first. It must be on top again.
    const inner = dialog?.querySelector<HTMLDialogElement>("dialog[open]");
    inner?.close();
    inner?.showModal();
    focused?.focus();
    dialogs.set(inner ? [id, ...dialogs.get()] : [...dialogs.get(), id]);
    return () => {
      dialogs.set(dialogs.get().filter((other) => other !== id));
      dialog?.close();
      if (before instanceof HTMLElement) before.focus();
    };
  }, [shown, id]);
  return (
    <dialog ref={box} aria-labelledby={id} closedby={keep ? "none" : undefined} onFocusIn={(e) => void (at.current = e.target as HTMLElement)} onCancel={(e) => {
      e.preventDefault();
      if (!keep) onClose();
    }}>
      <header>
        <h2 id={id}>{title}</h2>
        {!keep && <button type="button" class="quiet" aria-label="Close" onClick={onClose}><Icon name="close" /></button>}
      </header>
      {children}
      <Toasts dialog={id} />
    </dialog>
  );
}
