import { useEffect, useState } from "preact/hooks";
import { useHref, useQuery } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Action, Badge, Choice, Empty, exact, Filters, Find, Icon, Loaded, Table, Time, toast, useLoad } from "../../kit";
import { may } from "../../session";
import { changed, changes } from "./changes";
import { Exclude } from "./exclude";
import { useRuleWords } from "./rulewords";
import type { Item } from "./words";
import { Person } from "../operators/person";

type Rule = Schema<"FirewallRule">;
type StoredRule = Schema<"SecurityRule">;

/** What the families of rules look for, for people who do not know the Core Rule Set. */
const families = [
  ["", "All"], ["sqli", "SQL injection"], ["xss", "Cross-site scripting"], ["rce", "Command injection"], ["lfi", "Local file inclusion"], ["rfi", "Remote file inclusion"], ["php", "PHP"],
  ["injection-php", "PHP injection"], ["injection-java", "Java injection"], ["injection-generic", "Code injection"], ["nosql", "NoSQL injection"], ["ssrf", "Server-side request forgery"], ["ssti", "Template injection"], ["ldap", "LDAP injection"], ["protocol", "Protocol violations"],
  ["disclosure", "Leaks in responses"], ["mail", "Mail injection"], ["reputation-scanner", "Scanners"], ["own", "Other"],
] as const;

/** Exclusions and settings made by operators, and all firewall rules with what they detect. */
export function Rules() {
  const [{ q, family, rule, tenant, route }] = useQuery();
  const href = useHref();
  const [excluding, setExcluding] = useState(Number(rule) > 0);
  const [chosen, setChosen] = useState(Number(rule) || 0);
  // How often each rule matched in the last 24 hours.
  const hits = useLoad((signal) => ok(api.GET("/api/v1/requests:count", { params: { query: { since: "24h", by: "rule", order: "requests", top: 100 } }, signal })), []);
  const matched = new Map(hits.data?.by.rule?.map((i) => [i.value, i.requests]));
  return (
    <>
      <StoredRules />
      <Matched items={hits.data?.by.rule ?? []} />
      <h2>All firewall rules</h2>
      <Filters>
        <Find name="q" label="Rule ID, text or tag" />
        <Choice name="family" label="Category" options={families} />
      </Filters>
      <Table<Rule> name="rules" prefix="r." deps={[q, family]} id={(r) => String(r.id)}
        load={(page, signal) => ok(api.GET("/api/v1/firewall-rules", { params: { query: { ...page, ...(q && { q }), ...(family && { family }) } }, signal }))}
        empty={<Empty title="No matching rules"><p>Clear the filters, or check that the firewall is enabled (waf.mode).</p></Empty>}
        columns={[
          { title: "Rule", cell: (r) => <code>{r.id}</code>, text: (r) => r.id, sort: "id" },
          { title: "Description", cell: (r) => r.message, text: (r) => r.message },
          { title: "Category", cell: (r) => families.find(([f]) => f === r.family)?.[1] ?? r.family, text: (r) => r.family, minor: true },
          { title: "Paranoia", cell: (r) => r.paranoia || "–", text: (r) => r.paranoia, number: true, minor: true },
          { title: "Matches (24 h)", number: true, text: (r) => matched.get(String(r.id)) ?? 0,
            cell: (r) => matched.has(String(r.id)) ? <a href={href("/security", undefined, { rule: String(r.id), range: "24h" })}>{exact(matched.get(String(r.id)) ?? 0)}</a> : "–" },
          { title: "", cell: (r) => may("admin") && <button type="button" class="quiet" onClick={() => {
            setChosen(r.id);
            setExcluding(true);
          }}>Exclude…</button> },
        ]} />
      {excluding && <Exclude rule={chosen} tenant={tenant} route={route} onClose={() => setExcluding(false)} />}
    </>
  );
}

/** The rules that matched most often in the last 24 hours. */
function Matched({ items }: { items: readonly Item[] }) {
  const href = useHref();
  const words = useRuleWords(items.length > 0);
  if (items.length === 0) return null;
  return (
    <section class="inforce">
      <h2>Matched in the last 24 hours</h2>
      <ul>
        {items.slice(0, 6).map((i) => (
          <li key={i.value}>
            <div><a href={href("/security", undefined, { rule: i.value, range: "24h" })}>{words?.get(i.value)?.message ?? `Rule ${i.value}`}</a> <small>{i.value}</small></div>
            <span class="number">{exact(i.requests)}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** The setting alone, without the members that the API adds. */
function settingOf(r: StoredRule): StoredRule {
  const { route, tenant, rule, tag, argument, mode, threshold, reason } = r;
  return JSON.parse(JSON.stringify({ route, tenant, rule, tag, argument, mode, threshold, reason })) as StoredRule; // removes undefined members
}

function StoredRules() {
  const rules = useLoad((signal) => ok(api.GET("/api/v1/security-rules", { params: { query: { limit: 500, sort: "-updated" } }, signal })), []);
  const { reload } = rules;
  useEffect(() => changes.subscribe(reload), [reload]);
  const end = async (r: StoredRule) => {
    const name = r.name ?? "";
    await api.DELETE("/api/v1/security-rules/{name}", { params: { path: { name } } });
    changed();
    toast(`${name} removed`, async () => {
      await api.PUT("/api/v1/security-rules/{name}", { params: { path: { name } }, body: settingOf(r) });
      changed();
    });
  };
  return (
    <section class="inforce">
      <h2>Exclusions and settings</h2>
      <Loaded of={rules} lines={2}>
        {({ items }) => items.length === 0 ? <p>No exclusions. If a rule matches legitimate requests, exclude it for that route or tenant.</p> : (
          <ul>
            {items.map((r) => (
              <li key={r.name}>
                <div>
                  {r.mode ? <Badge state="info">Firewall: {r.mode}</Badge> : r.threshold ? <Badge state="info">Threshold {r.threshold}</Badge> : <><Icon name="shield" /> Excluded <code>{r.rule ?? r.tag}</code></>}
                  {" "}for {r.tenant ?? "all callers"} on {r.route ?? "all routes"}{r.argument && <> in <code>{r.argument}</code></>}
                  <small> · {r.reason} · <Person name={r.updated_by ?? ""} />{r.updated_at && <>, <Time at={r.updated_at} as="ago" /></>}</small>
                </div>
                {may("admin") && <Action run={() => end(r)}>Remove</Action>}
              </li>
            ))}
          </ul>
        )}
      </Loaded>
    </section>
  );
}
