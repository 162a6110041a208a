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
