import type { Query } from "../../address";
import type { Schema } from "../../api/client";

/** The name under which the nodes count requests that matched no route. The logs cannot be filtered by it. */
export const noRoute = "none";

/** The time range from shortly before an alert began. */
export function rangeOf({ began, fired, since }: Schema<"Alert">): Query {
  return { range: undefined, until: undefined, since: new Date(Date.parse(began ?? fired ?? since) - 15 * 60_000).toISOString() };
}

/** The filters of the page Requests for the failed or slow requests behind an alert. undefined: it is of another kind. */
export function requestsOf(alert: Schema<"Alert">): Query | undefined {
  const { kind, value, usual = 0, labels: { route, tenant, operation } = {} } = alert;
  const subject = { ...rangeOf(alert), route: route === noRoute ? undefined : route, tenant, operation };
  // As in the link of a notification, requests that are nearly as slow are listed too.
  const slow = (seconds: number) => ({ ...subject, slower_than: String(Math.ceil(seconds * 800)) });
  if (kind.startsWith("error_")) return { ...subject, status: "5xx" };
  if (kind === "client_errors") return { ...subject, status: "4xx" };
  if (kind === "latency_rise") return slow(value * usual);
  return /^p\d+$/.test(kind) ? slow(value) : undefined;
}
