import { useHref, type Href } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { capital, duration, exact, Failure, Icon, percent, Time, useLoad, type Load } from "../../kit";
import { fetchAlerts, isOutage } from "../alerts/requests";
import { alertLines, lineOf } from "./alert-lines";
import { clientLeft, gaveUpState } from "./errors";
import { isCalm, levels, Lines, type Line } from "./lines";
import { fetchSilence, isSilent, lacksTenants, silenceLine } from "./silence";

const shown = 6;

/**
 * Lists what is wrong, the worst first, each with a link to details, or says that everything works. now has the figures
 * of the last minute.
 */
export function Verdict({ now }: { now: Load<Schema<"Live">> }) {
  const href = useHref();
  const alerts = useLoad(fetchAlerts, [], { every: 10_000 });
  const nodes = useLoad((signal) => ok(api.GET("/api/v1/cluster/nodes", { signal })), [], { every: 10_000 });
  const routes = useLoad((signal) => ok(api.GET("/api/v1/routes", { signal })), [], { every: 60_000 });
  const silent = now.data !== undefined && isSilent(now.data);
  const quiet = silent || (now.data !== undefined && lacksTenants(now.data));
  const silence = useLoad(async (signal) => (quiet ? fetchSilence(silent, signal) : undefined), [quiet, silent], { every: 10_000 });
  const outages = (alerts.data ?? []).filter(isOutage).map((a): Line => ({ ...lineOf(a, href), level: "outage" }));
  if (!alerts.data || !nodes.data || !now.data) {
    const failed = [now, alerts, nodes].find((load) => load.error && !load.data);
    return (
      <>
        {outages.length > 0 ? <Lines lines={outages} /> : !failed && <p class="verdict coming"><span /></p>}
        {failed?.error && failed !== now && <Failure error={failed.error} retry={failed.reload} />}
      </>
    );
  }

  const down = nodes.data.nodes.filter((n) => n.state in words);
  const lines = outages.concat(down.map((n) => ({
    key: n.name, level: n.state === "silent" ? "ticket" : "node",
    title: `${n.name} ${words[n.state] ?? ""}`, detail: n.since && <>Since <Time at={n.since} />.</>, href: href("/cluster"),
  })));
  const problems = problemsOf(nodes.data.nodes);
  for (const [key, { name, reason, since, nodes: names }] of problems) {
    lines.push({
      key, level: "ticket", title: `Degraded: ${name} on ${names.join(", ")}`, href: href("/cluster"),
      detail: since ? <>{sentenceOf(reason)} Since <Time at={since} as="minute" />.</> : sentenceOf(reason),
    });
  }
  // A rise is beyond chance from its first moment, so it is shown before it fires.
  const active = alerts.data.filter((a) => a.state === "firing" || a.state === "recovering" || (a.state === "pending" && a.began && !a.silenced));
  const causes = new Set(active.filter((a) => !a.cause && !a.silenced).map((a) => a.rule));
  const others = active.filter((a) => {
    const lostAbove = a.kind === "node_lost" && down.some((n) => n.name === a.labels?.node);
    const degradedAbove = a.kind === "degraded" && problems.has(a.labels?.what ?? "");
    return !lostAbove && !degradedAbove && !isOutage(a) && !causes.has(a.cause ?? "");
  });
  lines.push(...alertLines(others.filter((a) => !a.silenced), routes.data?.items ?? [], href));
  lines.push(...others.filter((a) => a.silenced).map((a): Line => ({ ...lineOf(a, href), level: "silenced" })));
  const missing = now.data.missing.filter((name) => !down.some((n) => n.name === name));
  if (missing.length > 0) {
    lines.push({ key: "missing", level: "ticket", title: "Data is incomplete", detail: `${missing.join(", ")} did not respond.`, href: href("/cluster") });
  }
  const failure = now.error ?? alerts.error ?? nodes.error;
  if (failure) lines.push({ key: "old", level: "ticket", title: "The present state is unknown", detail: failure.message, href: href("/cluster") });
  lines.push(...trafficLines(now.data, lines, href));
  if (silent || (quiet && silence.data?.ofTenants)) lines.push(silenceLine(silence.data, lines.length === 0, href));
  if (lines.length === 0) {
    if (quiet && silence.error) return <Failure error={silence.error} retry={silence.reload} />;
    if (quiet && silence.data === undefined) return <p class="verdict coming"><span /></p>;
    return <p class="verdict good"><Icon name="ok" /> <span>All systems operational. No alerts are firing, and all nodes are up.</span></p>;
  }
  lines.sort((a, b) => levels.indexOf(a.level) - levels.indexOf(b.level));
  const kept = Math.max(shown, outages.length);
  if (lines.length > kept + 1) {
    lines.splice(kept, Infinity, { key: "more", level: "info", title: `${lines.length - kept} more`, href: href("/alerts") });
  }
  return <Lines lines={lines} />;
}

/** What the last minute shows, and the lines above do not say yet. */
function trafficLines({ total, gave_up: gaveUp }: Schema<"Live">, above: readonly Line[], href: Href): Line[] {
  const lines: Line[] = [];
  const calm = above.every((line) => isCalm(line) || line.key === "missing");
  // A tenant that is over its quota is no fault, and a client that gave up was not rejected.
  const rejected = (total.status["4xx"] ?? 0) - total.limited - gaveUp.requests;
  if (calm && total.error_ratio >= 0.01) {
    lines.push({
      key: "errors", level: "ticket",
      title: "Some requests are failing", href: href("/requests", undefined, { status: "5xx" }),
      detail: `${percent(total.error_ratio)} of responses in the last minute were 5xx.${above.length === 0 ? " No alerts are firing." : ""}`,
    });
  } else if (calm && rejected > total.requests / 2) { // this needs no minimum of requests, unlike an alert
    lines.push({
      key: "rejected", level: "ticket",
      title: "Most requests are rejected", href: href("/requests", undefined, { status: "4xx" }),
      detail: `${exact(rejected)} of ${exact(total.requests)} responses in the last minute were 4xx${total.unauthenticated > rejected / 2 ? ", mostly 401" : ""}.`,
    });
  }
  // Anybody can close a request, and long polls end that way. So only the rule outage makes this red.
  const manyWait = gaveUp.requests >= 3 && gaveUpState(gaveUp, total) === "bad";
  if (manyWait && !above.some((line) => line.level === "outage")) {
    lines.push({
      key: "gave up", level: "ticket",
      title: "Clients give up waiting", href: href("/requests", undefined, { status: clientLeft }),
      detail: `${exact(gaveUp.requests)} of ${exact(total.requests)} requests in the last minute got no response. Their clients left after about ${duration(Math.round(gaveUp.p50_ms / 1000) * 1000)}.`,
    });
  }
  return lines;
}

/** A reason as a sentence. Its first word may be a name, which stays as it is. */
function sentenceOf(reason: string): string {
  return `${/^(an?|at|no|the) /.test(reason) ? capital(reason) : reason}${reason.endsWith(".") ? "" : "."}`;
}

interface Problem {
  name: string;
  reason: string;
  since?: string;
  nodes: string[];
}

/** What does not work on nodes that serve, by component, with the reason of the first node and the earliest time. Dead nodes have their own lines. */
function problemsOf(nodes: readonly Schema<"Node">[]): Map<string, Problem> {
  const problems = new Map<string, Problem>();
  for (const node of nodes.filter((n) => n.state === "ready")) {
    for (const { name, reason, since } of node.degraded.filter((r) => r.name !== "nodes")) {
      const problem = problems.get(name) ?? { name, reason, since, nodes: [] };
      if (since && problem.since && since < problem.since) problem.since = since; // both are in UTC
      problem.nodes.push(node.name);
      problems.set(name, problem);
    }
  }
  return problems;
}

const words: Partial<Record<Schema<"Node">["state"], string>> = {
  unready: "is not ready", silent: "is not responding", dead: "is down or unreachable",
};
