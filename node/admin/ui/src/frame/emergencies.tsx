import type { ComponentChildren } from "preact";
import { useHref } from "../address";
import { api, ok } from "../api/client";
import { Ask, exact, Icon, Time, toast, useLoad } from "../kit";
import { EndBypass } from "../pages/bypasses/start";
import { Person } from "../pages/operators/person";
import { NoEffect } from "../pages/security/entry";
import { Scope } from "../pages/security/scope";
import { useModes, writeRule, type Modes } from "../pages/security/stored";
import { may } from "../session";

/** Shows the emergency measures on every page: bypassed rate limits, banned networks and a weakened firewall. */
export function Emergencies() {
  const href = useHref();
  const bypasses = useLoad((signal) => ok(api.GET("/api/v1/bypasses", { params: { query: { limit: 100 } }, signal })), [], { every: 20_000 });
  const bans = useLoad((signal) => ok(api.GET("/api/v1/bans", { params: { query: { networks: true, source: "operator", limit: 1000 } }, signal })), [], { every: 20_000 });
  const lowered = useModes().data?.lowered ?? [];
  const bypassed = bypasses.data?.items ?? [];
  const networks = bans.data?.items ?? [];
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
      <Lowered all={lowered} />
      {first && networks.length === 1 && (
        <Measure title={`The network ${first.target} is banned`} action={showBans}><Details {...first} /> {first.exempt_by && <NoEffect by={first.exempt_by} />}</Measure>
      )}
      {first && networks.length > 1 && (
        <Measure title={`${bans.data?.next ? "At least " : ""}${networks.length} networks are banned`} action={showBans}>
          The last ban ends <Time at={networks.map((b) => b.until).toSorted().at(-1) ?? first.until} as="ago" />.
        </Measure>
      )}
    </aside>
  );
}

/** The settings of rules that weaken the firewall. Of more than three, it shows only the number. */
function Lowered({ all }: { all: Modes["lowered"] }) {
  const href = useHref();
  const view = <a href={href("/security", undefined, { tab: "rules" })}>View<span class="minor"> rules</span></a>;
  if (all.length > 3) {
    return <Measure title={`${all.length} settings weaken the firewall`} action={view}>They do not expire.</Measure>;
  }
  return (
    <>
      {all.map((lowered) => {
        const { setting, rule: r } = lowered;
        const says = {
          mode: `The firewall ${r.mode === "off" ? "is off" : "only reports attacks"}`,
          threshold: `The firewall's threshold is raised to ${exact(r.threshold ?? 0)}`,
          exclusion: `The firewall skips the rules with the tag ${r.tag ?? ""}`,
        }[setting];
        return (
          <Measure key={`${setting} ${r.name ?? ""}`} action={may("admin") ? <Restore {...lowered} /> : view} title={<>{says} for <Scope of={r} /></>}>
            Set by <Person name={r.updated_by ?? ""} />{r.updated_at && <> at <Time at={r.updated_at} as="minute" /></>}. It
            does not expire. Reason: “<bdi>{r.reason}</bdi>”
          </Measure>
        );
      })}
    </>
  );
}

function Restore({ setting, rule, restored }: Modes["lowered"][number]) {
  const name = rule.name ?? "";
  const what = setting === "exclusion" ? "rules" : setting;
  const restore = async () => {
    await writeRule(name, rule, restored, `Restored the ${what} in the admin UI`);
    toast(`Firewall ${what} restored`);
  };
  const value = setting === "exclusion" ? undefined : restored?.[setting];
  return (
    <Ask label={`Restore ${what}`} title={`Restore the firewall's ${what}?`} submit="Restore" run={restore}>
      <p>
        {setting === "exclusion" ? <>The exclusion <code>{name}</code> is removed.</>
          : value ? <>The {setting} for <Scope of={rule} /> goes back to <strong>{value}</strong>.</>
          : <>The rule <code>{name}</code> {restored ? `loses its ${setting}` : "is removed"}. The configuration and the other rules then set the {setting} for <Scope of={rule} />.</>}
      </p>
    </Ask>
  );
}

function Measure({ title, action, children }: { title: ComponentChildren; action: ComponentChildren; children: ComponentChildren }) {
  return <div><Icon name="shield" /><p><strong>{title}.</strong> <span>{children}</span></p>{action}</div>;
}

function Details({ by, until, reason }: { by?: string; until: string; reason?: string }) {
  return <>{by ? <>Set by <Person name={by} /></> : "Set"} until <Time at={until} as="minute" />.{reason && <> Reason: “<bdi>{reason}</bdi>”</>}</>;
}
