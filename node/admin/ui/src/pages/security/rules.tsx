import { useState } from "preact/hooks";
import { useHref, useQuery } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Choice, Empty, exact, Few, Filters, Find, Table, useLoad } from "../../kit";
import { may } from "../../session";
import { Exclude } from "./exclude";
import { useRuleWords } from "./rulewords";
import { Settings } from "./settings";
import type { Item } from "./words";

type Rule = Schema<"FirewallRule">;

/** What the families of rules look for, for people who do not know the Core Rule Set. */
const families = [
  ["", "All"], ["sqli", "SQL injection"], ["xss", "Cross-site scripting"], ["rce", "Command injection"], ["lfi", "Local file inclusion"], ["rfi", "Remote file inclusion"], ["php", "PHP"],
  ["injection-php", "PHP injection"], ["injection-java", "Java injection"], ["injection-generic", "Code injection"], ["nosql", "NoSQL injection"], ["ssrf", "Server-side request forgery"], ["ssti", "Template injection"], ["ldap", "LDAP injection"], ["protocol", "Protocol violations"],
  ["java", "Java"], ["xxe", "XML entities"], ["graphql", "GraphQL"],
  ["disclosure", "Leaks in responses"], ["mail", "Mail injection"], ["reputation-scanner", "Scanners"], ["own", "Other"],
] as const;

/** The most rules whose matches the API counts. */
const mostMatched = 100;

/** The mode, the exclusions and settings made by operators, and all firewall rules with what they detect. */
export function Rules() {
  const [{ q, family, rule, tenant, route }] = useQuery();
  const href = useHref();
  const [excluding, setExcluding] = useState(Number(rule) > 0);
  const [chosen, setChosen] = useState(Number(rule) || 0);
  // How often each rule matched in the last 24 hours.
  const hits = useLoad((signal) => ok(api.GET("/api/v1/requests:count", { params: { query: { since: "24h", by: "rule", order: "requests", top: mostMatched } }, signal })), []);
  const matched = new Map(hits.data?.by.rule?.map((i) => [i.value, i.requests]));
  return (
    <>
      <Settings />
      <Matched items={hits.data?.by.rule ?? []} />
      <h2>All firewall rules</h2>
      <Filters>
        <Find name="q" label="Rule ID, text or tag" />
        <Choice name="family" label="Category" options={families} />
      </Filters>
      <Table<Rule> name="rules" prefix="r." limit={20} deps={[q, family]} id={(r) => String(r.id)}
        load={(page, signal) => ok(api.GET("/api/v1/firewall-rules", { params: { query: { ...page, ...(q && { q }), ...(family && { family }) } }, signal }))}
        empty={<Empty title="No matching rules"><p>Clear the filters, or check that the firewall is enabled (waf.mode).</p></Empty>}
        columns={[
          { title: "Rule", cell: (r) => <code>{r.id}</code>, text: (r) => r.id, sort: "id" },
          { title: "Description", cell: (r) => r.message, text: (r) => r.message },
          { title: "Category", cell: (r) => families.find(([f]) => f === r.family)?.[1] ?? r.family, text: (r) => r.family, minor: true },
          { title: "Paranoia", cell: (r) => r.paranoia || "–", text: (r) => r.paranoia, number: true, minor: true },
          { title: "Matches (24 h)", number: true, minor: true, text: (r) => matched.get(String(r.id)) ?? 0,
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
      <Few of={items} first={6} beyond={items.length === mostMatched && "Find rarer matches under Events."}>
        {(shown) => (
          <ul>
            {shown.map((i) => (
              <li key={i.value}>
                <div><a href={href("/security", undefined, { rule: i.value, range: "24h" })}>{words?.get(i.value)?.message ?? `Rule ${i.value}`}</a> <small>{i.value}</small></div>
                <span class="number">{exact(i.requests)}</span>
              </li>
            ))}
          </ul>
        )}
      </Few>
    </section>
  );
}
