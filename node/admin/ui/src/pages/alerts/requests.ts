import type { Query } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { waitOf } from "./sentences";

/** The name under which the nodes count requests that matched no route. The logs cannot be filtered by it. */
export const noRoute = "none";

/** All alerts, the newest first. One that has fired for long may be on the last page. */
export async function fetchAlerts(signal: AbortSignal): Promise<Schema<"Alert">[]> {
  const all: Schema<"Alert">[] = [];
  let after: string | undefined;
  do {
    const page = await ok(api.GET("/api/v1/alerts", { params: { query: { sort: "-since", limit: 1000, after } }, signal }));
    all.push(...page.items);
    after = page.next;
  } while (after);
  return all;
}

/** Whether the alert says that most customers get no answer now. It comes before all others. */
export function isOutage({ kind, state }: Schema<"Alert">): boolean {
  return kind === "outage" && state === "firing";
}

/** Whether the alert is an outage whose requests never arrive, so that only the nodes' problems tell of it. */
export function isOfConnections({ kind, command }: Schema<"Alert">): boolean {
  return kind === "outage" && command === "sluice status";
}

/** When the rule first saw the fault. An alert fires only after the fault has lasted for the rule's time. */
export function startOf({ began, fired, since, state, kind, condition = "" }: Schema<"Alert">): string {
  if (began) return began;
  if (state === "pending" || !fired) return since; // a pending alert may have fired for an earlier fault
  return new Date(Date.parse(fired) - waitOf(kind, condition)).toISOString();
}

/** The time range from shortly before an alert began. */
export function rangeOf(alert: Schema<"Alert">): Query {
  return { range: undefined, until: undefined, since: new Date(Date.parse(startOf(alert)) - 15 * 60_000).toISOString() };
}

/** The filters of the page Requests for the failed or slow requests behind an alert. undefined: it is of another kind. */
export function requestsOf(alert: Schema<"Alert">): Query | undefined {
  const { kind, command = "", labels: { route, tenant, operation, service } = {} } = alert;
  if (isOfConnections(alert)) return undefined;
  if (service && !route && !tenant && !operation) return undefined; // the logs have no filter by service
  const subject = { ...rangeOf(alert), route: route === noRoute ? undefined : route, tenant, operation };
  if (kind.startsWith("error_")) return { ...subject, status: "5xx" };
  if (kind === "client_errors" || kind === "outage") { // only the node knows which requests these kinds have counted
    const status = /--status '?([^\s']+)/.exec(command)?.[1] ?? (kind === "outage" ? ">=400" : "4xx");
    return { ...subject, status, q: /--grep '([^']*)'$/.exec(command)?.[1] };
  }
  const slow = /--slower-than (\d+)ms/.exec(command)?.[1]; // only the node knows the rule's threshold
  return slow ? { ...subject, slower_than: slow } : undefined;
}
