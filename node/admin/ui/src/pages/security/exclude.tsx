import { useState } from "preact/hooks";
import { api, ok } from "../../api/client";
import { Dialog, exact, Field, Form, Loaded, useLoad } from "../../kit";
import { TenantField } from "../tenants/field";
import type { StoredRule } from "./modes";
import { useRuleWords } from "./rulewords";
import { NoExpiry } from "./setting";
import { changeRule, fetchRules, freeName } from "./stored";

interface Props {
  /** The rule to exclude. Without one, the dialog asks for a rule or a tag. */
  rule?: number;
  tenant?: string | undefined;
  route?: string | undefined;
  /** The argument in which the rule matched: json.note. */
  argument?: string | undefined;
  /** The exclusion to edit. */
  edited?: StoredRule | undefined;
  onClose: () => void;
}

/**
 * Excludes a firewall rule, or all with a tag, for a route, tenant or argument. It first shows how often the rule
 * matched there in the last 24 hours.
 */
export function Exclude({ rule: fixed, edited, onClose, ...suggested }: Props) {
  const given = edited ?? suggested;
  const [what, setWhat] = useState(String(fixed ?? edited?.rule ?? edited?.tag ?? ""));
  const [tenant, setTenant] = useState(given.tenant ?? "");
  const [route, setRoute] = useState(given.route ?? "");
  const rule = /^\s*\d+\s*$/.test(what) ? Number(what) : undefined;
  const message = useRuleWords(true)?.get(String(rule))?.message;
  const save = async ({ what = "", tenant, route, argument, reason = "" }: Record<string, string>) => {
    const name = edited?.name ?? freeName(await fetchRules(), [what, tenant, route, argument]);
    const scope = { ...(tenant && { tenant }), ...(route && { route }), ...(argument && { argument }) };
    const excluded = rule === undefined ? { tag: what } : { rule };
    await changeRule(name, edited, { ...excluded, ...scope, reason }, `${rule ? "Rule" : "Tag"} ${what} excluded`);
    onClose();
  };
  const title = fixed ? `Exclude rule ${fixed}` : "New exclusion";
  return (
    <Dialog title={edited ? `Edit ${edited.name ?? ""}` : title} onClose={onClose}>
      {fixed && <p>{message}</p>}
      <Form submit="Exclude" onSubmit={(v) => save({ ...v, what: what.trim() })} onCancel={onClose}>
        {!fixed && (
          <Field label="Rule ID or tag" name="what" pointer={rule === undefined ? "#/tag" : "#/rule"} value={what}
            onInput={setWhat} required autoFocus help={message ?? "For example, 942100 or attack-sqli."} />
        )}
        <div class="pair">
          <Field label="Route" name="route" value={route} onInput={setRoute} help="Leave blank for all." />
          <TenantField value={tenant} onInput={setTenant} help="Leave blank for all." />
        </div>
        <Field label="Argument" name="argument" value={given.argument} help="For example, json.note. Leave blank for the whole request." />
        {rule && (fixed ?? message) ? <Trial rule={rule} tenant={tenant.trim()} route={route.trim()} /> : null}
        <Field label="Reason" name="reason" value={edited?.reason} required placeholder="Forum posts contain SQL" />
        <NoExpiry />
      </Form>
    </Dialog>
  );
}

/** How often the rule matched where it would be excluded. */
function Trial({ rule, tenant, route }: { rule: number; tenant: string; route: string }) {
  const trial = useLoad(
    (signal) => ok(api.GET("/api/v1/requests:count", {
      params: { query: { since: "24h", rule: String(rule), by: "tenant,address", order: "requests", top: 3, ...(tenant && { tenant }), ...(route && { route }) } }, signal,
    })),
    [rule, tenant, route],
  );
  return (
    <section class="hits" aria-label="Matches in the last 24 hours">
      <Loaded of={trial} lines={2}>
        {({ total, by }) => (
          <>
            <p>In the last 24 hours, this rule matched <strong>{exact(total.requests)}</strong> {total.requests === 1 ? "request" : "requests"} in this scope.</p>
            {total.requests > 0 && (
              <p><small>Most came from {(by.tenant?.length ? by.tenant : by.address ?? []).map((i) => `${i.value} (${exact(i.requests)})`).join(", ")}. Exclude the rule only if you trust these callers.</small></p>
            )}
          </>
        )}
      </Loaded>
    </section>
  );
}
