import { responding } from "../api/client";
import { forBrowser } from "../api/hints";
import { createStore, useStore } from "../store";
import { Icon } from "./icon";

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

/** Reports what was done, with a button to undo it if undo is given. */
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

const toneClass = { ok: "toast", warning: "toast warn", bad: "toast bad" };

export function Toasts() {
  const all = useStore(toasts);
  const responds = useStore(responding);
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
            {t.undo && (
              <button type="button" onClick={() => {
                close(t.id);
                void Promise.resolve(t.undo?.()).catch(toastError);
              }}>Undo</button>
            )}
            <button type="button" class="quiet" aria-label="Close" onClick={() => close(t.id)}><Icon name="close" /></button>
          </div>
        </div>
      ))}
    </div>
  );
}
