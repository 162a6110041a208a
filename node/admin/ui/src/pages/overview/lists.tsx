import { useHref } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Badge, Loaded, Meter, percent, Rest, short, useLoad, type Load } from "../../kit";
import { noRoute } from "../alerts/requests";

/** The length of each list. */
const rows = 6;

/** The tenants that have used most of their quota. */
export function BusiestTenants() {
  const href = useHref();
  const use = useLoad((signal) => ok(api.GET("/api/v1/usage", { params: { query: { sort: "-used_ratio", limit: rows } }, signal })), [], { every: 15_000 });
  return (
    <section>
      <h2><a href={href("/tenants", undefined, { sort: "-used_ratio" })}>Tenants by quota used</a></h2>
      <Loaded of={use} lines={5}>
        {({ items }) => items.length === 0 ? <p class="none">No tenant traffic yet.</p> : (
          <ul>
            {items.map((t) => (
              <li key={t.tenant}>
                <a href={href("/tenants", t.tenant)} title={t.tenant}><bdi>{t.name ?? t.tenant}</bdi></a>
                <Meter value={t.used} of={t.limit} label={`${t.name ?? t.tenant}: quota used`} />
              </li>
            ))}
          </ul>
        )}
      </Loaded>
      <Rest shown={rows} total={use.data?.total ?? 0}><a href={href("/tenants")}>View all tenants</a></Rest>
    </section>
  );
}

type Live = { routes: Schema<"Traffic">[]; more_routes?: number };

/** The routes with the highest share of errors, then the busiest. A single route would only repeat the totals. */
export function WorstRoutes({ traffic }: { traffic: Load<Live> }) {
  const routes = (traffic.data?.routes ?? []).filter((r) => r.name !== noRoute);
  const routeCount = routes.length + (traffic.data?.more_routes ?? 0);
  const href = useHref();
  if (routeCount < 2) return null;
  return (
    <section>
      <h2><a href={href("/routes")}>Routes by errors</a></h2>
      <Loaded of={traffic} lines={5}>
        {() => (
          <ul>
            {routes.toSorted((a, b) => b.error_ratio - a.error_ratio || b.requests - a.requests).slice(0, rows).map((r) => (
              <li key={r.name}>
                <a href={href("/requests", undefined, { route: r.name, status: r.error_ratio > 0 ? "5xx" : undefined })}>{r.name}</a>
                <span class="figures">
                  <span>{short(r.rate)}/s</span>
                  <span class={r.error_ratio >= 0.05 ? "bad" : r.error_ratio >= 0.01 ? "warn" : ""}>{percent(r.error_ratio)}</span>
                </span>
              </li>
            ))}
          </ul>
        )}
      </Loaded>
      <Rest shown={rows} total={routeCount}><a href={href("/routes")}>View all routes</a></Rest>
    </section>
  );
}

/** The services, those with failing upstreams first. A single service is shown only if it has such upstreams. */
export function Services() {
  const href = useHref();
  const services = useLoad((signal) => ok(api.GET("/api/v1/services", { signal })), [], { every: 10_000 });
  const all = services.data?.items ?? [];
  if (!services.error && all.length < 2 && all.every((s) => s.endpoints.every(serves))) return null;
  return (
    <section>
      <h2><a href={href("/routes")}>Services</a></h2>
      <Loaded of={services} lines={5}>
        {({ items }) => (
          <ul>
            {items.map((s) => ({ name: s.name, all: s.endpoints.length, up: s.endpoints.filter(serves).length }))
              .toSorted((a, b) => a.up / a.all - b.up / b.all || a.name.localeCompare(b.name)).slice(0, rows).map((s) => (
                <li key={s.name}>
                  <a href={href("/routes", undefined, { service: s.name })}>{s.name}</a>
                  <Badge state={s.up === s.all ? "good" : s.up === 0 ? "bad" : "warn"}>{s.up} of {s.all} up</Badge>
                </li>
              ))}
          </ul>
        )}
      </Loaded>
      <Rest shown={rows} total={all.length}><a href={href("/routes")}>View all services</a></Rest>
    </section>
  );
}

/** Whether every node sends requests to an endpoint. */
function serves(e: Schema<"Service">["endpoints"][number]): boolean {
  return !e.drain && e.nodes.every((n) => n.state === "healthy");
}
