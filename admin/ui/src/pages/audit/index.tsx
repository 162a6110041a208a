import { startOf, useHref, useQuery, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Badge, Choice, Empty, Filters, Find, Name, Table, Time, type Column } from "../../kit";
import { Person, usePeople } from "../operators/person";
import { changes } from "./changes";
import "./audit.css";

type Entry = Schema<"AuditEntry">;

const kinds = ["tenant", "tier", "key", "ban", "bypass", "address-list", "security-rule", "alert-rule", "silence", "configuration", "capture", "session", "user-session", "operator-session", "session-secret", "gossip-key"];

/** The pages of kinds in the audit log. */
const places: Record<string, string> = { tenant: "/tenants", tier: "/tiers", key: "/keys" };

/** Who changed what, when and why. */
export function Audit() {
  const [{ operator = "", kind = "", id = "" }, setQuery] = useQuery();
  const href = useHref();
  const range = useRange();
  const people = new Map([...(operator ? [[operator, operator] as const] : []), ...usePeople()]);
  const columns: Column<Entry>[] = [
    { title: "When", cell: (e) => <Time at={e.time} />, text: (e) => e.time },
    {
      title: "Who",
      cell: (e) => (
        <>
          <a href={href("/audit", undefined, { operator: e.operator })}><Person name={e.operator} /></a>
          <small class="audit-more">{e.role}{e.address && `, from ${e.address}`}</small>
        </>
      ),
      text: (e) => e.operator,
    },
    {
      title: "What",
      cell: (e) => (
        <>
          {deed(e)} {e.id && (places[e.kind ?? ""] ? <a href={href(places[e.kind ?? ""] ?? "", e.id)}><Name>{e.id}</Name></a> : <strong>{e.id}</strong>)}
          {e.status >= 400 && <> <Badge state={e.status >= 500 ? "bad" : "warn"}>{e.status >= 500 ? "failed" : "refused"} ({e.status})</Badge></>}
          {e.reason && <div class="audit-reason">{e.reason}</div>}
        </>
      ),
      text: (e) => [`${deed(e)} ${e.id ?? ""}`.trim(), e.status >= 400 && `refused with ${e.status}`, e.reason].filter(Boolean).join("; "),
    },
    { title: "Changes", cell: (e) => <Changes of={e} />, text: (e) => changes(e.before, e.after).map((c) => `${c.path}: ${c.before} → ${c.after}`).join("; ") },
  ];
  return (
    <div class="audit">
      <h1>Audit</h1>
      <Filters>
        <Choice name="operator" label="Operator" options={[["", "everybody"], ...people]} />
        <Choice name="kind" label="Kind" options={[["", "everything"], ...kinds.map((k) => [k, k.replace("-", " ")] as const)]} />
        <Find name="id" label="Id or name" />
      </Filters>
      <Table name="audit" columns={columns} id={(e) => String(e.n)} deps={[operator, kind, id, range.chosen, range.since, range.until]} every={15_000}
        load={({ limit, after }, signal) => ok(api.GET("/api/v1/audit", {
          params: {
            query: {
              limit, ...(after && { after }), ...(operator && { operator }), ...(kind && { kind }), ...(id && { id }),
              ...(range.chosen && { since: new Date(startOf(range)).toISOString() }), ...(range.until && { until: new Date(range.until).toISOString() }),
            },
          },
          signal,
        }))}
        empty={operator || kind || id || range.chosen ? (
          <Empty title={`No matching entries${range.chosen ? ` ${range.within}` : ""}`}>
            <p><button type="button" onClick={() => setQuery({ operator: undefined, kind: undefined, id: undefined, range: undefined, since: undefined, until: undefined })}>Show everything</button></p>
          </Empty>
        ) : <Empty title="No changes yet"><p>Every change that an operator makes here, with the command line or with the API is listed with its reason.</p></Empty>} />
    </div>
  );
}

const verbs: Record<string, string> = { PUT: "set", PATCH: "change", DELETE: "delete", POST: "create" };

/** Describes an operation: suspend tenant, delete ban. */
function deed({ action, kind = "", before, after }: Entry): string {
  const [method = "", path = ""] = action.split(" ");
  if (kind === "session-secret") return "renew the secret of sessions";
  if (kind.endsWith("-session")) return method === "DELETE" ? "end a session" : "end sessions";
  if (kind === "session") return method === "DELETE" ? "sign out" : path.endsWith(":link") ? "create a sign-in link" : "sign in";
  if (path.endsWith("tenants:change") && (before ?? after)) return `${after ? "set" : "delete"} ${kind}`;
  if (method === "DELETE" && path.endsWith("/raise")) return `end the raise of ${kind}`;
  const own = /:([a-z_]+)$/.exec(path)?.[1] ?? /\}\/([a-z-]+)$/.exec(path)?.[1];
  const thing = kind.replace("-", " ") || (path.split("/")[3] ?? "").replace(/:.*/, "").replace("-", " ");
  return `${own?.replace("-", " ") ?? verbs[method] ?? action} ${thing}`;
}

const few = 4;

export function Changes({ of: { before, after } }: { of: Entry }) {
  const all = changes(before, after);
  const line = (c: (typeof all)[number]) => (
    <li key={c.path}>
      <span class="audit-path">{c.path}</span>{" "}
      {c.before !== "" && <del dir="auto">{c.before}</del>}{c.before !== "" && c.after !== "" && " → "}{c.after !== "" && <ins dir="auto">{c.after}</ins>}
    </li>
  );
  return (
    <div class="audit-changes">
      <ul>{all.slice(0, few).map(line)}</ul>
      {all.length > few && <details><summary>{all.length - few} more</summary><ul>{all.slice(few).map(line)}</ul></details>}
    </div>
  );
}
