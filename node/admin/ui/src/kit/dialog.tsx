import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { away } from "../session";
import { useStore } from "../store";
import { Icon } from "./icon";

interface DialogProps {
  title: string;
  /** Called when the viewer closes the dialog, by Esc or its button. The caller then stops rendering it. */
  onClose: () => void;
  children: ComponentChildren;
}

/** A modal dialog, open for as long as it is rendered. */
export function Dialog({ title, onClose, children }: DialogProps) {
  const box = useRef<HTMLDialogElement>(null);
  const id = useId();
  const at = useRef<HTMLElement>(undefined); // what had the focus in the dialog
  const shown = useStore(away) === undefined; // an open dialog would block the sign-in page
  useLayoutEffect(() => {
    // At once, so that a second click cannot reach the page behind the dialog.
    if (!shown) return;
    const dialog = box.current;
    const before = document.activeElement;
    dialog?.showModal();
    at.current?.focus();
    return () => {
      dialog?.close();
      if (before instanceof HTMLElement) before.focus();
    };
  }, [shown]);
  return (
    <dialog ref={box} aria-labelledby={id} onFocusIn={(e) => void (at.current = e.target as HTMLElement)} onCancel={(e) => {
      e.preventDefault();
      onClose();
    }}>
      <header>
        <h2 id={id}>{title}</h2>
        <button type="button" class="quiet" aria-label="Close" onClick={onClose}><Icon name="close" /></button>
      </header>
      {children}
    </dialog>
  );
}
