import { useHref, useQuery, useRange } from "../../address";
import { api, ok } from "../../api/client";
import { Badge, Choice, Empty, Filters, Find, Table, Time, type Column, type State } from "../../kit";
import { TenantNameAndId } from "../tenants/name";
import { OperatorChange, operatorChangeText } from "./operator-change";
import { Target } from "./target";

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
  operator_ip?: string;
  status?: number;
  details?: string;
  path?: string;
  method?: string;
  node?: string;
}

const kinds = [
  ["", "All but changes"], ["ban", "Banned requests"], ["ban_made", "Bans created"], ["ban_over", "Bans ended"], ["detector", "Detector findings"],
  ["waf", "Firewall detections"], ["waf_response", "Leaks in responses"], ["validation", "Failed validation"], ["connection", "Connections"],
  ["audit", "Operators' changes"],
] as const;

/** The kinds of events in words. */
export const eventWords: Record<string, string> = {
  ban: "Banned request", ban_made: "Ban created", ban_over: "Ban ended", detector: "Detector", waf: "Attack", waf_response: "Leak", validation: "Failed validation", connection: "Connection",
};

function state(e: Event): State {
  if (e.kind === "ban_over") return "idle";
  if (e.action === "allow") return "good";
  return e.action === "detect" || e.action === "observe" || e.action?.startsWith("would_") ? "warn" : "bad";
}

function details(e: Event): string {
  return [e.reason, e.rule, e.client_ip && e.target].filter(Boolean).join(" · ");
}

const time: Column<Event> = { title: "Time", cell: (e) => <Time at={e.time} />, text: (e) => e.time };

const changeColumns: Column<Event>[] = [
  time,
  { title: "Change", cell: (e) => <OperatorChange of={e} />, text: operatorChangeText },
  { title: "From", cell: (e) => e.operator_ip, text: (e) => e.operator_ip, minor: true },
];

/** The security log of all nodes. */
export function Events() {
  const [query] = useQuery();
  const href = useHref();
  const range = useRange();
  const { event, q } = query;
  const hasCaller = event !== "audit"; // the filters by caller would match no change
  const address = hasCaller ? query.address : undefined;
  const tenant = hasCaller ? query.tenant : undefined;
  return (
    <>
      <Filters>
        <Choice name="event" label="Type" options={kinds} />
        {hasCaller && <Find name="address" label="IP address or network" />}
        {hasCaller && <Find name="tenant" label="Tenant" />}
        <Find name="q" label="Contains" />
      </Filters>
      {!event && (
        <p class="rest">
          Operators' changes are left out. <a href={href("/security", undefined, { tab: "events", event: "audit" })}>View changes</a>
        </p>
      )}
      {event === "audit" && (
        <p class="rest">
          “Contains” finds a tenant by its ID, not its name. <a href={href("/audit")}>The audit log</a> shows which settings changed.
        </p>
      )}
      <Table<Event> key={event} name="events" deps={[event, address, tenant, q, range.since, range.until]} every={10_000} prefix="e."
        id={(e) => `${e.time} ${e.request_id ?? ""} ${e.kind} ${e.target ?? ""} ${e.client_ip ?? ""}`}
        load={async ({ limit, after }, signal) => {
          const page = await ok(api.GET("/api/v1/logs/{log}", {
            params: {
              path: { log: "security" },
              query: {
                scope: "cluster", limit, since: range.since, ...(after && { after }), ...(range.until && { until: range.until }),
                ...(event ? { kind: event } : { audit: false }), ...(address && { address }), ...(tenant && { tenant }), ...(q && { grep: q }),
              },
            },
            signal,
          }));
          return { items: page.items as unknown as Event[], next: page.next };
        }}
        empty={<Empty title="No events"><p>No matching events {range.within}.</p></Empty>}
        columns={event === "audit" ? changeColumns : [
          time,
          { title: "Event", cell: (e) => <Badge state={state(e)}>{eventWords[e.kind] ?? e.kind}</Badge>, text: (e) => e.kind },
          { title: "Caller", cell: (e) => e.client_ip ? <a class="address" href={href("/security", undefined, { address: e.client_ip })}>{e.client_ip}</a> : <Target of={e.target ?? ""} />, text: (e) => e.client_ip ?? e.target },
          { title: "Tenant", cell: (e) => e.tenant && <TenantNameAndId id={e.tenant} />, text: (e) => e.tenant, minor: true },
          { title: "Details", cell: (e) => <span class="event-details">{details(e)}</span>, text: (e) => e.reason },
          { title: "Request", cell: (e) => e.request_id && <a href={href("/requests", e.request_id)}>{e.method} {e.path}</a>, text: (e) => e.request_id, minor: true },
        ]} />
    </>
  );
}
