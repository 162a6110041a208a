import { useState } from "preact/hooks";
import type { Schema } from "../../api/client";
import { bytes, exact, short } from "../../kit";

type Report = Schema<"UsageReport">;
type Sums = Schema<"UsageSums">;

/** Formats a cost. Small ones keep their digits. */
export function amount(n: number): string {
  return n >= 1 || n === 0 ? exact(n) : n.toLocaleString("en", { maximumSignificantDigits: 3 });
}

interface Measure {
  name: string;
  /** The parts of a bar, from the bottom. */
  parts: readonly { label: string; color: string; of: (s: Sums) => number }[];
  format: (n: number) => string;
}

function measures(r: Report): Measure[] {
  return [
    { name: "requests", format: exact, parts: [
      { label: "served", color: "series-1", of: (s) => s.requests - s.refused - s.errors },
      { label: "refused", color: "warn", of: (s) => s.refused },
      { label: "errors", color: "bad", of: (s) => s.errors },
    ] },
    { name: "bytes", format: bytes, parts: [
      { label: "sent", color: "series-1", of: (s) => s.bytes_out },
      { label: "received", color: "series-2", of: (s) => s.bytes_in },
    ] },
    ...Object.keys(r.total.cost).map((unit): Measure => (
      { name: unit === "units" ? "cost" : unit, format: amount, parts: [{ label: unit, color: "series-1", of: (s) => s.cost[unit] ?? 0 }] }
    )),
  ];
}

/** The most days in a chart: those that are kept by default. */
const most = 762;

/** The dates of a report. Its times have the offset of its zone, so they begin with the date there. */
function dates(r: Report): string[] {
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
  const [chosen, choose] = useState("requests");
  const [pointed, point] = useState<string>();
  const all = measures(report);
  const measure = all.find((m) => m.name === chosen) ?? all[0];
  if (!measure) return null;
  const byDate = new Map(report.rows.map((row) => [row.of?.[0], row]));
  const high = Math.max(...report.rows.map((row) => measure.parts.reduce((sum, p) => sum + p.of(row), 0)));
  const days = dates(report);
  const legend = pointed ? byDate.get(pointed) : report.total;
  return (
    <div class="usage-chart">
      <div class="usage-legend">
        <span class="switch" role="group" aria-label="The chart shows">
          {all.map((m) => <button key={m.name} type="button" aria-pressed={m === measure} onClick={() => choose(m.name)}>{m.name}</button>)}
        </span>
        <span>{pointed ? dateWords(pointed) : "All days"}</span>
        {measure.parts.map((p) => (
          <span key={p.label}><i style={{ background: `var(--${p.color})` }} /> {measure.format(legend ? p.of(legend) : 0)} {p.label}</span>
        ))}
      </div>
      <small>{measure.format === exact ? short(high) : measure.format(high)} a day</small>
      <div class="usage-bars" role="img" aria-label={`${measure.name} per day, at most ${measure.format(high)}`} onPointerLeave={() => point(undefined)}>
        {days.map((date) => {
          const row = byDate.get(date);
          return (
            <div key={date} onPointerEnter={() => point(date)}>
              {row && measure.parts.map((p) => <i key={p.label} style={{ height: `${100 * p.of(row) / (high || 1)}%`, background: `var(--${p.color})` }} />)}
            </div>
          );
        })}
      </div>
      <div class="usage-dates"><small>{dateWords(days[0])}</small>{days.length > 1 && <small>{dateWords(days.at(-1))}</small>}</div>
    </div>
  );
}
