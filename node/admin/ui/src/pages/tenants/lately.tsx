import type { ComponentChildren } from "preact";
import { useHref, useRange } from "../../address";
import { api, ok } from "../../api/client";
import { Badge, duration, follow, Loaded, Missing, Time, useLoad } from "../../kit";
import { Changes as Differences, Deed } from "../audit";
import { Person } from "../operators/person";
import { stateOf } from "../requests/line";
import { outcomeOf, requestOf, titleOf, type Event } from "../security/events";

/** The fields of an access log line that are shown here. */
export interface Line {
  time: string;
  request_id?: string;
  method?: string;
  path?: string;
  status?: number;
  duration_ms?: number;
  client_ip?: string;
}

function Part({ title, all, children }: { title: string; all: string; children: ComponentChildren }) {
  return (
    <section class="tenant-part">
      <header><h2>{title}</h2><a href={all}>View all</a></header>
      {children}
    </section>
  );
}

/** The latest failed requests, then the latest requests. */
export function Requests({ tenant }: { tenant: string }) {
  const href = useHref();
  const { since, until } = useRange();
  const load = useLoad(async (signal) => {
    const query = (more: { status?: string }) => ({ tenant, since, ...(until && { until }), scope: "cluster" as const, memory: true, limit: 8, ...more });
    const [failed, latest] = await Promise.all([
      ok(api.GET("/api/v1/logs/{log}", { params: { path: { log: "access" }, query: query({ status: "5xx" }) }, signal })),
      ok(api.GET("/api/v1/logs/{log}", { params: { path: { log: "access" }, query: query({}) }, signal })),
    ]);
    return { failed: failed.items as unknown as Line[], latest: latest.items as unknown as Line[], missing: latest.missing };
  }, [tenant, since, until], { every: 15_000 });
  return (
    <>
      {load.data && load.data.failed.length > 0 && (
        <Part title="Recent errors" all={href("/requests", undefined, { tenant, status: "5xx" })}><RequestLines lines={load.data.failed} /></Part>
      )}
      <Part title="Recent requests" all={href("/requests", undefined, { tenant })}>
        <Missing nodes={load.data?.missing} />
        <Loaded of={load} lines={4}>
          {({ latest }) => latest.length > 0 ? <RequestLines lines={latest} /> : <p class="tenant-quiet">None in this time range.</p>}
        </Loaded>
      </Part>
    </>
  );
}

export function RequestLines({ lines }: { lines: readonly Line[] }) {
  const href = useHref();
  return (
    <div class="tenant-scroll">
      <table class="tenant-lines">
        <thead><tr><th scope="col">Time</th><th scope="col">Status</th><th scope="col">Request</th><th scope="col" class="number">Duration</th><th scope="col" class="minor">IP address</th></tr></thead>
        <tbody>
          {lines.map((r) => (
            <tr key={`${r.request_id ?? ""} ${r.time}`}>
              <td><a href={href("/requests", r.request_id, { at: r.time })}><Time at={r.time} /></a></td>
              <td><Badge state={stateOf(r.status ?? 0)}>{r.status}</Badge></td>
              <td>{r.method} {r.path}</td>
              <td class="number">{duration(r.duration_ms ?? 0)}</td>
              <td class="minor">{r.client_ip}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** What the firewall and the detector found in the tenant's requests. */
export function Events({ tenant }: { tenant: string }) {
  const href = useHref();
  const { since, until } = useRange();
  const load = useLoad((signal) => ok(api.GET("/api/v1/logs/{log}", {
    params: { path: { log: "security" }, query: { tenant, since, ...(until && { until }), scope: "cluster", limit: 8 } }, signal,
  })), [tenant, since, until], { every: 15_000 });
  const lines = (load.data?.items ?? []) as unknown as Event[];
  return (
    <Part title="Recent security events" all={href("/security", undefined, { tab: "events", tenant })}>
      <Missing nodes={load.data?.missing} />
      <Loaded of={load} lines={2}>
        {() => lines.length === 0 ? <p class="tenant-quiet">None in this time range.</p> : (
          <div class="tenant-scroll">
            <table class="tenant-lines">
              <thead><tr><th scope="col">Time</th><th scope="col">Type</th><th scope="col">Request</th><th scope="col" class="minor">IP address</th></tr></thead>
              <tbody>
                {lines.map((e, i) => (
                  <tr key={`${e.request_id ?? ""}${i}`}>
                    <td>{e.request_id ? <a href={requestOf(e, href)}><Time at={e.time} /></a> : <Time at={e.time} />}</td>
                    <td>{titleOf(e)}<small class="below">{outcomeOf(e)}</small></td>
                    <td>{e.method} {e.path}{(e.reason ?? e.rule) && <small class="below">{e.reason ?? `rule ${e.rule ?? ""}`}</small>}</td>
                    <td class="minor">{e.client_ip}</td>
                  </tr>
                ))}
              </tbody>
            </table>
          </div>
        )}
      </Loaded>
    </Part>
  );
}

/** Who changed the tenant. */
export function Changes({ tenant }: { tenant: string }) {
  const href = useHref();
  const load = useLoad((signal) => ok(api.GET("/api/v1/audit", { params: { query: { kind: "tenant", id: tenant, limit: 5 } }, signal })), [tenant], { every: follow });
  return (
    <Part title="Recent changes" all={href("/audit", undefined, { kind: "tenant", id: tenant })}>
      <Loaded of={load} lines={2}>
        {({ items }) => items.length === 0 ? <p class="tenant-quiet">No changes yet. This tenant's settings come from its tokens and the configuration.</p> : (
          <table class="tenant-lines tenant-changes">
            <tbody>
              {items.map((e) => (
                <tr key={e.n}>
                  <td><Time at={e.time} /></td>
                  <td><Person name={e.operator} /></td>
                  <td><Deed of={e} short /></td>
                  <td><Differences of={e} /></td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
      </Loaded>
    </Part>
  );
}
