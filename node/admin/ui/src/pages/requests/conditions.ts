import { whole } from "../../kit";

/** Reads a status as people type it: 5XX, or >= 400. */
export const statusIn = (typed: string) => typed.toLowerCase().replace(/^([<>=]+) +/, "$1");

/** The filters Status and Contains as conditions of a log search: 5XX is 5xx, and the text is no regular expression. */
export function typedConditions({ status, q }: Record<string, string>): { status?: string; grep?: string } {
  return {
    ...(status && { status: statusIn(status) }),
    ...(q && { grep: q.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&") }),
  };
}

/** A duration as the API reads it. Without a unit it is in milliseconds: 2,000 or 2.5 or 1,5 s. */
export function durationOf(text: string): string {
  const [, number, unit] = /^>?\s*(\d[\d.,'’\s]*?)\s*(ms|s|m|h)?$/.exec(text.toLowerCase()) ?? [];
  if (!number) return text;
  const inGroups = (unit ?? "ms") === "ms" && !number.startsWith("0") && whole(number);
  return `${inGroups || number.replace(",", ".")}${unit ?? "ms"}`;
}

/** The pattern for a typed path or URL: all that begins with it, unless it has a * of its own. */
export function pathPattern(text: string): string {
  const path = text.replace(/^https?:\/\/[^/]*|[?#].*/gi, "");
  if (!path) return "";
  return `${/^[/*]/.test(path) ? "" : "/"}${path}${path.includes("*") ? "" : "*"}`;
}
