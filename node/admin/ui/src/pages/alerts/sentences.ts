import { capital } from "../../kit";

/** What each kind of rule measures, and the words that follow its threshold. {} stands for the routes or tenants. */
const measures: Record<string, readonly [subject: string, unit?: string]> = {
  outage: ["among the customers that are usually answered, the share that gets no answer"],
  error_rate: ["the share of 5xx responses{}"],
  error_rise: ["the share of 5xx responses{}", "of its usual value"],
  p50: ["the median latency{}"],
  p90: ["the p90 latency{}"],
  p95: ["the p95 latency{}"],
  p99: ["the p99 latency{}"],
  latency_rise: ["the p95 latency{}", "of its usual value"],
  traffic: ["traffic", "of what is usual at this hour"],
  client_errors: ["compared with the day before, the rise in the share of 4xx responses (without 401 and 429)"],
  auth_failures: ["the share of 401 responses{}"],
  auth_rise: ["the share of 401 responses", "of its value the day before"],
  limit_violations: ["the share of 429 responses{}"],
  budget: ["the spent share of a tenant's budget"],
  bypass: ["the age of a bypass"],
  attacks: ["the number of blocked requests and new bans per minute"],
  bans: ["the number of automatic bans within ten minutes"],
  certificate: ["the time until a certificate expires"],
  disk: ["the used share of a node's disk"],
  memory: ["the used share of a node's memory"],
  open_files: ["the used share of a node's file descriptors"],
};

/** Kinds that count something: the words for "> 0", and what is counted. */
const counts: Record<string, readonly [any: string, counted: string]> = {
  credential_banned: ["the detector has banned or suspects a subject or an API key", "bans of a subject or an API key"],
  credential_suspected: ["the detector suspects a subject or an API key", "reports of a suspected subject or API key"],
  upstream_down: ["an upstream is down", "nodes that find an upstream down"],
  node_lost: ["a node is lost", "reports of a lost node"],
  redis_down: ["a node cannot use Redis", "nodes that cannot use Redis"],
  store_down: ["a node cannot use the database", "nodes that cannot use the database"],
  limits_alone: ["a node cannot reach the authority for quotas", "nodes that cannot reach the authority for quotas"],
  limits_lost: ["quotas reject requests because their counts were lost", "nodes with quotas whose counts were lost"],
  certificate_expired: ["clients are given an expired certificate", "reports of an expired certificate that clients are given"],
  acme: ["the order of a certificate keeps failing", "failed orders of a certificate in a row"],
  domain_given_up: ["a tenant's domain was given up in the last day", "times that a tenant's domain was given up"],
  billing: ["usage does not reach a billing system", "usage events that do not reach a billing system"],
  billing_id: ["a tenant with usage has no billing ID", "usage events of tenants without a billing ID"],
  config_refused: ["a node's configuration stays rejected", "nodes that rejected their configuration"],
  config_drift: ["nodes of one version have different configurations", "configurations beyond the first"],
  logs_dropped: ["a node drops log lines", "log lines that a node drops in a minute"],
  degraded: ["a component of a node does not work", "nodes with a component that does not work"],
};

const scopes: Record<string, string> = {
  route: " of a route", tenant: " of a tenant", operation: " of an operation", "tenant,route": " of a tenant on a route",
};
const comparisons: Record<string, string> = { ">": "above", ">=": "at least", "<": "below", "<=": "at most" };
const units: Record<string, string> = { s: "second", m: "minute", h: "hour", d: "day" };

/** The syntax of conf.ParseAlertRule, after the kind. The gateway has checked the text, so this only finds its parts. */
const syntax = new RegExp([
  /^(?:by +(?<by>\S+)|of +(?<of>\S+) +(?:'(?<quoted>[^']+)'|(?<name>\S+)))? */,
  /(?:(?<op>[<>]=?) *(?<value>\S+))? *(?:for +(?<wait>\S+))? */,
  /(?:until +(?<endOp>[<>]=?) *(?<endValue>\S+) *(?:for +(?<endWait>\S+))?)?/,
  /(?<options>(?: *(?:widespread|(?:over|min|severity) +\S+))*)$/,
].map((part) => part.source).join(""));

/** Spells out the units of a value: 1h30m is 1 hour 30 minutes, and 10/s is 10 a second. */
function spelled(value: string): string {
  const time = (_: string, n: string, unit: string) => `${n} ${units[unit] ?? unit}${n === "1" || !units[unit] ? "" : "s"} `;
  return value.replace("/s", " a second").replace(/([\d.]+)([a-zµ]+)/g, time).trim();
}

const unitMs: Record<string, number> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

function partsOf(kind: string, condition: string): Partial<Record<string, string>> | undefined {
  return syntax.exec(condition.trim().replace(new RegExp(`^${kind}\\b *`), ""))?.groups;
}

/** For how many milliseconds a condition must hold before its alert fires. */
export function waitOf(kind: string, condition: string): number {
  const parts = (partsOf(kind, condition)?.wait ?? "").matchAll(/([\d.]+)([a-zµ]+)/g);
  return [...parts].reduce((sum, [, n, unit = ""]) => sum + Number(n) * (unitMs[unit] ?? 0), 0);
}

/** Says when a rule fires, and in further sentences whatever else it sets. A text that it cannot read stays as it is. */
export function sentencesOf(kind: string, condition: string): { fires: string; more: string } {
  const parts = partsOf(kind, condition);
  const [any, counted] = counts[kind] ?? [];
  const [subject, unit] = measures[kind] ?? [counted && `the number of ${counted}`];
  if (!parts || !subject) return { fires: condition, more: "" };

  const { by = "", of, quoted, name, op = ">", value = "0", wait, endOp, endValue, endWait = wait, options = "" } = parts;
  const bound = (comparison: string, limit: string) => `${comparisons[comparison] ?? comparison} ${spelled(limit)}`;
  const lasting = (time: string | undefined) => (time ? ` for ${spelled(time)}` : "");
  const scope = of ? ` of the ${of} ${quoted ?? name ?? ""}` : (scopes[by] ?? "");
  const measured = (value.endsWith("/s") ? subject.replace("share", "rate") : subject).replace("{}", () => scope);
  const beyond = any && op === ">" && value === "0" ? any : `${measured} is ${bound(op, value)}${unit ? ` ${unit}` : ""}`;

  const over = /over +(\S+)/.exec(options)?.[1];
  const least = /min +(\S+)/.exec(options)?.[1];
  const more = [
    endOp && endValue && `The alert ends when the value is ${bound(endOp, endValue)}${lasting(endWait)}.`,
    over && `It is measured over ${spelled(over)}.`,
    least && `It needs at least ${least} ${least === "1" ? "request" : "requests"}.`,
    options.includes("widespread") && "It needs five failures, and one tenant's failures raise a ticket instead if others are served.",
  ];
  return { fires: `${capital(beyond)}${lasting(wait)}.`, more: more.filter(Boolean).join(" ") };
}
