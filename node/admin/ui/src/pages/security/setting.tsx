import { useState } from "preact/hooks";
import { api, ApiError, ok } from "../../api/client";
import { Dialog, exact, Field, Form, Loaded, useLoad, useOpened, whole } from "../../kit";
import { TenantField } from "../tenants/field";
import { TenantName } from "../tenants/name";
import { changeRule, checkRule, fetchRules, freeName, isSetting, type Mode, type Modes, type StoredRule } from "./stored";

const choices = [
  ["block", "Block: reject attacks with 403"], ["detect", "Detect: only report attacks"], ["off", "Off: inspect nothing"],
] as const;

const sameScope = (r: StoredRule, other: StoredRule) => isSetting(r) && r.route === other.route && r.tenant === other.tenant;

interface Props {
  rules: readonly StoredRule[];
  routes: Modes["routes"];
  /** The rule to edit. Without one, the dialog changes the rule of the chosen route and tenant, or creates one. */
  edited?: StoredRule | undefined;
  onClose: () => void;
}

/** Sets the firewall's mode or threshold for a route, a tenant, both or all. It first shows which routes follow. */
export function Setting({ edited, onClose, ...live }: Props) {
  const { rules, routes } = useOpened(live); // a change by somebody else must fail the save, and not be overwritten unseen
  const [route, setRoute] = useState(edited?.route ?? "");
  const [tenant, setTenant] = useState(edited?.tenant ?? "");
  const [mode, setMode] = useState<string>(edited?.mode ?? "");
  const given = { route: route || undefined, tenant: tenant.trim() || undefined, mode: (mode || undefined) as Mode | undefined };

  /** The rule that is replaced, and the one that replaces it. */
  const plan = (wanted: StoredRule): [StoredRule | undefined, StoredRule & { name: string }] => {
    if (edited) return [edited, { ...wanted, name: edited.name ?? "" }];
    const was = rules.filter((r) => sameScope(r, wanted)).toSorted((a, b) => ((a.name ?? "") < (b.name ?? "") ? -1 : 1)).at(-1); // the last name wins
    const name = was?.name ?? freeName(rules, ["mode", wanted.tenant, wanted.route]);
    return [was, { ...wanted, name, mode: wanted.mode ?? was?.mode, threshold: wanted.threshold ?? was?.threshold }];
  };
  const save = async ({ threshold, reason = "" }: Record<string, string>) => {
    if (!mode && !threshold) throw new ApiError(422, "Nothing to set", "Choose a mode, or enter a threshold.");
    const body = { ...given, threshold: threshold ? whole(threshold) : undefined, reason };
    const [was, next] = plan({ ...body, tenant: (await checkRule(rules, body)).tenant });
    // The precondition guards only the rule's name, and a script may have given this scope a rule with another.
    const unseen = (await fetchRules(null)).find((r) => r.name !== next.name && sameScope(r, next) && !rules.some((seen) => seen.revision === r.revision));
    if (unseen) throw new ApiError(412, "Changed meanwhile", `Somebody has just made this setting, in the rule ${unseen.name ?? ""}. Close this dialog to see it.`);
    await changeRule(next.name, was, next, "Security rule saved");
    onClose();
  };
  const names = new Set([...routes.map((r) => r.name), ...(edited?.route ? [edited.route] : [])]);
  const [replaced, planned] = plan({ ...given, reason: "" });
  return (
    <Dialog title={edited ? `Edit ${edited.name ?? ""}` : "Change firewall mode"} onClose={onClose}>
      <Form submit="Apply" onSubmit={save} existing={() => "Somebody has just made this setting. Close this dialog to see it."} onCancel={onClose}>
        <Field label="Mode" name="mode" value={mode} onInput={setMode} autoFocus
          options={[["", edited ? "Not set by this rule" : "Unchanged"], ...choices]} />
        <div class="pair">
          <Field label="Route" name="route" value={route} onInput={setRoute}
            options={[["", "All routes"], ...[...names].map((name) => [name, name] as const)]} />
          <TenantField value={tenant} onInput={setTenant} help="Leave blank for all." />
        </div>
        {replaced && !edited && <p>This changes the rule <code>{replaced.name}</code>, whose reason is “<bdi>{replaced.reason}</bdi>”.</p>}
        {(mode || edited?.mode) && <Effect rule={planned} />}
        <Field label="Threshold" name="threshold" type="whole" value={edited?.threshold}
          help={`The score from which a request is an attack. Leave blank to ${edited ? "set none" : "keep it"}.`} />
        <Field label="Reason" name="reason" value={edited?.reason} required />
        <NoExpiry />
      </Form>
    </Dialog>
  );
}

export function NoExpiry() {
  return <p><strong>Security rules do not expire.</strong> This change applies on all nodes until an admin undoes it.</p>;
}

/** Which routes get the rule's mode, and which keep another one because a more specific setting wins. */
function Effect({ rule: { name: rule, mode, route, tenant } }: { rule: StoredRule }) {
  const effect = useLoad((signal) => ok(api.GET("/api/v1/waf:modes", { params: { query: { rule, mode, route, tenant } }, signal })), [rule, mode, route, tenant]);
  const outcome = (r: Modes["routes"][number]) => {
    if (mode && r.mode !== mode) return `Stays ${r.mode}, because another setting takes precedence`;
    return r.before === r.mode ? `Stays ${r.mode}` : `Changes from ${r.before ?? ""} to ${r.mode}`;
  };
  return (
    <section class="hits" aria-label="Effect">
      <Loaded of={effect.busy ? { ...effect, data: undefined } : effect} lines={1}>
        {({ routes, tenants }) => (
          <>
            {[...Map.groupBy(routes, outcome)].map(([words, of]) => <p key={words}>{words}: <RouteNames of={of} /></p>)}
            {!tenant && tenants.length > 0 && <p>Tenants with their own mode keep it: <Some of={tenants} tenants /></p>}
          </>
        )}
      </Loaded>
    </section>
  );
}

export function RouteNames({ of }: { of: Modes["routes"] }) {
  return <Some of={[...new Set(of.map((r) => r.name))]} />;
}

/** The first few routes or tenants of a list within a sentence, and a button for the others. */
function Some({ of, tenants = false }: { of: readonly string[]; tenants?: boolean }) {
  const [all, setAll] = useState(false);
  const shown = all ? of : of.slice(0, 4);
  const more = of.length - shown.length;
  return (
    <>
      {shown.map((name, i) => <span key={name}>{i > 0 && ", "}{tenants ? <TenantName id={name} /> : <code><bdi>{name}</bdi></code>}</span>)}
      {more > 0 && <> and <button type="button" class="link" onClick={() => setAll(true)}>{exact(more)} more</button></>}
    </>
  );
}
