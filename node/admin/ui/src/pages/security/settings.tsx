import { useState } from "preact/hooks";
import { Action, Badge, capital, Icon, Loaded, Time, type State } from "../../kit";
import { may } from "../../session";
import { Person } from "../operators/person";
import { Exclude } from "./exclude";
import { isSetting, lowering, modesIn, type Firewall, type Mode, type StoredRule } from "./modes";
import { Scope } from "./scope";
import { RouteNames, Setting } from "./setting";
import { changeRule, useFirewall } from "./stored";

const states: Record<Mode, State> = { block: "good", detect: "info", off: "warn" };

/** The firewall's mode on each route, and the exclusions and settings that operators have made. */
export function Settings() {
  const firewall = useFirewall({ always: true });
  const [doing, setDoing] = useState<{ setting: boolean; edited?: StoredRule }>();
  const close = () => setDoing(undefined);
  return (
    <Loaded of={firewall} lines={5}>
      {(f) => (
        <>
          {may("admin") && (
            <div class="actions">
              <button type="button" class="main" onClick={() => setDoing({ setting: true })}>Change mode</button>
              <button type="button" onClick={() => setDoing({ setting: false })}><Icon name="plus" /> New exclusion</button>
            </div>
          )}
          <Modes firewall={f} />
          <StoredRules firewall={f} onEdit={(edited) => setDoing({ setting: isSetting(edited), edited })} />
          {doing?.setting === true && <Setting firewall={f} edited={doing.edited} onClose={close} />}
          {doing?.setting === false && <Exclude edited={doing.edited} onClose={close} />}
        </>
      )}
    </Loaded>
  );
}

function Modes({ firewall }: { firewall: Firewall }) {
  const modeOf = modesIn(firewall);
  const routes = Map.groupBy(firewall.routes, (r) => modeOf(r).mode);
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

function StoredRules({ firewall, onEdit }: { firewall: Firewall; onEdit: (rule: StoredRule) => void }) {
  const lowered = lowering(firewall);
  const modeOf = modesIn(firewall);
  const idle = (r: StoredRule) => r.mode && !firewall.routes.some((route) => modeOf(route, r.tenant).rule === r);
  const remove = (r: StoredRule) => changeRule(r.name ?? "", r, undefined, `${r.name ?? ""} removed`);
  return (
    <section class="inforce">
      <h2>Exclusions and settings <small>do not expire</small></h2>
      {firewall.rules.length === 0 && <p>None yet. If a rule matches legitimate requests, exclude it for that route or tenant.</p>}
      <ul>
        {firewall.rules.map((r) => (
          <li key={r.name}>
            <div>
              <Says of={r} lowers={lowered.includes(r)} /> for <Scope of={r} />
              {idle(r) && <> <Badge state="idle">mode applies nowhere</Badge></>}
              <small class="below">
                <bdi>{r.reason}</bdi> · {r.name} · <Person name={r.updated_by ?? ""} />
                {r.updated_at && <>, <Time at={r.updated_at} as="ago" /></>}
              </small>
            </div>
            {may("admin") && <button type="button" class="quiet" onClick={() => onEdit(r)}>Edit</button>}
            {may("admin") && <Action run={() => remove(r)}>Remove</Action>}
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
