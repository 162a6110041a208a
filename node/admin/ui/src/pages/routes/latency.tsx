import { useState } from "preact/hooks";
import { liveQuery, useHref, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { loadSteps, measuredWords, type Subject } from "../../api/history";
import { Badge, Chart, duration, Loaded, Name, percent, short, Time, useLoad } from "../../kit";
import { TenantName, useKnownNames } from "../tenants/name";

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

/** The share of 5xx, marked from 1 %. */
export function Errors({ share }: { share: number }) {
  return share < 0.01 ? <>{percent(share)}</> : <Badge state={share >= 0.05 ? "bad" : "warn"}>{percent(share)}</Badge>;
}

const lines = 4;
const rows = 6;

/** Latency by endpoint as a chart and a table, with the slowed and the slowest first. */
export function Latency({ of = {} }: { of?: { tenant?: string; route?: string; service?: string } }) {
  const range = useRange();
  const href = useHref();
  const slower = useSlower();
  const tenants = useKnownNames(); // the table loads them
  const [all, setAll] = useState(false);
  const asked = JSON.stringify(of);
  const load = useLoad((signal) => ok(api.GET("/api/v1/live/endpoints", {
    params: { query: { ...(JSON.parse(asked) as typeof of), ...liveQuery(range) } }, signal,
  })), [asked, range], { every: 15_000 });
  // Where many tenants are slower, only the route has an alert.
  const rise = (e: Endpoint) => slower(e) ?? (of.tenant ? slower({ route: e.route }) : undefined);
  const rank = (e: Endpoint) => (of.route && !e.tenant && !e.operation ? 0 : rise(e) ? 1 : e.tenant && !of.tenant ? 3 : 2);
  const items = (load.data?.items ?? []).toSorted((a, b) => rank(a) - rank(b));
  const name = (e: Endpoint) => e.operation ?? (!of.route ? e.route ?? "" : e.tenant ? `tenant ${tenants.get(e.tenant) ?? e.tenant}` : "all requests");
  const link = (e: Endpoint) => (e.operation ? href("/requests", undefined, { path: e.operation.replace(/^\S+ /, "*").replaceAll(/\{[^}]*\}/g, "*") })
    : e.tenant || of.route ? href("/requests", undefined, { route: e.route, tenant: e.tenant }) : href("/routes", e.route));
  return (
    <section class="tenant-part">
      <header><h2>Endpoints <small>{load.data && measuredWords(range, load.data.seconds)}</small></h2></header>
      <Loaded of={load} lines={8}>
        {({ seconds }) => items.length === 0 ? <p class="tenant-quiet">No requests {range.within}.</p> : (
          <>
            <Lines of={items.slice(0, lines).map((e) => ({ label: name(e), subject: subjectOf(e) })).sort((a, b) => a.label.localeCompare(b.label))} measured={seconds} />
            <div class="tenant-scroll">
              <table class="tenant-lines">
                <thead>
                  <tr>
                    <th scope="col">Endpoint</th><th scope="col" class="number minor">Requests/s</th><th scope="col" class="number">Errors</th>
                    <th scope="col" class="number minor">p50</th><th scope="col" class="number">p95</th><th scope="col" class="number minor">p99</th>
                  </tr>
                </thead>
                <tbody>
                  {items.slice(0, all ? undefined : rows).map((e) => (
                    <tr key={JSON.stringify(subjectOf(e))}>
                      <td>
                        <a href={link(e)}>{of.route && e.tenant ? <>tenant <TenantName id={e.tenant} /></> : <Name>{name(e)}</Name>}</a>
                        {e.service && asked === "{}" && e.service !== e.route && <small class="minor"> · {e.service}</small>}
                        <Slower alert={rise(e)} />
                      </td>
                      <td class="number minor">{short(e.rate)}</td>
                      <td class="number"><Errors share={e.error_ratio} /></td>
                      <td class="number minor">{duration(e.p50_ms)}</td>
                      <td class="number">{duration(e.p95_ms)}</td>
                      <td class="number minor">{duration(e.p99_ms)}</td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </div>
            {!all && items.length > rows && <button type="button" class="quiet" onClick={() => setAll(true)}>Show all {items.length}</button>}
            {of.route && !items.some((e) => e.operation) && (
              <p class="tenant-quiet"><small>To see each operation separately, set <code>openapi</code> on the service.</small></p>
            )}
          </>
        )}
      </Loaded>
    </section>
  );
}

function subjectOf({ operation, service, route, tenant }: Endpoint): Subject {
  return operation ? { kind: "operation", name: operation, service } : { kind: "route", name: route, tenant };
}

function Lines({ of, measured }: { of: readonly { label: string; subject: Subject }[]; measured: number }) {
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
        return series.some((s) => s.values.some((v) => v !== null)) && <Chart label="Latency of the slowest endpoints" unit="p95" times={times} series={series} format={duration} />;
      }}
    </Loaded>
  );
}
