import type { ComponentChildren } from "preact";
import { useQuery } from "../../address";
import type { Schema } from "../../api/client";
import { Chart, type Series } from "../../kit";
import { useMarks } from "../audit/marks";

type Counts = Schema<"RequestCounts">;

/** Counts over time, from the first request on: before that, the logs may not have been written or kept. */
export function CountsChart({ counts, label, note, series }: {
  counts: Counts;
  label: string;
  /** Follows the unit. */
  note?: ComponentChildren;
  series: readonly (Omit<Series, "values"> & { of: (t: Schema<"Tally">) => number })[];
}) {
  const steps = stepsOf(counts);
  const times = steps.map((s) => Date.parse(s.time) / 1000);
  const [{ tenant }] = useQuery();
  const marks = useMarks(tenant);
  const to = times.at(-1) ?? 0;
  return (
    <Chart label={label} unit={<>per {stepWords(counts.step_seconds)}{note}</>} times={times} marks={marks} from={Math.min(times[0] ?? 0, to - 10 * counts.step_seconds)} to={to} height={150}
      series={series.map(({ of, ...rest }) => ({ ...rest, values: steps.map(of) }))} />
  );
}

/** The steps to draw. An unfinished last step would look like a collapse, so it is drawn only if it is a rise already. */
function stepsOf({ steps: all, step_seconds, until }: Counts): Counts["steps"] {
  const steps = all.slice(Math.max(all.findIndex((s) => s.requests > 0), 0));
  const [before, last] = steps.slice(-2);
  if (!before || !last) return steps;
  const unfinished = Date.parse(last.time) + step_seconds * 1000 > Date.parse(until);
  return unfinished && last.requests < before.requests ? steps.slice(0, -1) : steps;
}

/** The length of a step in words. */
export function stepWords(seconds: number): string {
  const [size, unit] = ([[86_400, "day"], [3600, "hour"], [60, "minute"]] as const).find(([n]) => seconds % n === 0) ?? [1, "second"];
  return seconds === size ? unit : `${seconds / size} ${unit}s`;
}
