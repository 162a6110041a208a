import { api, ok } from "../../api/client";
import { toast, useLoad, type Load } from "../../kit";
import { changed, useFresh } from "./changes";
import { lowering, withRule, type Firewall, type Mode, type StoredRule } from "./modes";

/** The parts of GET /api/v1/config that set a mode. */
interface Configured {
  waf?: { mode?: Mode; tenants?: Record<string, { mode?: Mode }> };
  routes?: { name?: string; path?: string; waf?: { mode?: Mode } }[];
}

export async function fetchRules(signal?: AbortSignal): Promise<StoredRule[]> {
  const query = { limit: 1000, sort: "-updated" }; // there are 500 at most
  return (await ok(api.GET("/api/v1/security-rules", { params: { query }, signal: signal ?? null }))).items;
}

/** Loads the operators' rules. The configuration can be large, so it is loaded only if always, or for a rule's mode. */
export function useFirewall({ always = false } = {}): Load<Firewall> {
  const firewall = useLoad(async (signal): Promise<Firewall> => {
    const rules = await fetchRules(signal);
    if (!always && !rules.some((r) => r.mode)) {
      return { rules, mode: "detect", tenants: new Map(), routes: [], own: new Set() };
    }
    const [all, config] = await Promise.all([
      ok(api.GET("/api/v1/routes", { signal })),
      ok(api.GET("/api/v1/config", { params: { query: { format: "json" } }, signal })) as Promise<Configured>,
    ]);
    const mode = config.waf?.mode ?? "detect";
    const tenants = new Map(Object.entries(config.waf?.tenants ?? {}).map(([id, t]) => [id, t.mode]));
    const routes = all.items.filter((r) => r.answer?.kind !== "self_service");
    const inFile = (config.routes ?? []).filter((r) => r.waf?.mode).map((r) => r.name ?? r.path ?? "");
    const differing = routes.filter((r) => r.firewall !== mode).map((r) => r.name);
    return { rules, mode, tenants, routes, own: new Set([...inFile, ...differing]) };
  }, [always], { every: 20_000 });
  return useFresh(firewall);
}

/** Makes a name for a new rule from its conditions. No other rule has it. */
export function freeName(rules: readonly StoredRule[], parts: readonly (string | number | undefined)[]): string {
  const base = parts.filter(Boolean).join("-").toLowerCase().replace(/[^a-z0-9]+/g, "-").slice(0, 60).replace(/^-|-$/g, "");
  let name = base;
  for (let n = 2; rules.some((r) => r.name === name); n++) name = `${base}-${n}`;
  return name;
}

/** Replaces the rule was by next, unless somebody else has changed it. undefined stands for no rule. */
async function write(name: string, was?: StoredRule, next?: StoredRule): Promise<StoredRule | undefined> {
  const header = was ? { "If-Match": `"${was.revision ?? 0}"` } : { "If-None-Match": "*" as const };
  const params = { path: { name }, header };
  try {
    if (!next) {
      await api.DELETE("/api/v1/security-rules/{name}", { params });
      return undefined;
    }
    const { route, tenant, rule, tag, argument, mode, threshold, reason } = next;
    const body = { route, tenant, rule, tag, argument, mode, threshold, reason };
    return await ok(api.PUT("/api/v1/security-rules/{name}", { params, body }));
  } finally {
    changed();
  }
}

/** Creates, replaces or removes a rule, and offers to put back what was there before. */
export async function changeRule(name: string, was: StoredRule | undefined, next: StoredRule | undefined, done: string) {
  const now = await write(name, was, next);
  toast(done, () => write(name, now, was));
}

/**
 * Puts back the latest version of a rule that does not lower the mode. If it had none, the rule loses its mode. The
 * threshold stays, because an old one may let attacks pass.
 */
export async function restoreMode(f: Firewall, rule: StoredRule): Promise<void> {
  const name = rule.name ?? "";
  const query = { kind: "security-rule", id: name, limit: 1000 };
  const { items } = await ok(api.GET("/api/v1/audit", { params: { query } }));
  let earlier: StoredRule | undefined;
  for (const entry of items.filter((e) => e.status < 300 && e.after)) {
    const version = entry.before && { ...(entry.before as unknown as StoredRule), name };
    if (!version) break; // the rule was created here, and older entries are about another one
    if (lowering(withRule(f, version)).includes(version)) continue;
    earlier = version;
    break;
  }
  const restored = earlier ? { ...earlier, threshold: rule.threshold } : { ...rule, mode: undefined };
  await changeRule(name, rule, restored.mode || restored.threshold ? restored : undefined, "Firewall mode restored");
}
