import type { ComponentChildren } from "preact";
import { useHref } from "../address";
import { api, ok, type Schema } from "../api/client";
import { Action, Icon, Time, toast, useLoad } from "../kit";
import { Person } from "../pages/operators/person";
import { TenantName } from "../pages/tenants/name";
import { may } from "../session";

/** Shows on every page which emergency measures are in force: bypassed rate limits and banned networks. */
export function Emergencies() {
  const href = useHref();
  const bypasses = useLoad((signal) => ok(api.GET("/api/v1/bypasses", { params: { query: { limit: 100 } }, signal })), [], { every: 20_000 });
  const bans = useLoad((signal) => ok(api.GET("/api/v1/bans", { params: { query: { kind: "address", source: "operator", limit: 1000 } }, signal })), [], { every: 20_000 });
  const bypassed = bypasses.data?.items ?? [];
  const networks = (bans.data?.items ?? []).filter((b) => /\/(?!32$|128$)/.test(b.target));
  if (bypassed.length + networks.length === 0) return null;
  const end = async (id: string) => {
    await ok(api.DELETE("/api/v1/bypasses/{id}", { params: { path: { id } } }));
    toast("Bypass ended");
    bypasses.reload();
  };
  const [first] = networks;
  const showBans = <a href={href("/security", undefined, { tab: "bans" })}>View<span class="minor"> bans</span></a>;
  return (
    <aside class="emergencies" aria-label="Emergency measures in force">
      {bypassed.map((b) => (
        <Measure key={b.id} title={<>Rate limits are bypassed for <Scope of={b} /></>}
          action={may("operator") && <Action run={() => end(b.id)}><span>End<span class="minor"> bypass</span></span></Action>}>
          <Details {...b} />
        </Measure>
      ))}
      {first && networks.length === 1 && <Measure title={`The network ${first.target} is banned`} action={showBans}><Details {...first} /></Measure>}
      {first && networks.length > 1 && (
        <Measure title={`${networks.length} networks are banned`} action={showBans}>
          The last ban ends <Time at={networks.map((b) => b.until).toSorted().at(-1) ?? first.until} as="ago" />.
        </Measure>
      )}
    </aside>
  );
}

function Measure({ title, action, children }: { title: ComponentChildren; action: ComponentChildren; children: ComponentChildren }) {
  return <div><Icon name="shield" /><p><strong>{title}.</strong> <span>{children}</span></p>{action}</div>;
}

function Details({ by, until, reason }: { by?: string; until: string; reason?: string }) {
  return <>{by ? <>Set by <Person name={by} /></> : "Set"} until <Time at={until} as="minute" />.{reason && <> Reason: “<bdi>{reason}</bdi>”</>}</>;
}

function Scope({ of: { tenant, route } }: { of: Schema<"Bypass"> }) {
  if (!tenant) return <>{route ? `the route ${route}` : "all requests"}</>;
  return <>the tenant <TenantName id={tenant} />{route && ` on the route ${route}`}</>;
}
