import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { useHref } from "../address";
import { api, ok } from "../api/client";
import { Action, Icon, Time, useLoad } from "../kit";
import { EndBypass } from "../pages/bypasses/start";
import { Person } from "../pages/operators/person";
import { useFresh } from "../pages/security/changes";
import { lowering, type Firewall, type StoredRule } from "../pages/security/modes";
import { Scope } from "../pages/security/scope";
import { restoreMode, useFirewall } from "../pages/security/stored";
import { may } from "../session";

/** Shows the emergency measures on every page: bypassed rate limits, banned networks and a lowered firewall mode. */
export function Emergencies() {
  const href = useHref();
  const bypasses = useLoad((signal) => ok(api.GET("/api/v1/bypasses", { params: { query: { limit: 100 } }, signal })), [], { every: 20_000 });
  const bans = useLoad((signal) => ok(api.GET("/api/v1/bans", { params: { query: { kind: "address", source: "operator", limit: 1000 } }, signal })), [], { every: 20_000 });
  const firewall = useFirewall().data;
  const lowered = useMemo(() => (firewall ? lowering(firewall) : []), [firewall]);
  const bypassed = useFresh(bypasses).data?.items ?? [];
  const networks = (useFresh(bans).data?.items ?? []).filter((b) => /\/(?!32$|128$)/.test(b.target));
  if (bypassed.length + networks.length + lowered.length === 0) return null;
  const [first] = networks;
  const showBans = <a href={href("/security", undefined, { tab: "bans" })}>View<span class="minor"> bans</span></a>;
  return (
    <aside class="emergencies" aria-label="Emergency measures in force">
      {bypassed.map((b) => (
        <Measure key={b.id} title={<>Rate limits are bypassed for <Scope of={b} /></>}
          action={may("operator") && <EndBypass label="End bypass" bypass={b} />}>
          <Details {...b} />
        </Measure>
      ))}
      {bypasses.data?.next && (
        <Measure title="More bypasses are in force" action={<a href={href("/bypasses")}>View all</a>}>Only the first {bypassed.length} are shown here.</Measure>
      )}
      {firewall && <Lowered firewall={firewall} rules={lowered} />}
      {first && networks.length === 1 && <Measure title={`The network ${first.target} is banned`} action={showBans}><Details {...first} /></Measure>}
      {first && networks.length > 1 && (
        <Measure title={`${bans.data?.next ? "At least " : ""}${networks.length} networks are banned`} action={showBans}>
          The last ban ends <Time at={networks.map((b) => b.until).toSorted().at(-1) ?? first.until} as="ago" />.
        </Measure>
      )}
    </aside>
  );
}

/** The rules that lower the firewall's mode. Of more than three, it shows only the number. */
function Lowered({ firewall, rules }: { firewall: Firewall; rules: readonly StoredRule[] }) {
  const href = useHref();
  const view = <a href={href("/security", undefined, { tab: "rules" })}>View<span class="minor"> rules</span></a>;
  if (rules.length > 3) {
    return <Measure title={`${rules.length} rules lower the firewall's mode`} action={view}>They do not expire.</Measure>;
  }
  const restore = (r: StoredRule) => (
    <Action run={() => restoreMode(firewall, r)}><span>Restore<span class="minor"> mode</span></span></Action>
  );
  return (
    <>
      {rules.map((r) => (
        <Measure key={r.name} action={may("admin") ? restore(r) : view}
          title={<>The firewall {r.mode === "off" ? "is off" : "only reports attacks"} for <Scope of={r} /></>}>
          Set by <Person name={r.updated_by ?? ""} />{r.updated_at && <> at <Time at={r.updated_at} as="minute" /></>}. It
          does not expire. Reason: “<bdi>{r.reason}</bdi>”
        </Measure>
      ))}
    </>
  );
}

function Measure({ title, action, children }: { title: ComponentChildren; action: ComponentChildren; children: ComponentChildren }) {
  return <div><Icon name="shield" /><p><strong>{title}.</strong> <span>{children}</span></p>{action}</div>;
}

function Details({ by, until, reason }: { by?: string; until: string; reason?: string }) {
  return <>{by ? <>Set by <Person name={by} /></> : "Set"} until <Time at={until} as="minute" />.{reason && <> Reason: “<bdi>{reason}</bdi>”</>}</>;
}
