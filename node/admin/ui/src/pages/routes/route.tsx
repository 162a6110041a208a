import type { ComponentChildren } from "preact";
import { liveQuery, useHref, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { loadSteps, measuredWords } from "../../api/history";
import { bytes, duration, Empty, exact, Loaded, percent, short, Stat, useLoad } from "../../kit";
import { TrafficCharts } from "../overview/charts";
import { TenantName } from "../tenants/name";
import { LimitHits } from "../tiers/hits";
import { limitWords } from "../tiers/limit";
import { Configure } from "./configure";
import { Uncounted } from "./endpoints";
import { Latency } from "./latency";
import { Callers, commaList, quotas, Request, responseWords, useModeWords } from "./words";

/** One route: its settings, and figures about its requests. */
export function OneRoute({ name }: { name: string }) {
  const href = useHref();
  const routes = useLoad((signal) => ok(api.GET("/api/v1/routes", { signal })), [], { every: 10_000 });
  return (
    <>
      <header class="tenants-head">
        <h1>{name}</h1>
        <a href={href("/requests", undefined, { route: name })}>View requests</a>
      </header>
      <Traffic name={name} />
      <Latency of={{ route: name }} />
      <Loaded of={routes} lines={8}>
        {({ items }) => {
          const at = items.findIndex((r) => r.name === name);
          const r = items[at];
          if (!r) return <Empty title="Route not found"><p><a href={href("/routes")}>All routes</a></p></Empty>;
          return (
            <>
              {r.limit?.mode === "shadow" && <LimitHits mode="shadow" name={`route:${name}`} expected />}
              <Facts of={r} at={at + 1} count={items.length} />
              <Configure section="routes" name={name} place={r.place} />
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function Traffic({ name }: { name: string }) {
  const range = useRange();
  const load = useLoad(async (signal) => {
    const live = await ok(api.GET("/api/v1/live", { params: { query: { ...liveQuery(range), top: 1000 } }, signal }));
    return { live, ...await loadSteps({ kind: "route", name }, range, live.seconds, signal) };
  }, [name, range], { every: 10_000 });
  if (!load.data) return <Loaded of={load} lines={8}>{() => null}</Loaded>;
  const { live, steps, step } = load.data;
  const now = live.routes.find((r) => r.name === name);
  const count = (n = 0) => (live.seconds > 0 ? short(n) : "–");
  return (
    <>
      <Uncounted nodes={live.missing} />
      <div class="stats">
        <Stat title="Requests" value={count(now?.requests)} more={measuredWords(range, live.seconds)} />
        <Stat title="Errors" value={now ? percent(now.error_ratio) : "–"} more="5xx responses" state={now && now.error_ratio >= 0.01 ? (now.error_ratio >= 0.05 ? "bad" : "warn") : undefined} />
        <Stat title="Latency" value={now ? <>{duration(now.p95_ms)} <small>p95</small></> : "–"} more={now && `p50 ${duration(now.p50_ms)} · p99 ${duration(now.p99_ms)}`} />
        <Stat title="Rate limited" value={count(now?.limited)} more="429 responses" />
      </div>
      {steps.length > 1 && <TrafficCharts steps={steps} step={step} />}
    </>
  );
}

/** Which requests another service gets: 10 % of callers and X-Canary: 1 to items-next. */
export function splitWords(s: NonNullable<Schema<"Route">["split"]>[number]) {
  const headers = Object.entries(s.headers ?? {}).map(([name, value]) => (value === "*" ? name : `${name}: ${value}`));
  return `${[...(s.share > 0 ? [`${percent(s.share)} of callers`] : []), ...headers].join(" and ") || "no traffic"} to ${s.service}`;
}

function Facts({ of: r, at, count }: { of: Schema<"Route">; at: number; count: number }) {
  const href = useHref();
  const modeOf = useModeWords();
  const services = [
    ...Object.entries(r.service_for?.tenants ?? {}).map(([id, s]) => <><TenantName id={id} />: {s}</>),
    ...Object.entries(r.service_for?.tiers ?? {}).map(([tier, s]) => `tier ${tier}: ${s}`),
  ];
  const facts: [string, ComponentChildren][] = [
    ["Requests", <Request key="request" of={r} />],
    ["Precedence", `${exact(at)} of ${exact(count)} (the most specific route wins)`],
    ["Callers", <Callers key="callers" of={r} />],
    ["Credentials", r.auth === "none" && (r.authorizer ? `checked by the authorizer ${r.authorizer}` : "not checked")],
    ["Rule", r.rule && <code key="rule">{r.rule}</code>],
    ["MCP", r.mcp && "every message is checked; tools can have their own permissions, costs and limits"],
    ["Limit", r.limit ? `${limitWords(r.limit)}${r.limit.mode === "shadow" ? " in shadow mode" : ""}, counted by ${r.limit.by}${r.cost > 0 ? `, in addition to ${quotas[r.auth]}` : ""}` : r.cost > 0 ? `only ${quotas[r.auth]}` : "none"],
    ["Cost per request", r.cost_from ? `reported in the response: ${r.cost_from}` : r.cost > 0 && `${exact(r.cost)} quota ${r.cost === 1 ? "unit" : "units"}`],
    ["Response", r.answer && `${responseWords(r.answer)}${r.answer.retry_after_seconds ? `, retry after ${duration(r.answer.retry_after_seconds * 1000)}` : ""}`],
    ["Service", r.service && <a href={href("/routes", undefined, { service: r.service })}>{r.service}</a>],
    ["Service overrides", services.length > 0 && commaList(services)],
    ["Split", r.split?.map((s) => splitWords(s)).join("; ")],
    ["Request changes", r.request_changes?.join(", ")],
    ["Response changes", r.response_changes?.join(", ")],
    ["Compression", r.compress && (!r.answer || r.answer.kind === "respond") && "on"],
    ["Timeout", !r.answer && duration(r.timeout_ms)],
    ["Maximum body size", r.max_body_bytes ? bytes(r.max_body_bytes) : "unlimited"],
    ["Stripped prefix", r.strip],
    ["Firewall", modeOf(r)],
    ["Denied networks", r.deny?.join(", ")],
    ["Allowed networks", r.allow?.join(", ")],
    ["CORS origins", r.cors_origins?.join(", ")],
  ];
  return (
    <section class="tenant-part">
      <header><h2>Settings</h2></header>
      <table class="tenant-lines facts">
        <tbody>{facts.filter(([, value]) => value).map(([name, value]) => <tr key={name}><th scope="row">{name}</th><td>{value}</td></tr>)}</tbody>
      </table>
    </section>
  );
}
