import { useState } from "preact/hooks";
import { useHref, useQuery, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Badge, Choice, duration, Empty, exact, Filters, Find, Icon, Name, Skeleton, Table, Time, useLoad } from "../../kit";
import { TenantName } from "../tenants/name";
import { filters, filtersOf, kinds } from "../security/words";
import { durationOf, pathPattern, typedConditions } from "./conditions";
import { endingOf, type Line } from "./line";
import { CountsChart } from "./over";
import { Shares } from "./shares";

const outcomes = [
  ["", "All"], ["good", "Succeeded"], ["failed", "Failed (5xx)"], ["refused", "Rejected, flagged or 4xx"], ["hostile", "Suspicious"],
  ...kinds,
] as const;

/** Searches the access logs of all nodes, newest first. It can follow new requests live. */
export function Search() {
  const [query, setQuery] = useQuery();
  const href = useHref();
  const range = useRange();
  const [live, setLive] = useState(false);
  const { kind, slower_than, operation } = query;
  const health_checks = query.checks === "shown" || /^\/(healthz|readyz)\*?$/.test(query.path ?? query.route ?? "");
  const asked = { ...filtersOf(query), health_checks, ...(operation && { operation }), ...(kind && { kind }), ...typedConditions(query), ...(slower_than && { slower_than: durationOf(slower_than) }) };
  const filtered = Object.keys(asked).some((name) => name !== "health_checks");
  const key = JSON.stringify(asked);
  const [sample, setSample] = useState(false);
  const counts = useLoad((signal) => ok(api.GET("/api/v1/requests:count", {
    params: { query: { ...(JSON.parse(key) as typeof asked), since: range.since, ...(range.until && { until: range.until }) } }, signal,
  })), [key, range.since, range.until], { every: live ? 10_000 : 0 });
  const hidden = [["operation", "Endpoint"] as const, ...filters].filter(([name]) => !["address", "path", "tenant"].includes(name) && query[name]);
  return (
    <>
      <h1>Requests</h1>
      <Filters>
        <Choice name="kind" label="Outcome" options={outcomes} />
        <Find name="status" label="Status" />
        <Find name="tenant" label="Tenant" />
        <Find name="address" label="IP address or network" />
        <Find name="path" label="Path" complete={pathPattern} />
        <Find name="slower_than" label="Slower than (ms)" />
        <Find name="q" label="Contains" />
        <Choice name="checks" label="Health checks" options={[["", "Hidden"], ["shown", "Shown"]]} />
        <button type="button" class="live" aria-pressed={live} onClick={() => setLive(!live)}><Icon name={live ? "ok" : "clock"} /> {live ? "Live" : "Follow live"}</button>
      </Filters>
      {hidden.length > 0 && (
        <div class="chips" role="group" aria-label="More filters">
          {hidden.map(([name, words]) => (
            <button key={name} type="button" aria-label={`Remove filter ${words} ${query[name] ?? ""}`} onClick={() => setQuery({ [name]: undefined }, "push")}>
              <small>{words}</small> <span>{query[name]}</span> <Icon name="close" />
            </button>
          ))}
        </div>
      )}
      {sample && (
        <p><Badge state="warn">Incomplete</Badge> Only recent requests are shown, because the access log is not written to a file. Set logs.access.file to search further back.</p>
      )}
      {filtered && !counts.error && <Shares key={key} filter={asked} every={live ? 60_000 : 0} />}
      {!counts.error && (!counts.data ? <Skeleton lines={6} /> : counts.data.total.requests > 0 && (
        <CountsChart counts={counts.data} label="Requests" note={<Counted counts={counts.data} />} series={[
          { label: "all", of: (t) => t.requests, area: true },
          { label: "rejected", of: (t) => t.refused - t.benign - t.passed, color: 5 },
          { label: "failed", of: (t) => t.failed, color: "bad" },
        ]} />
      ))}
      <Table<Line> name="requests" deps={[key, range.since, range.until]} every={live ? 2000 : 0} id={(l) => `${l.request_id} ${l.time}`}
        load={async ({ limit, after }, signal) => {
          const page = await ok(api.GET("/api/v1/logs/{log}", {
            params: {
              path: { log: "access" },
              query: { ...(JSON.parse(key) as typeof asked), scope: "cluster", memory: true, limit, since: range.since, ...(range.until && { until: range.until }), ...(after && { after }) },
            },
            signal,
          }));
          setSample(page.sample ?? false);
          return { items: page.items as unknown as Line[], next: page.next, missing: page.missing };
        }}
        empty={
          <Empty title="No matching requests">
            <p>No requests {range.within} match these filters. Remove a filter or choose a longer time range.</p>
          </Empty>
        }
        more={[
          ["Request ID", (l) => l.request_id], ["Origin", (l) => l.origin], ["Host", (l) => l.host], ["Node", (l) => l.node],
          ["API key", (l) => l.key_id], ["Error", (l) => l.error],
        ]}
        columns={[
          { title: "Time", cell: (l) => <a href={href("/requests", l.request_id, { ...query, at: l.time })}><Time at={l.time} /></a>, text: (l) => l.time },
          { title: "Status", cell: (l) => <span title={endingOf(l).words}><Badge state={endingOf(l).state}>{l.status}</Badge></span>, text: (l) => l.status },
          { title: "Request", cell: (l) => <><span class="method">{l.method}</span> <span class="path">{l.path}</span><small class="requests-id">{l.request_id}</small></>, text: (l) => `${l.method} ${l.path}` },
          { title: "Tenant", cell: (l) => l.tenant && <a href={href("/tenants", l.tenant)}><TenantName id={l.tenant} /></a>, text: (l) => l.tenant, minor: true },
          { title: "IP address", cell: (l) => <a class="address" href={href("/requests", undefined, { ...query, address: l.client_ip })}>{l.client_ip}</a>, text: (l) => l.client_ip, minor: true },
          { title: "Route", cell: (l) => l.route && <Name>{l.route}</Name>, text: (l) => l.route, minor: true },
          { title: "Served by", cell: (l) => (l.origin === "upstream" ? <Name title={l.upstream}>{upstreamOf(l)}</Name> : endingOf(l).words), text: (l) => (l.origin === "upstream" ? upstreamOf(l) : l.origin), minor: true },
          { title: "Duration", cell: (l) => duration(l.duration_ms), text: (l) => l.duration_ms, number: true },
        ]} />
    </>
  );
}

function upstreamOf({ upstream = "" }: Line): string {
  return upstream.replace(/^\w+:\/\//, "");
}

/** How many requests there are in all, and in which time. */
function Counted({ counts: { total, complete, since } }: { counts: Schema<"RequestCounts"> }) {
  const { within } = useRange();
  return <> · {exact(total.requests)} {complete ? within : <>since <Time at={since} /> (earlier requests not counted)</>}</>;
}
