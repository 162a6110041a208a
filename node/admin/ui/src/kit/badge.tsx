import type { ComponentChildren } from "preact";
import { Icon, type IconName } from "./icon";

export type State = "good" | "warn" | "bad" | "idle" | "info";

const icons: Record<State, IconName> = { good: "ok", warn: "warning", bad: "bad", idle: "idle", info: "info" };

/** A state as a word, with an icon and a colour of the same meaning. */
export function Badge({ state, children }: { state: State; children: ComponentChildren }) {
  return (
    <span class={`badge ${state}`}>
      <Icon name={icons[state]} />
      {children}
    </span>
  );
}

/** A share of a limit as a bar with its number: amber from 80 %, red from 100 %. */
export function Meter({ value, of, label }: { value: number; of: number; label: string }) {
  const share = of > 0 ? value / of : 0;
  const state = share >= 1 ? "bad" : share >= 0.8 ? "warn" : "good";
  const text = share > 0 && share < 0.01 ? "<1%" : `${Math.floor(share * 100)}%`;
  return (
    <span class={`meter ${state}`} role="meter" aria-label={label} aria-valuemin={0} aria-valuemax={of} aria-valuenow={Math.min(value, of)} aria-valuetext={text}>
      <span class="bar"><span style={{ width: `${Math.min(share, 1) * 100}%` }} /></span>
      <span class="value">{text}</span>
    </span>
  );
}
