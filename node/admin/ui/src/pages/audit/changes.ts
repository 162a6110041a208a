import { capital } from "../../kit";

export interface Change {
  /** For example Limit › Requests. */
  label: string;
  before: string;
  after: string;
}

/** Members that are not part of the decision, or that the entry shows elsewhere. */
const bookkeeping = new Set(["revision", "updated_at", "updated_by", "created_at", "created_by", "id", "display_name", "by", "at", "since", "hits"]);

/** The labels of members in the forms, where they are not the name with a capital letter. */
const labels: Record<string, string> = {
  billing_id: "Billing ID",
  concurrent: "Concurrent requests",
  condition: "Fires when",
  endpoint: "Upstream",
  ended: "Sessions ended",
  for: "Duration",
  hash: "Version",
  missing: "Not confirmed by",
  per: "Window",
  route_raises: "Raise on route",
  limit_raises: "Raise on limit",
  side_limits: "User and shadow limits",
  suspended: "Suspension reason",
  until: "Ends",
  window: "Window type",
};

/** Members whose own members have names that operators have chosen, such as those of routes. */
const named = new Set(["routes", "route_raises", "limit_raises", "limits", "side_limits", "labels", "settings"]);

function labelOf(name: string): string {
  return labels[name] ?? capital(name.replaceAll("_", " "));
}

/** The differences between two bodies, member by member. "" stands for an absent member. */
export function changes(before: unknown, after: unknown, reason?: string): Change[] {
  const shown = before && after ? undefined : reason; // a reason that has changed needs both of its values
  const was = flat(before as Json, shown);
  const is = flat(after as Json, shown);
  return [...new Set([...was.keys(), ...is.keys()])]
    .map((label) => ({ label, before: was.get(label) ?? "", after: is.get(label) ?? "" }))
    .filter((c) => c.before !== c.after || c.label.startsWith("Settings › ")); // a secret that has changed looks the same
}

type Json = string | number | boolean | null | undefined | Json[] | { [name: string]: Json };

const isObject = (value: Json): value is Record<string, Json> => typeof value === "object" && value !== null && !Array.isArray(value);

/** The values of a body by their labels, without bookkeeping and without the reason that the entry has itself. */
function flat(body: Json, reason: string | undefined): Map<string, string> {
  const values = new Map<string, string>();
  const walk = (value: Json, path: readonly string[], chosenNames: boolean): void => {
    if (value === undefined || value === null) return;
    if (isObject(value)) {
      for (const [name, inner] of Object.entries(value)) {
        const isBookkeeping = bookkeeping.has(name) && path[0] !== labels.side_limits; // there, by is not an operator
        const repeated = name === "reason" ? inner === reason : isBookkeeping || (name === "name" && inner === path.at(-1));
        if (chosenNames) walk(inner, [...path, name], false);
        else if (!repeated) walk(inner, [...path, labelOf(name)], named.has(name));
      }
    } else if (Array.isArray(value) && value.some(isObject)) {
      for (const [at, item] of value.entries()) walk(item, [...path, nameOf(item) ?? String(at + 1)], false);
    } else values.set(path.join(" › "), [value].flat().map(textOf).join(", "));
  };
  walk(body, [], false);
  return values;
}

/** What identifies an item of a list, so that the others do not seem to change when it is removed. */
function nameOf(item: Json): string | undefined {
  return isObject(item) ? [item.name, item.id, item.target].find((name) => typeof name === "string") : undefined;
}

function textOf(value: Json): string {
  if (typeof value === "boolean") return value ? "yes" : "no";
  return typeof value === "string" ? value : JSON.stringify(value);
}
