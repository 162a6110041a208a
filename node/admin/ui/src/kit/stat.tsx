import type { ComponentChildren } from "preact";
import type { State } from "./badge";

interface StatProps {
  title: string;
  value: ComponentChildren;
  /** Details beside or below the value. */
  more?: ComponentChildren;
  /** Earlier values, oldest first. */
  trend?: readonly number[];
  state?: State | undefined;
  /** The page with the details. */
  href?: string;
}

/** One figure with its title. */
export function Stat({ title, value, more, trend, state, href }: StatProps) {
  return (
    <section class={`stat ${state ?? ""}`}>
      <h2>{href ? <a href={href}>{title}</a> : title}</h2>
      <div class="value">{value}</div>
      {more !== undefined && <div class="more">{more}</div>}
      {trend && <Sparkline values={trend} />}
    </section>
  );
}

export function Sparkline({ values }: { values: readonly number[] }) {
  const high = Math.max(...values, 1e-9);
  const step = 100 / Math.max(values.length - 1, 1);
  const points = values.map((v, i) => `${(i * step).toFixed(1)},${(29 - (v / high) * 27).toFixed(1)}`).join(" ");
  return (
    <svg class="sparkline" viewBox="0 0 100 30" preserveAspectRatio="none" aria-hidden="true" focusable="false">
      {values.length > 1 && <><polygon points={`0,30 ${points} 100,30`} /><polyline points={points} /></>}
    </svg>
  );
}
