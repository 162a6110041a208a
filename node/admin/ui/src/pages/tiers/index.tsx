import { useState } from "preact/hooks";
import { useHref } from "../../address";
import { api, ApiError, asSeen, ok } from "../../api/client";
import { Badge, Command, Dialog, Empty, exact, Field, follow, Form, Icon, Loaded, Table, toast, useLoad, whole, type Column, type PageQuery } from "../../kit";
import { may } from "../../session";
import { LimitHits } from "./hits";
import { BurstFields, burstOf, countIn, LimitFields, windowWords } from "./limit";
import { ChangeTierLimit, limitsOf, mostLimits, OverageField, overageOf, quotaOf, saveTier, tierLimitWords, tierWords, withWindow, type Tier } from "./plan";
import { draftOf, PastHits } from "./preview";
import { Person } from "../operators/person";
import "../tenants/tenants.css";
import "./tiers.css";

/** The tiers and their limits. */
export function Tiers() {
  const [doing, setDoing] = useState<{ change?: Tier; remove?: Tier; limit?: [Tier, number] }>();
  const [hasShadow, setHasShadow] = useState(false);
  const href = useHref();
  const load = async (query: PageQuery, signal: AbortSignal) => {
    const page = await ok(api.GET("/api/v1/tiers", { params: { query }, signal }));
    setHasShadow(page.items.flatMap(limitsOf).some((l) => l.mode === "shadow"));
    return page;
  };
  const close = () => setDoing(undefined);
  const done = (text: string) => {
    close();
    toast(text);
  };
  const columns: Column<Tier>[] = [
    { title: "Tier", sort: "name", cell: (t) => <strong>{t.name}</strong>, text: (t) => t.name },
    { title: "Limits", cell: (t) => <TierLimits tier={t} change={(index) => setDoing({ limit: [t, index] })} />, text: tierWords },
    { title: "Tenants", number: true, cell: (t) => <TenantsOf tier={t.name ?? ""} href={href("/tenants", undefined, { tier: t.name })} /> },
    { title: "Source", minor: true, cell: (t) => (t.source === "file" ? "configuration file" : <>set by <Person name={t.updated_by ?? "an operator"} />{t.replaces_file && <small class="below">in place of the file's</small>}</>), text: (t) => t.source },
    { title: "Notes", minor: true, cell: (t) => t.notes, text: (t) => t.notes },
  ];
  if (may("admin")) columns.push({
    title: "Actions",
    cell: (t) => (
      <span class="tenant-doing">
        <button type="button" aria-label={`Edit ${t.name ?? ""}`} onClick={() => setDoing({ change: t })}>Edit</button>
        {limitsOf(t).length < mostLimits && (
          <button type="button" class="quiet" aria-label={`Add limit to ${t.name ?? ""}`} onClick={() => setDoing({ limit: [t, limitsOf(t).length] })}>Add limit</button>
        )}
        {t.source === "api" && <button type="button" class="quiet" aria-label={`Remove ${t.name ?? ""}`} onClick={() => setDoing({ remove: t })}>Remove</button>}
      </span>
    ),
  });
  return (
    <div class="tiers">
      <header class="tenants-head">
        <h1>Tiers</h1>
        {may("admin") && <button type="button" class="main" onClick={() => setDoing({ change: { requests: 1000 } })}><Icon name="plus" /> New tier</button>}
      </header>
      <p class="tenant-quiet">A tier is a set of limits. Each tenant uses the tier in its token, unless you assign a different one.</p>
      <Table
        name="tiers" columns={columns} id={(t) => t.name ?? ""} deps={[]} every={follow} order="name" load={load}
        more={[["Changed by", (t) => t.updated_by], ["Changed at", (t) => t.updated_at]]}
        empty={<Empty title="No tiers yet"><Command text="sluice tier set premium --requests 5000 --per 1h" /></Empty>}
      />
      <LimitHits mode="shadow" expected={hasShadow} />
      {doing?.change && <ChangeTier key={doing.change.name} tier={doing.change} onClose={close} onDone={done} onEdit={(change) => setDoing({ change })} />}
      {doing?.limit && <ChangeTierLimit tier={doing.limit[0]} index={doing.limit[1]} onClose={close} onDone={done} />}
      {doing?.remove && <RemoveTier tier={doing.remove} onClose={close} onDone={done} />}
    </div>
  );
}

function TierLimits({ tier, change }: { tier: Tier; change: (index: number) => void }) {
  if (!tier.limits) return <>{tierWords(tier)}</>;
  return (
    <>
      {limitsOf(tier).map((limit, index) => {
        const name = limit.name ?? "quota";
        return (
          <div key={name} class="tiers-limit">
            {may("admin") ? <button type="button" aria-label={`Edit ${name} of ${tier.name ?? ""}`} onClick={() => change(index)}>{name}</button> : <small>{name}</small>}
            <span>{tierLimitWords(limit)} {limit.mode === "shadow" && <Badge state="info">Shadow</Badge>}</span>
          </div>
        );
      })}
    </>
  );
}

function TenantsOf({ tier, href }: { tier: string; href: string }) {
  const load = useLoad((signal) => ok(api.GET("/api/v1/usage", { params: { query: { tier, limit: 1 } }, signal })), [tier], { every: 60_000 });
  return load.data ? <a href={href}>{exact(load.data.total)}<span class="tiers-noun"> {load.data.total === 1 ? "tenant" : "tenants"}</span></a> : <>–</>;
}

interface TierProps {
  tier: Tier;
  onClose: () => void;
  onDone: (text: string) => void;
}

function ChangeTier({ tier, onClose, onDone, onEdit }: TierProps & { onEdit: (existing: Tier) => void }) {
  const quota = quotaOf(tier);
  const [first = {}, ...others] = limitsOf(tier);
  const [typed, setTyped] = useState<Record<string, string>>();
  const at = tier.limits || (typed && countIn(typed.overage)) ? "#/limits/0" : "#"; // only a list can have overage
  const changed = (values: Record<string, string>) => ({
    ...withWindow(first, values.per ?? "1h"),
    requests: whole(values.requests ?? ""),
    burst: burstOf(values),
    concurrent: values.concurrent ? whole(values.concurrent) : undefined,
    overage: overageOf(values),
  });
  const draft = typed ? draftOf(() => changed(typed)) : first;
  const sameWindow = windowWords(draft?.per) === windowWords(first.per); // the use of another window says nothing
  const save = async (values: Record<string, string>) => {
    if (!typed) { // a copy in the database would no longer follow the file
      onClose();
      return;
    }
    const name = tier.name ?? values.name ?? "";
    await saveTier(name, tier, [changed(values), ...others], values.notes);
    onDone(tier.name ? `${name} updated` : `${name} created`);
  };
  return (
    <Dialog title={tier.name ? `Edit ${tier.name}` : "New tier"} onClose={onClose}>
      <Form submit={tier.name ? "Save" : "Create"} onSubmit={save} onInput={setTyped} onCancel={onClose}
        existing={tier.name ? undefined : ({ name = "" }) => <ExistingTier name={name} onEdit={onEdit} />}>
        {!tier.name && <Field label="Name" name="name" pointer="name" required autoFocus placeholder="premium" help="Must match the tier name in your tokens." />}
        <LimitFields pointer={at} limit={quota} required help={tier.name ? undefined : "For pay as you go, create the tier and then add a limit of 0."} />
        <BurstFields pointer={`${at}/burst`} burst={quota.burst} />
        <Field label="Concurrent requests" name="concurrent" type="whole" pointer={`${at}/concurrent`} value={quota.concurrent}
          help="Maximum requests in flight per tenant on each node. Leave blank for no limit." />
        {tier.name && <Concerned tier={tier.name} requests={sameWindow ? draft?.requests : undefined} />}
        {tier.name && draft && <PastHits tier={tier.name} limits={[draft, ...others]} index={0} />}
        <OverageField pointer={at} limit={first} />
        <Field label="Notes" name="notes" type="area" value={tier.notes} />
      </Form>
    </Dialog>
  );
}

function ExistingTier({ name, onEdit }: { name: string; onEdit: (tier: Tier) => void }) {
  const load = useLoad((signal) => ok(api.GET("/api/v1/tiers/{name}", { params: { path: { name } }, signal })), [name]);
  return (
    <Loaded of={load} lines={1}>
      {(tier) => <><p>{name} has {tierWords(tier)}.</p><button type="button" onClick={() => onEdit(tier)}>Edit this tier</button></>}
    </Loaded>
  );
}

/** How many tenants a change affects, and how many of them have used the new quota already. */
function Concerned({ tier, requests = Infinity }: { tier: string; requests: number | undefined }) {
  const load = useLoad(async (signal) => {
    const [all, most] = await Promise.all([
      ok(api.GET("/api/v1/usage", { params: { query: { tier, limit: 1 } }, signal })),
      ok(api.GET("/api/v1/usage", { params: { query: { tier, sort: "-used", limit: 1000 } }, signal })),
    ]);
    return { total: all.total, least: most.next ? most.items.at(-1)?.used : undefined, used: most.items.filter((t) => !t.overridden).map((t) => t.used) };
  }, [tier]);
  return (
    <Loaded of={load} lines={1}>
      {({ total, least = -1, used }) => {
        const over = used.filter((n) => n >= requests).length;
        return (
          <div class={`tenant-preview ${over > 0 ? "bad" : ""}`} role="status">
            <p>This change affects {exact(total)} active {total === 1 ? "tenant" : "tenants"}.{" "}
              {over > 0 && <strong>The new quota is already used up by {exact(over)}{least >= requests ? " or more" : ""} of them.</strong>}</p>
          </div>
        );
      }}
    </Loaded>
  );
}

function RemoveTier({ tier, onClose, onDone }: TierProps) {
  const name = tier.name ?? "";
  const href = useHref();
  const headers = asSeen(tier.revision);
  const removal = useLoad((signal) => ok(api.DELETE("/api/v1/tiers/{name}", { params: { path: { name }, query: { dry_run: true, effects: true } }, signal })), [name]);
  const remove = async ({ reason }: Record<string, string>) => {
    await ok(api.DELETE("/api/v1/tiers/{name}", { params: { path: { name }, query: { ...(reason && { reason }) } }, headers }));
    onDone(`${name} removed`);
  };
  return (
    <Dialog title={`Remove ${name}`} onClose={onClose}>
      {removal.error instanceof ApiError && removal.error.status === 409 ? (
        <p role="alert">It cannot be removed. {removal.error.message} <a href={href("/tenants", undefined, { tier: name })}>View its tenants</a></p>
      ) : (
        <Loaded of={removal} lines={3}>
          {(result) => (
            <Form submit="Remove" look="danger" onSubmit={remove} onCancel={onClose}>
              <p>{result.file_tier
                ? `The configuration file's ${name} applies again: ${tierWords(result.file_tier)}.`
                : `No tenant is assigned to ${name}. Tenants whose tokens name it get the default tier.`}</p>
              <Field label="Reason" name="reason" autoFocus help="Shown in the audit log." />
            </Form>
          )}
        </Loaded>
      )}
    </Dialog>
  );
}
