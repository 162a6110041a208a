import { api, asSeen, ok, type Schema } from "../../api/client";
import { toast, useLoad, type Load } from "../../kit";

export type StoredRule = Schema<"SecurityRule">;
export type Modes = Schema<"FirewallModes">;
export type Mode = NonNullable<StoredRule["mode"]>;

export const isSetting = (r: StoredRule) => r.rule === undefined && r.tag === undefined;

export async function fetchRules(signal: AbortSignal | null): Promise<StoredRule[]> {
  const query = { limit: 1000, sort: "-updated" }; // there are 500 at most
  return (await ok(api.GET("/api/v1/security-rules", { params: { query }, signal }))).items;
}

/** Loads the firewall's mode on each route, and the rules that weaken it. */
export function useModes(every = 20_000): Load<Modes> {
  return useLoad((signal) => ok(api.GET("/api/v1/waf:modes", { signal })), [], { every });
}

/** Makes a name for a new rule from its conditions. No other rule has it. */
export function freeName(rules: readonly StoredRule[], parts: readonly (string | number | undefined)[]): string {
  const base = parts.filter(Boolean).join("-").toLowerCase().replace(/[^a-z0-9]+/g, "-").slice(0, 60).replace(/^-|-$/g, "") || "rule";
  let name = base;
  for (let n = 2; rules.some((r) => r.name === name); n++) name = `${base}-${n}`;
  return name;
}

/** Has the API check a rule, and returns it as it would be stored: with its tenant's id in place of a name. */
export function checkRule(rules: readonly StoredRule[], body: StoredRule): Promise<StoredRule> {
  const params = { path: { name: freeName(rules, ["dry-run"]) }, query: { dry_run: true } };
  return ok(api.PUT("/api/v1/security-rules/{name}", { params, body }));
}

/**
 * Replaces the rule was by next, unless somebody else has changed it. undefined stands for no rule. why is the reason in
 * the audit log, for a change that the rule's own reason does not explain.
 */
export async function writeRule(name: string, was: Pick<StoredRule, "revision"> | undefined, next?: StoredRule, why?: string): Promise<StoredRule | undefined> {
  const call = { params: { path: { name }, query: { reason: why } }, headers: asSeen(was?.revision) };
  if (!next) {
    await api.DELETE("/api/v1/security-rules/{name}", call);
    return undefined;
  }
  const { route, tenant, rule, tag, argument, mode, threshold, reason } = next;
  return ok(api.PUT("/api/v1/security-rules/{name}", { ...call, body: { route, tenant, rule, tag, argument, mode, threshold, reason } }));
}

export const undone = "Undone in the admin UI";

/** Creates or replaces a rule, and offers to put back what was there before. */
export async function changeRule(name: string, was: StoredRule | undefined, next: StoredRule, done: string) {
  const now = await writeRule(name, was, next);
  toast(done, () => writeRule(name, now, was, undone));
}
