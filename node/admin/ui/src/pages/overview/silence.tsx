import type { Href } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Time } from "../../kit";
import type { Line } from "./lines";

/** A time without requests that lasts until now. */
export interface Silence {
  /** The start of the step with the last request. If the nodes know of none, the start of their figures. */
  since: string;
  isUnusual: boolean;
  /** Whether since is known only to within several minutes. */
  isRough: boolean;
  /** Whether only the requests of tenants are considered. */
  ofTenants?: boolean;
}

/** How many requests must be missing, by the rate before, for a silence to be unusual. */
const leastMissing = 20;

/** Whether the nodes have had no request in the last minute. That of a node which does not respond is unknown. */
export function isSilent({ total, missing }: Schema<"Live">): boolean {
  return total.requests === 0 && missing.length === 0;
}

/** Whether no tenant has had a request in the last minute. Anonymous requests may have arrived. */
export function lacksTenants({ tenants, missing }: Schema<"Live">): boolean {
  return tenants.length === 0 && missing.length === 0;
}

/**
 * Finds the last request while no tenant calls. Health checks do not count. If a tenant has called in the last day,
 * anonymous requests do not end the silence, because a monitor or a crawler goes on when customers are cut off. silent:
 * there is no anonymous request either. The result is null for a site that has only anonymous requests, and still has them.
 */
export async function fetchSilence(silent: boolean, signal: AbortSignal): Promise<Silence | null> {
  const ofAll = silent ? await findSilence((window) => fetchHistory({ window }, signal)) : null;
  if (ofAll?.isUnusual) return ofAll;
  const ofTenants = await findSilence((window) => fetchTenantsHistory(window, signal), longerThanABatch);
  if (ofTenants && (ofTenants.isUnusual || !ofAll)) return { ...ofTenants, ofTenants: true };
  if (ofAll || !silent) return ofAll;
  const day = await fetchLive("24h", signal);
  return { since: new Date(Date.parse(day.time) - day.seconds * 1000).toISOString(), isUnusual: false, isRough: false };
}

interface History {
  step_seconds: number;
  steps: { time: string; requests: number }[];
}

/** For how many seconds tenants must have called, so that their silence is not just the end of one batch. */
const longerThanABatch = 120;

/** Finds the last request in the finest history that has one. No silence is unusual after requests of fewer seconds than least. */
async function findSilence(load: (window: string) => Promise<History>, least = 0): Promise<Silence | null> {
  for (const window of ["1h", "24h"]) {
    const history = await load(window);
    const steps = history.steps.filter((s) => s.requests > 0);
    const [first] = steps;
    const last = steps.at(-1);
    if (!first || !last) continue;
    const hasLasted = Date.parse(last.time) - Date.parse(first.time) >= least * 1000;
    return { since: last.time, isUnusual: hasLasted && isUnusual(steps, history.step_seconds), isRough: history.step_seconds > 60 };
  }
  return null;
}

/** The API has no history of all tenants together. This joins those of the busiest, and of any that have called after them. */
async function fetchTenantsHistory(window: string, signal: AbortSignal): Promise<History> {
  const joined: History = { step_seconds: 0, steps: [] };
  const known = new Set<string | undefined>();
  for (let rest = window; ;) {
    const names = (await fetchLive(rest, signal)).tenants.map((t) => t.name).filter((name) => !known.has(name));
    for (const name of names) known.add(name);
    for (const history of await Promise.all(names.map((name) => fetchHistory({ window, kind: "tenant", name }, signal)))) {
      joined.step_seconds = history.step_seconds;
      joined.steps.push(...history.steps);
    }
    joined.steps.sort((a, b) => Date.parse(a.time) - Date.parse(b.time));
    const last = joined.steps.at(-1);
    if (!last || names.length === 0) return joined;
    rest = `${Math.max(1, Math.floor((Date.now() - Date.parse(last.time)) / 1000) - joined.step_seconds)}s`;
  }
}

function fetchLive(window: string, signal: AbortSignal): Promise<Schema<"Live">> {
  return ok(api.GET("/api/v1/live", { params: { query: { window, top: 5, health_checks: false } }, signal }));
}

function fetchHistory(query: { window: string; kind?: "tenant"; name?: string }, signal: AbortSignal): Promise<History> {
  return ok(api.GET("/api/v1/live/history", { params: { query: { ...query, health_checks: false } }, signal }));
}

/** Whether the silence after these steps is longer than any pause between them, and long for their rate. */
function isUnusual(steps: History["steps"], step: number): boolean {
  const starts = steps.map((s) => Date.parse(s.time) / 1000);
  const [first = 0] = starts;
  const end = (starts.at(-1) ?? 0) + step;
  const silence = Math.max(60, Date.now() / 1000 - end);
  const longestPause = Math.max(...starts.map((start, i) => start - (starts[i - 1] ?? start) - step));
  const requests = steps.reduce((sum, s) => sum + s.requests, 0);
  return silence > longestPause && requests >= leastMissing && (requests / (end - first)) * silence >= leastMissing;
}

/**
 * The line for a minute without requests. The nodes cannot tell whether nobody calls or nobody gets through, so it
 * takes the place of the all-clear. silence is undefined until it is loaded. alone: no other line says what is wrong.
 */
export function silenceLine(silence: Silence | null | undefined, alone: boolean, href: Href): Line {
  const line = { key: "silence", href: href("/requests") };
  const since = silence && <>{silence.isRough && "about "}<Time at={silence.since} as="minute" /></>;
  const from = silence?.ofTenants ? " from tenants" : "";
  const none = silence?.ofTenants ? "none with a tenant's valid credential" : "none";
  if (silence?.isUnusual) {
    return {
      ...line, level: "ticket", title: `Traffic${from} has stopped`,
      detail: <>No request{from} has arrived since {since}.{alone && " Check DNS, the load balancer and the certificate from outside."}</>,
    };
  }
  return {
    ...line, level: "info", title: `No requests${from}`,
    detail: <>The nodes have seen {none} {since ? <>since {since}</> : "in the last minute"}.{alone && " No alerts are firing, and all nodes are up."}</>,
  };
}
