import { useEffect, useState } from "preact/hooks";
import { type PageProps, useHref, useQuery } from "../../address";
import { api, ok } from "../../api/client";
import { Command, Empty, Filters, Find, follow, Icon, Table, TextFilter, type Column } from "../../kit";
import { may, operator } from "../../session";
import { NewKey } from "./change";
import { KeyState, keyColumns, type Key } from "./key";
import { OneKey } from "./one";
import { searchKeys } from "./search";
import { TenantName } from "../tenants/name";
import "../tenants/tenants.css";

/** All API keys, or one. */
export function Keys({ id }: PageProps) {
  return id ? <OneKey key={id} id={id} /> : <KeyList />;
}

/** The list's last filters, for the way back to it. They are forgotten when the operator's session ends. */
let kept: { who: string | undefined; tenant: string | undefined; q: string } | undefined;
operator.subscribe(() => {
  if (kept?.who !== operator.get()?.name) kept = undefined;
});

function KeyList() {
  const [{ q: linked, tenant }, setQuery] = useQuery();
  const last = kept?.tenant === tenant ? kept?.q : undefined;
  const [q, setQ] = useState(linked ?? last ?? ""); // it may be an imported key, so it is not kept in the address
  useEffect(() => {
    kept = { who: operator.get()?.name, tenant, q };
  }, [tenant, q]);
  useEffect(() => {
    if (!linked) return;
    setQ(linked);
    setQuery({ q: undefined });
  }, [linked, setQuery]);
  const [making, setMaking] = useState(false);
  const href = useHref();
  const columns: Column<Key>[] = [
    keyColumns.name(href),
    { title: "Tenant", cell: (k) => <a href={href("/tenants", k.tenant)}><TenantName id={k.tenant} /></a>, text: (k) => k.tenant },
    keyColumns.used, keyColumns.expires,
    { title: "Status", cell: (k) => <KeyState of={k} />, text: (k) => k.state },
  ];
  return (
    <>
      <header class="tenants-head">
        <h1>API keys</h1>
        {may("admin") && <button type="button" class="main" onClick={() => setMaking(true)}><Icon name="plus" /> New key</button>}
      </header>
      <Filters>
        <TextFilter label="Key, ID or name" value={q} clean={(text) => text.trim()} onChange={setQ} />
        <Find name="tenant" label="Tenant" />
      </Filters>
      <Table
        name="keys" columns={columns} id={(k) => k.id} deps={[q, tenant]} every={q ? 60_000 : follow} // a search may read all keys
        more={[["ID", (k) => k.id], ["Reason for status", (k) => k.state_reason], ["Old key valid until", (k) => k.rotated?.until]]}
        load={(page, signal) => {
          const query = { ...page, ...(tenant && { tenant }) };
          return q ? searchKeys(q, query, signal) : ok(api.GET("/api/v1/keys", { params: { query }, signal }));
        }}
        empty={q || tenant ? (
          <Empty title={tenant ? "No matching keys of this tenant" : "No matching keys"}>
            {q && <p>Revoked keys are not listed. To find an imported key by its value, paste all of it and nothing else.</p>}
            <p><a href={href("/keys")} onClick={() => setQ("")}>Clear filters</a></p>
          </Empty>
        ) : (
          <Empty title="No API keys yet">
            <p>Create an API key for an integration that cannot obtain a token.</p>
            <Command text="sluice key create --tenant acme --name 'Nightly export'" />
          </Empty>
        )}
      />
      {making && <NewKey tenant={tenant} onClose={() => setMaking(false)} />}
    </>
  );
}
