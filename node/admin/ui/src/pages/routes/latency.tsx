import { liveQuery, useHref, useQuery, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { loadSteps, measuredWords, type Subject } from "../../api/history";
import { Badge, capital, Chart, duration, Loaded, Switch, Time, useLoad } from "../../kit";
import { LoggedEndpoints } from "../tenants/endpoints";
import { TenantName, useKnownNames } from "../tenants/name";
import { EndpointsHint, EndpointTable, isFailing } from "./endpoints";

type Endpoint = Schema<"EndpointTraffic">;
type Alert = Schema<"Alert">;

/** What the rule latency_rise finds slower than in its own past, also before an alert fires. */
export function useSlower(): (of: { route?: string; tenant?: string; service?: string; operation?: string }) => Alert | undefined {
  const alerts = useLoad((signal) => ok(api.GET("/api/v1/alerts", { params: { query: { limit: 1000 } }, signal })), [], { every: 10_000 });
  const { until } = useRange();
  const open = (alerts.data?.items ?? []).filter((a) => !until && a.kind === "latency_rise" && (a.state === "pending" || a.state === "firing"));
  return (of) => open.find(({ labels = {} }) => (of.operation ? labels.operation === of.operation && labels.service === of.service
    : labels.route === of.route && labels.tenant === of.tenant));
}

export function Slower({ alert }: { alert: Alert | undefined }) {
  if (!alert?.began) return null;
  return (
    <small class="below">
      <Badge state="warn">slower since <Time at={alert.began} as="minute" /></Badge> usually&nbsp;{duration((alert.usual ?? 0) * 1000)}
    </small>
  );
}

const lines = 4;
const rows = 6;

type Scope = { tenant?: string; route?: string; service?: string };

/** asked is a Scope in JSON. */
function fetchEndpoints(asked: string, period: ReturnType<typeof liveQuery>, signal: AbortSignal) {
  return ok(api.GET("/api/v1/live/endpoints", { params: { query: { ...(JSON.parse(asked) as Scope), ...period } }, signal }));
}

/**
 * The endpoints in the nodes' memory: first the failing, then the slowed, then the slowest. A tenant has only routes there.
 * The figures are those of the last minute, because an hour hides what has just begun. They are those of the time
 * range if the viewer asks for that, if the range is over, or if the last minute had no requests.
 */
export function useEndpoints(of: Scope = {}) {
  const range = useRange();
  const [query] = useQuery();
  const slower = useSlower();
  const asked = JSON.stringify(of);
  const whole = useLoad((signal) => fetchEndpoints(asked, liveQuery(range), signal), [asked, range], { every: 15_000 });
  const minute = useLoad((signal) => fetchEndpoints(asked, { window: "1m", health_checks: false }, signal), [asked], { every: range.until ? 0 : 5000 });
  const hasNow = !range.until && minute.data?.items.length !== 0;
  const showsNow = hasNow && query.endpoints !== "range";
  const load = showsNow ? minute : whole;
  // Where many tenants are slower, only the route has an alert.
  const rise = (e: Endpoint) => slower(e) ?? (of.tenant ? slower({ route: e.route }) : undefined);
  const errors = (e: Endpoint) => (isFailing(e.error_ratio) ? e.error_ratio : 0);
  const rank = (e: Endpoint) => {
    if (of.route && !e.tenant && !e.operation) return 0;
    if (e.tenant && !of.tenant) return rise(e) ? 2 : 4;
    return errors(e) > 0 || rise(e) ? 1 : 3;
  };
  const items = (load.data?.items ?? []).filter((e) => !e.shared).toSorted((a, b) => rank(a) - rank(b) || errors(b) - errors(a));
  // A route that shares its service with others has only its tenants here.
  const shared = [whole, minute].some(({ data }) => data?.items.some((e) => e.shared));
  const by = of.tenant ? "route" : shared ? "tenant" : "endpoint";
  return { of, by, load, items, rise, hasNow, showsNow, measured: whole.data?.seconds };
}

type Endpoints = ReturnType<typeof useEndpoints>;

function nameOf(e: Endpoint, of: Scope): string {
  return e.operation ?? (of.route ? "all requests" : e.route ?? "");
}

/** Errors and latency by endpoint, as a table and a chart. */
export function Latency({ of }: { of: Scope }) {
  const endpoints = useEndpoints(of);
  if (of.tenant && endpoints.load.data?.items.length === 0) return null; // the tenant's chart says why
  return (
    <>
      {of.route && endpoints.by === "tenant" && <LoggedEndpoints of={{ route: of.route }} />}
      <section class="tenant-part">
        <EndpointsHeader endpoints={endpoints} />
        <EndpointList endpoints={endpoints} />
        <LatencyChart endpoints={endpoints} />
      </section>
    </>
  );
}

/** The heading of the list, with the time that its figures cover. */
export function EndpointsHeader({ endpoints: { by, hasNow, showsNow, measured } }: { endpoints: Endpoints }) {
  const range = useRange();
  const [, setQuery] = useQuery();
  const within = showsNow ? "in the last minute" : measured !== undefined && measuredWords(range, measured);
  return (
    <header class="routes-period">
      <h2>{capital(by)}s <small>{within}</small></h2>
      {hasNow && (
        <Switch label="Period of the figures" options={[["", "Now"], ["range", "Whole range"]]}
          value={showsNow ? "" : "range"} onChange={(period) => setQuery({ endpoints: period || undefined })} />
      )}
    </header>
  );
}

export function EndpointList({ endpoints: { of, by, load, items, rise } }: { endpoints: Endpoints }) {
  const href = useHref();
  const services = [...new Set(items.flatMap((e) => e.service ?? []))];
  const undescribed = services.filter((s) => !items.some((e) => e.service === s && e.operation)).sort();
  const row = (e: Endpoint) => {
    const filter = { operation: e.operation, route: e.route ?? of.route, tenant: e.tenant };
    const isRoute = !e.operation && !e.tenant && !of.route;
    const title = (
      <>
        <a href={isRoute ? href("/routes", e.route) : href("/requests", undefined, filter)}>
          {of.route && e.tenant ? <>tenant <TenantName id={e.tenant} /></> : <bdi>{nameOf(e, of)}</bdi>}
        </a>
        {e.service && services.length > 1 && e.service !== e.route && <small class="minor"> · {e.service}</small>}
        <Slower alert={rise(e)} />
      </>
    );
    return { ...e, key: JSON.stringify(subjectOf(e)), title, failures: href("/requests", undefined, { ...filter, status: "5xx" }) };
  };
  return (
    <Loaded of={load} lines={5}>
      {() => items.length === 0 ? (
        <p class="tenant-quiet">
          The nodes have no figures of endpoints for this time. <a href={href("/requests", undefined, { route: of.route })}>Search the request logs</a>.
        </p>
      ) : (
        <>
          <EndpointTable heading={capital(by)} errors="5xx" rows={items.map(row)} first={rows} />
          {items.some((e) => e.operation) && (
            <p class="rest">Paths outside the OpenAPI document are not listed. <a href={href("/requests", undefined, { route: of.route, status: "5xx" })}>View all errors</a></p>
          )}
          {by === "endpoint" && undescribed.length > 0 && (
            <EndpointsHint>No endpoint is known for {undescribed.length > 1 ? `${undescribed.length} services` : `the service ${undescribed.join()}`}.</EndpointsHint>
          )}
        </>
      )}
    </Loaded>
  );
}

/** The p95 latency of the first endpoints of the list. */
export function LatencyChart({ endpoints: { of, by, items, measured } }: { endpoints: Endpoints }) {
  const tenants = useKnownNames(); // the table loads them
  if (measured === undefined || items.length === 0) return null;
  const label = (e: Endpoint) => (of.route && e.tenant ? `tenant ${tenants.get(e.tenant) ?? e.tenant}` : nameOf(e, of));
  const first = items.slice(0, lines).map((e) => ({ label: label(e), subject: subjectOf(e) }));
  return <Lines title={`Latency by ${by}`} of={first.sort((a, b) => a.label.localeCompare(b.label))} measured={measured} />;
}

function subjectOf({ operation, service, route, tenant }: Endpoint): Subject {
  return operation ? { kind: "operation", name: operation, service } : { kind: "route", name: route, tenant };
}

function Lines({ title, of, measured }: { title: string; of: readonly { label: string; subject: Subject }[]; measured: number }) {
  const range = useRange();
  const asked = JSON.stringify(of);
  const load = useLoad(
    (signal) => Promise.all(of.map(async ({ label, subject }) => ({ label, ...await loadSteps(subject, range, measured, signal) }))),
    // eslint-disable-next-line react-hooks/exhaustive-deps -- of is new in each render, and the next reload takes up measured
    [asked, range], { every: 15_000 },
  );
  return (
    <Loaded of={load} lines={6}>
      {(all) => {
        const times = (all[0]?.steps ?? []).map((s) => Date.parse(s.time) / 1000);
        const series = all.map(({ label, steps }) => {
          const known = new Map(steps.filter((s) => s.requests > 0).map((s) => [Date.parse(s.time) / 1000, s.p95_ms]));
          return { label: label.length > 40 ? `${label.slice(0, 39)}…` : label, values: times.map((at) => known.get(at) ?? null) };
        });
        return series.some((s) => s.values.some((v) => v !== null)) && <Chart label={title} unit="p95" times={times} series={series} format={duration} />;
      }}
    </Loaded>
  );
}
