import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Dialog, duration, exact, Field, Form, Loaded, percent, Time, useLoad, whole } from "../../kit";
import { budgetOf, LimitFields, limitOf, windowSeconds, windowWords, type Limit } from "../tiers/limit";
import { quotaOf, tierWords } from "../tiers/plan";
import { TenantNameAndId, useTenantName } from "./name";

type Usage = Schema<"TenantUsage">["items"][number];

interface ChangeProps {
  id: string;
  onClose: () => void;
  onDone: () => void;
}

/** Sets a tenant's tier and its own limit, and first shows the effect. */
export function ChangeLimits({ id, tenant, etag, quota, tokenTier, onClose, onDone }: ChangeProps & {
  tenant: Schema<"Tenant">;
  etag: string;
  quota: Usage | undefined;
  tokenTier: string | undefined;
}) {
  const [tier, setTier] = useState(tenant.tier ?? "");
  const per = tenant.limit?.per ?? quota?.per ?? quota?.window ?? "1h";
  const [own, setOwn] = useState({ requests: tenant.limit?.requests ?? NaN, per });
  const tiers = useLoad((signal) => ok(api.GET("/api/v1/tiers", { params: { query: { limit: 1000 } }, signal })), []);
  const config = useLoad((signal) => ok(api.GET("/api/v1/config", { params: { query: { format: "json" } }, signal })), []);
  const all = tiers.data?.items ?? [];
  const standard = (config.data as { limits?: { default_tier?: string } } | undefined)?.limits?.default_tier;
  const fromToken = all.find((t) => t.name === tokenTier) ?? all.find((t) => t.name === standard);
  const nextTier = tier ? all.find((t) => t.name === tier) : fromToken;
  const next = own.requests > 0 ? own : nextTier && quotaOf(nextTier);
  const save = async (values: Record<string, string>) => {
    const body = { tier: values.tier || null, limit: limitOf(values) ?? null };
    await ok(api.PATCH("/api/v1/tenants/{id}", { params: { path: { id }, header: etag ? { "If-Match": etag } : {} }, body }));
    onDone();
  };
  const name = useTenantName(id);
  return (
    <Dialog title={`Change limits for ${name}`} onClose={onClose}>
      <Form submit="Save" onSubmit={save} onCancel={onClose}>
        {all.length > 0 && (
          <Field label="Tier" name="tier" value={tier} onInput={setTier}
            options={[["", fromToken?.name ? `From the token (${fromToken.name})` : "From the token"], ...all.map((t): [string, string] => [t.name ?? "", `${t.name ?? ""}: ${tierWords(t)}`])]} />
        )}
        <LimitFields pointer="#/limit" limit={tenant.limit ?? { per }} help="Overrides the tier's quota. Leave blank to use the tier's." onInput={(l) => setOwn({ ...l })} />
        {next && quota && <Preview id={id} quota={quota} next={next} />}
      </Form>
    </Dialog>
  );
}

/** Sets a tenant's name, billing details and notes. */
export function EditDetails({ id, tenant, etag, onClose, onDone }: ChangeProps & { tenant: Schema<"Tenant">; etag: string }) {
  const save = async (values: Record<string, string>) => {
    const body = {
      name: values.name || null, notes: values.notes || null,
      billing_id: values.billing_id || null, billing_day: values.billing_day ? whole(values.billing_day) : null,
    };
    await ok(api.PATCH("/api/v1/tenants/{id}", { params: { path: { id }, header: etag ? { "If-Match": etag } : {} }, body }));
    onDone();
  };
  const name = useTenantName(id);
  return (
    <Dialog title={`Edit ${name}`} onClose={onClose}>
      <Form submit="Save" onSubmit={save} onCancel={onClose}>
        <Field label="Name" name="name" value={tenant.name} autoFocus help="Defaults to org_name in the tenant's tokens." />
        <Field label="Billing ID" name="billing_id" value={tenant.billing_id} help="The customer's ID in your billing system. Defaults to the tenant ID." />
        <Field label="Billing day" name="billing_day" type="whole" value={tenant.billing_day} help="The day of the month (1 to 31) when the billing period starts. Defaults to 1. Changing it resets monthly counts." />
        <Field label="Notes" name="notes" type="area" value={tenant.notes} help="Visible only to operators." />
      </Form>
    </Dialog>
  );
}

export function Suspend({ id, onClose, onDone }: ChangeProps) {
  const suspend = async ({ reason = "" }: Record<string, string>) => {
    await ok(api.POST("/api/v1/tenants/{id}/suspend", { params: { path: { id } }, body: { reason } }));
    onDone();
  };
  const name = useTenantName(id);
  return (
    <Dialog title={`Suspend ${name}`} onClose={onClose}>
      <Form submit="Suspend" look="danger" onSubmit={suspend} onCancel={onClose}>
        <p>All requests from <TenantNameAndId id={id} /> will be rejected with 403 until you resume the tenant.</p>
        <Field label="Reason" name="reason" required autoFocus help="The tenant sees this reason in error responses." placeholder="Unpaid since November" />
      </Form>
    </Dialog>
  );
}

/** Sets or removes a tenant's own limit on a route. It begins with the unit and the window of the route's limit. */
export function RouteLimit({ id, route, own, usage, onClose, onDone }: ChangeProps & { route: string; own: Schema<"Tenant">["routes"]; usage: readonly Usage[] }) {
  const routes = useLoad((signal) => ok(api.GET("/api/v1/routes", { signal })), []);
  const [chosen, setChosen] = useState(route);
  const all = routes.data?.items ?? [];
  const name = chosen || (all[0]?.name ?? "");
  const usual = all.find((r) => r.name === name && r.limit)?.limit;
  const unit = usual?.unit ?? usage.find((u) => u.policy === `route:${name}`)?.unit;
  const limit = own?.[name];
  const save = async (values: Record<string, string>) => {
    await ok(api.PATCH("/api/v1/tenants/{id}", { params: { path: { id } }, body: { routes: { [name]: budgetOf(values) ?? limitOf(values) ?? null } } }));
    onDone();
  };
  const tenant = useTenantName(id);
  return (
    <Dialog title={route ? `Limit for ${tenant} on ${route}` : `Add a route limit for ${tenant}`} onClose={onClose}>
      <Loaded of={routes} lines={3}>
        {() => (
          <Form submit="Save" onSubmit={save} onCancel={onClose}>
            {!route && <Field label="Route" name="route" pointer="#/routes" value={name} onInput={setChosen} options={all.map((r): [string, string] => [r.name, r.name])} />}
            <LimitFields key={name} pointer={`#/routes/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`} limit={limit ?? { per: usual?.per }} required={!limit}
              unit={unit} budget={unit !== undefined} help={limit ? "Leave blank to use the route's limit." : "Overrides the route's limit for this tenant."} />
          </Form>
        )}
      </Loaded>
    </Dialog>
  );
}

const day = 86_400;

/** A tenant's traffic of 24 hours, in which each request counts with the cost of its route. */
async function quotaHistory(id: string, signal: AbortSignal): Promise<Schema<"TenantHistory">> {
  const routes = await ok(api.GET("/api/v1/routes", { signal }));
  const byRoute = routes.items.some((r) => r.cost !== 1);
  const history = await ok(api.GET("/api/v1/tenants/{id}/history", { params: { path: { id }, query: { window: "24h", by: byRoute ? "route" : "node" } }, signal }));
  if (!byRoute) return history;
  const items = history.items.map((item) => {
    const cost = routes.items.find((r) => r.name === item.name)?.cost ?? 1;
    return { ...item, steps: item.steps.map((s) => ({ ...s, requests: s.requests * cost })) };
  });
  return { ...history, items };
}

/** The effect of a new limit, judged by the current use and the last 24 hours. */
export function Preview({ id, quota, next }: { id: string; quota: Usage; next: Pick<Limit, "requests" | "per"> }) {
  const history = useLoad((signal) => quotaHistory(id, signal), [id]);
  const seconds = windowSeconds(next.per);
  const same = (quota.per ?? quota.window) === next.per || windowSeconds(quota.per ?? quota.window) === seconds;
  const peak = !quota.unit && history.data && seconds !== undefined && seconds >= history.data.step_seconds && seconds <= day ? busiest(history.data, seconds) : undefined;
  const partial = peak !== undefined && peak.knownMs < (seconds ?? 0) * 1000;
  const over = same && quota.used >= next.requests;
  return (
    <div class={`tenant-preview ${over ? "bad" : ""}`} role="status">
      <p>
        Current usage: {exact(quota.used)} of {exact(quota.limit)} ({percent(quota.used / quota.limit)}).{" "}
        {same && next.requests !== quota.limit && (over ? <strong>New requests will be rejected until usage drops below {exact(next.requests)}.</strong>
          : <>That is {percent(quota.used / next.requests)} of the new limit.</>)}
      </p>
      {peak && peak.requests > 0 && <p><PeakEffect peak={peak} next={next} partial={partial} /></p>}
    </div>
  );
}

/** What a limit would have done to the busiest window. partial: the known traffic is shorter than one window. */
function PeakEffect({ peak, next, partial }: { peak: ReturnType<typeof busiest>; next: Pick<Limit, "requests" | "per">; partial: boolean }) {
  const window = windowWords(next.per);
  const when = partial ? `In the last ${duration(peak.knownMs)}`
    : <>In the busiest {window} of the last {duration(peak.knownMs)} (from <Time at={peak.from} as="minute" />)</>;
  const requests = `${exact(peak.requests)} ${peak.requests === 1 ? "request" : "requests"}`;
  if (peak.requests > next.requests) return <>{when}, this limit would have <strong>rejected {exact(peak.requests - next.requests)}</strong> of {requests}.</>;
  return <>{when}, this limit would have covered the tenant's {requests}.{partial && ` There is no data for a full ${window} yet.`}</>;
}

/** The window with the most requests. Rejected ones count too, since the tenant needed them. */
function busiest(h: Schema<"TenantHistory">, seconds: number): { from: string; requests: number; knownMs: number } {
  const step = h.step_seconds;
  const counts = new Map<number, number>();
  for (const item of h.items) for (const s of item.steps) {
    const at = Date.parse(s.time) / 1000;
    counts.set(at, (counts.get(at) ?? 0) + s.requests);
  }
  let best = { at: 0, requests: 0 };
  for (const first of counts.keys()) {
    let sum = 0;
    for (let at = first; at < first + seconds; at += step) sum += counts.get(at) ?? 0;
    if (sum > best.requests) best = { at: first, requests: sum };
  }
  return { from: new Date(best.at * 1000).toISOString(), requests: best.requests, knownMs: Date.now() - Math.min(...counts.keys()) * 1000 };
}
