import { useHref, useQuery, useRange } from "../../address";
import { api, ok } from "../../api/client";
import { Badge, Choice, Empty, Filters, Find, Name, Table, Time, type State } from "../../kit";
import { TenantName } from "../tenants/name";

/** A line of the security log. */
interface Event {
  time: string;
  kind: string;
  request_id?: string;
  action?: string;
  tenant?: string;
  client_ip?: string;
  rule?: string;
  target?: string;
  reason?: string;
  by?: string;
  status?: number;
  details?: string;
  path?: string;
  method?: string;
  node?: string;
}

const kinds = [
  ["", "All"], ["ban", "Banned requests"], ["ban_made", "Bans created"], ["ban_over", "Bans ended"], ["detector", "Detector findings"],
  ["waf", "Firewall detections"], ["waf_response", "Leaks in responses"], ["validation", "Failed validation"], ["connection", "Connections"],
  ["audit", "Operator actions"],
] as const;

const words: Record<string, string> = {
  ban: "Banned request", ban_made: "Ban created", ban_over: "Ban ended", detector: "Detector", waf: "Attack", waf_response: "Leak", validation: "Failed validation", connection: "Connection",
  audit: "Operator action",
};

function state(e: Event): State {
  if (e.kind === "ban_over" || e.kind === "audit") return "idle";
  if (e.action === "allow") return "good";
  return e.action === "detect" || e.action === "observe" || e.action?.startsWith("would_") ? "warn" : "bad";
}

function details(e: Event): string {
  const parts = e.kind === "audit"
    ? [(e.status ?? 0) >= 400 && `Failed with ${String(e.status)}`, e.action, e.target, e.details, e.reason]
    : [e.reason, e.rule, e.client_ip && e.target];
  return parts.filter(Boolean).join(" · ");
}

/** The security log of all nodes. */
export function Events() {
  const [query] = useQuery();
  const href = useHref();
  const range = useRange();
  const { event, address, tenant, q } = query;
  return (
    <>
      <Filters>
        <Choice name="event" label="Type" options={kinds} />
        <Find name="address" label="IP address or network" />
        <Find name="tenant" label="Tenant" />
        <Find name="q" label="Contains" />
      </Filters>
      <Table<Event> name="events" deps={[event, address, tenant, q, range.since, range.until]} every={10_000} prefix="e."
        id={(e) => `${e.time} ${e.request_id ?? ""} ${e.kind} ${e.target ?? ""} ${e.client_ip ?? ""}`}
        load={async ({ limit, after }, signal) => {
          const page = await ok(api.GET("/api/v1/logs/{log}", {
            params: {
              path: { log: "security" },
              query: {
                scope: "cluster", limit, since: range.since, ...(after && { after }), ...(range.until && { until: range.until }),
                ...(event && { kind: event }), ...(address && { address }), ...(tenant && { tenant }), ...(q && { grep: q }),
              },
            },
            signal,
          }));
          return { items: page.items as unknown as Event[], next: page.next };
        }}
        empty={<Empty title="No events"><p>No matching events {range.within}.</p></Empty>}
        columns={[
          { title: "Time", cell: (e) => <Time at={e.time} />, text: (e) => e.time },
          { title: "Event", cell: (e) => <Badge state={state(e)}>{words[e.kind] ?? e.kind}</Badge>, text: (e) => e.kind },
          { title: "Caller", cell: (e) => e.kind === "audit" ? <Name>{e.by ?? ""}</Name> : e.client_ip ? <a class="address" href={href("/security", undefined, { address: e.client_ip })}>{e.client_ip}</a> : <code>{e.target}</code>, text: (e) => e.client_ip ?? e.target },
          { title: "Tenant", cell: (e) => e.tenant && <TenantName id={e.tenant} />, text: (e) => e.tenant, minor: true },
          { title: "Details", cell: (e) => <span class="event-details">{details(e)}</span>, text: (e) => e.reason },
          { title: "Request", cell: (e) => e.kind !== "audit" && e.request_id && <a href={href("/requests", e.request_id)}>{e.method} {e.path}</a>, text: (e) => e.request_id, minor: true },
        ]} />
    </>
  );
}
