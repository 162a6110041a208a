export interface Change {
  /** For example limit.requests. */
  path: string;
  before: string;
  after: string;
}

/** Members that are not part of the decision. */
const bookkeeping = new Set(["revision", "updated_at", "updated_by", "id", "display_name"]);

/** The differences between two bodies, member by member. "" stands for an absent member. */
export function changes(before: unknown, after: unknown): Change[] {
  const was = flat(before as Json);
  const is = flat(after as Json);
  return [...new Set([...was.keys(), ...is.keys()])]
    .filter((path) => !bookkeeping.has(path) && was.get(path) !== is.get(path))
    .map((path) => ({ path, before: was.get(path) ?? "", after: is.get(path) ?? "" }))
    .filter((c) => c.before !== c.after);
}

type Json = string | number | boolean | null | undefined | Json[] | { [name: string]: Json };

function flat(value: Json, path = "", into = new Map<string, string>()): Map<string, string> {
  if (value === undefined || value === null) return into;
  if (Array.isArray(value)) {
    into.set(path, value.map((v) => (typeof v === "object" ? JSON.stringify(v) : String(v))).join(", "));
  } else if (typeof value === "object") {
    for (const [name, inner] of Object.entries(value)) flat(inner, path ? `${path}.${name}` : name, into);
  } else into.set(path, String(value));
  return into;
}
