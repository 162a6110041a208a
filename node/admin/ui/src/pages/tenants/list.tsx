import { useState } from "preact/hooks";
import { useHref, useQuery } from "../../address";
import { api, ok, onlyNew, type Schema } from "../../api/client";
import { Badge, Choice, Command, Dialog, Empty, exact, Field, Filters, Find, Form, Icon, Meter, Name, Table, Time, useLoad, type Column } from "../../kit";
import { may } from "../../session";
import { windowWords } from "../tiers/limit";
import { TenantNameAndId } from "./name";
import { stateWord, TenantState } from "./state";
import { tierSourceWords } from "./tier";
import { useLocation } from "preact-iso";

type TenantUse = Schema<"TenantUse">;

const states: Record<string, { configured?: boolean; suspended?: boolean; raised?: boolean }> = {
  unknown: { configured: false }, suspended: { suspended: true }, raised: { raised: true },
};

/** All tenants, those that have used most of their quota first. */
export function TenantList() {
  const [{ q, above, tier, state }] = useQuery();
  const [seen, setSeen] = useState<{ total: number; missing: readonly string[] }>();
  const [adding, setAdding] = useState(false);
  const href = useHref();
  const tiers = useLoad((signal) => ok(api.GET("/api/v1/tiers", { params: { query: { limit: 1000 } }, signal })), []);
  const columns: Column<TenantUse>[] = [
    {
      title: "Tenant", sort: "tenant", text: (t) => t.tenant,
      cell: (t) => <><a href={href("/tenants", t.tenant)}><Name>{t.name ?? t.tenant}</Name></a>{t.name && <small class="below"><Name>{t.tenant}</Name></small>}</>,
    },
    { title: "Quota used", sort: "used_ratio", cell: (t) => <Meter value={t.used} of={t.limit} label={`Quota used by ${t.name ?? t.tenant}`} />, text: (t) => t.used_ratio },
    { title: "Used", sort: "used", number: true, minor: true, cell: (t) => exact(t.used), text: (t) => t.used },
    { title: "Limit", sort: "limit", number: true, minor: true, cell: (t) => <>{exact(t.limit)} <small>/ {windowWords(t.per)}</small></>, text: (t) => t.limit },
    { title: "Tier", cell: (t) => <TierOf tenant={t} />, text: (t) => t.tier, minor: true },
    { title: "429s, last hour", sort: "refused", number: true, minor: true, cell: (t) => exact(t.refused), text: (t) => t.refused },
    { title: "Last seen", sort: "last_seen", minor: true, cell: (t) => (t.last_seen ? <Time at={t.last_seen} as="ago" /> : <small>not recently</small>), text: (t) => t.last_seen },
    { title: "Status", cell: (t) => <TenantState of={t} />, text: (t) => (t.suspended ? `suspended: ${t.suspended}` : stateWord(t)) },
  ];
  const filtered = q ?? above ?? tier ?? state;
  return (
    <div class="tenants">
      <header class="tenants-head">
        <h1>Tenants {seen && <small>{exact(seen.total)}</small>}</h1>
        {may("operator") && <button type="button" onClick={() => setAdding(true)}><Icon name="plus" /> New tenant</button>}
      </header>
      <Filters>
        <Find name="q" label="ID or name" />
        <Choice name="above" label="Quota used" options={[["", "Any"], ["0.5", "Over 50%"], ["0.8", "Over 80%"], ["0.999999", "100%"]]} />
        <Choice name="tier" label="Tier" options={[["", "All"], ...(tiers.data?.items ?? []).map((t): [string, string] => [t.name ?? "", t.name ?? ""])]} />
        <Choice name="state" label="Status" options={[["", "All"], ["suspended", "Suspended"], ["raised", "Limit raised"], ["unknown", "Not configured"]]} />
      </Filters>
      {seen && seen.missing.length > 0 && <p role="status"><Badge state="warn">{seen.missing.join(", ")} did not respond, so these numbers are incomplete</Badge></p>}
      <p class="rest">“Quota used” and its status count only each tenant's first limit. Its page shows all limits.</p>
      <Table
        name="tenants" columns={columns} id={(t) => t.tenant} deps={[q, above, tier, state]} order="-used_ratio" every={10_000}
        more={[["Name", (t) => t.name], ["Window", (t) => t.per], ["Raised until", (t) => t.raised_until]]}
        load={async (page, signal) => {
          const result = await ok(api.GET("/api/v1/usage", {
            params: { query: { ...page, ...(q && { q }), ...(above && { above: Number(above) }), ...(tier && { tier }), ...states[state ?? ""] } }, signal,
          }));
          setSeen({ total: result.total, missing: result.missing });
          return result;
        }}
        empty={filtered ? <Empty title="No matching tenants"><p><a href={href("/tenants")}>Clear filters</a></p></Empty> : (
          <Empty title="No tenants yet">
            <p>Tenants appear after their first request. To create one in advance:</p>
            <Command text="sluice tenant set acme --tier premium" />
          </Empty>
        )}
      />
      {adding && <NewTenant tiers={(tiers.data?.items ?? []).map((t) => t.name ?? "")} onClose={() => setAdding(false)} />}
    </div>
  );
}

/** The tier that applies, and where it comes from. */
function TierOf({ tenant: t }: { tenant: TenantUse }) {
  return <>{t.tier}<small class="below">{tierSourceWords(t.tier_source, t.token_tier)}</small></>;
}

function NewTenant({ tiers, onClose }: { tiers: readonly string[]; onClose: () => void }) {
  const { route } = useLocation();
  const href = useHref();
  const create = async ({ id = "", name, tier }: Record<string, string>) => {
    await ok(api.PUT("/api/v1/tenants/{id}", {
      params: { path: { id } }, headers: onlyNew, body: { ...(name && { name }), ...(tier && { tier }) },
    }));
    route(href("/tenants", id));
  };
  return (
    <Dialog title="New tenant" onClose={onClose}>
      <Form submit="Create" onSubmit={create} onCancel={onClose}
        existing={({ id = "" }) => <p><TenantNameAndId id={id} /> was left as it is. <a href={href("/tenants", id)}>View or change this tenant</a></p>}>
        <Field label="ID" name="id" required autoFocus placeholder="org_8Yx2" help="Must match the tenant ID in its tokens exactly." />
        <Field label="Name" name="name" placeholder="Acme Corporation" help="Defaults to org_name in the tenant's tokens." />
        <Field label="Tier" name="tier" options={[["", "From the token"], ...tiers.map((t): [string, string] => [t, t])]} />
      </Form>
    </Dialog>
  );
}
