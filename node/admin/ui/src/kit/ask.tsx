import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Dialog } from "./dialog";
import { Form } from "./form";
import { useOpened } from "./submit";

interface AskProps {
  /** The button that leads to the question: Delete list. */
  label: string;
  /** The question: Delete the list offices? */
  title: string;
  /** The button that confirms: Delete. */
  submit: string;
  /** The action, as it was when the question opened. */
  run: () => unknown;
  look?: "main" | "danger" | "quiet" | undefined;
  /** What will happen. */
  children: ComponentChildren;
}

/** A button for an action that has no exact undo. It asks first. */
export function Ask({ label, look, ...question }: AskProps) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <button type="button" class={look} onClick={() => setOpen(true)}>{label}</button>
      {open && <Question {...question} onClose={() => setOpen(false)} />}
    </>
  );
}

function Question({ onClose, ...live }: Omit<AskProps, "label" | "look"> & { onClose: () => void }) {
  const { title, submit, run, children } = useOpened(live);
  const confirm = async () => {
    await run();
    onClose();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <Form submit={submit} look="danger" onSubmit={confirm} onCancel={onClose}>{children}</Form>
    </Dialog>
  );
}
