import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Dialog, exact, Few, Field, Form, Loaded, useLoad } from "../../kit";
import { Person } from "../operators/person";
import { TenantField } from "../tenants/field";
import { TenantNameAndId } from "../tenants/name";
import { useRuleWords } from "./rulewords";
import { NoExpiry } from "./setting";
import { changeRule, checkRule, fetchRules, freeName, type StoredRule } from "./stored";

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
export function Exclude(props: Props) {
  const [edited, setEdited] = useState(props.edited);
  const rules = useLoad(fetchRules, []); // only once, so that a repeated submit chooses the same name
  const title = props.rule ? `Exclude rule ${props.rule}` : "New exclusion";
  return (
    <Dialog title={edited ? `Edit ${edited.name ?? ""}` : title} onClose={props.onClose}>
      <Loaded of={rules} lines={6}>
        {(all) => <Exclusion key={edited?.name} {...props} edited={edited} rules={all} onEdit={setEdited} />}
      </Loaded>
    </Dialog>
  );
}

const conditions = ["rule", "tag", "route", "tenant", "argument"] as const;

function Exclusion({ rule: fixed, edited, rules, onEdit, onClose, ...suggested }: Props & { rules: readonly StoredRule[]; onEdit: (rule: StoredRule) => void }) {
  const [name, setName] = useState("");
  const given = edited ?? suggested;
  const [what, setWhat] = useState(String(fixed ?? edited?.rule ?? edited?.tag ?? ""));
  const [tenant, setTenant] = useState(given.tenant ?? "");
  const [route, setRoute] = useState(given.route ?? "");
  const rule = /^\s*\d+\s*$/.test(what) ? Number(what) : undefined;
  const message = useRuleWords(true)?.get(String(rule))?.message;
  const save = async ({ what = "", tenant, route, argument, reason = "" }: Record<string, string>) => {
    const scope = { ...(tenant && { tenant }), ...(route && { route }), ...(argument && { argument }) };
    const excluded = rule === undefined ? { tag: what } : { rule };
    const next = await checkRule(rules, { ...excluded, ...scope, reason });
    const same = rules.find((r) => conditions.every((c) => r[c] === next[c]));
    const name = (edited ?? same)?.name ?? freeName(rules, [what, next.tenant, route, argument]);
    setName(name);
    await changeRule(name, edited, next, `${rule ? "Rule" : "Tag"} ${what} excluded`);
    onClose();
  };
  return (
    <>
      {fixed && <p>{message}</p>}
      <Form submit="Exclude" onSubmit={(v) => save({ ...v, what: what.trim() })} existing={() => <Existing name={name} onEdit={onEdit} />} onCancel={onClose}>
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
    </>
  );
}

function Existing({ name, onEdit }: { name: string; onEdit: (rule: StoredRule) => void }) {
  const found = useLoad((signal) => ok(api.GET("/api/v1/security-rules/{name}", { params: { path: { name } }, signal })), [name]);
  return (
    <Loaded of={found} lines={1}>
      {(r) => (
        <p>
          <Person name={r.updated_by ?? ""} /> has made this exclusion. Reason: “<bdi>{r.reason}</bdi>”{" "}
          <button type="button" onClick={() => onEdit(r)}>Edit this exclusion</button>
        </p>
      )}
    </Loaded>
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
        {({ total, by, complete, sample, missing }) => (
          <>
            <p>In the last 24 hours, this rule matched {!complete && "at least "}<strong>{exact(total.requests)}</strong> {total.requests === 1 ? "request" : "requests"} in this scope.</p>
            {missing.length > 0 && <p><small>This excludes {missing.join(", ")}, which did not respond.</small></p>}
            {sample && <p><small>Only recent requests in memory are counted.</small></p>}
            {total.requests > 0 && <Callers by={by} />}
          </>
        )}
      </Loaded>
    </section>
  );
}
