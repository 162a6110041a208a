import { useState } from "preact/hooks";
import { api, asSeen, ok, type Schema } from "../../api/client";
import { Badge, Dialog, Field, Form, useOpened, whole } from "../../kit";
import { may } from "../../session";
import { LimitHits } from "../tiers/hits";
import { unlimited, windowWords } from "../tiers/limit";
import { useTenantName } from "./name";
import { presentWords, type Applied } from "./raise";

interface SideLimitsProps {
  id: string;
  tenant: Schema<"Tenant">;
  limits: readonly Applied[];
  onDone: (text: string) => void;
}

/** A tenant's limits for each user and its shadow limits, and whom they have hit. */
export function SideLimits({ id, tenant, limits, onDone }: SideLimitsProps) {
  const [editing, setEditing] = useState<Applied>();
  const inForce = limits.filter((l) => l.present.requests !== unlimited);
  // The trial of an enforced limit takes the tenant's size of that one.
  const isTrial = (l: Applied) => l.mode && limits.some((other) => !other.mode && windowWords(other.present.per) === windowWords(l.present.per));
  const done = () => {
    setEditing(undefined);
    onDone("Limit for each user updated");
  };
  return (
    <>
      {limits.length > 0 && (
        <section class="tenant-part">
          <header><h2>User and shadow limits</h2></header>
          <table class="tenant-lines">
            <thead><tr><th scope="col">Name</th><th scope="col">Limit</th><td /></tr></thead>
            <tbody>
              {limits.map((l) => (
                <tr key={l.name}>
                  <td>{l.name}{l.source === "tenant" && <small class="below">custom limit</small>}</td>
                  <td>{presentWords(l)}{l.by && " for each user"} {l.mode && <Badge state="info">Shadow</Badge>}</td>
                  <td class="tenant-action">
                    {l.by && !isTrial(l) && may("operator") && <button type="button" class="quiet" aria-label={`Edit ${l.name}`} onClick={() => setEditing(l)}>Edit</button>}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </section>
      )}
      <LimitHits mode="enforce" tenant={id} expected={inForce.some((l) => !l.mode)} />
      <LimitHits mode="shadow" tenant={id} expected={inForce.some((l) => l.mode)} />
      {editing && <OwnUserLimit id={id} limit={editing} tenant={tenant} onClose={() => setEditing(undefined)} onDone={done} />}
    </>
  );
}

/** Gives a tenant its own limit for each user, or none. */
function OwnUserLimit({ id, limit, tenant, onClose, onDone }: { id: string; limit: Applied; tenant: Schema<"Tenant">; onClose: () => void; onDone: () => void }) {
  const opened = useOpened(tenant);
  const own = opened.limits?.[limit.name]?.requests;
  const [choice, setChoice] = useState(own === undefined ? "tier" : own === unlimited ? "none" : "own");
  const name = useTenantName(id);
  const save = async (values: Record<string, string>) => {
    const requests = choice === "none" ? unlimited : whole(values.requests ?? "");
    const limits = { [limit.name]: choice === "tier" ? null : { requests } };
    await ok(api.PATCH("/api/v1/tenants/{id}", { params: { path: { id } }, headers: asSeen(opened.revision), body: { limits } }));
    onDone();
  };
  return (
    <Dialog title={`Limit for each user of ${name}`} onClose={onClose}>
      <Form submit="Save" onSubmit={save} onCancel={onClose}>
        <Field label="Each user gets" name="choice" value={choice} onInput={setChoice} autoFocus
          options={[["tier", "The tier's limit"], ["own", "A custom limit"], ["none", "No limit"]]}
          help={`Currently ${presentWords(limit)}. With no limit, a single user or API key can use the tenant's whole quota.`} />
        {choice === "own" && (
          <Field label={`Requests per ${windowWords(limit.present.per)}`} name="requests" type="whole" pointer={`#/limits/${limit.name}`} required
            value={own === unlimited ? undefined : own} />
        )}
      </Form>
    </Dialog>
  );
}
