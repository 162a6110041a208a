import { startOf, useHref, useQuery, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Badge, Choice, Empty, Filters, Find, Icon, Name, Table, Time, useLoad, type Column } from "../../kit";
import { Person, usePeople } from "../operators/person";
import { Target, tenantOf } from "../security/target";
import { TenantName } from "../tenants/name";
import { changes, type Change } from "./changes";
import { deed, kindOptions } from "./words";
import "./audit.css";

type Entry = Schema<"AuditEntry">;

/** Who changed what, when and why. */
export function Audit() {
  const [{ operator = "", kind = "", id = "", q = "" }, setQuery] = useQuery();
  const href = useHref();
  const range = useRange();
  const people = new Map([...(operator ? [[operator, operator] as const] : []), ...usePeople()]);
  const kinds = useLoad((signal) => ok(api.GET("/api/v1/audit/kinds", { signal })), [], { every: 15_000 });
  const columns: Column<Entry>[] = [
    { title: "Time", cell: (e) => <Time at={e.time} />, text: (e) => e.time },
    {
      title: "Operator",
      cell: (e) => (
        <>
          <a href={href("/audit", undefined, { operator: e.operator })}><Person name={e.operator} /></a>
          <small class="audit-more">{[e.role, e.address && `from ${e.address}`].filter(Boolean).join(", ")}</small>
        </>
      ),
      text: (e) => e.operator,
    },
    {
      title: "Action",
      cell: (e) => <Deed of={e} />,
      text: (e) => [`${deed(e, Boolean(e.id))} ${e.id ?? ""}`.trim(), e.status >= 400 && `${e.status >= 500 ? "failed" : "rejected"} with ${e.status}`, e.reason].filter(Boolean).join("; "),
    },
    { title: "Changes", cell: (e) => <Changes of={e} />, text: (e) => changes(e.before, e.after, e.reason).map((c) => `${c.label}: ${c.before} → ${c.after}`).join("; ") },
  ];
  return (
    <div class="audit">
      <h1>Audit</h1>
      <Filters>
        <Choice name="kind" label="Type" options={[["", "All"], ...kindOptions([...kinds.data?.items ?? [], ...(kind ? [kind] : [])])]} />
        <Choice name="operator" label="Operator" options={[["", "All"], ...people]} />
        <Find name="q" label="ID or name" />
      </Filters>
      {id && (
        <div class="chips" role="group" aria-label="More filters">
          <button type="button" aria-label={`Remove filter ID ${id}`} onClick={() => setQuery({ id: undefined }, "push")}>
            <small>ID</small> <span>{id}</span> <Icon name="close" />
          </button>
        </div>
      )}
      <Table name="audit" columns={columns} id={(e) => String(e.n)} deps={[operator, kind, id, q, range.chosen, range.since, range.until]}
        every={q ? 0 : 15_000} // no index serves a search for a part
        more={[
          ["Operator name", (e) => people.get(e.operator) ?? e.operator], ["Role", (e) => e.role], ["IP address", (e) => e.address],
          ["Type", (e) => e.kind], ["ID", (e) => e.id], ["Status", (e) => e.status], ["Reason", (e) => e.reason], ["Request ID", (e) => e.request_id],
        ]}
        load={({ limit, after }, signal) => ok(api.GET("/api/v1/audit", {
          params: {
            query: {
              limit, ...(after && { after }), ...(operator && { operator }), ...(kind && { kind }), ...(id && { id }), ...(q && { q }),
              ...(range.chosen && { since: new Date(startOf(range)).toISOString() }), ...(range.until && { until: new Date(range.until).toISOString() }),
            },
          },
          signal,
        }))}
        empty={operator || kind || id || q || range.chosen ? (
          <Empty title={`No matching entries${range.chosen ? ` ${range.within}` : ""}`}>
            <p><button type="button" onClick={() => setQuery({ operator: undefined, kind: undefined, id: undefined, q: undefined, range: undefined, since: undefined, until: undefined })}>Clear filters</button></p>
          </Empty>
        ) : <Empty title="No changes yet"><p>Changes made in the UI, the command line or the API appear here.</p></Empty>} />
    </div>
  );
}

/** What was done, to what and why. With short, the object is not named. */
export function Deed({ of: e, short = false }: { of: Entry; short?: boolean }) {
  return (
    <div>
      {deed(e, !short && Boolean(e.id))} {!short && <Subject of={e} />}
      {e.status >= 400 && <> <Badge state={e.status >= 500 ? "bad" : "warn"}>{e.status >= 500 ? "failed" : "rejected"} ({e.status})</Badge></>}
      {e.reason && <div class="audit-reason">{e.reason}</div>}
    </div>
  );
}

/** The pages of kinds in the audit log. */
const places: Record<string, string> = { tenant: "/tenants", account: "/tenants", usage: "/tenants", tier: "/tiers", key: "/keys" };

/** The object of an entry, with a link to its page. */
export function Subject({ of: { kind = "", id } }: { of: Pick<Entry, "kind" | "id"> }) {
  const href = useHref();
  const place = places[kind];
  if (!id) return null;
  if (tenantOf(id)) return <Target of={id} />;
  if (!place) return <strong><Name>{id}</Name></strong>;
  return <a href={href(place, id)}>{place === "/tenants" ? <TenantName id={id} /> : <Name>{id}</Name>}</a>;
}

const few = 3;

/** The fields that an entry has changed, by their labels. */
export function Changes({ of: { before, after, reason } }: { of: Pick<Entry, "before" | "after" | "reason"> }) {
  const all = changes(before, after, reason);
  const shown = all.length > few + 1 ? few : all.length;
  const line = (c: Change) => (
    <li key={c.label}>
      <span class="audit-label">{c.label}</span>{" "}
      {c.before !== "" && <del><Value label={c.label} text={c.before} /></del>}
      {c.before !== "" && c.after !== "" && " → "}
      {c.after !== "" && <ins><Value label={c.label} text={c.after} /></ins>}
    </li>
  );
  return (
    <div class="audit-changes">
      <ul>{all.slice(0, shown).map(line)}</ul>
      {all.length > shown && <details><summary>{all.length - shown} more</summary><ul>{all.slice(shown).map(line)}</ul></details>}
    </div>
  );
}

function Value({ label, text }: { label: string; text: string }) {
  if (label === "Tenant") return <TenantName id={text} />;
  return /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-][\d:]+)$/.test(text) ? <Time at={text} /> : <bdi>{text}</bdi>;
}
