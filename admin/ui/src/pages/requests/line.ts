import type { State } from "../../kit";

/** A line of the access log. docs/guides/logs.md describes the fields. */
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
  limit?: string;
  limit_result?: string;
  user_agent?: string;
  error?: string;
  node?: string;
  trace_id?: string;
}

export function stateOf(status: number): State {
  return status >= 500 ? "bad" : status >= 400 ? "warn" : "good";
}

/** Explains responses of sluice itself. Other origins are shown as they are. */
const origins: Record<string, string> = {
  blocked: "refused by a security rule",
  "quota-exceeded": "over its quota",
  "quota-unknown": "its quota could not be checked",
  "too-many-at-once": "too many requests at once",
  "service-busy": "the service was busy",
  "abnormal-usage": "banned temporarily",
  unauthenticated: "no valid credential",
  forbidden: "permission missing",
  "no-route": "no route matches",
  "no-upstream": "no endpoint available",
  "connect-failed": "the endpoint cannot be reached",
  "upstream-timeout": "the endpoint did not respond in time",
};

export function originWords(origin: string): string {
  return origin === "upstream" ? "answered by the service" : origins[origin] ?? origin.replaceAll("-", " ");
}
