import { useState } from "preact/hooks";
import { useHref } from "../../address";
import { api, ApiError, ok, type Schema } from "../../api/client";
import { Badge, Dialog, exact, Field, Form, Loaded, Rest, Time, toast, useLoad } from "../../kit";
import { TenantName, useTenantName } from "../tenants/name";
import { useRuleWords } from "./rulewords";
import { NoExpiry } from "./setting";
import { undone, writeRule } from "./stored";

type Trial = Schema<"FalseAlarm">;

/**
 * Excludes the rules that took a request for an attack. It first shows the exclusions, whether the same request
 * passes with them, and what else would have passed.
 */
export function FalseAlarm({ id, time, tenant, onClose }: { id: string; time: string; tenant: string | undefined; onClose: () => void }) {
  const [tenantOnly, setTenantOnly] = useState(false);
  const href = useHref();
  const name = useTenantName(tenant ?? "");
  const trial = useLoad(
    (signal) => ok(api.POST("/api/v1/requests/{id}/allow", { params: { path: { id }, query: { time, dry_run: true } }, body: { tenant_only: tenantOnly }, signal })),
    [id, time, tenantOnly],
  );
  const save = async (v: Record<string, string>) => {
    const { exclusions } = await ok(api.POST("/api/v1/requests/{id}/allow", { params: { path: { id }, query: { time } }, body: { tenant_only: tenantOnly, reason: v.reason ?? "" } }));
    const created = exclusions.filter((e) => !e.exists);
    if (created.length === 0) throw new ApiError(412, "Exists already", "These rules are excluded already. Nothing was changed.");
    toast("Rules excluded", async () => {
      for (const e of created) await writeRule(e.name, e, undefined, undone);
    });
    onClose();
  };
  const viewRules = <a href={href("/security", undefined, { tab: "rules" })} onClick={onClose}>View exclusions</a>;
  return (
    <Dialog title="Exclude matching rules" onClose={onClose}>
      <Loaded of={trial} lines={6}>
        {(x) => x.exclusions.length === 0 || (x.tried && !x.passes) ? <Outcome x={x} /> : x.exclusions.every((e) => e.exists) ? (
          <><Exclusions x={x} /><p>All of these exclusions exist already. {viewRules}</p></>
        ) : (
          <Form submit="Exclude" onSubmit={save} existing={() => viewRules} onCancel={onClose}>
            <Exclusions x={x} />
            <Outcome x={x} />
            {x.warning && <p><Badge state="warn">Whole route</Badge> {x.warning}</p>}
            <Others others={x.others} onLeave={onClose} />
            {tenant && (
              <Field label="Applies to" name="tenant_only" options={[["", "All callers"], ["yes", `Only the tenant ${name}${name === tenant ? "" : ` (${tenant})`}`]]}
                value={tenantOnly ? "yes" : ""} onInput={(value) => setTenantOnly(value !== "")} />
            )}
            <Field label="Reason" name="reason" required placeholder="Forum posts contain SQL" />
            <NoExpiry />
          </Form>
        )}
      </Loaded>
    </Dialog>
  );
}

function Exclusions({ x }: { x: Trial }) {
  const words = useRuleWords(true);
  return (
    <>
      {[...new Set(x.exclusions.map((e) => e.argument))].map((argument) => (
        <div key={argument}>
          <p>On the route <code>{x.route}</code>, these rules will skip <code>{argument}</code>:</p>
          <ul>
            {x.exclusions.filter((e) => e.argument === argument).map((e) => (
              <li key={e.rule}>{words?.get(String(e.rule))?.message} <small>rule {e.rule}{e.exists && ", excluded already"}</small></li>
            ))}
          </ul>
        </div>
      ))}
    </>
  );
}

/** What became of the same request with the exclusions, and what else may help. */
function Outcome({ x }: { x: Trial }) {
  return <><Result x={x} />{x.advice && <p>{x.advice}</p>}</>;
}

function Result({ x }: { x: Trial }) {
  if (x.passes) {
    return <p><Badge state="good">Tested</Badge> This request {x.exclusions.length > 0 ? "passes with these exclusions" : "already passes"}.</p>;
  }
  if (x.limit && (x.tried || x.exclusions.length === 0)) {
    return <p><Badge state="bad">Still blocked</Badge> The request exceeds the firewall limit {x.limit}.{x.limit !== "work" && " Exclusions do not change limits."}</p>;
  }
  if (x.tried || x.exclusions.length === 0) {
    return <p><Badge state="bad">Still blocked</Badge> Exclude each rule for the whole route instead.</p>;
  }
  return <p><Badge state="warn">Not tested</Badge> The request is no longer in memory. These exclusions are based on its access log entry.</p>;
}

function Others({ others, onLeave }: { others: Trial["others"]; onLeave: () => void }) {
  const href = useHref();
  const { requests, clients, complete, latest } = others;
  return (
    <section class="hits" aria-label="Other requests in the last 24 hours">
      <p>
        In the last 24 hours, {!complete && "at least "}<strong>{exact(requests)}</strong> other {requests === 1 ? "request" : "requests"} would
        have passed{requests > 0 && `, from ${exact(clients)} ${clients === 1 ? "address" : "addresses"}`}.
      </p>
      {latest.map((r) => (
        <div key={r.request_id}>
          <small><a href={href("/requests", r.request_id, { at: r.time })} onClick={onLeave}>{r.path}</a> from {r.tenant ? <TenantName id={r.tenant} /> : r.client_ip}, <Time at={r.time} /></small>
        </div>
      ))}
      <Rest shown={latest.length} total={requests}>
        <a href={href("/security", undefined, { tab: "events", event: "waf", range: "24h" })} onClick={onLeave}>View all detections</a>
      </Rest>
    </section>
  );
}
