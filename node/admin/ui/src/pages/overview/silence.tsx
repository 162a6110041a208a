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
}

/** How many requests must be missing, by the rate before, for a silence to be unusual. */
const leastMissing = 20;

/** Whether the nodes have had no request in the last minute. That of a node which does not respond is unknown. */
export function isSilent({ total, missing }: Schema<"Live">): boolean {
  return total.requests === 0 && missing.length === 0;
}

/** Finds the last request, in the finest history that has one. Health checks do not count. */
export async function fetchSilence(signal: AbortSignal): Promise<Silence> {
  for (const window of ["1h", "24h"]) {
    const history = await ok(api.GET("/api/v1/live/history", { params: { query: { window, health_checks: false } }, signal }));
    const steps = history.steps.filter((s) => s.requests > 0);
    const last = steps.at(-1);
    if (last) return { since: last.time, isUnusual: isUnusual(steps, history.step_seconds), isRough: history.step_seconds > 60 };
  }
  const day = await ok(api.GET("/api/v1/live", { params: { query: { window: "24h", top: 1, health_checks: false } }, signal }));
  return { since: new Date(Date.parse(day.time) - day.seconds * 1000).toISOString(), isUnusual: false, isRough: false };
}

/** Whether the silence after these steps is longer than any pause between them, and long for their rate. */
function isUnusual(steps: readonly { time: string; requests: number }[], step: number): boolean {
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
export function silenceLine(silence: Silence | undefined, alone: boolean, href: Href): Line {
  const line = { key: "silence", href: href("/requests") };
  const since = silence && <>{silence.isRough && "about "}<Time at={silence.since} as="minute" /></>;
  if (silence?.isUnusual) {
    return {
      ...line, level: "ticket", title: "Traffic has stopped",
      detail: <>No request has arrived since {since}.{alone && " Check DNS, the load balancer and the certificate from outside."}</>,
    };
  }
  return {
    ...line, level: "info", title: "No requests",
    detail: <>The nodes have seen none {since ? <>since {since}</> : "in the last minute"}.{alone && " No alerts are firing, and all nodes are up."}</>,
  };
}
