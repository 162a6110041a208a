import type { ComponentChildren } from "preact";
import type { Href } from "../../address";
import type { Schema } from "../../api/client";
import { exact, Name, Time } from "../../kit";
import { isOfConnections, noRoute, requestsOf, startOf } from "../alerts/requests";
import { AlertDetail, AlertTitle } from "../alerts/title";
import { levels, type Line } from "./lines";

type Alert = Schema<"Alert">;

function levelOf(a: Alert): Line["level"] {
  return a.state === "pending" || a.state === "recovering" ? a.state : a.severity;
}

/** Whether the summary has all the telling words of the title, so that a line with both would say them twice. */
function repeatsTitle({ title, summary }: Alert): boolean {
  const said = summary.toLowerCase().split(/\W+/);
  const telling = title.toLowerCase().split(" ").filter((word) => word.length > 3 && word !== "still" && word !== "soon");
  return telling.length > 0 && telling.every((word) => said.includes(word));
}

/** The title and the detail of an alert that is not over. A summary that repeats the title replaces it, up to its colon. */
function wordsOf(a: Alert): [title: ComponentChildren, detail: ComponentChildren] {
  if (!repeatsTitle(a)) return [<AlertTitle of={a} />, <AlertDetail of={a} />];
  const [what = "", ...why] = a.summary.split(": ");
  return [<AlertDetail of={{ ...a, summary: what }} end="" />, why.length > 0 && <AlertDetail of={{ ...a, summary: why.join(": ") }} />];
}

export function lineOf(a: Alert, href: Href): Line {
  const line = { key: a.id, level: levelOf(a), href: where(a, href) };
  if (a.state === "recovering") {
    return { ...line, title: <AlertTitle of={a} alone />, detail: <>Recovering since <Time at={a.since} as="minute" />.</> };
  }
  const [title, detail] = wordsOf(a);
  return { ...line, title, detail: <>{detail} Since <Time at={startOf(a)} as="minute" />.{a.silenced && " Its notifications are silenced."}</> };
}

/** A line for each alert. One slow database slows many endpoints, so the rises in latency of a service share a line. */
export function alertLines(alerts: readonly Alert[], routes: readonly Schema<"Route">[], href: Href): Line[] {
  const services = new Map(routes.map((r) => [r.name, r.service]));
  const slowService = ({ kind, labels = {} }: Alert) => (kind === "latency_rise" ? labels.service ?? services.get(labels.route ?? "") : undefined);
  return alerts.flatMap((a) => {
    const service = slowService(a);
    const rises = service ? alerts.filter((b) => slowService(b) === service) : [];
    if (!service || rises.length < 2) return [lineOf(a, href)];
    rises.sort((x, y) => levels.indexOf(levelOf(x)) - levels.indexOf(levelOf(y)) || y.value - x.value);
    return a === rises[0] ? [slowServiceLine(service, a, rises, href)] : [];
  });
}

/** The line for several rises in latency. It has the details of the worst. */
function slowServiceLine(service: string, worst: Alert, rises: readonly Alert[], href: Href): Line {
  const lasting = rises.filter((a) => a.state !== "recovering");
  const since = lasting.map(startOf).sort((a, b) => Date.parse(a) - Date.parse(b))[0];
  const what = lasting.every((a) => a.labels?.operation) ? "endpoints" : "endpoints, routes or tenants";
  return {
    key: `slow ${service}`, level: levelOf(worst), title: <>{worst.title} · service <Name>{service}</Name></>,
    href: href("/routes", undefined, { service }),
    detail: since === undefined ? lineOf(worst, href).detail : (
      <>
        {lasting.length > 1 && `${exact(lasting.length)} ${what} are slower. `}
        <AlertDetail of={worst} /> Since <Time at={since} as="minute" />.
      </>
    ),
  };
}

/** The page that shows the cause of an alert. */
function where(alert: Alert, href: Href): string {
  const { kind, labels: { route, tenant, service } = {} } = alert;
  const requests = requestsOf(alert);
  if (requests) return href("/requests", undefined, requests);
  if (isOfConnections(alert)) return href("/cluster");
  if (tenant) return href("/tenants", tenant);
  if (route && route !== noRoute) return href("/routes", route);
  if (service) return href("/routes", undefined, { service });
  if (/^(attacks|bans|auth_)/.test(kind)) return href("/security", undefined, { kind: kind.startsWith("auth_") ? "auth" : undefined });
  return href("/alerts");
}
