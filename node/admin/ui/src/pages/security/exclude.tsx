import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Dialog, exact, Few, Field, Form, Loaded, useLoad } from "../../kit";
import { TenantField } from "../tenants/field";
import { TenantNameAndId } from "../tenants/name";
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
        <p><small>
          An exclusion applies to every path of its route, even to <code>/.env</code>. To exempt one path, give it a
          route of its own.
        </small></p>
        <Field label="Argument" name="argument" value={given.argument} help="For example, json.note. Leave blank for the whole request." />
        {rule && (fixed ?? message) ? <Trial rule={rule} tenant={tenant.trim()} route={route.trim()} /> : null}
        <Field label="Reason" name="reason" value={edited?.reason} required placeholder="Forum posts contain SQL" />
        <NoExpiry />
      </Form>
    </Dialog>
  );
}

/** The most callers that the API counts. */
const mostCallers = 100;

/** The tenants in whose requests a rule has matched, or else the addresses. */
function Callers({ by: { tenant = [], address = [] } }: Pick<Schema<"RequestCounts">, "by">) {
  const callers = tenant.length > 0 ? tenant : address;
  const line = ({ value, requests }: Schema<"TalliedItem">) => (
    <li key={value}><span>{callers === tenant ? <TenantNameAndId id={value} /> : value}</span> {exact(requests)}</li>
  );
  return (
    <>
      <p><small>Exclude the rule only if you trust its callers. They include:</small></p>
      <Few of={callers} first={3} beyond={callers.length === mostCallers && "Enter a route to see others."}>
        {(shown) => <ul>{shown.map(line)}</ul>}
      </Few>
    </>
  );
}

/** How often the rule matched where it would be excluded. */
function Trial({ rule, tenant, route }: { rule: number; tenant: string; route: string }) {
  const trial = useLoad(
    (signal) => ok(api.GET("/api/v1/requests:count", {
      params: { query: { since: "24h", rule: String(rule), by: "tenant,address", order: "requests", top: mostCallers, ...(tenant && { tenant }), ...(route && { route }) } }, signal,
    })),
    [rule, tenant, route],
  );
  return (
    <section class="hits" aria-label="Matches in the last 24 hours">
      <Loaded of={trial} lines={2}>
        {({ total, by }) => (
          <>
            <p>In the last 24 hours, this rule matched <strong>{exact(total.requests)}</strong> {total.requests === 1 ? "request" : "requests"} in this scope.</p>
            {total.requests > 0 && <Callers by={by} />}
          </>
        )}
      </Loaded>
    </section>
  );
}
