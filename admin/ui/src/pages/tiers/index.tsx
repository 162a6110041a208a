import { useState } from "preact/hooks";
import { useHref } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Command, Dialog, Empty, exact, Field, Form, Icon, Loaded, Table, toast, useLoad, whole, type Column } from "../../kit";
import { may } from "../../session";
import { LimitFields, limitOf, limitWords } from "./limit";
import { Person } from "../operators/person";
import "../tenants/tenants.css";

type Tier = Schema<"Tier">;

/** The tiers, which are named quotas. */
export function Tiers() {
  const [doing, setDoing] = useState<{ change?: Tier; remove?: Tier }>();
  const [turn, setTurn] = useState(0);
  const href = useHref();
  const done = (text: string) => {
    setDoing(undefined);
    setTurn(turn + 1);
    toast(text);
  };
  const columns: Column<Tier>[] = [
    { title: "Tier", sort: "name", cell: (t) => <strong>{t.name}</strong>, text: (t) => t.name },
    { title: "Quota", cell: (t) => limitWords(t), text: (t) => limitWords(t) },
    { title: "Tenants", number: true, cell: (t) => <TenantsOf key={turn} tier={t.name ?? ""} href={href("/tenants", undefined, { tier: t.name })} /> },
    { title: "Set in", minor: true, cell: (t) => (t.source === "file" ? "the configuration" : <>here, by <Person name={t.updated_by ?? "an operator"} /></>), text: (t) => t.source },
    { title: "Notes", minor: true, cell: (t) => t.notes, text: (t) => t.notes },
  ];
  if (may("admin")) columns.push({
    title: "Actions",
    cell: (t) => (
      <span class="tenant-doing">
        <button type="button" aria-label={`Change ${t.name ?? ""}`} onClick={() => setDoing({ change: t })}>Change</button>
        {t.source === "api" && <button type="button" class="quiet" aria-label={`Remove ${t.name ?? ""}`} onClick={() => setDoing({ remove: t })}>Remove</button>}
      </span>
    ),
  });
  return (
    <>
      <header class="tenants-head">
        <h1>Tiers</h1>
        {may("admin") && <button type="button" class="main" onClick={() => setDoing({ change: { requests: 1000 } })}><Icon name="plus" /> New tier</button>}
      </header>
      <p class="tenant-quiet">A tenant has the quota of the tier that its tokens name, unless an operator has set another one for it.</p>
      <Table
        name="tiers" columns={columns} id={(t) => t.name ?? ""} deps={[turn]} order="name"
        load={(page, signal) => ok(api.GET("/api/v1/tiers", { params: { query: page }, signal }))}
        empty={<Empty title="There are no tiers"><Command text="sluice tier set premium --requests 5000 --per 1h" /></Empty>}
      />
      {doing?.change && <ChangeTier tier={doing.change} onClose={() => setDoing(undefined)} onDone={done} />}
      {doing?.remove && <RemoveTier tier={doing.remove} onClose={() => setDoing(undefined)} onDone={done} />}
    </>
  );
}

function TenantsOf({ tier, href }: { tier: string; href: string }) {
  const load = useLoad((signal) => ok(api.GET("/api/v1/usage", { params: { query: { tier, limit: 1 } }, signal })), [tier]);
  return load.data ? <a href={href}>{exact(load.data.total)}</a> : <>–</>;
}

interface TierProps {
  tier: Tier;
  onClose: () => void;
  onDone: (text: string) => void;
}

function ChangeTier({ tier, onClose, onDone }: TierProps) {
  const [next, setNext] = useState({ requests: tier.requests, per: tier.per ?? "1h" });
  const save = async (values: Record<string, string>) => {
    const name = tier.name ?? values.name ?? "";
    const match = tier.name === undefined || tier.source === "file" ? { "If-None-Match": "*" as const } : { "If-Match": `"${tier.revision ?? 0}"` };
    const { burst, time_zone, window } = tier; // kept, since the form does not have them
    await ok(api.PUT("/api/v1/tiers/{name}", {
      params: { path: { name }, header: match },
      body: {
        requests: 0, ...limitOf(values), ...(values.notes && { notes: values.notes }),
        ...(values.concurrent && { concurrent: whole(values.concurrent) }), ...(burst && { burst }), ...(time_zone && { time_zone }), ...(window && !["day", "week", "month"].includes(values.per ?? "") && { window }),
      },
    }));
    onDone(tier.name ? `${name} has changed on every node` : `${name} was created`);
  };
  return (
    <Dialog title={tier.name ? `Change ${tier.name}` : "New tier"} onClose={onClose}>
      <Form submit={tier.name ? "Apply" : "Create"} onSubmit={save} onCancel={onClose}>
        {!tier.name && <Field label="Name" name="name" required autoFocus placeholder="premium" help="As in the tokens." />}
        <LimitFields pointer="#" limit={tier} required onInput={(l) => setNext({ ...l })} />
        <Field label="Requests at once" name="concurrent" type="whole" pointer="#/concurrent" value={tier.concurrent}
          help="Most that are in flight for one tenant, at each node. Empty: any number." />
        {tier.name && <Concerned tier={tier.name} requests={next.requests} />}
        <Field label="Notes" name="notes" type="area" value={tier.notes} />
      </Form>
    </Dialog>
  );
}

/** How many tenants a change affects, and how many would be refused at once. */
function Concerned({ tier, requests }: { tier: string; requests: number }) {
  const load = useLoad(async (signal) => {
    const [all, most] = await Promise.all([
      ok(api.GET("/api/v1/usage", { params: { query: { tier, limit: 1 } }, signal })),
      ok(api.GET("/api/v1/usage", { params: { query: { tier, sort: "-used", limit: 1000 } }, signal })),
    ]);
    return { total: all.total, used: most.items.map((t) => t.used) };
  }, [tier]);
  return (
    <Loaded of={load} lines={1}>
      {({ total, used }) => {
        const over = used.filter((n) => n >= requests).length;
        return (
          <div class={`tenant-preview ${over > 0 ? "bad" : ""}`} role="status">
            <p>It applies to {exact(total)} {total === 1 ? "tenant" : "tenants"}.{" "}
              {over > 0 && <strong>{exact(over)}{over === 1000 ? " or more" : ""} of them would be refused at once.</strong>}</p>
          </div>
        );
      }}
    </Loaded>
  );
}

function RemoveTier({ tier, onClose, onDone }: TierProps) {
  const name = tier.name ?? "";
  const remove = async ({ reason }: Record<string, string>) => {
    await ok(api.DELETE("/api/v1/tiers/{name}", { params: { path: { name }, query: { ...(reason && { reason }) } } }));
    onDone(`${name} was removed`);
  };
  return (
    <Dialog title={`Remove ${name}`} onClose={onClose}>
      <Form submit="Remove" look="danger" onSubmit={remove} onCancel={onClose}>
        <p>The configuration's tier {name} applies again. If there is none, tenants whose tokens name it get the default tier.</p>
        <Field label="Reason" name="reason" autoFocus help="For the audit log." />
      </Form>
    </Dialog>
  );
}
