import { useState } from "preact/hooks";
import { useHref, useQuery } from "../../address";
import { api, ok } from "../../api/client";
import { Choice, Command, Empty, exact, Filters, Find, Icon, Stat, Table, useLoad, whole, type Column } from "../../kit";
import { may } from "../../session";
import { TenantName } from "../tenants/name";
import { AddDomain, DomainName, DomainNext, DomainStatus, OneDomain, statuses, type Domain, type DomainId } from "./domain";
import "../tenants/tenants.css";

/** The domains of all tenants, and the queue of their certificates. */
export function Domains() {
  const [{ q, tenant, status: word }] = useQuery();
  const status = word && word in statuses ? (word as Domain["status"]) : undefined;
  const [adding, setAdding] = useState(false);
  const [open, setOpen] = useState<DomainId>();
  const href = useHref();
  const close = () => {
    setAdding(false);
    setOpen(undefined);
  };
  const columns: Column<Domain>[] = [
    { title: "Domain", cell: (d) => <DomainName of={d} open={setOpen} />, text: (d) => d.name, sort: "id" },
    { title: "Tenant", cell: (d) => <a href={href("/tenants", d.tenant)}><TenantName id={d.tenant} /></a>, text: (d) => d.tenant, minor: true },
    { title: "Status", cell: (d) => <DomainStatus of={d} />, text: (d) => d.status },
    { title: "Next step", cell: (d) => <DomainNext of={d} />, text: (d) => d.message, minor: true },
  ];
  return (
    <>
      <header class="tenants-head">
        <h1>Domains</h1>
        {may("admin") && <button type="button" class="main" onClick={() => setAdding(true)}><Icon name="plus" /> Add domain</button>}
      </header>
      <Queue />
      <Filters>
        <Find name="q" label="Name" />
        <Find name="tenant" label="Tenant" />
        <Choice name="status" label="Status" options={[["", "All"], ...Object.entries(statuses).map(([value, [words]]): [string, string] => [value, words])]} />
      </Filters>
      <Table
        name="domains" columns={columns} id={(d) => `${d.name} ${d.tenant}`} deps={[q, tenant, status]} every={10_000} order="id"
        more={[["International name", (d) => d.unicode], ["Certificate expires", (d) => d.expires], ["Claim expires", (d) => d.claim_expires]]}
        load={(page, signal) => ok(api.GET("/api/v1/domains", {
          params: { query: { ...page, ...(q && { q }), ...(tenant && { tenant }), ...(status && { status }) } }, signal,
        }))}
        empty={q || tenant || status ? <Empty title="No matching domains"><p><a href={href("/domains")}>Clear filters</a></p></Empty> : (
          <Empty title="No domains yet">
            <p>Serve your API on your customers' own domains. sluice obtains and renews the certificates.</p>
            <Command text="sluice tenant domain create acme api.acme.com" />
          </Empty>
        )}
      />
      {adding && <AddDomain tenant={tenant} onClose={close} />}
      {open && <OneDomain id={open} onClose={close} />}
    </>
  );
}

/** An estimate in words. */
function about(seconds: number): string {
  const minutes = Math.round(seconds / 60);
  if (seconds < 90) return seconds < 60 ? "under a minute" : "about a minute";
  if (minutes < 120) return `about ${minutes} minutes`;
  return minutes < 2880 ? `about ${Math.round(minutes / 60)} hours` : `about ${exact(Math.round(minutes / 1440))} days`;
}

function Queue() {
  const [add, setAdd] = useState(0);
  const { data: queue } = useLoad((signal) => ok(api.GET("/api/v1/domain-queue", { params: { query: { add } }, signal })), [add], { every: 5000 });
  if (!queue || !Object.values(queue.domains).some(Boolean)) return null;
  const count = (status: Domain["status"]) => exact(queue.domains[status] ?? 0);
  return (
    <>
      <div class="stats">
        <Stat title="Active" value={count("active")} state={queue.domains.failed ? "warn" : undefined}
          more={`${count("waiting_for_dns")} waiting for DNS, ${count("failed")} failed`} />
        <Stat title="Queued certificates" value={exact(queue.renewals + queue.new)}
          more={queue.limit ? `limited to ${queue.limit}, renewals first` : "no order limit"} />
        <Stat title="Estimated wait" value={queue.seconds ? about(queue.seconds) : "–"} more={
          <label class="domain-more">
            if you add <input inputmode="numeric" aria-label="New domains" placeholder="0" onInput={(e) => setAdd(Math.min(whole(e.currentTarget.value) || 0, 1_000_000))} /> domains
          </label>
        } />
      </div>
      {queue.paused && <p class="tenant-preview bad below" role="status">The CA is not accepting orders {queue.paused}</p>}
    </>
  );
}
