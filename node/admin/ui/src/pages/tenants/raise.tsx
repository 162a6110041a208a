import { useState } from "preact/hooks";
import type { Range } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Action, Dialog, Field, Form, Time, useLoad, whole, type Load } from "../../kit";
import { may } from "../../session";
import { budgetOf, LimitFields, limitOf, limitWords, unlimited } from "../tiers/limit";
import { Preview } from "./change";
import { useTenantName } from "./name";

/** A limit that applies to a tenant. Its name is as in the access log: tenant, another limit of the tier, route:NAME or key:ID. */
export type Applied = Schema<"AppliedLimit">;

/** The use and the limits of a tenant, also those of its keys. */
export function fetchUsage(id: string, signal: AbortSignal): Promise<Schema<"TenantUsage">> {
  return ok(api.GET("/api/v1/tenants/{id}/usage", { params: { path: { id }, query: { keys: true } }, signal }));
}

/** The limits that can reject requests of a tenant, beginning with its quota. */
export function enforcedLimits({ limits = [], side_limits: side = [] }: Schema<"TenantUsage">): Applied[] {
  return [...limits, ...side.filter((l) => !l.mode && l.present.requests !== unlimited)];
}

/** A limit in a sentence. */
export function titleOf({ name, key_name, by }: Applied): string {
  if (by) return name === "user" ? "the limit for each user" : `the limit ${name} for each user`;
  if (name === "tenant") return "the quota";
  if (name.startsWith("key:")) return `the limit on key ${key_name ?? ""}`;
  return `the limit ${name.replace(/^route:/, "on route ")}`;
}

/** The present size of a limit as text. */
export function presentWords({ present, unit, by }: Applied): string {
  if (by && present.requests === unlimited) return "no limit";
  return limitWords({ ...present, unit });
}

/** The limit behind a cause, whose credits and overage belong to it. */
export function limitBehind({ part, id }: Cause, all: readonly Applied[]): Applied | undefined {
  return part === "service" ? undefined : all.find((a) => a.name === id.replace(/-(credits|overage)$/, ""));
}

/** The raise that ends a cause. undefined: none does. */
export function offerFor({ part }: Pick<Cause, "part">, { offers }: Applied): Schema<"LimitSize"> | undefined {
  return part === "burst" || part === "concurrent" ? offers[part] : offers.quota;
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
  /** The count ran out of time, or lacks a node. */
  cut: boolean;
}

/** What has rejected a tenant's requests in the time range, the most frequent first. */
export function useRejections(tenant: string, { since, until }: Range): Load<Rejections> {
  return useLoad(async (signal) => {
    const counts = await ok(api.GET("/api/v1/requests:count", {
      params: { query: { tenant, status: "429", by: "limit", order: "requests", top: 100, since, ...(until && { until }) } }, signal,
    }));
    const items = (counts.by.limit ?? []).map(({ value, requests }) => {
      const [part = "", ...name] = value.split(" ");
      return { part, id: name.join(" "), requests };
    });
    const cut = !counts.complete || counts.missing.length > 0;
    return { items, cut, sample: counts.sample || cut };
  }, [tenant, since, until], { every: until && Date.parse(until) < Date.now() ? 0 : 15_000 });
}

/** A raise: how it names its limit, and the name of that. */
export interface Raised {
  kind: Schema<"RaiseKind">;
  name: string;
}

/** The name of a route or of a tier's limit, or the id of a key. */
function bareName(name: string): string {
  return name.slice(name.indexOf(":") + 1);
}

/** Ends a raise. */
export function endRaise(tenant: string, { kind, name }: Raised): Promise<unknown> {
  if (kind === "key") return api.DELETE("/api/v1/keys/{id}/raise", { params: { path: { id: bareName(name) } } });
  const body = kind === "quota" ? { raise: null } : { [kind === "name" ? "limit_raises" : "route_raises"]: { [bareName(name)]: null } };
  return api.PATCH("/api/v1/tenants/{id}", { params: { path: { id: tenant } }, body });
}

/** The raises in force, and the settings that have no effect. */
export function Raises({ tenant, usage, onEnded }: { tenant: string; usage: Schema<"TenantUsage"> | undefined; onEnded: () => void }) {
  return (
    <>
      {usage && enforcedLimits(usage).map(({ raise, ...of }) => raise && (
        <div key={of.name} class="tenant-preview tenant-raise">
          <p><strong>Raised</strong> {titleOf(of)}: {presentWords(of)} until <Time at={raise.until} as="minute" />. Reason: “<bdi>{raise.reason}</bdi>”</p>
          {may("operator") && <Action run={() => endRaise(tenant, { kind: raise.kind, name: of.name }).then(onEnded)}>End raise</Action>}
        </div>
      ))}
      {usage?.notes?.map((note) => <p key={note} class="tenant-preview">{note}</p>)}
    </>
  );
}

interface RaiseProps {
  tenant: string;
  usage: Schema<"TenantUsage">;
  /** The first is the one that the operator wants to end. */
  causes: readonly Cause[];
  onClose: () => void;
  onDone: (raised: Raised) => void;
}

/** Raises one of a tenant's limits until a given time. It proposes the raise that the API offers for the limit that rejects. */
export function RaiseLimit(props: RaiseProps) {
  const name = useTenantName(props.tenant);
  return <Dialog title={`Raise a limit for ${name}`} onClose={props.onClose}><RaiseForm {...props} /></Dialog>;
}

/** A burst with the rate that was typed, and a size that has grown as much. */
function burstAt(typed: string, { rate, size }: Schema<"Burst">): Schema<"Burst"> {
  const [was = "", unit = "s"] = rate.split("/");
  const next = typed.replace(",", ".").replace(/^[\d.]+$/, `$&/${unit}`);
  return { rate: next, size: size && Math.ceil(size * Math.max(parseFloat(next) / Number(was) || 1, 1)) };
}

function RaiseForm({ tenant, usage, causes, onClose, onDone }: RaiseProps) {
  const all = enforcedLimits(usage);
  const causeOf = (limit: Applied) => causes.find((c) => limitBehind(c, all) === limit);
  const [name, setName] = useState(causes.map((c) => limitBehind(c, all)).find(Boolean)?.name);
  const [typed, setTyped] = useState<{ requests: number; per: string }>();
  const of = all.find((a) => a.name === name) ?? all[0];
  if (!of) return null;
  const { kind } = of.offers;
  const offer = { per: of.present.per, ...offerFor(causeOf(of) ?? { part: "quota" }, of) ?? of.offers.quota };
  const [rate = "", unit = "s"] = offer.burst?.rate.split("/") ?? [];
  const used = usage.items.find((u) => u.policy === of.name);
  const next = typed ?? { requests: offer.requests ?? 0, per: offer.per };
  const raise = async (v: Record<string, string>) => {
    const { per, ...size } = budgetOf(v) ?? limitOf(v) ?? next;
    const sameWindow = per === offer.per || (per === "24h" && offer.per === "1d");
    const limit = kind === "name" ? { ...size, ...(!sameWindow && { per }) } : {
      ...size, per, ...(sameWindow && { time_zone: offer.time_zone, window: offer.window }),
      ...(offer.burst && { burst: burstAt(v.burst ?? "", offer.burst) }), ...(v.concurrent && { concurrent: whole(v.concurrent) }),
    };
    const body = { for: v.for ?? "1h", reason: v.reason ?? "" };
    const target = bareName(of.name);
    if (kind === "key") await api.POST("/api/v1/keys/{id}/raise", { params: { path: { id: target } }, body: { ...body, limit: { requests: 0, ...limit } } });
    else await api.POST("/api/v1/tenants/{id}/raise", { params: { path: { id: tenant } }, body: { ...body, limit, ...(kind !== "quota" && { [kind]: target }) } });
    onDone({ kind, name: of.name });
  };
  const choose = (chosen: string) => {
    setName(chosen);
    setTyped(undefined);
  };
  return (
    <Form submit="Raise" onSubmit={raise} onCancel={onClose}>
      <Field label="Limit" name="which" pointer="#/route" value={of.name} onInput={choose} help={`Currently ${presentWords(of)}.${of.raise ? " This replaces its raise." : ""}`}
        options={all.map((a) => [a.name, `${titleOf(a).replace(/^the (limit (on )?)?/, "")}${causeOf(a) ? " (exceeded)" : ""}`] as const)} />
      <div key={of.name}>
        <LimitFields pointer="#/limit" limit={offer} unit={of.unit} budget={of.budget} required onInput={(l) => setTyped({ ...l })} />
        {offer.burst && (
          <Field label={`Burst rate (requests per ${{ s: "second", m: "minute", h: "hour" }[unit] ?? unit})`} name="burst" pointer="#/limit/burst" required value={rate} />
        )}
        {offer.concurrent && <Field label="Concurrent requests" name="concurrent" type="whole" pointer="#/limit/concurrent" required value={offer.concurrent} />}
      </div>
      {used && of === all[0] && next.requests > 0 && <Preview id={tenant} quota={used} next={next} />}
      <Field label="Duration" name="for" value="1h" options={[["1h", "1 hour"], ["4h", "4 hours"], ["24h", "1 day"], ["7d", "7 days"], ["30d", "30 days"]]}
        help="The previous limit is restored automatically." />
      <Field label="Reason" name="reason" required autoFocus placeholder="Import of last year's orders" />
    </Form>
  );
}
