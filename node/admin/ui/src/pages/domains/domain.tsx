import { useState } from "preact/hooks";
import { api, asSeen, ok, onlyNew, type Schema } from "../../api/client";
import { Action, Badge, Copy, Dialog, Field, Form, Loaded, Time, toast, useLoad, useOpened, type State } from "../../kit";
import { unlessGone } from "../../kit/gone";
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

/** A domain, or a claim to it. Several tenants can claim one name. */
export interface DomainId {
  name: string;
  tenant?: string;
}

/** The name of a domain, which opens it. */
export function DomainName({ of: d, open }: { of: Domain; open: (d: DomainId) => void }) {
  return <button type="button" class="domain-name" onClick={() => open(d)}>{d.unicode ?? d.name}</button>;
}

function ProxiedField({ proxied = false }: { proxied?: boolean | undefined }) {
  return <Field label="Traffic arrives" name="proxied" value={proxied ? "yes" : ""} options={[["", "directly"], ["yes", "through a CDN or another proxy"]]} />;
}

/** Adds a domain, and then shows what the customer must do. */
export function AddDomain({ tenant, onClose }: { tenant?: string | undefined; onClose: () => void }) {
  const [shown, setShown] = useState<DomainId>();
  if (shown) return <OneDomain id={shown} onClose={onClose} />;
  const add = async (v: Record<string, string>) => {
    const body = { tenant: v.tenant ?? "", name: v.name ?? "", proxied: v.proxied === "yes" };
    setShown(await ok(api.POST("/api/v1/domains", { body, headers: onlyNew })));
  };
  const existing = ({ name = "" }: Record<string, string>) => <button type="button" onClick={() => setShown({ name })}>Open {name}</button>;
  return (
    <Dialog title="New domain" onClose={onClose}>
      <Form submit="Add" onSubmit={add} existing={existing} onCancel={onClose}>
        <TenantField value={tenant} required autoFocus={!tenant} />
        <Field label="Domain" name="name" required autoFocus={Boolean(tenant)} placeholder="api.acme.com"
          help="Requests to this domain belong to the tenant. The next step shows the DNS record to add." />
        <ProxiedField />
      </Form>
    </Dialog>
  );
}

interface StepProps {
  of: Domain;
  onDone: () => void;
  onCancel: () => void;
}

function ChangeDomain({ of, onDone, onCancel }: StepProps) {
  const d = useOpened(of);
  const save = async ({ proxied }: Record<string, string>) => {
    await ok(api.POST("/api/v1/domains", { body: { tenant: d.tenant, name: d.name, proxied: proxied === "yes" }, headers: asSeen(d.revision) }));
    toast(`${d.unicode ?? d.name} saved`);
    onDone();
  };
  return <Form submit="Save" onSubmit={save} onCancel={onCancel}><ProxiedField proxied={d.proxied} /></Form>;
}

function RemoveDomain({ of, onDone, onCancel }: StepProps) {
  const d = useOpened(of);
  const remove = async ({ reason }: Record<string, string>) => {
    const params = { path: { name: d.name }, query: { tenant: d.tenant, ...(reason && { reason }) } };
    await ok(api.DELETE("/api/v1/domains/{name}", { params, headers: asSeen(d.revision) }));
    toast(`${d.unicode ?? d.name} removed`);
    onDone();
  };
  return (
    <Form submit="Remove" look="danger" onSubmit={remove} onCancel={onCancel}>
      {d.claim_expires
        ? <p><TenantName id={d.tenant} /> has claimed this domain, and not proven it. Only that claim is removed.</p>
        : <p>All nodes stop serving its certificate immediately, and the domain no longer belongs to <TenantName id={d.tenant} />.</p>}
      <Field label="Reason" name="reason" autoFocus help="Shown in the audit log." />
    </Form>
  );
}

/** One domain with its records and the message for the customer. It follows the domain while it is open. */
export function OneDomain({ id: { name, tenant }, onClose }: { id: DomainId; onClose: () => void }) {
  const params = { path: { name }, query: { ...(tenant && { tenant }) } };
  const domain = useLoad((signal) => ok(api.GET("/api/v1/domains/{name}", { params: { path: { name }, query: { ...(tenant && { tenant }) } }, signal })), [name, tenant], { every: 2000 });
  const [doing, setDoing] = useState<"change" | "remove">();
  const back = () => setDoing(undefined);
  const check = () => ok(api.POST("/api/v1/domains/{name}/check", { params }));
  return (
    <Dialog title={domain.data?.unicode ?? name} onClose={onClose}>
      {domain.data && doing === "change" && <ChangeDomain of={domain.data} onDone={back} onCancel={back} />}
      {domain.data && doing === "remove" && <RemoveDomain of={domain.data} onDone={onClose} onCancel={back} />}
      {!doing && (
        <Loaded of={unlessGone(domain)} lines={5}>
          {(d) => (
            <>
              <p class="tenant-states"><DomainStatus of={d} /><TenantName id={d.tenant} />{d.proxied && <span>behind a proxy</span>}<span><DomainNext of={d} /></span></p>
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
                {may("admin") && !d.claim_expires && <button type="button" onClick={() => setDoing("change")}>Change…</button>}
                {may("admin") && <button type="button" onClick={() => setDoing("remove")}>Remove…</button>}
              </div>
            </>
          )}
        </Loaded>
      )}
    </Dialog>
  );
}
