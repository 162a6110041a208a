import { useState } from "preact/hooks";
import { useHref } from "../../address";
import type { Schema } from "../../api/client";
import { Badge, Command, Empty, Icon, Loaded, Time, useLoad, type State } from "../../kit";
import { may } from "../../session";
import { fetchAlerts, isOfConnections, isOutage, noRoute, rangeOf, requestsOf } from "./requests";
import { sentencesOf } from "./sentences";
import { SilenceForm } from "./silence_form";
import { AlertDetail, AlertTitle } from "./title";

type Alert = Schema<"Alert">;

const severity: Record<Alert["severity"], [State, string]> = { page: ["bad", "page"], ticket: ["warn", "ticket"], info: ["info", "info"] };
const ending: Partial<Record<Alert["state"], State>> = { recovering: "idle", resolved: "good" };
const weight: Record<Alert["severity"], number> = { page: 0, ticket: 1, info: 2 };
const states: Record<Alert["state"], string> = { firing: "has been firing since", recovering: "is recovering. It fired at", pending: "has been pending since", resolved: "was resolved at" };

/** Alerts that fire, the most severe first, then recovering and pending ones, and those resolved since yesterday. */
export function Now() {
  const load = useLoad(fetchAlerts, [], { every: 5000 });
  const [quiet, setQuiet] = useState<Alert>();
  const list = (alerts: readonly Alert[]) => (
    <ul class="alerts-list">{alerts.map((a) => <One key={a.id} alert={a} onSilence={() => setQuiet(a)} />)}</ul>
  );
  return (
    <Loaded of={load} lines={6}>
      {(items) => {
        const active = items.filter((a) => a.state === "firing");
        active.sort((a, b) => Number(isOutage(b)) - Number(isOutage(a)) || Number(a.silenced) - Number(b.silenced) || weight[a.severity] - weight[b.severity]);
        const causes = active.filter((a) => !a.cause);
        const effects = active.filter((a) => a.cause);
        const recovering = items.filter((a) => a.state === "recovering");
        const soon = items.filter((a) => a.state === "pending");
        const over = items.filter((a) => a.state === "resolved");
        return (
          <>
            {active.length === 0 ? <Empty title="No alerts are firing"><p>Alerts appear here when a rule's condition is met on any node.</p></Empty> : list(causes)}
            {effects.length > 0 && <><h2>Caused by other alerts</h2>{list(effects)}</>}
            {recovering.length > 0 && <><h2>Recovering</h2>{list(recovering)}</>}
            {soon.length > 0 && <><h2>Pending</h2>{list(soon)}</>}
            {over.length > 0 && <><h2>Resolved in the last 24 hours</h2>{list(over)}</>}
            {quiet && <SilenceForm about={quiet} onClose={() => setQuiet(undefined)} />}
          </>
        );
      }}
    </Loaded>
  );
}

function One({ alert: a, onSilence }: { alert: Alert; onSilence: () => void }) {
  const past = ending[a.state];
  const [state, word] = past ? [past, a.state] : severity[a.severity];
  const active = a.state !== "resolved";
  return (
    <li class={a.silenced ? "alerts-one quiet" : "alerts-one"}>
      <div class="alerts-head">
        <strong><AlertTitle of={a} /></strong>
        <Badge state={state}>{word}</Badge>
      </div>
      <p>{past && "While it fired: "}<AlertDetail of={a} /></p>
      <p class="alerts-facts">
        <code>{a.rule}</code> {states[a.state]} <Time at={a.state === "resolved" || !a.fired ? a.since : a.fired} />
        {a.silenced && <> · <Badge state="idle">silenced</Badge></>}
        {a.cause && <> · caused by {a.cause === a.rule && "another alert of "}<code>{a.cause}</code>, so no notification is sent</>}
      </p>
      {a.condition && <p class="alerts-facts minor">Rule: {sentencesOf(a.kind, a.condition).fires}</p>}
      {active && (
        <div class="alerts-next">
          {may("operator") && !a.silenced && <button type="button" onClick={onSilence}><Icon name="idle" /> Silence</button>}
          <Places alert={a} />
          {a.command && a.state !== "pending" && !a.cause && <Command text={a.command} />}
        </div>
      )}
    </li>
  );
}

/** Links to the pages with details about the alert, from shortly before it began. */
function Places({ alert }: { alert: Alert }) {
  const href = useHref();
  const { labels = {}, kind } = alert;
  const query = rangeOf(alert);
  const ofRoute = labels.route && labels.route !== noRoute ? { ...query, route: labels.route } : undefined;
  const requests = requestsOf(alert) ?? ofRoute;
  const links: [string, string][] = [];
  if (labels.tenant) links.push(["View tenant", href("/tenants", labels.tenant, query)]);
  if (requests) links.push(["View requests", href("/requests", undefined, requests)]);
  if (labels.service) links.push(["View service", href("/routes", undefined, { ...query, service: labels.service })]);
  if (["attacks", "bans", "credential_banned", "credential_suspected", "auth_failures", "auth_rise"].includes(kind)) links.push(["View attack", href("/security", undefined, query)]);
  if (labels.node || isOfConnections(alert) || /^(redis|store|certificate|disk|memory|node|config|open_files|limits_|degraded)/.test(kind)) links.push(["View cluster", href("/cluster")]);
  return <>{links.map(([text, to]) => <a key={to} class="alerts-place" href={to}>{text}</a>)}</>;
}
