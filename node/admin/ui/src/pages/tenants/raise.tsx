import { useState } from "preact/hooks";
import type { Range } from "../../address";
import { api, asSeen, effective, ok, type Schema } from "../../api/client";
import { Ask, Dialog, Field, Form, Time, toast, useLoad, useOpened, whole, type Load } from "../../kit";
import { may } from "../../session";
import { budgetOf, LimitFields, limitOf, limitWords, unlimited, rateIn, rateText } from "../tiers/limit";
import { limitTitle, presentWords } from "./amounts";
import { useTenantName } from "./name";
import { draft, onlyEffects, PatchPreview, Preview } from "./preview";
import { difference, patchTenant, type Tenant } from "./settings";

export { presentWords };

/** A limit that applies to a tenant. Its name is as in the access log: tenant, another limit of the tier, route:NAME or key:ID. */
export type Applied = Schema<"AppliedLimit">;

/** The limits that can reject requests of a tenant, beginning with its quota. */
export function enforcedLimits({ limits = [], side_limits: side = [] }: Schema<"TenantUsage">): Applied[] {
  return [...limits, ...side.filter((l) => !l.mode && l.present.requests !== unlimited)];
}

const parts: Record<string, string> = { burst: "the burst rate of ", concurrent: "the concurrency of " };

/** The part of a limit that has rejected requests, in a sentence. */
export function causeTitle({ part, id }: Cause, limit: Applied | undefined): string {
  return (parts[part] ?? "") + limitTitle(limit ?? { name: id });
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

/** The name of a route or of a tier's limit, or the id of a key. */
function bareName(name: string): string {
  return name.slice(name.indexOf(":") + 1);
}

/** The members of a tenant's settings that have its raises. */
const members = { quota: "raise", name: "limit_raises", route: "route_raises" } as const;

interface TenantProps {
  id: string;
  tenant: Tenant;
}

/** Ends the raise of a limit, after a question. */
export function EndRaise({ id, tenant, limit }: TenantProps & { limit: Applied }) {
  const kind = limit.raise?.kind ?? "key";
  const target = bareName(limit.name);
  const patch = kind === "key" ? undefined : { [members[kind]]: kind === "quota" ? null : { [target]: null } };
  const end = async () => {
    if (patch) await patchTenant(id, tenant, patch);
    else await api.DELETE("/api/v1/keys/{id}/raise", { params: { path: { id: target } }, headers: asSeen(limit.key_revision) });
    toast("Raise ended");
  };
  return (
    <Ask label="End raise" title={`End the raise of ${limitTitle(limit)}?`} submit="End now" run={end}>
      <p><RaiseWords limit={limit} /></p>
      {patch ? <PatchPreview id={id} patch={patch} /> : <p>The limit will be {limitWords({ ...limit.usual, unit: limit.unit })}.</p>}
    </Ask>
  );
}

function RaiseWords({ limit }: { limit: Applied }) {
  const { raise } = limit;
  if (!raise) return null;
  return <><strong>Raised</strong> {limitTitle(limit)}: {presentWords(limit)} until <Time at={raise.until} as="minute" />. Reason: “<bdi>{raise.reason}</bdi>”</>;
}

/** The raises in force, and the settings that have no effect. */
export function Raises({ id, tenant, usage }: { id: string; tenant: Tenant | undefined; usage: Schema<"TenantUsage"> | undefined }) {
  return (
    <>
      {usage && enforcedLimits(usage).map((limit) => limit.raise && (
        <div key={limit.name} class="tenant-preview tenant-raise">
          <p><RaiseWords limit={limit} /></p>
          {may("operator") && tenant && <EndRaise id={id} tenant={tenant} limit={limit} />}
        </div>
      ))}
      {usage?.notes?.map((note) => <p key={note} class="tenant-preview">{note}</p>)}
    </>
  );
}

interface RaiseProps extends TenantProps {
  usage: Schema<"TenantUsage">;
  /** The first is the one that the operator wants to end. */
  causes: readonly Cause[];
  onClose: () => void;
}

/** Raises one of a tenant's limits until a given time. It proposes the raise that the API offers for the limit that rejects. */
export function RaiseLimit(props: RaiseProps) {
  const opened = useOpened(props);
  const name = useTenantName(props.id);
  return <Dialog title={`Raise a limit for ${name}`} onClose={props.onClose}><RaiseForm {...opened} /></Dialog>;
}

/** A burst with the rate that was typed, and a size that has grown as much. */
function burstAt(typed: string, { rate, size }: Schema<"Burst">): Schema<"Burst"> {
  const [was = "", unit = "s"] = rate.split("/");
  const next = rateIn(typed, unit);
  return { rate: next, size: size && Math.ceil(size * Math.max(parseFloat(next) / Number(was) || 1, 1)) };
}

interface RaiseBody {
  limit: Schema<"LimitOnRoute">;
  for?: string;
  until?: string;
  reason: string;
}

type Undo = (() => Promise<unknown>) | undefined;

/** Raises a limit of a tenant. It has no undo if that gives the tenant its first settings, since those would stay. */
async function raiseTenant({ id, tenant }: TenantProps, member: (typeof members)[keyof typeof members], body: RaiseBody): Promise<Undo> {
  const raised = await ok(api.POST("/api/v1/tenants/{id}/raise", { params: { path: { id } }, headers: { ...asSeen(tenant.revision), ...effective }, body }));
  return tenant.revision ? () => patchTenant(id, raised, { [member]: difference(raised[member], tenant[member]) }) : undefined;
}

async function raiseKey({ name, key_revision: seen, raise: was, present }: Applied, body: RaiseBody): Promise<Undo> {
  const params = { path: { id: bareName(name) } };
  const send = ({ limit, ...rest }: RaiseBody, headers: Record<string, string>) =>
    ok(api.POST("/api/v1/keys/{id}/raise", { params, headers, body: { ...rest, limit: { requests: 0, ...limit } } }));
  const headers = asSeen((await send(body, { ...asSeen(seen), ...effective })).revision);
  return () => (was ? send({ limit: present, until: was.until, reason: was.reason }, headers) : api.DELETE("/api/v1/keys/{id}/raise", { params, headers }));
}

const durations = [["1h", "1 hour"], ["4h", "4 hours"], ["24h", "1 day"], ["7d", "7 days"], ["30d", "30 days"]] as const;

function RaiseForm({ id, tenant, usage, causes, onClose }: RaiseProps) {
  const all = enforcedLimits(usage);
  const causeOf = (limit: Applied) => causes.find((c) => limitBehind(c, all) === limit);
  const [name, setName] = useState(causes.map((c) => limitBehind(c, all)).find(Boolean)?.name);
  const [typed, setTyped] = useState<Record<string, string>>();
  const tenantName = useTenantName(id);
  const of = all.find((a) => a.name === name) ?? all[0];
  if (!of) return null;
  const { kind } = of.offers;
  const offer = { per: of.present.per, ...offerFor(causeOf(of) ?? { part: "quota" }, of) ?? of.offers.quota };
  const [rate = "", unit = "s"] = offer.burst?.rate.split("/") ?? [];
  const limitIn = (v: Record<string, string>) => {
    const { per, ...size } = budgetOf(v) ?? limitOf(v) ?? {};
    const sameWindow = per === offer.per || (per === "24h" && offer.per === "1d");
    return kind === "name" ? { ...size, ...(!sameWindow && { per }) } : {
      ...size, per, ...(sameWindow && { time_zone: offer.time_zone, window: offer.window }),
      ...(offer.burst && { burst: burstAt(v.burst ?? "", offer.burst) }), ...(v.concurrent && { concurrent: whole(v.concurrent) }),
    };
  };
  const bodyOf = (limit: RaiseBody["limit"], length: string | undefined, reason: string): RaiseBody => ({
    limit, reason, ...(of.raise && !length ? { until: of.raise.until } : { for: length ?? "1h" }),
    ...((kind === "name" || kind === "route") && { [kind]: bareName(of.name) }),
  });
  const raise = async (v: Record<string, string>) => {
    const body = bodyOf(limitIn(v), v.for, v.reason ?? "");
    toast(`Limit raised for ${tenantName}`, await (kind === "key" ? raiseKey(of, body) : raiseTenant({ id, tenant }, members[kind], body)));
    onClose();
  };
  const proposed = kind === "name" ? { ...offer, per: undefined } : offer;
  const tried = draft(() => bodyOf(typed ? limitIn(typed) : proposed, typed?.for, "preview"));
  return (
    <Form submit="Raise" onSubmit={raise} onInput={(v) => setTyped(v.which === of.name ? v : undefined)} onCancel={onClose}>
      <Field label="Limit" name="which" pointer="#/route" value={of.name} onInput={setName}
        help={<>Currently {presentWords(of)}.{of.raise && <> This replaces its raise, which lasts until <Time at={of.raise.until} as="minute" />.</>}</>}
        options={all.map((a) => [a.name, `${limitTitle(a).replace(/^the (limit (on )?)?/, "")}${causeOf(a) ? " (exceeded)" : ""}`] as const)} />
      <div key={of.name}>
        <LimitFields pointer="#/limit" limit={offer} unit={of.unit} budget={of.budget} required />
        {offer.burst && (
          <Field label={`Burst rate (requests per ${{ s: "second", m: "minute", h: "hour" }[unit] ?? unit})`} name="burst" pointer="#/limit/burst" required value={rateText(rate)} />
        )}
        {offer.concurrent && <Field label="Concurrent requests" name="concurrent" type="whole" pointer="#/limit/concurrent" required value={offer.concurrent} />}
        <Field label="Duration" name="for" value={of.raise ? "" : "1h"} options={of.raise ? [["", "As long as the present raise"], ...durations] : durations}
          help={`Afterwards, the limit is ${limitWords({ ...of.usual, unit: of.unit })} again.`} />
      </div>
      <Field label="Reason" name="reason" required autoFocus placeholder="Import of last year's orders" />
      {kind !== "key" && (
        <Preview id={id} body={tried} tryOut={(body) => ok(api.POST("/api/v1/tenants/{id}/raise", { params: { path: { id }, query: onlyEffects }, headers: effective, body }))} />
      )}
    </Form>
  );
}
