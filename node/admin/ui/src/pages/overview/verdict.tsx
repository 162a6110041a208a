import type { ComponentChildren } from "preact";
import { useHref } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { exact, Failure, Icon, percent, Time, useLoad } from "../../kit";
import { noRoute, requestsOf } from "../alerts/requests";
import { AlertDetail, AlertTitle } from "../alerts/title";

interface VerdictProps {
  /** Figures of the last minute. */
  traffic: Schema<"Traffic"> | undefined;
  /** Nodes that did not respond. */
  missing: readonly string[];
}

/** How bad a line is, the worst first. */
const levels = ["node", "page", "ticket", "pending", "info", "recovering"] as const;

interface Line {
  key: string;
  level: (typeof levels)[number];
  title: ComponentChildren;
  detail?: ComponentChildren;
  /** The page with the cause. */
  href: string;
}

const shown = 6;

/** Whether a line asks for no action. */
function isCalm({ level }: Pick<Line, "level">): boolean {
  return level === "info" || level === "recovering";
}

/** Lists what is wrong, the worst first, each with a link to details, or says that everything works. */
export function Verdict({ traffic, missing }: VerdictProps) {
  const href = useHref();
  const alerts = useLoad((signal) => ok(api.GET("/api/v1/alerts", { params: { query: { sort: "-since", limit: 1000 } }, signal })), [], { every: 10_000 });
  const nodes = useLoad((signal) => ok(api.GET("/api/v1/cluster/nodes", { signal })), [], { every: 10_000 });
  for (const load of [alerts, nodes]) if (traffic && load.error && !load.data) return <Failure error={load.error} retry={load.reload} />;
  if (!alerts.data || !nodes.data || !traffic) return <p class="verdict coming"><span /></p>;

  const down = nodes.data.nodes.filter((n) => n.state in words);
  const lines: Line[] = down.map((n) => ({
    key: n.name, level: n.state === "silent" ? "ticket" : "node",
    title: `${n.name} ${words[n.state] ?? ""}`, detail: n.since && <>Since <Time at={n.since} />.</>, href: href("/cluster"),
  }));
  const problems = problemsOf(nodes.data.nodes);
  for (const [key, { name, reason, nodes: names }] of problems) {
    lines.push({ key, level: "ticket", title: `Degraded: ${name} on ${names.join(", ")}`, detail: reason, href: href("/cluster") });
  }
  for (const a of alerts.data.items) {
    // A rise is beyond chance from its first moment, so it is shown before it fires.
    const active = a.state === "firing" || a.state === "recovering" || (a.state === "pending" && a.began);
    const lostAbove = a.kind === "node_lost" && down.some((n) => n.name === a.labels?.node);
    const degradedAbove = a.kind === "degraded" && problems.has(a.labels?.what ?? "");
    const repeats = a.cause ?? (lostAbove || degradedAbove);
    if (!active || a.silenced || repeats) continue;
    lines.push({
      key: a.id, level: a.state === "pending" || a.state === "recovering" ? a.state : a.severity,
      title: <AlertTitle of={a} alone={a.state === "recovering"} />, href: where(a, href),
      detail: a.state === "recovering" ? <>Recovering since <Time at={a.since} as="minute" />.</>
        : <><AlertDetail of={a} /> Since <Time at={a.began ?? a.fired ?? a.since} as="minute" />.</>,
    });
  }
  if (lines.every(isCalm) && traffic.error_ratio >= 0.01) {
    lines.push({
      key: "errors", level: "ticket",
      title: "Some requests are failing", href: href("/requests", undefined, { status: "5xx" }),
      detail: `${percent(traffic.error_ratio)} of responses in the last minute were 5xx.${lines.length === 0 ? " No alerts are firing." : ""}`,
    });
  }
  // This needs no minimum of requests, unlike an alert. A tenant that is over its quota is no fault.
  const rejected = (traffic.status["4xx"] ?? 0) - traffic.limited;
  if (rejected > traffic.requests / 2 && lines.every(isCalm)) {
    lines.push({
      key: "rejected", level: "ticket",
      title: "Most requests are rejected", href: href("/requests", undefined, { status: "4xx" }),
      detail: `${exact(rejected)} of ${exact(traffic.requests)} responses in the last minute were 4xx${traffic.unauthenticated > rejected / 2 ? ", mostly 401" : ""}.`,
    });
  }
  if (lines.length === 0 && missing.length > 0) {
    lines.push({ key: "missing", level: "ticket", title: "Data is incomplete", detail: `${missing.join(", ")} did not respond.`, href: href("/cluster") });
  }
  if (lines.length === 0) {
    return <p class="verdict good"><Icon name="ok" /> <span>All systems operational. No alerts are firing, and all nodes are up.</span></p>;
  }
  lines.sort((a, b) => levels.indexOf(a.level) - levels.indexOf(b.level));
  if (lines.length > shown + 1) {
    lines.splice(shown, Infinity, { key: "more", level: "info", title: `${lines.length - shown} more`, href: href("/alerts") });
  }
  return (
    <ul class="verdict">
      {lines.map(({ key, level, title, detail, href: to }) => {
        const look = level === "node" || level === "page" ? "bad" : isCalm({ level }) ? "info" : "warn";
        return (
          <li key={key} class={look}>
            <a href={to}><Icon name={level === "recovering" ? "clock" : look === "warn" ? "warning" : look} /><div><strong>{title}</strong> <span>{detail}</span></div><Icon name="right" /></a>
          </li>
        );
      })}
    </ul>
  );
}

interface Problem {
  name: string;
  reason: string;
  nodes: string[];
}

/** What does not work on nodes that serve, by component, with the reason of the first node. Dead nodes have their own lines. */
function problemsOf(nodes: readonly Schema<"Node">[]): Map<string, Problem> {
  const problems = new Map<string, Problem>();
  for (const node of nodes.filter((n) => n.state === "ready")) {
    for (const { name, reason } of node.degraded.filter((r) => r.name !== "nodes")) {
      const problem = problems.get(name) ?? { name, reason, nodes: [] };
      problem.nodes.push(node.name);
      problems.set(name, problem);
    }
  }
  return problems;
}

const words: Partial<Record<Schema<"Node">["state"], string>> = {
  unready: "is not ready", silent: "is not responding", dead: "is down or unreachable",
};

/** The page that shows the cause of an alert. */
function where(alert: Schema<"Alert">, href: ReturnType<typeof useHref>): string {
  const { kind, labels: { route, tenant, service } = {} } = alert;
  const requests = requestsOf(alert);
  if (requests) return href("/requests", undefined, requests);
  if (tenant) return href("/tenants", tenant);
  if (route && route !== noRoute) return href("/routes", route);
  if (service) return href("/routes", undefined, { service });
  if (/^(attacks|bans|auth_)/.test(kind)) return href("/security", undefined, { kind: kind.startsWith("auth_") ? "auth" : undefined });
  return href("/alerts");
}
