import { startOf, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { useLoad, type Mark } from "../../kit";
import { tenantOf } from "../security/target";
import { TenantName } from "../tenants/name";
import { deed } from "./words";

type Entry = Schema<"AuditEntry">;

/** The kinds of the audit log that are marked. The others, such as API keys and credits, are routine and would hide them. */
const kinds: Record<string, Mark["kind"]> = {
  "configuration": "reload",
  "node": "upgrade",
  ...Object.fromEntries(["tier", "tenant", "ban", "allowance", "bypass", "drain", "address-list", "security-rule"].map((kind) => [kind, "policy"])),
};

/**
 * The reloads, upgrades and changes of policies in the view's time range, oldest first. With a tenant, the changes for
 * other tenants are left out. Without a database there are none.
 */
export function useMarks(tenant?: string): readonly Mark[] {
  const range = useRange();
  const load = useLoad(async (signal) => {
    const during = { since: new Date(startOf(range)).toISOString(), ...(range.until && { until: new Date(range.until).toISOString() }), limit: 200 };
    // Reloads and upgrades are asked for by themselves, so that many other entries do not displace them.
    const pages = await Promise.all([{ kind: "configuration" }, { kind: "node" }, {}].map((only) => (
      ok(api.GET("/api/v1/audit", { params: { query: { ...during, ...only } }, signal }))
    )));
    const entries = new Map(pages.flatMap((page) => page.items).map((e) => [e.n, e]));
    const concerns = (e: Entry) => !tenant || (ownerOf(e) ?? tenant) === tenant;
    return [...entries.values()].filter(concerns).flatMap(marksOf).sort((a, b) => a.time - b.time);
  }, [range, tenant], { every: 15_000 });
  return load.data ?? none;
}

const none: readonly Mark[] = [];

/** The only tenant that a change affects, if there is one. */
function ownerOf({ kind, id = "", before, after }: Entry): string | undefined {
  if (kind === "tenant") return id;
  return ((after ?? before) as { tenant?: string } | undefined)?.tenant ?? tenantOf(id);
}

function marksOf(e: Entry): Mark[] {
  const kind = kinds[e.kind ?? ""];
  if (!kind || e.status >= 400 || (e.before ?? e.after) === undefined) return [];
  const sections = (e.after as { changed?: string[] } | undefined)?.changed ?? [];
  const key = kind === "reload" ? `Reload: ${sections.join(", ")}` : `${deed(e, true)} ${e.id ?? ""}`;
  const text = e.kind === "tenant" && e.id ? <>{deed(e, true)} <TenantName id={e.id} /></> : key;
  return [{ time: Date.parse(e.time) / 1000, kind, key, text }];
}
