import { useState } from "preact/hooks";
import { api, ApiError, ok } from "../../api/client";
import { Dialog, exact, Field, Form, whole } from "../../kit";
import { TenantField } from "../tenants/field";
import { TenantName } from "../tenants/name";
import { byName, isSetting, modesIn, withRule, type Firewall, type Mode, type Route, type StoredRule } from "./modes";
import { changeRule, freeName } from "./stored";

const choices = [
  ["block", "Block: reject attacks with 403"], ["detect", "Detect: only report attacks"], ["off", "Off: inspect nothing"],
] as const;

interface Props {
  firewall: Firewall;
  /** The rule to edit. Without one, the dialog changes the rule of the chosen route and tenant, or creates one. */
  edited?: StoredRule | undefined;
  onClose: () => void;
}

/** Sets the firewall's mode or threshold for a route, a tenant, both or all. It first shows which routes follow. */
export function Setting({ firewall, edited, onClose }: Props) {
  const [f] = useState(firewall); // a change by somebody else must fail the save, and not be overwritten unseen
  const [route, setRoute] = useState(edited?.route ?? "");
  const [tenant, setTenant] = useState(edited?.tenant ?? "");
  const [mode, setMode] = useState<string>(edited?.mode ?? "");
  const given = { route: route || undefined, tenant: tenant.trim() || undefined, mode: (mode || undefined) as Mode | undefined };

  /** The rule that is replaced, and the one that replaces it. */
  const plan = (wanted: StoredRule): [StoredRule | undefined, StoredRule & { name: string }] => {
    if (edited) return [edited, { ...wanted, name: edited.name ?? "" }];
    const sameScope = (r: StoredRule) => isSetting(r) && r.route === wanted.route && r.tenant === wanted.tenant;
    const was = f.rules.filter(sameScope).toSorted(byName).at(-1);
    const name = was?.name ?? freeName(f.rules, ["mode", wanted.tenant, wanted.route]);
    return [was, { ...wanted, name, mode: wanted.mode ?? was?.mode, threshold: wanted.threshold ?? was?.threshold }];
  };
  const save = async ({ threshold, reason = "" }: Record<string, string>) => {
    if (!mode && !threshold) throw new ApiError(422, "Nothing to set", "Choose a mode, or enter a threshold.");
    const body = { ...given, threshold: threshold ? whole(threshold) : undefined, reason };
    // The dry run turns a tenant's name into its id, by which its rule is found.
    const params = { path: { name: freeName(f.rules, ["dry-run"]) }, query: { dry_run: true } };
    const checked = await ok(api.PUT("/api/v1/security-rules/{name}", { params, body }));
    const [was, next] = plan({ ...body, tenant: checked.tenant });
    await changeRule(next.name, was, next, "Security rule saved");
    onClose();
  };
  const names = new Set([...f.routes.map((r) => r.name), ...(edited?.route ? [edited.route] : [])]);
  return (
    <Dialog title={edited ? `Edit ${edited.name ?? ""}` : "Change firewall mode"} onClose={onClose}>
      <Form submit="Apply" onSubmit={save} onCancel={onClose}>
        <Field label="Mode" name="mode" value={mode} onInput={setMode} autoFocus
          options={[["", edited ? "Not set by this rule" : "Unchanged"], ...choices]} />
        <div class="pair">
          <Field label="Route" name="route" value={route} onInput={setRoute}
            options={[["", "All routes"], ...[...names].map((name) => [name, name] as const)]} />
          <TenantField value={tenant} onInput={setTenant} help="Leave blank for all." />
        </div>
        {mode && <Effect before={f} rule={plan({ ...given, reason: "" })[1]} />}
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
function Effect({ before, rule }: { before: Firewall; rule: StoredRule }) {
  const was = modesIn(before);
  const is = modesIn(withRule(before, rule));
  const routes = before.routes.filter((r) => !rule.route || [r.name, r.path].includes(rule.route));
  const outcomes = Map.groupBy(routes, (r) => {
    const [from, to] = [was(r, rule.tenant).mode, is(r, rule.tenant).mode];
    if (to !== rule.mode) return `Stays ${to}, because another setting takes precedence`;
    return from === to ? `Stays ${to}` : `Changes from ${from} to ${to}`;
  });
  const tenants = new Set([...before.tenants].filter(([, mode]) => mode).map(([id]) => id));
  for (const r of before.rules) if (r.tenant && r.mode && r.name !== rule.name) tenants.add(r.tenant);
  return (
    <section class="hits" aria-label="Effect">
      {[...outcomes].map(([words, of]) => <p key={words}>{words}: <RouteNames of={of} /></p>)}
      {!rule.tenant && tenants.size > 0 && <p>Tenants with their own mode keep it: <Some of={[...tenants]} tenants /></p>}
    </section>
  );
}

export function RouteNames({ of }: { of: readonly Route[] }) {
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
