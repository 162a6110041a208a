import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Action, Badge, Copy, Dialog, Field, Form, Loaded, Time, toast, useLoad, type State } from "../../kit";
import { may } from "../../session";
import { TenantField } from "../tenants/field";
import { TenantName } from "../tenants/name";
import "./domains.css";

export type Domain = Schema<"Domain">;

export const statuses: Record<Domain["status"], [string, State]> = {
  waiting_for_dns: ["waiting for DNS", "warn"],
  queued: ["queued", "info"],
  failed: ["failed", "bad"],
  active: ["active", "good"],
  given_up: ["abandoned", "idle"],
};

export function DomainStatus({ of: d }: { of: Domain }) {
  const [word, state] = statuses[d.status];
  return <Badge state={d.next_try && d.status === "active" ? "warn" : state}>{word}</Badge>;
}

/** What happens next to a domain, in a few words. */
export function DomainNext({ of: d }: { of: Domain }) {
  if (d.status === "waiting_for_dns") return <>customer adds a DNS record</>;
  if (d.expected) return <>certificate expected <Time at={d.expected} as="ago" /></>;
  if (d.next_try) return <>retries <Time at={d.next_try} as="ago" /></>;
  return d.renews ? <>renews <Time at={d.renews} as="ago" /></> : null;
}

/** The name of a domain, which opens it. */
export function DomainName({ of: d, open }: { of: Domain; open: (name: string) => void }) {
  return <button type="button" class="domain-name" onClick={() => open(d.name)}>{d.unicode ?? d.name}</button>;
}

/** Adds a domain, and then shows what the customer must do. */
export function AddDomain({ tenant, onClose }: { tenant?: string | undefined; onClose: () => void }) {
  const [added, setAdded] = useState<string>();
  if (added) return <OneDomain name={added} onClose={onClose} />;
  const add = async (v: Record<string, string>) => {
    const body = { tenant: v.tenant ?? "", name: v.name ?? "", proxied: v.proxied === "yes" };
    setAdded((await ok(api.POST("/api/v1/domains", { body }))).name);
  };
  return (
    <Dialog title="New domain" onClose={onClose}>
      <Form submit="Add" onSubmit={add} onCancel={onClose}>
        <TenantField value={tenant} required autoFocus={!tenant} />
        <Field label="Domain" name="name" required autoFocus={Boolean(tenant)} placeholder="api.acme.com"
          help="Requests to this domain belong to the tenant. The next step shows the DNS record to add." />
        <Field label="Traffic arrives" name="proxied" options={[["", "directly"], ["yes", "through a CDN or another proxy"]]} />
      </Form>
    </Dialog>
  );
}

/** One domain with its records and the message for the customer. It follows the domain while it is open. */
export function OneDomain({ name, onClose }: { name: string; onClose: () => void }) {
  const params = { path: { name } };
  const domain = useLoad((signal) => ok(api.GET("/api/v1/domains/{name}", { params: { path: { name } }, signal })), [name], { every: 2000 });
  const [removing, setRemoving] = useState(false);
  const check = async () => {
    await ok(api.POST("/api/v1/domains/{name}/check", { params }));
    domain.reload();
  };
  const remove = async ({ reason }: Record<string, string>) => {
    await ok(api.DELETE("/api/v1/domains/{name}", { params: { ...params, query: { ...(reason && { reason }) } } }));
    toast(`${name} removed`);
    onClose();
  };
  return (
    <Dialog title={domain.data?.unicode ?? name} onClose={onClose}>
      {removing ? (
        <Form submit="Remove" look="danger" onSubmit={remove} onCancel={() => setRemoving(false)}>
          <p>All nodes stop serving its certificate immediately, and the domain no longer belongs to the tenant.</p>
          <Field label="Reason" name="reason" autoFocus help="Shown in the audit log." />
        </Form>
      ) : (
        <Loaded of={domain} lines={5}>
          {(d) => (
            <>
              <p class="tenant-states"><DomainStatus of={d} /><TenantName id={d.tenant} /><span><DomainNext of={d} /></span></p>
              <div class="domain-message">
                <p aria-live="polite">{d.message}</p>
                <Copy text={d.message} label="Copy message for the customer" />
              </div>
              {d.records.map((r) => (
                <dl key={r.name + r.value} class="domain-record">
                  <dt>Name</dt><dd><code>{r.name}</code><Copy text={r.name} label="Copy name" /></dd>
                  <dt>Type</dt><dd><code>{r.type}</code></dd>
                  <dt>Value</dt><dd><code>{r.value}</code><Copy text={r.value} label="Copy value" /></dd>
                </dl>
              ))}
              {d.detail && <p class="tenant-quiet below">{d.detail}</p>}
              <div class="buttons">
                {may("operator") && <Action look="main" run={check}>Check now</Action>}
                {may("admin") && <button type="button" onClick={() => setRemoving(true)}>Remove…</button>}
              </div>
            </>
          )}
        </Loaded>
      )}
    </Dialog>
  );
}
