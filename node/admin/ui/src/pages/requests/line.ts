import type { State } from "../../kit";

/** A line of the access log. docs/reference/logs.md describes the fields. */
export interface Line {
  time: string;
  request_id: string;
  client_ip: string;
  peer_ip?: string;
  protocol?: string;
  tls?: string;
  method: string;
  host: string;
  path: string;
  route?: string;
  operation?: string;
  service?: string;
  upstream?: string;
  upstream_address?: string;
  attempts?: number;
  status: number;
  origin: string;
  duration_ms: number;
  upstream_ms?: number;
  overhead_ms: number;
  bytes_in: number;
  bytes_out: number;
  tenant?: string;
  tenant_source?: string;
  tier?: string;
  subject?: string;
  auth?: string;
  key_id?: string;
  rejected_key_id?: string;
  limit?: string;
  limit_size?: number;
  limit_key?: string;
  limit_result?: string;
  user_agent?: string;
  error?: string;
  node?: string;
  trace_id?: string;
}

export function stateOf(status: number): State {
  return status >= 500 ? "bad" : status >= 400 ? "warn" : "good";
}

/** Whether the request is a preflight after which the browser has stopped, although its status may be 2xx. */
function isRejectedPreflight({ error }: Line): boolean {
  return error?.startsWith("CORS preflight rejected") === true;
}

/** How a request has ended: the state of its status, and who responded. */
export function endingOf(line: Line): { state: State; words: string } {
  if (isRejectedPreflight(line)) return { state: "warn", words: "preflight rejected" };
  return { state: stateOf(line.status), words: originWords(line.origin) };
}

/** Explains responses of sluice itself. Other origins are shown as they are. */
const origins: Record<string, string> = {
  cors: "preflight",
  client: "client left before the response",
  "client-timeout": "client was too slow",
  denied: "denied by the authorizer",
  internal: "internal error",
  loop: "forwarding loop",
  "media-type": "unsupported media type",
  "no-operation": "no matching endpoint",
  "not-inspected": "firewall could not inspect it",
  blocked: "rejected by a security rule",
  "quota-exceeded": "rate limit exceeded",
  "quota-unknown": "quota could not be checked",
  "too-many-at-once": "too many concurrent requests",
  "service-busy": "service busy",
  "abnormal-usage": "temporarily banned",
  unauthenticated: "no valid credentials",
  forbidden: "missing permission",
  "no-route": "no matching route",
  "no-upstream": "no upstream available",
  "connect-failed": "upstream unreachable",
  "upstream-timeout": "upstream timed out",
};

function originWords(origin: string): string {
  return origin === "upstream" ? "returned by the service" : origins[origin] ?? origin.replaceAll("-", " ");
}

/** Who has sent a request, as targets of bans, the narrowest first. */
export function identitiesOf({ key_id: key, subject, tenant }: Line): string[] {
  return Object.entries({ key, subject, tenant }).flatMap(([kind, value]) => (value ? [`${kind}=${value}`] : []));
}
