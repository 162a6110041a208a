import type { Schema } from "../../api/client";
import { exact, Field, whole } from "../../kit";

export type Limit = Schema<"Limit">;

const windows: Record<string, string> = {
  "1s": "second", "1m": "minute", "1h": "hour", "24h": "24 hours", "1d": "24 hours",
  day: "calendar day", week: "calendar week", month: "calendar month",
};

/** The window of a limit as text: hour, 15m, calendar month. */
export function windowWords(per = "1h"): string {
  return windows[per] ?? per;
}

/** A limit as text: 1 000 per hour, 50/s at most, 20 at once. */
export function limitWords(limit: Pick<Limit, "requests" | "per" | "burst" | "concurrent"> & { unit?: string | undefined }): string {
  const words = [`${exact(limit.requests)}${limit.unit ? ` ${limit.unit}` : ""} per ${windowWords(limit.per)}`];
  if (limit.burst) words.push(`${limit.burst.rate} at most`);
  if (limit.concurrent) words.push(`${exact(limit.concurrent)} at once`);
  return words.join(", ");
}

/** The length of a window in seconds. undefined: it depends on the calendar. */
export function windowSeconds(per = "1h"): number | undefined {
  const units: Record<string, number> = { s: 1, m: 60, h: 3600, d: 86_400 };
  const parts = [...per.matchAll(/(\d+(?:\.\d+)?)([smhd])/g)];
  if (parts.length === 0) return undefined;
  return parts.reduce((sum, [, n, unit]) => sum + Number(n) * (units[unit ?? ""] ?? 0), 0);
}

interface LimitFieldsProps {
  /** Where the limit is in the body: #/limit. */
  pointer: string;
  limit?: Limit | undefined;
  required?: boolean;
  help?: string;
  /** What the limit counts. undefined: requests. */
  unit?: string | undefined;
  onInput?: (limit: { requests: number; per: string }) => void;
}

/** The fields requests and per of a form. limitOf reads their values. */
export function LimitFields({ pointer, limit, required = false, help, unit, onInput }: LimitFieldsProps) {
  const now = { requests: limit?.requests ?? NaN, per: limit?.per ?? "1h" };
  const changed = (change: Partial<typeof now>) => onInput?.(Object.assign(now, change));
  const options: [string, string][] = Object.entries(windows).filter(([per]) => per !== "1d").map(([per, words]) => [per, `per ${words}`]);
  if (!(now.per in windows)) options.push([now.per, `per ${now.per}`]);
  return (
    <div class="limit-fields">
      <Field label={unit ? `Budget, in ${unit}` : "Requests"} name="requests" type="whole" pointer={`${pointer}/requests`} required={required}
        value={limit?.requests} help={help} onInput={(text) => changed({ requests: whole(text) })} />
      <Field label="Window" name="per" pointer={`${pointer}/per`} options={options} value={now.per === "1d" ? "24h" : now.per}
        onInput={(per) => changed({ per })} />
    </div>
  );
}

/** Reads the values of LimitFields. undefined: no limit is given. */
export function limitOf(values: Record<string, string>): Limit | undefined {
  return values.requests ? { requests: whole(values.requests), per: values.per ?? "1h" } : undefined;
}
