import type { Schema } from "../../api/client";
import { exact, Field, whole } from "../../kit";

export type Limit = Schema<"Limit">;

/** A limit of requests, or a budget. */
export type AnyLimit = Schema<"LimitOnRoute"> & { unit?: string | undefined };

/** The number of requests that turns a limit for each user off. */
export const unlimited = 2_147_483_647;

const windows: Record<string, string> = {
  "1s": "second", "1m": "minute", "1h": "hour", "24h": "24 hours", "1d": "24 hours",
  day: "calendar day", week: "calendar week", month: "calendar month",
};

/** The window of a limit as text: hour, 15m, calendar month. */
export function windowWords(per = "1h"): string {
  return windows[per] ?? per;
}

/** Whether a window is a day, week or month of the calendar. */
export function isCalendar(per = "1h"): boolean {
  return ["day", "week", "month"].includes(per);
}

/** Reads an amount that may have decimals: 49.90, 49,90, 1 000 or 1,000.50. It throws for a text that is none, or could mean two. */
export function amountIn(text: string): number {
  let digits = text.replace(/[\s_'’]/g, "");
  // A sign separates thousands if it comes twice, or before the other one.
  const grouped = /^[1-9]\d{0,2}([.,])\d{3}(?=[.,])(?:\1\d{3})*(?:(?!\1)[.,]\d+)?$/.exec(digits);
  if (grouped?.[1]) digits = digits.replaceAll(grouped[1], "");
  if (/^[1-9]\d{0,2},\d{3}$/.test(digits)) throw new Error(`“${text}” is ambiguous. Remove the comma, or use a decimal point.`);
  if (!/^\d+([.,]\d+)?$/.test(digits)) throw new Error(`“${text}” is not a valid amount. Enter a number such as 20 or 49.90.`);
  return Number(digits.replace(",", "."));
}

/** Reads the value of a whole Field that may be 0. */
export function countIn(text = ""): number {
  return text === "0" ? 0 : whole(text);
}

/** A limit as text: 1,000 per hour, burst 50/s, 20 concurrent. */
export function limitWords(limit: AnyLimit): string {
  const words = [`${exact(limit.budget ?? limit.requests ?? 0, 9)}${limit.unit ? ` ${limit.unit}` : ""} per ${windowWords(limit.per)}`];
  if (limit.burst) words.push(`burst ${limit.burst.rate}`);
  if (limit.concurrent) words.push(`${exact(limit.concurrent)} concurrent`);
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
  limit?: AnyLimit | undefined;
  required?: boolean;
  help?: string | undefined;
  /** What the limit counts. undefined: requests. */
  unit?: string | undefined;
  /** The number is a budget, which may have decimals. */
  budget?: boolean;
  /** The limit may be 0, so that only credits and overage can be used. */
  zero?: boolean;
  onInput?: (limit: { requests: number; per: string }) => void;
}

/** The fields requests or budget, and per, of a form. limitOf and budgetOf read their values. */
export function LimitFields({ pointer, limit, required = false, help, unit, budget = false, zero = false, onInput }: LimitFieldsProps) {
  const now = { requests: limit?.requests ?? NaN, per: limit?.per ?? "1h" };
  const changed = (change: Partial<typeof now>) => onInput?.(Object.assign(now, change));
  const options: [string, string][] = Object.entries(windows).filter(([per]) => per !== "1d").map(([per, words]) => [per, `per ${words}`]);
  if (!(now.per in windows)) options.push([now.per, `per ${now.per}`]);
  const label = unit ? `Budget (${unit})` : "Requests";
  return (
    <div class="limit-fields">
      {budget ? (
        <Field key="budget" label={label} name="budget" pointer={`${pointer}/budget`} required={required} value={limit?.budget ?? limit?.requests} help={help} />
      ) : (
        <Field key="requests" label={label} name="requests" type="whole" zero={zero} pointer={`${pointer}/requests`} required={required}
          value={limit?.requests} help={help} onInput={(text) => changed({ requests: whole(text) })} />
      )}
      <Field label="Window" name="per" pointer={`${pointer}/per`} options={options} value={now.per === "1d" ? "24h" : now.per}
        onInput={(per) => changed({ per })} />
    </div>
  );
}

/** The fields of a burst limit. burstOf reads their values. */
export function BurstFields({ pointer, burst }: { pointer: string; burst: Limit["burst"] }) {
  return (
    <div class="limit-fields">
      <Field label="Burst rate" name="burst_rate" pointer={`${pointer}/rate`} value={rateText(burst?.rate)} help="Such as 50/s or 600/m. Leave blank for no burst limit." />
      <Field label="Burst size" name="burst_size" type="whole" pointer={`${pointer}/size`} value={burst?.size} help="Requests accepted before the rate applies. Defaults to one second's worth." />
    </div>
  );
}

/** Reads the values of BurstFields. A rate without a unit is per second. undefined: there is no burst limit. */
export function burstOf({ burst_rate: rate, burst_size: size }: Record<string, string>): Limit["burst"] {
  if (!rate) return undefined;
  return { rate: rateIn(rate), ...(size && { size: whole(size) }) };
}

/** Reads a rate, such as 1.000, 0,5 or 30/m. Without a unit of time it has the given one. */
export function rateIn(typed: string, unit = "s"): string {
  const [number = "", per = unit] = typed.split("/").map((part) => part.trim());
  return `${(!number.startsWith("0") && whole(number)) || number.replace(",", ".")}/${per}`;
}

/** Writes a rate for a field. 1.667 becomes 1.6670, or rateIn would take it for thousands, as every other field does. */
export function rateText(rate: string | undefined): string | undefined {
  return rate?.replace(/^[1-9]\d{0,2}\.\d{3}\b/, "$&0");
}

/** Reads the values of LimitFields. undefined: no limit is given. */
export function limitOf(values: Record<string, string>): Limit | undefined {
  return values.requests ? { requests: whole(values.requests), per: values.per ?? "1h" } : undefined;
}

/** Reads the values of LimitFields for a budget. undefined: none is given. */
export function budgetOf(values: Record<string, string>): AnyLimit | undefined {
  return values.budget ? { budget: amountIn(values.budget), per: values.per ?? "1h" } : undefined;
}
