import { useState } from "preact/hooks";
import type { Schema } from "../../api/client";
// The page of self-service has this chart, too, and must not get the whole kit.
import { bytes, exact, short } from "../../kit/numbers";
import { Panel, Swatch } from "../../kit/panel";
import { Switch } from "../../kit/tabs";

type Report = Pick<Schema<"UsageReport">, "from" | "to" | "rows" | "total">;
type Sums = Schema<"UsageSums">;

/** Formats a cost. Small ones keep their digits. */
export function amount(n: number): string {
  return n >= 1 || n === 0 ? exact(n) : n.toLocaleString("en", { maximumSignificantDigits: 3 });
}

/** The name of a unit of cost. The API calls the fixed cost of routes units; it is what quotas count. */
export function costTitle(unit: string): string {
  return unit === "units" ? "Quota units" : `Cost in ${unit}`;
}

interface Measure {
  name: string;
  /** The parts of a bar, from the bottom. */
  parts: readonly { label: string; color: string; of: (s: Sums) => number }[];
  format: (n: number) => string;
}

function measures(r: Report): Measure[] {
  return [
    { name: "Requests", format: exact, parts: [
      { label: "served", color: "series-1", of: (s) => s.requests - s.refused - s.errors },
      { label: "rejected", color: "warn", of: (s) => s.refused },
      { label: "errors", color: "bad", of: (s) => s.errors },
    ] },
    { name: "Bytes", format: bytes, parts: [
      { label: "sent", color: "series-1", of: (s) => s.bytes_out },
      { label: "received", color: "series-2", of: (s) => s.bytes_in },
    ] },
    ...Object.keys(r.total.cost).map((unit): Measure => (
      { name: costTitle(unit), format: amount, parts: [{ label: unit, color: "series-1", of: (s) => s.cost[unit] ?? 0 }] }
    )),
  ];
}

/** The most days in a chart: those that are kept by default. */
const most = 762;

/** The dates of a report. Its times have the offset of its zone, so they begin with the date there. */
export function dates(r: Report): string[] {
  const dayMS = 86_400_000;
  const end = Date.parse(r.to.slice(0, 10)) + (r.to.includes("T00:00") ? 0 : dayMS);
  const n = Math.min((end - Date.parse(r.from.slice(0, 10))) / dayMS, most);
  return Array.from({ length: n }, (_, i) => new Date(end - (n - i) * dayMS).toISOString().slice(0, 10));
}

function dateWords(date = ""): string {
  return new Date(date).toLocaleDateString("en", { month: "short", day: "numeric", timeZone: "UTC" });
}

/** One bar for each day of a report by day. The days are those of invoices, whatever the viewer's time zone. */
export function Days({ report }: { report: Report }) {
  const [chosen, choose] = useState("Requests");
  const [pointed, point] = useState<string>();
  const all = measures(report);
  const measure = all.find((m) => m.name === chosen) ?? all[0];
  if (!measure) return null;
  const byDate = new Map(report.rows.map((row) => [row.of?.[0], row]));
  const high = roundUp(Math.max(...report.rows.map((row) => measure.parts.reduce((sum, p) => sum + p.of(row), 0))));
  const days = dates(report);
  const legend = pointed ? byDate.get(pointed) : report.total;
  const tick = (n: number) => (measure.format === exact ? short(n) : measure.format(n));
  const controls = <Switch label="Chart metric" options={all.map((m) => [m.name, m.name])} value={measure.name} onChange={choose} />;
  return (
    <Panel title={measure.name} unit="per day" controls={controls}>
      <div class="usage-chart">
        <div class="usage-axis" aria-hidden="true">{[high, high / 2, 0].map((n, at) => <small key={at}>{tick(n)}</small>)}</div>
        <div class="usage-bars" role="img" aria-label={`${measure.name} per day, at most ${measure.format(high)}`} onPointerLeave={() => point(undefined)}>
          {days.map((date) => {
            const row = byDate.get(date);
            return (
              <div key={date} onPointerEnter={() => point(date)}>
                {row && measure.parts.map((p) => <i key={p.label} style={{ height: `${100 * p.of(row) / high}%`, background: `var(--${p.color})` }} />)}
              </div>
            );
          })}
        </div>
        <div class="usage-dates"><small>{dateWords(days[0])}</small>{days.length > 1 && <small>{dateWords(days.at(-1))}</small>}</div>
      </div>
      <div class="legend">
        <small>{pointed ? dateWords(pointed) : "All days"}</small>
        {measure.parts.map((p) => (
          <span key={p.label}><Swatch color={`--${p.color}`} />{p.label} <strong>{measure.format(legend ? p.of(legend) : 0)}</strong></span>
        ))}
      </div>
    </Panel>
  );
}

/** The end of an axis for values up to n, such that it and its half are round numbers. */
function roundUp(n: number): number {
  if (n <= 0) return 2;
  const power = 10 ** Math.floor(Math.log10(n));
  return power * ([1, 1.2, 1.6, 2, 3, 4, 5, 6, 8].find((factor) => factor * power >= n) ?? 10);
}
