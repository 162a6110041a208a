import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, responding } from "../api/client";
import { forBrowser } from "../api/hints";
import { Submission } from "../api/submission";
import { createStore, useStore } from "../store";
import { Icon } from "./icon";
import { attempt, firstSucceeded } from "./submit";

type Tone = "ok" | "warning" | "bad";

interface Toast {
  id: number;
  text: string;
  tone: Tone;
  undo?: (() => unknown) | undefined;
}

const toasts = createStore<readonly Toast[]>([]);
let last = 0;

function close(id: number): void {
  toasts.set(toasts.get().filter((t) => t.id !== id));
}

function show(text: string, tone: Tone, undo?: () => unknown): void {
  const id = ++last;
  toasts.set([...toasts.get(), { id, text, tone, undo }]);
  setTimeout(() => close(id), tone !== "ok" || undo ? 15_000 : 5000);
}

/**
 * Reports what was done, with a button to undo it if undo is given. undo must be the exact inverse, with the
 * precondition that nobody has changed the result. An action without such an inverse is an Ask.
 */
export function toast(text: string, undo?: () => unknown): void {
  show(text, "ok", undo);
}

/** Reports why something was not done. */
export function toastError(error: unknown): void {
  show(error instanceof Error ? error.message : String(error), "bad");
}

/** Reports what a successful change has also done, or has left undone. */
export function toastWarnings(response: Response): void {
  // The browser joins repeated fields with commas, and each is a sentence.
  for (const text of response.headers.get("X-Sluice-Warning")?.split(/(?<=\.), /) ?? []) show(forBrowser(text), "warning");
}

/** Returns the function that submits what a form or a button sends, so that a repeat changes nothing more. */
export function useSubmit(): (send: () => unknown) => Promise<void> {
  const [submission] = useState(() => new Submission());
  const lost = useRef(false);
  useEffect(() => () => { // a form goes when its row does, or when its user gives up
    if (lost.current) show("The gateway did not confirm your change, and may have made it. Check that before you make it again.", "warning");
  }, []);
  return async (send) => {
    lost.current = false;
    try {
      if (await attempt(submission, send)) show(firstSucceeded, "warning");
    } catch (error) {
      lost.current = error instanceof ApiError && error.unconfirmed;
      throw error;
    }
  };
}

/** The ids of the open dialogs, in the order in which they cover each other. */
export const dialogs = createStore<readonly string[]>([]);

const toneClass = { ok: "toast", warning: "toast warn", bad: "toast bad" };

/** The toasts. They are in the uppermost dialog, if there is one, because it makes everything else inert. */
export function Toasts({ dialog }: { dialog?: string }) {
  const all = useStore(toasts);
  const responds = useStore(responding);
  if (useStore(dialogs).at(-1) !== dialog) return null;
  return (
    <div class="toasts" role="status" aria-live="polite">
      {!responds && (
        <div class="toast bad"><Icon name="warning" /><span>Cannot reach the gateway. Data may be out of date. Retrying…</span></div>
      )}
      {all.map((t) => (
        <div key={t.id} class={toneClass[t.tone]}>
          <Icon name={t.tone} />
          <span>{t.text}</span>
          <div class="buttons">
            {t.undo && <Undo run={t.undo} onDone={() => close(t.id)} />}
            <button type="button" class="quiet" aria-label="Close" onClick={() => close(t.id)}><Icon name="close" /></button>
          </div>
        </div>
      ))}
    </div>
  );
}

function Undo({ run, onDone }: { run: () => unknown; onDone: () => void }) {
  const submit = useSubmit();
  const [busy, setBusy] = useState(false);
  const undo = () => {
    setBusy(true);
    void submit(run).then(onDone, toastError).finally(() => setBusy(false));
  };
  return <button type="button" class="undo" disabled={busy} aria-busy={busy} onClick={undo}>Undo</button>;
}
