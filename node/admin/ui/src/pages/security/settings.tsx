import { useState } from "preact/hooks";
import { Ask, Badge, capital, follow, Icon, Loaded, Time, toast, useLoad, type State } from "../../kit";
import { may } from "../../session";
import { Person } from "../operators/person";
import { Exclude } from "./exclude";
import { Scope } from "./scope";
import { RouteNames, Setting } from "./setting";
import { fetchRules, isSetting, useModes, writeRule, type Mode, type Modes, type StoredRule } from "./stored";

const states: Record<Mode, State> = { block: "good", detect: "info", off: "warn" };

/** The firewall's mode on each route, and the exclusions and settings that operators have made. */
export function Settings() {
  const modes = useModes(follow);
  const stored = useLoad(fetchRules, [], { every: follow });
  const [doing, setDoing] = useState<{ setting: boolean; edited?: StoredRule }>();
  const close = () => setDoing(undefined);
  return (
    <Loaded of={{ ...(modes.error ? modes : stored), data: modes.data && stored.data && { modes: modes.data, rules: stored.data } }} lines={5}>
      {(f) => (
        <>
          {may("admin") && (
            <div class="actions">
              <button type="button" class="main" onClick={() => setDoing({ setting: true })}>Change mode</button>
              <button type="button" onClick={() => setDoing({ setting: false })}><Icon name="plus" /> New exclusion</button>
            </div>
          )}
          <InForce routes={f.modes.routes} />
          <StoredRules {...f} onEdit={(edited) => setDoing({ setting: isSetting(edited), edited })} />
          {doing?.setting === true && <Setting rules={f.rules} routes={f.modes.routes} edited={doing.edited} onClose={close} />}
          {doing?.setting === false && <Exclude edited={doing.edited} onClose={close} />}
        </>
      )}
    </Loaded>
  );
}

function InForce({ routes: all }: Pick<Modes, "routes">) {
  const routes = Map.groupBy(all, (r) => r.mode);
  return (
    <section class="inforce" aria-label="Mode in force">
      <h2>Mode in force <small>unless a tenant has its own</small></h2>
      <ul>
        {[...routes].map(([mode, of]) => (
          <li key={mode}>
            <span class="mode"><Badge state={states[mode]}>{capital(mode)}</Badge></span>
            <div>{routes.size === 1 ? "All routes" : <RouteNames of={of} />}</div>
          </li>
        ))}
      </ul>
    </section>
  );
}

function StoredRules({ rules, modes, onEdit }: { rules: readonly StoredRule[]; modes: Modes; onEdit: (rule: StoredRule) => void }) {
  const remove = async (r: StoredRule) => {
    await writeRule(r.name ?? "", r);
    toast(`${r.name ?? ""} removed`);
  };
  return (
    <section class="inforce">
      <h2>Exclusions and settings <small>do not expire</small></h2>
      {rules.length === 0 && <p>None yet. If a rule matches legitimate requests, exclude it for that route or tenant.</p>}
      <ul>
        {rules.map((r) => (
          <li key={r.name}>
            <div>
              <Says of={r} lowers={modes.lowered.some((l) => l.rule.name === r.name)} /> for <Scope of={r} />
              {modes.idle.includes(r.name ?? "") && <> <Badge state="idle">mode applies nowhere</Badge></>}
              <small class="below">
                <bdi>{r.reason}</bdi> · {r.name} · <Person name={r.updated_by ?? ""} />
                {r.updated_at && <>, <Time at={r.updated_at} as="ago" /></>}
              </small>
            </div>
            {may("admin") && <button type="button" class="quiet" onClick={() => onEdit(r)}>Edit</button>}
            {may("admin") && (
              <Ask label="Remove" title={`Remove the rule ${r.name ?? ""}?`} submit="Remove rule" run={() => remove(r)}>
                <p><Says of={r} lowers={false} /> for <Scope of={r} />. Reason: “<bdi>{r.reason}</bdi>”</p>
                <p>{isSetting(r) ? "The configuration and the other rules will decide instead, which may let attacks pass." : "The firewall will check this again."}</p>
              </Ask>
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}

function Says({ of: r, lowers }: { of: StoredRule; lowers: boolean }) {
  if (!isSetting(r)) {
    return <><Icon name="shield" /> Excluded <code>{r.rule ?? r.tag}</code>{r.argument && <> in <code>{r.argument}</code></>}</>;
  }
  const words = [r.mode && `mode ${r.mode}`, r.threshold && `threshold ${r.threshold}`].filter(Boolean).join(", ");
  return <Badge state={lowers ? "warn" : "info"}>{capital(words)}</Badge>;
}
