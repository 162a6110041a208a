import type { Schema } from "../../api/client";

export type Route = Schema<"Route">;
export type Mode = Route["firewall"];
export type StoredRule = Schema<"SecurityRule">;

/** The operators' rules, and the modes of the configuration that they override. */
export interface Firewall {
  rules: readonly StoredRule[];
  /** waf.mode. */
  mode: Mode;
  /** The modes in waf.tenants. */
  tenants: ReadonlyMap<string, Mode | undefined>;
  /** The routes that the firewall can inspect. */
  routes: readonly Route[];
  /** The names of the routes that have a mode of their own. */
  own: ReadonlySet<string>;
}

/** A mode, and the rule that sets it. Without a rule, the configuration does. */
export interface Source {
  mode: Mode;
  rule?: StoredRule;
}

export const isSetting = (r: StoredRule) => r.rule === undefined && r.tag === undefined;
export const byName = (a: StoredRule, b: StoredRule) => ((a.name ?? "") < (b.name ?? "") ? -1 : 1);

/**
 * Returns a function that lists the modes for a route and a tenant, the one in force first. The order is that of
 * proxy/firewall/settings.go, and TestUIEmergencyJobs compares the two.
 */
function sourcesIn(f: Firewall): (route: Route, tenant?: string) => Source[] {
  const sorted = f.rules.toSorted(byName).reverse(); // in one scope, the last name wins
  const sources = sorted.flatMap((rule) => (rule.mode ? [{ mode: rule.mode, rule }] : []));
  const ofTenant = Map.groupBy(sources, (s) => s.rule.tenant ?? "");
  const configured = (mode: Mode | undefined) => (mode ? [{ mode }] : []);
  return (route, tenant) => {
    const onRoute = (of: string) => ofTenant.get(of)?.filter((s) => [route.name, route.path].includes(s.rule.route ?? ""));
    const everywhere = (of: string) => ofTenant.get(of)?.filter((s) => !s.rule.route);
    const forTenant = tenant ? [onRoute(tenant), everywhere(tenant), configured(f.tenants.get(tenant))] : [];
    const forRoute = [onRoute(""), configured(f.own.has(route.name) ? route.firewall : undefined)];
    return [...forTenant, ...forRoute, everywhere(""), configured(route.firewall)].flatMap((found) => found ?? []);
  };
}

/** Returns a function that gives the mode in force on a route, for a tenant or for callers without their own mode. */
export function modesIn(f: Firewall): (route: Route, tenant?: string) => Source {
  const sources = sourcesIn(f);
  return (route, tenant) => sources(route, tenant)[0] ?? { mode: route.firewall };
}

const strength: Record<Mode, number> = { off: 0, detect: 1, block: 2 };

/** The rules that put a route into a weaker mode than it would have without them, or than the configuration says. */
export function lowering(f: Firewall): StoredRule[] {
  const sources = sourcesIn(f);
  const lowers = (rule: StoredRule, route: Route) => {
    const [inForce, ...overridden] = sources(route, rule.tenant);
    if (inForce?.rule !== rule) return false;
    const others = [overridden[0], overridden.find((s) => !s.rule)];
    return others.some((s) => s && strength[inForce.mode] < strength[s.mode]);
  };
  return f.rules.filter((rule) => rule.mode && rule.mode !== "block" && f.routes.some((route) => lowers(rule, route)));
}

/** The firewall with a rule in place of the one with its name. */
export function withRule(f: Firewall, rule: StoredRule): Firewall {
  return { ...f, rules: [...f.rules.filter((r) => r.name !== rule.name), rule] };
}
