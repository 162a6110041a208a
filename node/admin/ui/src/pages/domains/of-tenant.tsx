import { useState } from "preact/hooks";
import { useHref } from "../../address";
import { api, ok } from "../../api/client";
import { Empty, Icon, Loaded, useLoad } from "../../kit";
import { may } from "../../session";
import { AddDomain, DomainName, DomainNext, DomainStatus, OneDomain, type DomainId } from "./domain";

/** The domains of one tenant. */
export function TenantDomains({ tenant }: { tenant: string }) {
  const [adding, setAdding] = useState(false);
  const [open, setOpen] = useState<DomainId>();
  const href = useHref();
  const domains = useLoad((signal) => ok(api.GET("/api/v1/domains", { params: { query: { tenant, limit: 20 } }, signal })), [tenant], { every: 10_000 });
  const close = () => {
    setAdding(false);
    setOpen(undefined);
  };
  return (
    <section class="tenant-part">
      <header>
        <h2>Domains</h2>
        {may("admin") && <button type="button" onClick={() => setAdding(true)}><Icon name="plus" /> Add domain</button>}
      </header>
      <Loaded of={domains} lines={2}>
        {({ items, next }) => items.length === 0 ? <Empty title="No domains"><p>Add the customer's domain. sluice obtains and renews its certificate.</p></Empty> : (
          <table class="tenant-lines">
            <thead><tr><th scope="col">Domain</th><th scope="col" class="minor">Next step</th><th scope="col">Status</th></tr></thead>
            <tbody>
              {items.map((d) => (
                <tr key={d.name}>
                  <td><DomainName of={d} open={setOpen} /></td>
                  <td class="minor"><DomainNext of={d} /></td>
                  <td><DomainStatus of={d} /></td>
                </tr>
              ))}
              {next && <tr><td colSpan={3}><a href={href("/domains", undefined, { tenant })}>View all domains</a></td></tr>}
            </tbody>
          </table>
        )}
      </Loaded>
      {adding && <AddDomain tenant={tenant} onClose={close} />}
      {open && <OneDomain id={open} onClose={close} />}
    </section>
  );
}
