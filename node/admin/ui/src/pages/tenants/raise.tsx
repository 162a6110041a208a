import { useState } from "preact/hooks";
import { useHref, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Action, Dialog, exact, Field, Form, Loaded, Time, useLoad, whole, type Load } from "../../kit";
import { may } from "../../session";
import { budgetOf, LimitFields, limitOf, limitWords, type AnyLimit } from "../tiers/limit";
import { limitsOf, quotaOf } from "../tiers/plan";
import { Preview } from "./change";
import { useTenantName } from "./name";

type Usage = Schema<"TenantUsage">["items"][number];

/** A limit that applies to a tenant. */
export interface Applied {
  /** As the access log names it: tenant, the name of another limit of the tier, route:NAME or key:ID. */
  id: string;
  title: string;
  /** With its raise, if it has one. */
  limit: AnyLimit;
  raise: Schema<"RaiseOnRoute"> | undefined;
}

/** What has rejected some of a tenant's requests with 429. */
export interface Cause {
  /** quota, burst or concurrent of a limit; or service, or ban. */
  part: string;
  id: string;
  requests: number;
}

export interface Rejections {
  items: readonly Cause[];
  /** The logs do not have all requests. */
  sample: boolean;
}

/** The limits of a tenant: its quota, then those on routes and of its keys. */
export function useApplied(id: string, tenant: Schema<"Tenant"> | undefined, tier: string | undefined): Load<Applied[]> {
  return useLoad(async (signal) => {
    const [tiers, routes, keys] = await Promise.all([
      ok(api.GET("/api/v1/tiers", { params: { query: { limit: 1000 } }, signal })),
      ok(api.GET("/api/v1/routes", { signal })),
      ok(api.GET("/api/v1/keys", { params: { query: { tenant: id, limit: 1000 } }, signal })).catch(() => ({ items: [] })), // there may be no database
    ]);
    const all: Applied[] = [];
    const add = (name: string, title: string, limit: AnyLimit | undefined, raise: Applied["raise"], unit?: string) => {
      if (!limit || all.some((a) => a.id === name)) return;
      const { requests, budget, per, time_zone, window, burst, concurrent } = raise?.limit ?? limit;
      all.push({ id: name, title, limit: { requests, budget, per, time_zone, window, burst, concurrent, unit }, raise });
    };
    const own = tiers.items.find((t) => t.name === tier);
    const ofTier = own && quotaOf(own);
    add("tenant", "the quota", tenant?.limit ? { concurrent: ofTier?.concurrent, ...tenant.limit } : ofTier, tenant?.raise);
    for (const { name = "", requests, budget, per, unit } of own ? limitsOf(own).slice(1) : []) {
      const size = tenant?.limits?.[name];
      add(name, `the limit ${name}`, { requests: size?.requests ?? requests, budget: size?.budget ?? budget, per }, tenant?.limit_raises?.[name], unit);
    }
    for (const r of routes.items) add(`route:${r.name}`, `the limit on route ${r.name}`, tenant?.routes?.[r.name] ?? r.limit, tenant?.route_raises?.[r.name], r.limit?.unit);
    for (const k of keys.items) add(`key:${k.id}`, `the limit on key ${k.name}`, k.limit, k.raise);
    return all;
  }, [id, tenant, tier]);
}

/** What has rejected a tenant's requests in the time range, the most frequent first. */
export function useRejections(tenant: string): Load<Rejections> {
  const { since, until } = useRange();
  return useLoad(async (signal) => {
    const counts = await ok(api.GET("/api/v1/requests:count", {
      params: { query: { tenant, status: "429", by: "limit", order: "requests", since, ...(until && { until }) } }, signal,
    }));
    const items = (counts.by.limit ?? []).map(({ value, requests }) => {
      const [part = "", ...name] = value.split(" ");
      return { part, id: name.join(" "), requests };
    });
    return { items, sample: counts.sample || !counts.complete };
  }, [tenant, since, until], { every: 15_000 });
}

function partWords({ part }: Cause, limit: Applied["limit"]): string {
  if (part === "burst" && limit.burst) return `burst rate of ${limit.burst.rate}`;
  if (part === "concurrent" && limit.concurrent) return `${exact(limit.concurrent)} concurrent requests`;
  return limitWords({ requests: limit.requests, budget: limit.budget, per: limit.per, unit: limit.unit });
}

/** Says which limits reject requests with 429, each with a button to raise it. */
export function RejectionCauses({ tenant, rejections, applied, onRaise }: {
  tenant: string;
  rejections: Rejections;
  applied: readonly Applied[];
  onRaise: (of: Cause) => void;
}) {
  const href = useHref();
  const { within } = useRange();
  if (rejections.items.length === 0) return null;
  return (
    <section class="tenant-rejections" aria-label="Rate-limited requests">
      <header><h2>Rate-limited requests <small>{within}</small></h2><a href={href("/requests", undefined, { tenant, status: "429" })}>View requests</a></header>
      <ul>
        {rejections.items.map((r) => {
          const of = r.part === "service" ? undefined : applied.find((a) => a.id === r.id);
          const other = { service: `the service behind ${r.id.replace("route:", "route ")} (not by sluice)`, ban: "a ban (see Security)" }[r.part];
          return (
            <li key={r.part + r.id}>
              <span>
                {rejections.sample && "At least "}<strong>{exact(r.requests)}</strong> rejected by{" "}
                {of ? <><strong>{of.title}</strong>{of.raise ? " (now raised)" : `: ${partWords(r, of.limit)}`}</> : other ?? `the limit ${r.id}`}
              </span>
              {of && may("operator") && <button type="button" aria-label={`Raise ${of.title}`} onClick={() => onRaise(r)}>Raise</button>}
            </li>
          );
        })}
      </ul>
    </section>
  );
}

/** Ends the raise of a limit. */
export function endRaise(tenant: string, id: string): Promise<unknown> {
  const name = id.slice(id.indexOf(":") + 1);
  if (id.startsWith("key:")) return api.DELETE("/api/v1/keys/{id}/raise", { params: { path: { id: name } } });
  const body = id === "tenant" ? { raise: null } : { [isNamed(id) ? "limit_raises" : "route_raises"]: { [name]: null } };
  return api.PATCH("/api/v1/tenants/{id}", { params: { path: { id: tenant } }, body });
}

/** Whether a limit is one of the tier's after the quota. Its raise changes only its size. */
function isNamed(id: string): boolean {
  return id !== "tenant" && !id.includes(":");
}

/** The raises in force. */
export function Raises({ tenant, applied, onEnded }: { tenant: string; applied: readonly Applied[]; onEnded: () => void }) {
  return (
    <>
      {applied.map(({ id, title, limit, raise }) => raise && (
        <div key={id} class="tenant-preview tenant-raise">
          <p><strong>Raised</strong> {title}: {limitWords(limit)} until <Time at={raise.until} as="minute" />. Reason: “<bdi>{raise.reason}</bdi>”</p>
          {may("operator") && <Action run={() => endRaise(tenant, id).then(onEnded)}>End raise</Action>}
        </div>
      ))}
    </>
  );
}

interface RaiseProps {
  tenant: string;
  applied: Load<Applied[]>;
  rejections: readonly Cause[];
  /** The cause that the operator wants to end. undefined: the most frequent one. */
  first: Cause | undefined;
  usage: readonly Usage[];
  onClose: () => void;
  onDone: (raised: Applied) => void;
}

/** Raises one of a tenant's limits until a given time. It proposes twice as much of the limit that rejects. */
export function RaiseLimit({ applied, ...rest }: RaiseProps) {
  const name = useTenantName(rest.tenant);
  return (
    <Dialog title={`Raise a limit for ${name}`} onClose={rest.onClose}>
      <Loaded of={applied} lines={6}>{(all) => all.length > 0 && <RaiseForm {...rest} all={all} />}</Loaded>
    </Dialog>
  );
}

function RaiseForm({ tenant, all, rejections, first, usage, onClose, onDone }: Omit<RaiseProps, "applied"> & { all: readonly Applied[] }) {
  const exceeded = [...(first ? [first] : []), ...rejections].filter((r) => r.part !== "service" && all.some((a) => a.id === r.id));
  const [id, setId] = useState(exceeded[0]?.id ?? "tenant");
  const [typed, setTyped] = useState<{ requests: number; per: string }>();
  const of = all.find((a) => a.id === id) ?? all[0];
  if (!of) return null;
  const used = usage.find((u) => u.policy === id);
  // A route may have another limit for the tenant's tier.
  const size = used ? used.limit / 10 ** (used.decimals ?? 0) : of.limit.budget ?? of.limit.requests ?? 0;
  const limit = { ...of.limit, budget: size, unit: used ? used.unit : of.limit.unit };
  const isBudget = isNamed(id) ? of.limit.unit !== undefined : id.startsWith("route:") && limit.unit !== undefined;
  const part = exceeded.find((r) => r.id === id)?.part ?? "quota";
  const twice = (n: number, what: string) => (part === what ? 2 * n : n);
  const next = typed ?? { requests: twice(size, "quota"), per: limit.per ?? "1h" };
  const [rate = "", unit = "s"] = limit.burst?.rate.split("/") ?? [];
  const raise = async (v: Record<string, string>) => {
    const asked = limitOf(v) ?? next;
    const burst = limit.burst && (v.burst ?? "").replace(",", ".").replace(/^[\d.]+$/, `$&/${unit}`);
    const burstSize = limit.burst?.size && Math.ceil(limit.burst.size * Math.max(parseFloat(burst ?? "") / Number(rate) || 1, 1));
    const rest = {
      ...(v.per === limit.per && { time_zone: limit.time_zone, window: limit.window }),
      ...(burst && { burst: { rate: burst, size: burstSize } }), ...(v.concurrent && { concurrent: whole(v.concurrent) }),
    };
    const body = { limit: { ...rest, ...asked }, for: v.for ?? "1h", reason: v.reason ?? "" };
    const name = id.slice(id.indexOf(":") + 1);
    if (id.startsWith("key:")) await api.POST("/api/v1/keys/{id}/raise", { params: { path: { id: name } }, body });
    else if (isNamed(id)) {
      const { budget } = budgetOf(v) ?? {};
      const size = { ...(budget ? { budget } : { requests: asked.requests }), ...(v.per !== limit.per && { per: v.per }) };
      await api.POST("/api/v1/tenants/{id}/raise", { params: { path: { id: tenant } }, body: { ...body, name, limit: size } });
    } else await api.POST("/api/v1/tenants/{id}/raise", { params: { path: { id: tenant } }, body: { ...body, limit: { ...rest, ...budgetOf(v) ?? asked }, ...(id !== "tenant" && { route: name }) } });
    onDone(of);
  };
  const choose = (chosen: string) => {
    setId(chosen);
    setTyped(undefined);
  };
  return (
    <Form submit="Raise" onSubmit={raise} onCancel={onClose}>
      <Field label="Limit" name="which" pointer="#/route" value={id} onInput={choose} help={`Currently ${limitWords(limit)}.`}
        options={all.map((a) => [a.id, `${a.title.replace(/^the (limit (on )?)?/, "")}${exceeded.some((r) => r.id === a.id) ? " (exceeded)" : ""}`] as const)} />
      <div key={id}>
        <LimitFields pointer="#/limit" limit={next} unit={limit.unit} budget={isBudget} required onInput={(l) => setTyped({ ...l })} />
        {limit.burst && (
          <Field label={`Burst rate (requests per ${{ s: "second", m: "minute", h: "hour" }[unit] ?? unit})`} name="burst" pointer="#/limit/burst" required value={twice(Number(rate), "burst")} />
        )}
        {limit.concurrent && <Field label="Concurrent requests" name="concurrent" type="whole" pointer="#/limit/concurrent" required value={twice(limit.concurrent, "concurrent")} />}
      </div>
      {used && id === "tenant" && next.requests > 0 && <Preview id={tenant} quota={used} next={next} />}
      <Field label="Duration" name="for" value="1h" options={[["1h", "1 hour"], ["4h", "4 hours"], ["24h", "1 day"], ["7d", "7 days"], ["30d", "30 days"]]}
        help="The previous limit is restored automatically." />
      <Field label="Reason" name="reason" required autoFocus placeholder="Import of last year's orders" />
    </Form>
  );
}
