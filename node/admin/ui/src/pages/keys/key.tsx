import type { Schema } from "../../api/client";
import { Badge, Time, useNow, type Column } from "../../kit";

export type Key = Schema<"Key">;

/** Columns that all lists of keys have. */
export const keyColumns = {
  name: (href: (page: string, id?: string) => string): Column<Key> => ({
    title: "Key", sort: "id", text: (k) => k.name,
    cell: (k) => <><a href={href("/keys", k.id)}>{k.name}</a><small class="below">{k.id}</small></>,
  }),
  used: {
    title: "Last used", minor: true, text: (k) => k.last_used,
    cell: (k) => (k.last_used ? <Time at={k.last_used} as="ago" /> : <small>never</small>),
  } satisfies Column<Key>,
  expires: {
    title: "Expires", minor: true, text: (k) => k.expires,
    cell: (k) => (k.expires ? <Time at={k.expires} as="ago" /> : <small>never</small>),
  } satisfies Column<Key>,
};

const soon = 14 * 86_400_000;

export function KeyState({ of: k }: { of: Key }) {
  const now = useNow();
  const left = k.expires ? Date.parse(k.expires) - now : Infinity;
  if (k.state && k.state !== "active") return <span title={k.state_reason}><Badge state="bad">{k.state}</Badge></span>;
  if (k.rotated) return <Badge state="info">old key valid until <Time at={k.rotated.until} /></Badge>;
  if (left < soon) return <Badge state="warn">expires soon</Badge>;
  return <Badge state="good">active</Badge>;
}
