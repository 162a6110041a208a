import { useHref, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Badge, exact, Loaded, Rest, Time, useLoad } from "../../kit";
import { EndpointsHint, EndpointTable, isFailing, type EndpointRow } from "../routes/endpoints";

type Counts = Schema<"RequestCounts">;

/** The most values that the API lists. */
const top = 100;

type Scope = { tenant: string; route?: undefined } | { route: string; tenant?: undefined };

/** A tenant's endpoints. */
export function TenantEndpoints({ tenant }: { tenant: string }) {
  return <LoggedEndpoints of={{ tenant }} />;
}

/** The endpoints of a tenant or a route. They are counted in the access logs, because the metrics have those of services. */
export function LoggedEndpoints({ of }: { of: Scope }) {
  const { tenant, route } = of;
  const { since, until, within, seconds } = useRange();
  const load = useLoad((signal) => ok(api.GET("/api/v1/requests:count", {
    params: { query: { tenant, route, by: "operation", order: "failed", top, since, until } }, signal,
  })), [tenant, route, since, until], { every: route || until || seconds > 3600 ? 0 : 30_000 }); // each count reads the logs of all nodes
  return (
    <section class="tenant-part">
      <header><h2>Endpoints <small>{within}</small></h2></header>
      <Loaded of={load} lines={4}>
        {(counts) => <><Gaps counts={counts} /><Operations counts={counts} of={of} /></>}
      </Loaded>
    </section>
  );
}

/** The failing operations come first, then the slowest. */
function Operations({ counts, of }: { counts: Counts; of: Scope }) {
  const href = useHref();
  if (counts.total.requests === 0) return <p class="tenant-quiet">No requests of this {of.route ? "route" : "tenant"} were found in the access logs.</p>;
  const rows = (counts.by.operation ?? []).map((item): EndpointRow => {
    const query = { ...of, operation: item.value };
    return {
      ...item, key: item.value, error_ratio: item.failed / item.requests,
      title: <a href={href("/requests", undefined, query)}><bdi>{item.value}</bdi></a>,
      failures: href("/requests", undefined, { ...query, kind: "failed" }),
    };
  });
  const errors = (e: EndpointRow) => (isFailing(e.error_ratio) ? e.error_ratio : 0);
  rows.sort((a, b) => errors(b) - errors(a) || (b.p95_ms ?? 0) - (a.p95_ms ?? 0));
  const total = counts.by_total?.operation ?? 0;
  const unnamed = counts.total.requests - rows.reduce((sum, e) => sum + e.requests, 0);
  const unnamedFailed = counts.total.failed - (counts.by.operation ?? []).reduce((sum, e) => sum + e.failed, 0);
  return (
    <>
      {rows.length > 0 && <EndpointTable errors="Errors" rows={rows} first={8} />}
      {rows.length > 0 && <p class="rest">These times include the whole response, so a stream takes longer here than on the overview.</p>}
      <Rest shown={rows.length} total={total}>These have the most errors and requests.</Rest>
      {unnamed > 0 && total === rows.length && (
        <EndpointsHint>
          No endpoint is known for {exact(unnamed)} of {exact(counts.total.requests)} requests.
          {unnamedFailed > 0 && <> <a href={href("/requests", undefined, { ...of, kind: "failed" })}>{exact(unnamedFailed)} of them failed</a>.</>}
        </EndpointsHint>
      )}
    </>
  );
}

/** Says which requests were not counted. */
export function Gaps({ counts: { complete, sample, missing, since } }: { counts: Counts }) {
  if (complete && !sample && missing.length === 0) return null;
  return (
    <p class="rest">
      <Badge state="warn">Incomplete</Badge>
      {missing.length > 0 && ` The logs of ${missing.join(", ")} were not counted.`}
      {!complete && <> Requests before <Time at={since} /> were not counted.</>}
      {sample && <> Only a sample of recent requests was counted. Set <code>logs.access.file</code> to count all.</>}
    </p>
  );
}
