import { useState } from "preact/hooks";
import { Badge, type State } from "../kit/badge";
import { Copy } from "../kit/button";
import { Dialog } from "../kit/dialog";
import { Field, Form } from "../kit/form";
import { Icon } from "../kit/icon";
import { Loaded, useLoad } from "../kit/load";
import { api, ok, onlyNew, type Schema } from "./api";
import { Section } from "./section";

type Domain = Schema<"Domain">;

const states: Record<Domain["status"], [State, string]> = {
  waiting_for_dns: ["warn", "waiting for DNS"],
  queued: ["info", "issuing certificate"],
  failed: ["bad", "failed"],
  active: ["good", "active"],
  given_up: ["idle", "abandoned"],
};

export function Domains({ offer }: { offer: Schema<"Offer"> }) {
  const domains = useLoad((signal) => ok(api.GET("/api/v1/domains", { params: { query: { limit: 1000 } }, signal })), [], { every: 30_000 });
  const [adding, setAdding] = useState(false);
  const [removing, setRemoving] = useState<Domain>();
  const close = () => {
    setAdding(false);
    setRemoving(undefined);
  };
  const add = ({ name = "" }: Record<string, string>) => api.POST("/api/v1/domains", { body: { name }, headers: onlyNew }).then(close);
  const remove = (name: string) => api.DELETE("/api/v1/domains/{name}", { params: { path: { name } } }).then(close);
  const controls = offer.may_manage && <button type="button" onClick={() => setAdding(true)}><Icon name="plus" />New domain</button>;
  return (
    <Section title="Domains" controls={controls}>
      <Loaded of={domains} lines={2}>
        {({ items }) => items.length === 0 ? <p class="none">No domains yet. Add one to use the API on your own domain.</p> : (
          <ul class="rows">
            {items.map((d) => (
              <li key={d.name}>
                <About of={d} />
                {offer.may_manage && <div class="actions"><button type="button" aria-label={`Remove ${d.unicode ?? d.name}`} onClick={() => setRemoving(d)}>Remove</button></div>}
              </li>
            ))}
          </ul>
        )}
      </Loaded>
      {adding && (
        <Dialog title="New domain" onClose={close}>
          <Form submit="Add domain" onSubmit={add} onCancel={close}>
            <Field label="Name" name="name" placeholder="api.example.com" help="Next, you add DNS records that verify ownership and route traffic." required autoFocus />
          </Form>
        </Dialog>
      )}
      {removing && (
        <Dialog title={`Remove ${removing.unicode ?? removing.name}?`} onClose={close}>
          <Form submit="Remove domain" look="danger" onSubmit={() => remove(removing.name)} onCancel={close}>
            <p>{removing.claim_expires ? "If you add it again, it needs a new TXT record." : "Requests to this domain will stop working."}</p>
          </Form>
        </Dialog>
      )}
    </Section>
  );
}

function About({ of: d }: { of: Domain }) {
  const [state, words] = states[d.status];
  return (
    <div>
      <strong>{d.unicode ?? d.name}</strong> <Badge state={state}>{words}</Badge>
      <p>{d.message}</p>
      {d.status !== "active" && d.records.map((r) => (
        <div key={r.name + r.type + r.value} class="command">
          <code>{r.name} {r.type} {r.value}</code><Copy text={r.value} label={`Copy ${r.value}`} />
        </div>
      ))}
    </div>
  );
}
