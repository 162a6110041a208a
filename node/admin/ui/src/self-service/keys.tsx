import { useState } from "preact/hooks";
import { Badge } from "../kit/badge";
import { Dialog } from "../kit/dialog";
import { Field, Form } from "../kit/form";
import { Icon } from "../kit/icon";
import { Loaded, type Load } from "../kit/load";
import { EndsOverlap, hasEnded, Secret, useNewKey } from "../kit/new-key";
import { exact, whole } from "../kit/numbers";
import { Time } from "../kit/time";
import { toast } from "../kit/toast";
import { networksIn } from "../kit/networks";
import { api, asSeen, ok, type Schema } from "./api";
import { perWords } from "./limits";
import { Section } from "./section";

type Key = Schema<"Key">;
type Step = { is: "create" } | { is: "rotate" | "revoke"; key: Key };

interface KeysProps {
  of: Load<{ items: Key[] }>;
  offer: Schema<"Offer">;
  /** Those of the viewer, who can give a key no others. */
  permissions: readonly string[];
}

export function Keys({ of: keys, offer, permissions }: KeysProps) {
  const [step, setStep] = useState<Step>();
  const close = () => setStep(undefined);
  const all = keys.data?.items ?? [];
  const count = all.filter((key) => !hasEnded(key)).length;
  const madeBy = (maker: Key) => all.filter((key) => key.created_by === `key:${maker.id}`).map((key) => key.name).join(", ");
  const controls = offer.may_manage && (
    <>
      <small>{count} of {offer.max}</small>
      <button type="button" class="main" disabled={count >= offer.max} onClick={() => setStep({ is: "create" })}><Icon name="plus" />New key</button>
    </>
  );
  return (
    <Section title="API keys" controls={controls}>
      <Loaded of={keys} lines={2}>
        {({ items }) => items.length === 0 ? <p class="none">No API keys yet. Create one to call the API from your code.</p> : (
          <ul class="rows">
            {items.toSorted((a, b) => (b.created_at ?? "").localeCompare(a.created_at ?? "")).map((key) => (
              <li key={key.id}>
                <About of={key} />
                {offer.may_manage && (
                  <div class="actions">
                    {key.created_by && !hasEnded(key) && <button type="button" aria-label={`Rotate ${key.name}`} onClick={() => setStep({ is: "rotate", key })}>Rotate</button>}
                    <button type="button" aria-label={`Revoke ${key.name}`} onClick={() => setStep({ is: "revoke", key })}>Revoke</button>
                  </div>
                )}
              </li>
            ))}
          </ul>
        )}
      </Loaded>
      {step?.is === "create" && <Create permissions={permissions} header={offer.header} close={close} />}
      {step?.is === "rotate" && <Rotate of={step.key} made={madeBy(step.key)} header={offer.header} close={close} />}
      {step?.is === "revoke" && <Revoke of={step.key} made={madeBy(step.key)} close={close} />}
    </Section>
  );
}

function About({ of: key }: { of: Key }) {
  const bounds = [
    key.permissions.join(", ") || "no permissions",
    key.limit && `${exact(key.limit.requests)} ${perWords(key.limit.per)}`,
    key.routes && `on ${key.routes.join(", ")}`,
    key.addresses && `from ${key.addresses.join(", ")}`,
  ];
  return (
    <div>
      <strong>{key.name}</strong> <code>{key.id}</code> {key.state_reason && <Badge state="bad">{key.state}</Badge>}
      {key.state_reason && <div>{key.state_reason}</div>}
      <div>{bounds.filter(Boolean).join(" · ")}</div>
      <small>
        {key.last_used ? <>Last used <Time at={key.last_used} as="ago" /></> : "Never used"}
        {key.expires && !hasEnded(key) && <> · expires <Time at={key.expires} as="ago" /></>}
        {key.previous_until && <> · old key expires <Time at={key.previous_until} as="ago" /></>}
        {` · created by ${key.created_by ?? "the platform"}`}
        {key.rotated_by && ` · rotated by ${key.rotated_by}`}
      </small>
    </div>
  );
}

interface StepProps {
  /** The header that carries a key. */
  header?: string | undefined;
  close: () => void;
}

function KeyText({ of: key, header, close }: StepProps & { of: Key }) {
  return <Secret title={`Your key ${key.name}`} of={key} onClose={close}><p><small>Send it in the <code>{header}</code> header.</small></p></Secret>;
}

const lifetimes = [["30d", "in 30 days"], ["90d", "in 90 days"], ["365d", "in a year"], ["", "never"]] as const;
const periods = [["1m", "minute"], ["1h", "hour"], ["day", "day"], ["month", "month"]] as const;
const overlaps = [["0s", "now"], ["1h", "in an hour"], ["24h", "in a day"], ["7d", "in a week"]] as const;

function Create({ permissions, header, close }: StepProps & { permissions: readonly string[] }) {
  const { made, waiting, receive } = useNewKey<Key>();
  if (made) return <KeyText of={made} header={header} close={close} />;
  const create = (values: Record<string, string>) => receive(ok(api.POST("/api/v1/keys", {
    body: {
      name: values.name ?? "",
      permissions: permissions.filter((p) => values[`permission ${p}`]),
      for: values.for === "" ? undefined : values.for,
      limit: values.requests ? { requests: whole(values.requests), per: values.per } : undefined,
      addresses: values.addresses ? networksIn(values.addresses) : undefined,
    },
  })));
  return (
    <Dialog title="New API key" onClose={close} keep={waiting}>
      <Form submit="Create key" onSubmit={create} onCancel={waiting ? undefined : close}>
        <Field label="Name" name="name" placeholder="nightly export" required autoFocus />
        {permissions.length > 0 && (
          <fieldset>
            <legend>Permissions</legend>
            {permissions.map((p) => <label key={p}><input type="checkbox" name={`permission ${p}`} />{p}</label>)}
          </fieldset>
        )}
        <Field label="Expires" name="for" options={lifetimes} value="90d" />
        <div class="pair">
          <Field label="Request limit" name="requests" pointer="#/limit" type="whole" help="Optional. Applies in addition to your account's limits." />
          <Field label="Per" name="per" options={periods} value="1h" />
        </div>
        <Field label="Allowed IP addresses" name="addresses" help="For example, 192.0.2.7, 198.51.100.0/24. Leave blank to allow any address." />
      </Form>
    </Dialog>
  );
}

interface KeyStepProps extends StepProps {
  of: Key;
  /** The names of the keys that it has made. */
  made: string;
}

const fates = [["keep", "Keep"], ["revoke", "Revoke"]] as const;

function Rotate({ of: key, made, header, close }: KeyStepProps) {
  const { made: rotated, waiting, receive } = useNewKey<Key>();
  if (rotated) return <KeyText of={rotated} header={header} close={close} />;
  const rotate = ({ overlap, made: theirFate }: Record<string, string>) => receive(ok(api.POST("/api/v1/keys/{id}/rotate", {
    params: { path: { id: key.id } }, headers: asSeen(key.revision), body: { overlap, revoke_made: theirFate === "revoke" },
  })));
  return (
    <Dialog title={`Rotate ${key.name}`} onClose={close} keep={waiting}>
      <Form submit="Rotate key" onSubmit={rotate} onCancel={waiting ? undefined : close}>
        {key.previous_until && <EndsOverlap until={key.previous_until} />}
        <Field label="Current key expires" name="overlap" options={overlaps} value="24h" help="Both keys work until then. If the key has leaked, choose “now”." autoFocus />
        {made && <Field label="Keys created with this key" name="made" options={fates} help={`${made}. If the key has leaked, an attacker may have created them.`} />}
      </Form>
    </Dialog>
  );
}

function Revoke({ of: key, made, close }: KeyStepProps) {
  const revoke = async () => {
    await api.DELETE("/api/v1/keys/{id}", { params: { path: { id: key.id } } });
    toast(`${key.name} revoked`);
    close();
  };
  return (
    <Dialog title={`Revoke ${key.name}?`} onClose={close}>
      <Form submit="Revoke key" look="danger" onSubmit={revoke} onCancel={close}>
        <p>Requests with this key are rejected with 401 immediately. This cannot be undone.</p>
        {made && <p>Keys created with this key are also revoked: {made}.</p>}
      </Form>
    </Dialog>
  );
}
