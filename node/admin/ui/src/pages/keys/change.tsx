import { api, asSeen, ok } from "../../api/client";
import { Dialog, Field, Form, toast, useOpened } from "../../kit";
import { networksIn } from "../../kit/networks";
import { EndsOverlap, Secret, useNewKey } from "../../kit/new-key";
import { TenantField } from "../tenants/field";
import { TenantNameAndId } from "../tenants/name";
import { tierSourceWords } from "../tenants/tier";
import { LimitFields, limitOf } from "../tiers/limit";
import type { Key } from "./key";

function KeyText({ of: k, title, onClose }: { of: Key; title: string; onClose: () => void }) {
  return (
    <Secret title={title} of={k} onClose={onClose}>
      <p>Anyone who has it can send requests as <TenantNameAndId id={k.tenant} />{k.addresses && `, from ${k.addresses.join(", ")}`}.</p>
      {k.tier && <p>It uses the tenant's tier, {k.tier} ({tierSourceWords(k.tier_source)}).</p>}
    </Secret>
  );
}

const lives: [string, string][] = [["90d", "90 days"], ["365d", "1 year"], ["", "never"], ["30d", "30 days"], ["7d", "7 days"]];

/** The words of a list that has commas, spaces or line breaks between them. */
export function words(text: string | undefined, between = /[\s,]+/): string[] {
  return (text ?? "").split(between).map((w) => w.trim()).filter(Boolean);
}

export function NewKey({ tenant, onClose }: { tenant?: string | undefined; onClose: () => void }) {
  const { made, waiting, receive } = useNewKey<Key>();
  if (made) return <KeyText of={made} title={`Key for ${made.name}`} onClose={onClose} />;
  const create = async (v: Record<string, string>) => {
    const [permissions, routes, addresses, limit] = [words(v.permissions), words(v.routes, /[,\n]+/), networksIn(v.addresses ?? ""), limitOf(v)];
    await receive(ok(api.POST("/api/v1/keys", {
      body: {
        tenant: v.tenant ?? "", name: v.name ?? "",
        ...(v.for && { for: v.for }), ...(permissions.length > 0 && { permissions }), ...(routes.length > 0 && { routes }),
        ...(addresses.length > 0 && { addresses }), ...(limit && { limit }), ...(v.notes && { notes: v.notes }),
      },
    })));
  };
  return (
    <Dialog title="New API key" onClose={onClose} keep={waiting}>
      <Form submit="Create key" onSubmit={create} onCancel={waiting ? undefined : onClose}>
        <TenantField value={tenant} required autoFocus={!tenant} help="Search by name or ID. The key uses the tenant's tier." />
        <Field label="Name" name="name" required autoFocus={Boolean(tenant)} placeholder="Nightly export" />
        <Field label="Expires after" name="for" options={lives} value="90d" />
        <details>
          <summary>Permissions and restrictions</summary>
          <Field label="Permissions" name="permissions" placeholder="items:read items:write" help="Separate with spaces. Leave blank for none." />
          <Field label="Routes" name="routes" placeholder="/api/export/*" help="Route names or paths, separated by commas. Leave blank for all routes." />
          <Field label="Allowed IP addresses" name="addresses" placeholder="192.0.2.0/24" help="Leave blank to allow any address." />
          <LimitFields pointer="#/limit" help="Optional. Applies in addition to the tenant's limits." />
          <Field label="Notes" name="notes" type="area" />
        </details>
      </Form>
    </Dialog>
  );
}

const overlaps: [string, string][] = [["24h", "in 1 day"], ["1h", "in 1 hour"], ["7d", "in 7 days"], ["30d", "in 30 days"], ["0s", "now"]];

const fates: [string, string][] = [["keep", "Keep"], ["revoke", "Revoke"]];

/** Replaces the secret of a key. The old one stays valid for a while. */
export function RotateKey({ of, onClose }: { of: Key; onClose: () => void }) {
  const k = useOpened(of);
  const { made, waiting, receive } = useNewKey<Key>();
  if (made) return <KeyText of={made} title={`New key for ${made.name}`} onClose={onClose} />;
  const rotate = async ({ overlap = "", reason, made: theirFate }: Record<string, string>) => {
    await receive(ok(api.POST("/api/v1/keys/{id}/rotate", {
      params: { path: { id: k.id } }, headers: asSeen(k.revision),
      body: { overlap, revoke_made: theirFate === "revoke", ...(reason && { reason }) },
    })));
  };
  return (
    <Dialog title={`Rotate ${k.name}`} onClose={onClose} keep={waiting}>
      <Form submit="Rotate" onSubmit={rotate} onCancel={waiting ? undefined : onClose}>
        {k.rotated && <EndsOverlap until={k.rotated.until} />}
        <Field label="Current key expires" name="overlap" options={overlaps} help="Both keys work until then. If the key has leaked, choose “now”." />
        {k.made_keys && (
          <Field label="Keys created with this key" name="made" options={fates} help={`${k.made_keys.join(", ")}. If the key has leaked, an attacker may have created them.`} />
        )}
        <Field label="Reason" name="reason" help="Shown in the audit log." />
      </Form>
    </Dialog>
  );
}

export function RevokeKey({ of: k, onClose, onDone }: { of: Key; onClose: () => void; onDone: () => void }) {
  const revoke = async ({ reason }: Record<string, string>) => {
    await ok(api.DELETE("/api/v1/keys/{id}", { params: { path: { id: k.id }, query: { ...(reason && { reason }) } } }));
    toast(`${k.name} revoked`);
    onDone();
  };
  return (
    <Dialog title={`Revoke ${k.name}`} onClose={onClose}>
      <Form submit="Revoke" look="danger" onSubmit={revoke} onCancel={onClose}>
        <p>Requests with this key are rejected with 401 immediately. This cannot be undone.</p>
        {k.made_keys && <p>Keys created with this key are also revoked: {k.made_keys.join(", ")}.</p>}
        <Field label="Reason" name="reason" autoFocus help="Shown in the audit log." />
      </Form>
    </Dialog>
  );
}
