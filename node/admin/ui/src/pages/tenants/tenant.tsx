import { useEffect, useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import { useHref, useQuery, useRange } from "../../address";
import { api, ok } from "../../api/client";
import { Copy, Failure, Name, Tabs, toast, useLoad } from "../../kit";
import { may } from "../../session";
import { TenantDomains } from "../domains/of-tenant";
import { TenantKeys } from "../keys/of-tenant";
import { Latency } from "../routes/latency";
import { fullestQuota, hasReserve, lacksCredit } from "./amounts";
import { BanNotice, useBans } from "./bans";
import { Callers } from "./callers";
import { ChangeLimits, EditDetails, Resume, Suspend } from "./change";
import { TenantEndpoints } from "./endpoints";
import { NotExported } from "./export";
import { Traffic } from "./history";
import { Changes, Events, Requests } from "./lately";
import { rememberName } from "./name";
import { Plan } from "./plan";
import { enforcedLimits, limitBehind, RaiseLimit, Raises, useRejections, type Cause } from "./raise";
import { RejectionCauses, YesterdaysRejections } from "./rejections";
import { TenantSessions } from "./sessions";
import { useSettings, useUsage } from "./settings";
import { SideLimits } from "./side-limits";
import { mainAction, TenantState } from "./state";
import { Summary } from "./summary";
import { UsageReport } from "./usage";

const tabs = [["", "Limits"], ["traffic", "Traffic"], ["usage", "Usage"], ["keys", "Keys"], ["domains", "Domains"], ["sessions", "Sessions"]] as const;

/** The tab that the address names. An address without one gets the tab that its other parameters are about. */
function useTab(): (typeof tabs)[number][0] {
  const [query, setQuery] = useQuery();
  const implied = (query.period ?? query.per) ? "usage" : query.by && "traffic";
  const missing = query.tab ? undefined : implied;
  useEffect(() => {
    if (missing) setQuery({ tab: missing }); // so that it stays when those parameters go
  }, [missing, setQuery]);
  return tabs.find(([name]) => name === (missing ?? query.tab))?.[0] ?? "";
}

type Doing = "details" | "limits" | "raise" | "suspend" | undefined;

export function OneTenant({ id }: { id: string }) {
  const href = useHref();
  const [doing, setDoing] = useState<Doing>();
  const tenant = useSettings(id);
  const t = tenant.data;
  const usage = useUsage(id, t);
  useIdInAddress(usage.data?.tenant === id ? undefined : usage.data?.tenant);
  const seen = useLoad((signal) => ok(api.GET("/api/v1/usage", { params: { query: { tenant: id } }, signal })), [id], { every: 10_000 });
  const listed = seen.data && (seen.data.items[0] ?? null);
  const name = t?.name ?? usage.data?.token_name;
  const title = name ?? id;
  const known = t !== undefined && usage.data !== undefined;
  useEffect(() => {
    document.title = `${title} · sluice`;
    if (known) rememberName(id, name);
  }, [id, name, title, known]);
  const range = useRange();
  const rejections = useRejections(id, range);
  const bans = useBans(id);
  const [cause, setCause] = useState<Cause>();
  const raise = (of?: Cause) => {
    setCause(of);
    setDoing("raise");
  };
  const close = () => setDoing(undefined);
  const tab = useTab();
  const { route } = useLocation();
  const { items = [], limits = [] } = usage.data ?? {};
  const fullest = fullestQuota(items);
  const rejecting = rejections.data?.items.flatMap((r) => limitBehind(r, limits)?.name ?? []);
  const unpaid = rejecting?.find((policy) => lacksCredit(items, policy));
  // A quota that is used up rejects the next request, whichever limit the logs name for earlier ones.
  const isUsedUp = fullest && fullest.limit > 0 && fullest.used >= fullest.limit && !hasReserve(items, fullest.policy);
  const nextCause = isUsedUp ? { part: "quota", id: fullest.policy, requests: 0 } : undefined;
  const state = listed && t && {
    ...listed, ...(fullest && { used: fullest.used, limit: fullest.limit }), suspended: t.suspended, banned: Boolean(bans.data?.targets.length),
  };
  const main = state ? mainAction(state, unpaid !== undefined) : "limits";
  return (
    <div class="tenants">
      <header class="tenants-head">
        <div class="tenant-title">
          <div>
            <h1><Name>{title}</Name></h1>
            {state && <TenantState of={state} />}
          </div>
          <p>
            <a href={href("/tenants")}>All tenants</a> / <code><Name>{id}</Name></code><Copy text={id} label="Copy ID" />
            {may("operator") && <button type="button" class="link" disabled={!t} onClick={() => setDoing("details")}>Edit details</button>}
          </p>
        </div>
        {may("operator") && (
          <div class="tenant-doing">
            {main === "bans" && <button type="button" class="main" onClick={() => route(href("/security", undefined, { tab: "bans" }))}>Review bans</button>}
            <button type="button" class={main === "limits" ? "main" : undefined} disabled={!t} onClick={() => setDoing("limits")}>Change limits</button>
            <button type="button" disabled={!t} onClick={() => raise(nextCause)}>Raise temporarily</button>
            {t?.suspended ? <Resume id={id} tenant={t} label="Resume" />
              : <button type="button" onClick={(e) => e.detail < 2 && setDoing("suspend") /* not the second click on Resume */}>Suspend</button>}
          </div>
        )}
      </header>
      {tenant.error && <Failure error={tenant.error} retry={tenant.reload} stale={t !== undefined} />}
      {t?.suspended && <p class="tenant-preview bad">This tenant is suspended, and all its requests are rejected with 403. Reason: <bdi>{t.suspended}</bdi></p>}
      <BanNotice bans={bans} />
      <Raises id={id} tenant={t} usage={usage.data} />
      <Summary usage={usage.data} listed={listed} rejections={rejections.data} />
      <Tabs label="Views of the tenant" tabs={tabs} at={tab} href={(to) => href("/tenants", id, { tab: to })} />
      {tab === "" && (
        <>
          {main === "callers" && <Callers tenant={id} />}
          {rejections.data && usage.data && <RejectionCauses tenant={id} range={range} rejections={rejections.data} applied={enforcedLimits(usage.data)} onRaise={raise} />}
          {!range.chosen && usage.data && <YesterdaysRejections tenant={id} applied={enforcedLimits(usage.data)} />}
          <Plan id={id} tenant={t} usage={usage} creditFor={main === "credit" ? unpaid : undefined} />
          {main !== "callers" && state && <Callers tenant={id} />}
          {t && usage.data && <SideLimits id={id} tenant={t} limits={usage.data.side_limits ?? []} onDone={toast} />}
          <Changes key={t?.revision} tenant={id} />
        </>
      )}
      {tab === "traffic" && <><TenantEndpoints tenant={id} /><Traffic tenant={id} /><Latency of={{ tenant: id }} /><Requests tenant={id} /><Events tenant={id} /></>}
      {tab === "usage" && <><UsageReport tenant={id} /><NotExported tenant={id} /></>}
      {tab === "keys" && <TenantKeys tenant={id} />}
      {tab === "domains" && <TenantDomains tenant={id} />}
      {tab === "sessions" && <TenantSessions tenant={id} />}
      {doing === "details" && t && <EditDetails id={id} tenant={t} onClose={close} />}
      {doing === "limits" && t && (usage.data ?? usage.error) && <ChangeLimits id={id} tenant={t} usage={usage.data} onClose={close} />}
      {doing === "raise" && t && usage.data && (rejections.data ?? rejections.error) && (
        <RaiseLimit id={id} tenant={t} usage={usage.data} causes={[...(cause ? [cause] : []), ...rejections.data?.items ?? []]} onClose={close} />
      )}
      {doing === "suspend" && <Suspend id={id} onClose={close} />}
    </div>
  );
}

/** Replaces a tenant's name in the address by its id. undefined: the address has the id. */
function useIdInAddress(id: string | undefined): void {
  const { route, query } = useLocation();
  const href = useHref();
  const address = id && href("/tenants", id, query);
  useEffect(() => {
    if (address) route(address, true);
  }, [address, route]);
}
