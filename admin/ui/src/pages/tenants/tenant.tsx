import { useEffect, useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import { useHref } from "../../address";
import { api, ApiError, ok, tagged, type Schema } from "../../api/client";
import { Action, Badge, exact, Failure, Meter, Name, short, Stat, Time, toast, useLoad } from "../../kit";
import { may } from "../../session";
import { TenantDomains } from "../domains/of-tenant";
import { TenantKeys } from "../keys/of-tenant";
import { Latency } from "../routes/latency";
import { windowWords } from "../tiers/limit";
import { ChangeLimits, Suspend } from "./change";
import { Traffic } from "./history";
import { Changes, Events, Requests } from "./lately";
import { amount, Plan } from "./plan";
import { endRaise, RaiseLimit, Raises, Refusals, useApplied, useRefusers, type Refuser } from "./raise";
import { TenantSessions } from "./sessions";
import { tierSourceWords } from "./tier";
import { UsageReport } from "./usage";

type Tenant = Schema<"Tenant">;
type Usage = Schema<"TenantUsage">["items"][number];

/** The settings of a tenant. They are empty if nobody has set it up. */
async function fetchTenant(id: string, signal: AbortSignal): Promise<{ data: Tenant; etag: string }> {
  try {
    return await tagged(api.GET("/api/v1/tenants/{id}", { params: { path: { id } }, signal }));
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return { data: {}, etag: "" };
    throw error;
  }
}

type Doing = "limits" | "raise" | "suspend" | undefined;

export function OneTenant({ id }: { id: string }) {
  const [doing, setDoing] = useState<Doing>();
  const tenant = useLoad((signal) => fetchTenant(id, signal), [id]);
  const usage = useLoad(async (signal) => {
    const result = await ok(api.GET("/api/v1/tenants/{id}/usage", { params: { path: { id } }, signal }));
    return { ...result, asked: id };
  }, [id], { every: 5000 });
  useIdInAddress(usage.data?.asked === id && usage.data.tenant !== id ? usage.data.tenant : undefined);
  const seen = useLoad((signal) => ok(api.GET("/api/v1/usage", { params: { query: { tenant: id } }, signal })), [id], { every: 10_000 });
  const use = seen.data?.items[0];
  const t = tenant.data?.data;
  const quota = usage.data?.items[0];
  const name = t?.name ?? usage.data?.token_name;
  const applied = useApplied(id, t, quota?.tier);
  const refusers = useRefusers(id);
  const [refuser, setRefuser] = useState<Refuser>();
  const raise = (of?: Refuser) => {
    setRefuser(of);
    setDoing("raise");
  };
  const done = (text?: string, undo?: () => unknown) => {
    setDoing(undefined);
    if (text) toast(text, undo && (async () => {
      await undo();
      tenant.reload();
    }));
    for (const load of [tenant, usage, seen]) load.reload();
  };
  const resume = () => ok(api.POST("/api/v1/tenants/{id}/resume", { params: { path: { id } } }));
  return (
    <div class="tenants">
      <header class="tenants-head">
        <h1>{id} {name && <small><Name>{name}</Name></small>}</h1>
        {may("operator") && (
          <div class="tenant-doing">
            <button type="button" disabled={!t} onClick={() => setDoing("limits")}>Change limits</button>
            <button type="button" onClick={() => raise()}>Raise for a while</button>
            {t?.suspended ? <Action look="main" run={async () => {
              await resume();
              done(`${id} is served again`);
            }}>Resume</Action> : <button type="button" onClick={() => setDoing("suspend")}>Suspend</button>}
          </div>
        )}
      </header>
      {tenant.error && <Failure error={tenant.error} retry={tenant.reload} stale={t !== undefined} />}
      <p class="tenant-states">
        {t?.suspended ? <Badge state="bad">suspended: {t.suspended}</Badge> : t && <Badge state="good">served</Badge>}
        <Raises tenant={id} applied={applied.data ?? []} onEnded={() => done("The raise has ended")} />
        {use && <span>{use.last_seen ? <>last seen <Time at={use.last_seen} as="ago" /></> : "not seen since the nodes started"}</span>}
        {seen.data && !use && <span>never seen, and not set up</span>}
      </p>
      {refusers.data && applied.data && <Refusals tenant={id} refusers={refusers.data} applied={applied.data} onRaise={raise} />}
      <div class="stats">
        <Quota usage={quota} />
        <Stat title="Tier" value={quota?.tier ?? "–"} more={t && usage.data && <TierSource tenant={t} usage={usage.data} />} />
        <Stat title="Refused in the last hour" value={use ? short(use.refused) : "–"} more="responses with 429" state={use && use.refused > 0 ? "warn" : undefined} />
      </div>
      <Traffic tenant={id} />
      <Latency of={{ tenant: id }} />
      <Plan id={id} tenant={t} usage={usage} onDone={done} />
      <UsageReport tenant={id} />
      <TenantKeys tenant={id} />
      <TenantDomains tenant={id} />
      <TenantSessions tenant={id} />
      <Requests tenant={id} />
      <Events tenant={id} />
      <Changes key={t?.revision} tenant={id} />
      {doing === "limits" && tenant.data && (
        <ChangeLimits id={id} tenant={tenant.data.data} etag={tenant.data.etag} quota={quota} tokenTier={use?.token_tier}
          onClose={() => setDoing(undefined)} onDone={() => done(`The limits of ${id} have changed`)} />
      )}
      {doing === "raise" && (refusers.data ?? refusers.error) && (
        <RaiseLimit tenant={id} applied={applied} refusers={refusers.data?.items ?? []} first={refuser} usage={usage.data?.items ?? []}
          onClose={() => setDoing(undefined)} onDone={(of) => done(`${id}: ${of.title} is raised`, () => endRaise(id, of.id))} />
      )}
      {doing === "suspend" && <Suspend id={id} onClose={() => setDoing(undefined)} onDone={() => done(`${id} is suspended`, resume)} />}
    </div>
  );
}

function Quota({ usage: u }: { usage: Usage | undefined }) {
  if (!u) return <Stat title="Quota used" value="–" />;
  return (
    <Stat title="Quota used" value={<>{exact(u.used)} <small>of {amount(u.limit, u)} per {windowWords(u.per ?? u.window)}</small></>}
      state={u.used >= u.limit ? "bad" : u.used >= 0.8 * u.limit ? "warn" : undefined}
      more={<><Meter value={u.used} of={u.limit} label="Quota used" />{u.reset && u.used > 0 && <div>more available <Time at={u.reset} as="ago" /></div>}</>} />
  );
}

/** Replaces a tenant's name in the address by its id. undefined: the address has the id. */
function useIdInAddress(id: string | undefined): void {
  const { route } = useLocation();
  const href = useHref();
  const address = id && href("/tenants", id);
  useEffect(() => {
    if (address) route(address, true);
  }, [address, route]);
}

function TierSource({ tenant, usage }: { tenant: Tenant; usage: Schema<"TenantUsage"> }) {
  const source = tierSourceWords(usage.tier_source, usage.token_tier);
  return <>{source}<br />for tokens and API keys alike{tenant.limit && <><br />with a limit of its own</>}</>;
}
