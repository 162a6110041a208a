import { createContext, type ComponentChildren } from "preact";
import { useContext, useEffect, useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, type Fault } from "../api/client";
import { sentence } from "../api/hints";
import { Failure } from "./load";
import { whole } from "./numbers";
import { useSubmit } from "./toast";

interface FormState {
  faults: readonly Fault[];
  /** Tells the form which faults a field shows. The function returned takes that back. */
  claim: (pointer: string) => () => void;
}

const Context = createContext<FormState>({ faults: [], claim: () => () => undefined });

interface FormProps {
  /** The label of the submit button: Create key. */
  submit: string;
  /**
   * Sends the form, once: see Submission. Faults that the API reports are shown at their fields. A form that edits an
   * object sends only what edited reports for the fields' names, with asSeen.
   */
  onSubmit: (values: Record<string, string>, edited: (...names: string[]) => boolean) => unknown;
  /** Shows what exists, with a button to change that, after a call with onlyNew has found it. */
  existing?: ((values: Record<string, string>) => ComponentChildren) | undefined;
  /** Gets all values after each change, for a preview. */
  onInput?: (values: Record<string, string>, edited: (...names: string[]) => boolean) => void;
  onCancel?: (() => void) | undefined;
  look?: "main" | "danger";
  children: ComponentChildren;
}

/** A form. Its fields are plain inputs with names, or Field. */
export function Form({ submit, onSubmit, existing, onInput, onCancel, look = "main", children }: FormProps) {
  const [error, setError] = useState<Error>();
  const [busy, setBusy] = useState(false);
  const [sent, setSent] = useState<Record<string, string>>({});
  const submitOnce = useSubmit();
  const unconfirmed = error instanceof ApiError && error.unconfirmed; // then only the same values can be sent again
  const edited = useRef(new Set<string>());
  const claimed = useRef(new Map<string, number>());
  const form = useRef<HTMLFormElement>(null);
  const claim = useRef((pointer: string) => {
    const all = claimed.current;
    all.set(pointer, (all.get(pointer) ?? 0) + 1);
    return () => void all.set(pointer, (all.get(pointer) ?? 1) - 1);
  });
  const faults = error instanceof ApiError ? error.faults : [];
  const shown = (fault: Fault) => [...claimed.current].some(([pointer, n]) => n > 0 && concerns(fault, pointer));

  useEffect(() => {
    if (!error) return;
    form.current?.lastElementChild?.scrollIntoView({ block: "nearest" }); // a long form may hide the error above its buttons
    // The button has lost the focus while it was disabled.
    const lost = form.current?.contains(document.activeElement) ? null : form.current?.querySelector<HTMLElement>("[type=submit]");
    (form.current?.querySelector<HTMLElement>("[aria-invalid=true]") ?? lost)?.focus();
  }, [error]);

  const wasEdited = (...names: string[]) => names.some((name) => edited.current.has(name));
  const send = async (event: Event) => {
    event.preventDefault();
    event.stopPropagation(); // a question may be inside another form
    if (!form.current || busy) return;
    const values = valuesOf(form.current);
    setBusy(true);
    setError(undefined);
    setSent(values);
    try {
      await submitOnce(() => onSubmit(values, wasEdited));
    } catch (thrown) {
      setError(thrown instanceof Error ? thrown : new Error(String(thrown)));
    } finally {
      setBusy(false);
    }
  };
  const input = (event: Event) => {
    if (error instanceof ApiError && error.exists) setError(undefined); // it was about other values
    edited.current.add((event.target as HTMLInputElement).name);
    if (form.current) onInput?.(valuesOf(form.current), wasEdited);
  };
  return (
    <Context.Provider value={{ faults, claim: claim.current }}>
      <form ref={form} onSubmit={send} onInput={input}>
        <div class="fields" inert={unconfirmed}>{children}</div>
        {error && (faults.length === 0 || !faults.every(shown)) && <Failure error={error} />}
        {error instanceof ApiError && error.exists && existing && <div class="existing">{existing(sent)}</div>}
        <div class="buttons">
          <button type="submit" class={look} disabled={busy} aria-busy={busy}>{submit}</button>
          {onCancel && <button type="button" onClick={onCancel}>Cancel</button>}
        </div>
      </form>
    </Context.Provider>
  );
}

function valuesOf(form: HTMLFormElement): Record<string, string> {
  const values: Record<string, string> = {};
  for (const [name, value] of new FormData(form)) if (typeof value === "string") values[name] = value.trim();
  return values;
}

function concerns(fault: Fault, pointer: string): boolean {
  const at = fault.pointer ?? fault.parameter ?? "";
  return at === pointer || at.startsWith(`${pointer}/`);
}

interface FieldProps {
  label: string;
  name: string;
  /** Where the value is in the body, if not at #/name. */
  pointer?: string;
  help?: ComponentChildren;
  /** whole: a whole number, which whole() reads. */
  type?: "text" | "whole" | "password" | "datetime-local" | "area";
  /** The whole number may also be 0. */
  zero?: boolean;
  /** Makes the field a choice. Each option has a value and a label. */
  options?: readonly (readonly [string, string])[];
  value?: string | number | undefined;
  required?: boolean;
  placeholder?: string;
  autoFocus?: boolean;
  onInput?: (value: string) => void;
}

/** A labelled input with its help and the faults that the API reports for it. */
export function Field({ label, name, pointer = `#/${name}`, help, type = "text", zero = false, options, value, onInput, autoFocus, ...rest }: FieldProps) {
  const { faults, claim } = useContext(Context);
  const id = useId();
  const box = useRef<HTMLInputElement & HTMLSelectElement & HTMLTextAreaElement>(null);
  useEffect(() => claim(pointer), [claim, pointer]);
  useLayoutEffect(() => { // synchronously, or what is typed meanwhile would be lost
    if (autoFocus) box.current?.focus(); // in a dialog, the attribute does this when it opens
  }, [autoFocus]);
  const own = faults.filter((f) => concerns(f, pointer));
  const common = {
    ...rest, id, name, ref: box, autofocus: autoFocus,
    "aria-invalid": own.length > 0,
    "aria-describedby": `${id}-more`,
    onInvalid: (e: Event) => {
      const input = e.currentTarget as HTMLInputElement;
      if (input.validity.valueMissing) input.setCustomValidity(`“${label}” is required.${rest.placeholder ? ` For example: ${rest.placeholder}` : ""}`);
    },
    onInput: (e: Event) => {
      const input = e.currentTarget as HTMLInputElement;
      const valid = type !== "whole" || !input.value || whole(input.value) || (zero && input.value.trim() === "0");
      input.setCustomValidity(valid ? "" : `“${label}” must be a whole number${zero ? "" : " above zero"}, such as 500.`);
      onInput?.(input.value);
    },
  };
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {options ? (
        <select {...common}>{options.map(([v, words]) => <option key={v} value={v} selected={v === String(value ?? "")}>{words}</option>)}</select>
      ) : type === "area" ? (
        <textarea {...common} rows={3} defaultValue={String(value ?? "")} />
      ) : (
        // eslint-disable-next-line @typescript-eslint/no-unnecessary-type-assertion -- inputs are told apart by one literal
        <input {...common} type={(type === "whole" ? "text" : type) as "text"} inputmode={type === "whole" ? "numeric" : undefined} defaultValue={String(value ?? "")} autocomplete="off" spellcheck={false} />
      )}
      <div id={`${id}-more`} class="more">
        {own.map((f) => <strong key={f.detail}>{sentence(label, f.detail)}</strong>)}
        {help}
      </div>
    </div>
  );
}
