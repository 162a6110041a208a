import type { Query } from "../../address";
import type { Schema } from "../../api/client";

export type Tally = Schema<"Tally">;
export type Item = Schema<"TalliedItem">;

/** Reasons for which requests are rejected, as the API names them. */
export const kinds = [
  ["auth", "Authentication"],
  ["limit", "Rate limited"],
  ["attack", "Firewall"],
  ["ban", "Banned"],
  ["invalid", "Other 4xx"],
] as const;

/** hostile: all of them, except what customers do every day: exceed a limit, or get a service's own 404. */
export type Kind = "hostile" | (typeof kinds)[number][0];

export function kindOf(text: string | undefined): Kind {
  return kinds.find(([kind]) => kind === text)?.[0] ?? "hostile";
}

/** How many of the requests are of a kind. */
export function count(t: Tally, kind: Kind): number {
  return kind === "hostile" ? t.refused - t.limit - t.benign : t[kind];
}

/** Whether requests of a kind are usually no attack, so that they are not shown in red. */
export function isHarmless(kind: Kind): boolean {
  return kind === "limit" || kind === "invalid";
}

export const kindWords: Record<Kind, string> = { hostile: "Suspicious", ...(Object.fromEntries(kinds) as Record<Exclude<Kind, "hostile">, string>) };

/** Properties that rejected requests can have in common. Each value can be a filter in the view's address. */
export const dimensions = [
  { name: "address", title: "IP addresses", one: "address", filter: "address" },
  { name: "network", title: "Networks", one: "network", filter: "address" },
  { name: "path", title: "Paths", one: "path", filter: "path" },
  { name: "agent", title: "User agents", one: "user agent", filter: "agent" },
  { name: "tenant", title: "Tenants", one: "tenant", filter: "tenant" },
  { name: "country", title: "Countries", one: "country", filter: "country" },
  { name: "rule", title: "Firewall rules", one: "rule", filter: "rule" },
  { name: "route", title: "Routes", one: "route", filter: "route" },
  { name: "key", title: "API keys", one: "API key", filter: "key" },
  { name: "subject", title: "Subjects", one: "subject", filter: "subject" },
] as const;

/** The dimensions by which a kind is ranked. Customers are not ranked by the 404s that they get. */
export function dimensionsOf(kind: Kind): readonly (typeof dimensions)[number][] {
  return dimensions.filter((d) => kind !== "invalid" || !["tenant", "key", "subject"].includes(d.name));
}

/** Filters that the pages Security and Requests share, with their labels. */
export const filters = [
  ["address", "IP address or network"],
  ["path", "Path"],
  ["agent", "User agent"],
  ["tenant", "Tenant"],
  ["country", "Country"],
  ["asn", "Autonomous system"],
  ["route", "Route"],
  ["key", "API key"],
  ["subject", "Subject"],
  ["rule", "Firewall rule"],
] as const;

export type FilterName = (typeof filters)[number][0];

/** The filters in the view's address. */
export function filtersOf(query: Query): Partial<Record<FilterName, string>> {
  return Object.fromEntries(filters.flatMap(([name]) => (query[name] ? [[name, query[name]]] : [])));
}

/** Filters that can be the target of a ban, the most specific first. */
const bannable: FilterName[] = ["key", "subject", "address", "agent", "path", "tenant", "asn", "country", "route"];
const exemptable: FilterName[] = ["key", "subject", "tenant", "address"];

/** The target of a ban or an exception for a filter: path=/login. */
export function target(name: FilterName, value: string): string {
  return name === "address" ? value : `${name}=${value}`;
}

/** The target that is what the filters show, and then each filter alone. */
export function banTargets(query: Query): string[] {
  const each = targetsOf(bannable, query);
  return each.length > 1 ? [each.join(" and "), ...each] : each;
}

export function exceptionTargets(query: Query): string[] {
  return targetsOf(exemptable, query);
}

function targetsOf(names: FilterName[], query: Query): string[] {
  return names.flatMap((name) => {
    const value = query[name];
    return value ? [target(name, value)] : [];
  });
}

/** Whether a value stands out: many rejected requests have it, and a much smaller share of the good ones. */
export function standsOut(item: Tally, total: Tally, kind: Kind): boolean {
  return shareOf(item, total, kind) >= 0.4 && mostlyBad(item, total, kind);
}

export function shareOf(item: Tally, total: Tally, kind: Kind): number {
  return count(item, kind) / Math.max(count(total, kind), 1);
}

/** Whether a value has a part in an attack that may come from several. */
export function mostlyBad(item: Tally, total: Tally, kind: Kind): boolean {
  const share = shareOf(item, total, kind);
  return kind !== "limit" && count(total, kind) >= 10 && share >= 0.03 && item.good / Math.max(total.good, 1) < share / 2;
}
