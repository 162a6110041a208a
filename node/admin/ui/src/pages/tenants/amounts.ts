import type { Schema } from "../../api/client";
import { exact, whole } from "../../kit";
import { amountIn, limitWords, unlimited } from "../tiers/limit";

export type Usage = Schema<"TenantUsage">["items"][number];

/** Steps of a limit as a number of its unit. */
function inUnit(steps: number, u: Usage): number {
  return steps / 10 ** (u.decimals ?? 0);
}

/** A number of a limit, with its unit unless that is requests. */
export function amount(steps: number, u: Usage): string {
  return u.unit ? `${exact(inUnit(steps, u), u.decimals)} ${u.unit}` : exact(steps);
}

/** Reads an amount of a limit. Where the unit has no decimals, 2.000 and 2,000 are both two thousand. */
export function amountOf(text: string, u: Usage | undefined): number {
  if (u?.decimals) return amountIn(text);
  const n = text === "0" ? 0 : whole(text);
  if (Number.isNaN(n)) throw new Error(`“${text}” is not a valid amount. Enter a whole number such as 500.`);
  return n;
}

/** The route of a route's limit; empty for another limit. */
export function routeOf(policy: string): string {
  return policy.startsWith("route:") ? policy.slice("route:".length) : "";
}

/** A limit's name for people. */
export function titleOf(policy: string): string {
  return policy === "tenant" ? "all routes" : routeOf(policy) || policy;
}

/** A limit in a sentence. */
export function limitTitle({ name, key_name, by }: Pick<Schema<"AppliedLimit">, "name" | "key_name" | "by">): string {
  if (by) return name === "user" ? "the limit for each user" : `the limit ${name} for each user`;
  if (name === "tenant") return "the quota";
  if (name.startsWith("key:")) return `the limit on key ${key_name ?? name.slice("key:".length)}`;
  return `the limit ${name.replace(/^route:/, "on route ")}`;
}

/** The present size of a limit as text. */
export function presentWords({ present, unit, by }: Pick<Schema<"AppliedLimit">, "present" | "unit" | "by">): string {
  if (by && present.requests === unlimited) return "no limit";
  return limitWords({ ...present, unit });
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
