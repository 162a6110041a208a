import { useEffect, useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";

type Rules = ReadonlyMap<string, Schema<"FirewallRule">>;

let known: Promise<Rules> | undefined;

async function load(): Promise<Rules> {
  const { items } = await ok(api.GET("/api/v1/firewall-rules", { params: { query: { limit: 1000 } } }));
  return new Map(items.map((r) => [String(r.id), r]));
}

/** The firewall rules by number. They are loaded when wanted is first true, and undefined before. */
export function useRuleWords(wanted: boolean): Rules | undefined {
  const [rules, setRules] = useState<Rules>();
  useEffect(() => {
    if (!wanted) return;
    known ??= load();
    known.then(setRules, () => (known = undefined)); // the page then shows only the numbers
  }, [wanted]);
  return rules;
}
