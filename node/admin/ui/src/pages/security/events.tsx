import { useHref, useQuery, useRange, type Href } from "../../address";
import { api, ok } from "../../api/client";
import { Badge, Choice, Empty, Filters, Find, Table, Time, type Column, type State } from "../../kit";
import { typedConditions } from "../requests/conditions";
import { TenantNameAndId } from "../tenants/name";
import { OperatorChange, operatorChangeText } from "./operator-change";
import { Target } from "./target";

/** A line of the security log. */
export interface Event {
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
  route?: string;
  until?: string;
}

const kinds = [
  ["", "All but changes"], ["ban", "Banned requests"], ["ban_made", "Bans and exceptions created"], ["ban_over", "Bans and exceptions ended"], ["detector", "Detector findings"],
  ["waf", "Firewall detections"], ["waf_response", "Leaks in responses"], ["validation", "Failed validation"], ["connection", "Connections"],
  ["audit", "Operators' changes"],
] as const;

/** The kinds of events in words. */
const eventWords: Record<string, string> = {
  ban: "Banned request", ban_made: "Ban created", ban_over: "Ban ended", detector: "Detector", waf: "Attack", waf_response: "Leak", validation: "Failed validation", connection: "Connection",
};

/** What has happened: Attack, Ban exception created. */
export function titleOf({ kind, action }: Event): string {
  const words = eventWords[kind] ?? kind;
  return action === "allow" ? words.replace("Ban", "Ban exception") : words;
}

const outcomes: Record<string, string> = {
  block: "rejected", refuse: "rejected", challenge: "rejected", tarpit: "delayed", detect: "not blocked", report: "not rejected",
};

/** What the gateway did about it. */
export function outcomeOf({ kind, action = "" }: Event): string {
  if (kind === "ban_made" || kind === "ban_over") return "";
  if (kind === "detector") return onlyObserved(action) ? "not banned" : "banned";
  return action === "block" && kind.startsWith("waf") ? "blocked" : outcomes[action] ?? action;
}

function onlyObserved(action: string): boolean {
  return ["detect", "report", "observe"].includes(action) || action.startsWith("would_");
}

/** The page of an event's request. Only the detector's events have another time than their requests. */
export function requestOf(e: Event, href: Href): string {
  return href("/requests", e.request_id, { at: e.kind === "detector" ? undefined : e.time });
}

function state(e: Event): State {
  if (e.kind === "ban_over") return "idle";
  if (e.action === "allow") return "good";
  return onlyObserved(e.action ?? "") ? "warn" : "bad";
}

function details(e: Event): string {
  return [e.reason, e.rule, e.client_ip && e.target].filter(Boolean).join(" · ");
}

const time: Column<Event> = { title: "Time", cell: (e) => <Time at={e.time} />, text: (e) => e.time };

const moreOfEvents: [string, (e: Event) => string | number | undefined][] = [
  ["Outcome", outcomeOf], ["Action", (e) => e.action], ["Status", (e) => e.status], ["Method", (e) => e.method], ["Path", (e) => e.path],
  ["Route", (e) => e.route], ["Rule", (e) => e.rule], ["Target", (e) => e.target], ["By", (e) => e.by], ["Ends", (e) => e.until],
];

const moreOfChanges: typeof moreOfEvents = [
  ["Operator", (e) => e.by], ["Target", (e) => e.target], ["Status", (e) => e.status], ["Settings afterwards", (e) => e.details],
  ["Request ID", (e) => e.request_id],
];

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
        id={(e) => `${e.time} ${e.request_id ?? ""} ${e.kind} ${e.action ?? ""} ${e.target ?? ""} ${e.client_ip ?? ""}`}
        load={async ({ limit, after }, signal) => {
          const page = await ok(api.GET("/api/v1/logs/{log}", {
            params: {
              path: { log: "security" },
              query: {
                scope: "cluster", copies: false, limit, since: range.since, ...(after && { after }), ...(range.until && { until: range.until }),
                ...(event ? { kind: event } : { audit: false }), ...(address && { address }), ...(tenant && { tenant }), ...typedConditions({ q: q ?? "" }),
              },
            },
            signal,
          }));
          return { items: page.items as unknown as Event[], next: page.next, missing: page.missing };
        }}
        empty={<Empty title="No events"><p>No matching events {range.within}.</p></Empty>}
        more={event === "audit" ? moreOfChanges : moreOfEvents}
        columns={event === "audit" ? changeColumns : [
          { ...time, cell: (e) => (e.request_id ? <a href={requestOf(e, href)}><Time at={e.time} /></a> : <Time at={e.time} />) },
          { title: "Event", cell: (e) => <><Badge state={state(e)}>{titleOf(e)}</Badge><small class="below">{outcomeOf(e)}</small></>, text: (e) => e.kind },
          { title: "Caller", cell: (e) => e.client_ip ? <a class="address" href={href("/security", undefined, { address: e.client_ip })}>{e.client_ip}</a> : <Target of={e.target ?? ""} />, text: (e) => e.client_ip ?? e.target },
          { title: "Tenant", cell: (e) => e.tenant && <TenantNameAndId id={e.tenant} />, text: (e) => e.tenant, minor: true },
          { title: "Details", cell: (e) => <span class="event-details">{details(e)}</span>, text: (e) => e.reason },
          { title: "Request", cell: (e) => e.request_id && <a href={requestOf(e, href)}>{e.method} {e.path}</a>, text: (e) => e.request_id, minor: true },
        ]} />
    </>
  );
}
