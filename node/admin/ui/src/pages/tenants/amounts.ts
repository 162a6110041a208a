import type { Schema } from "../../api/client";
import { exact } from "../../kit";

export type Usage = Schema<"TenantUsage">["items"][number];

/** Steps of a limit as a number of its unit. */
function inUnit(steps: number, u: Usage): number {
  return steps / 10 ** (u.decimals ?? 0);
}

/** A number of a limit, with its unit unless that is requests. */
export function amount(steps: number, u: Usage): string {
  return u.unit ? `${exact(inUnit(steps, u), u.decimals)} ${u.unit}` : exact(steps);
}

/** The route of a route's limit; empty for another limit. */
export function routeOf(policy: string): string {
  return policy.startsWith("route:") ? policy.slice("route:".length) : "";
}

/** A limit's name for people. */
export function titleOf(policy: string): string {
  return policy === "tenant" ? "all routes" : routeOf(policy) || policy;
}

/** The fullest of the limits that count every request of a tenant. If all of them are 0, it is the first. */
export function fullestQuota(items: readonly Usage[]): Usage | undefined {
  const quotas = items.filter((u) => !u.reserve && !u.routes && !/^(route|key):/.test(u.policy) && u.limit > 0);
  return quotas.toSorted((a, b) => b.used / b.limit - a.used / a.limit)[0] ?? items[0];
}

/** Whether credits or overage are left to pay when a limit is used up. */
export function hasReserve(items: readonly Usage[], policy: string): boolean {
  return items.some((u) => u.of === policy && u.remaining > 0);
}

/** Whether a limit is 0, and neither credits nor overage are left to pay in its place. */
export function lacksCredit(items: readonly Usage[], policy: string): boolean {
  const isPrepaid = items.some((u) => u.policy === policy && u.limit === 0);
  return isPrepaid && !hasReserve(items, policy);
}
