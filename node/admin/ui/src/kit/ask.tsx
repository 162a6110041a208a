import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError } from "../api/client";
import { Dialog } from "./dialog";
import { Form } from "./form";
import { useOpened } from "./submit";
import { toastError } from "./toast";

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
  // A question goes with its row, when somebody else changes that. It must not look as if it had been carried out.
  const state = useRef<{ settled?: boolean; gone?: boolean; failure?: unknown }>({}).current;
  useEffect(() => () => {
    state.gone = true;
    if (!state.settled) toastError(state.failure ?? "The question was closed before you answered, so nothing was done.");
  }, [state]);
  const close = () => {
    state.settled = true;
    onClose();
  };
  const confirm = async () => {
    state.settled = true;
    try {
      await run();
      onClose();
    } catch (error) {
      state.settled = error instanceof ApiError && error.passing; // it may have been done, which the form says
      state.failure = error;
      if (state.gone) setTimeout(() => toastError(error)); // after the form has explained it
      throw error;
    }
  };
  return (
    <Dialog title={title} onClose={close}>
      <Form submit={submit} look="danger" onSubmit={confirm} onCancel={close}>{children}</Form>
    </Dialog>
  );
}
