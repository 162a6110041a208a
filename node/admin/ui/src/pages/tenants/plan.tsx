import { useState } from "preact/hooks";
import { useHref } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Ask, Badge, exact, Few, follow, Loaded, Meter, Time, toast, useLoad, type Load } from "../../kit";
import { may } from "../../session";
import { StartBypass } from "../bypasses/start";
import { Person } from "../operators/person";
import { windowWords } from "../tiers/limit";
import { amount, routeOf, titleOf, type Usage } from "./amounts";
import { AddCredit, Correct, ResetUsage } from "./bookings";
import { OwnAmounts, RouteLimit } from "./change";
import { useTenantName } from "./name";
import type { Applied } from "./raise";
import type { Tenant } from "./settings";

/** Limits with one item for the credits that pay for the same requests. Used-up ones are left out, unless all are. */
function withBalances(items: readonly Usage[]): Usage[] {
  const list: Usage[] = [];
  for (const u of items) {
    const at = list.findIndex((had) => had.credit && had.policy === u.policy && String(had.routes) === String(u.routes));
    const had = list[at];
    if (!had) list.push(u);
    else if (had.remaining === 0) list[at] = u;
    else if (u.remaining > 0) list[at] = { ...had, limit: had.limit + u.limit, used: had.used + u.used, remaining: had.remaining + u.remaining };
  }
  return list;
}

/** How many entries of a ledger are shown at first. */
const newestEntries = 5;

type Doing = "credit" | "reset" | "correct" | "bypass" | { route: string } | { limit: Usage } | undefined;

interface PlanProps {
  id: string;
  tenant: Tenant | undefined;
  usage: Load<Schema<"TenantUsage">>;
  /** The limit that needs credit, if adding it is the main action of the page. */
  creditFor: string | undefined;
}

/** A tenant's limits with their credits, overage and corrections. */
export function Plan({ id, tenant, usage, creditFor }: PlanProps) {
  const [doing, setDoing] = useState<Doing>();
  const account = useLoad((signal) => ok(api.GET("/api/v1/tenants/{id}/ledger", { params: { path: { id }, query: { limit: 1000 } }, signal })), [id], { every: follow });
  const items = usage.data?.items ?? [];
  const close = () => setDoing(undefined);
  const done = (text: string) => {
    close();
    toast(text);
  };
  const change = (u: Usage) => setDoing(routeOf(u.policy) ? { route: routeOf(u.policy) } : { limit: u });
  const name = useTenantName(id);
  const dialog = { id, name, onClose: close };
  return (
    <section class="tenant-part">
      <header>
        <h2>Limits</h2>
        {may("operator") && creditFor && <button type="button" class="main" onClick={() => setDoing("credit")}>Add credit</button>}
      </header>
      <Loaded of={usage} lines={2}>{(u) => <Limits items={withBalances(u.items)} applied={u.limits ?? []} tenant={tenant} change={change} />}</Loaded>
      {may("operator") && (
        <p class="tenant-rare">
          {!creditFor && <button type="button" class="link" disabled={!usage.data} onClick={() => setDoing("credit")}>Add credit</button>}
          <button type="button" class="link" disabled={!usage.data} onClick={() => setDoing("reset")}>Reset usage</button>
          <button type="button" class="link" disabled={!tenant} onClick={() => setDoing({ route: "" })}>Add route limit</button>
          <button type="button" class="link" disabled={!usage.data} onClick={() => setDoing("correct")}>Add correction</button>
          <button type="button" class="link" onClick={() => setDoing("bypass")}>Bypass limits</button>
        </p>
      )}
      {account.data && <Ledger id={id} {...account.data} />}
      {tenant?.notes && <p class="tenant-quiet">{tenant.notes}</p>}
      {doing === "credit" && <AddCredit {...dialog} limit={creditFor} ledger={account.data?.items ?? []} items={items} onDone={() => done(`Credit added for ${name}`)} />}
      {doing === "reset" && <ResetUsage {...dialog} items={items} onDone={() => done(`Usage reset for ${name}`)} />}
      {doing === "bypass" && <StartBypass tenant={id} onClose={close} />}
      {doing === "correct" && <Correct {...dialog} items={items} onDone={() => done(`Usage corrected for ${name}`)} />}
      {tenant && typeof doing === "object" && ("route" in doing
        ? <RouteLimit id={id} tenant={tenant} route={doing.route} usage={items} onClose={close} />
        : <OwnAmounts id={id} tenant={tenant} limit={doing.limit} isBudget={usage.data?.limits?.find((a) => a.name === doing.limit.policy)?.budget} onClose={close} />)}
    </section>
  );
}

function Limits({ items, applied, tenant, change }: { items: readonly Usage[]; applied: readonly Applied[]; tenant: Tenant | undefined; change: (limit: Usage) => void }) {
  const changeable = (u: Usage) => {
    const hasOverage = items.some((other) => other.of === u.policy && other.reserve === "overage");
    const onlyQuota = u.policy === "tenant" && !tenant?.limits?.[u.policy] && !hasOverage; // the form for tier and quota changes it
    return may("operator") && tenant !== undefined && !u.reserve && !onlyQuota;
  };
  return (
    <div class="tenant-scroll">
      <table class="tenant-lines tenant-limits">
        <thead><tr><th scope="col">Applies to</th><th scope="col" class="number">Used</th><th scope="col" class="number">Limit</th><th scope="col">% used</th><th scope="col" class="minor">By node</th><td /></tr></thead>
        <tbody>
          {items.map((u) => (
            <tr key={`${u.policy} ${u.credit ?? ""}`}>
              {u.reserve ? <td class="tenant-reserve">then {u.reserve}{u.routes && <small class="below">on {u.routes.join(", ")}</small>}</td> : <td><LimitName limit={u} applied={applied.find((a) => a.name === u.policy)} /></td>}
              <td class="number">{amount(u.used, u)}
                {u.corrected !== undefined && <small class="below">corrected by {amount(u.corrected, u)}</small>}
              </td>
              <td class="number">{amount(u.limit, u)} <small>{u.credit ? "one-time" : `/ ${windowWords(u.per ?? u.window)}`}</small>
                {u.billing_day && !u.reserve && <small class="below">resets on day {u.billing_day}</small>}
                {u.concurrent && <small class="below">{exact(u.under_way ?? 0)} of {exact(u.concurrent)} concurrent</small>}
              </td>
              <td><Meter value={u.used} of={u.limit} label={`Used on ${titleOf(u.policy)}`} /></td>
              <td class="minor">
                {u.nodes.length > 0 ? u.nodes.map((n) => `${n.node}: ${amount(n.used, u)}`).join(", ") : <small>only this node</small>}
                {u.silent && <Badge state="warn">{u.silent.join(", ")} did not respond</Badge>}
              </td>
              <td class="tenant-action">
                {changeable(u) && <button type="button" class="quiet" aria-label={`Edit ${titleOf(u.policy)}`} onClick={() => change(u)}>Edit</button>}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function LimitName({ limit: u, applied }: { limit: Usage; applied: Applied | undefined }) {
  const href = useHref();
  const route = routeOf(u.policy);
  return (
    <>
      {route ? <a href={href("/routes", route)}>{route}</a> : titleOf(u.policy)}
      {u.routes && <small class="below">on {u.routes.join(", ")}</small>}
      {applied?.source === "tenant" && <small class="below">custom limit</small>}
    </>
  );
}

/** The balance of a tenant, and the newest entries of its ledger with their reasons. */
function Ledger({ id, balances, items, next }: {
  id: string;
  balances: Schema<"Balance">[];
  items: Schema<"LedgerEntry">[];
  next?: string;
}) {
  const href = useHref();
  if (items.length === 0) return null;
  const remove = async (credit: string) => {
    await ok(api.DELETE("/api/v1/tenants/{id}/credits/{credit}", { params: { path: { id, credit } } }));
    toast(`Credit ${credit} removed`);
  };
  const line = (e: Schema<"LedgerEntry">) => (
    <tr key={e.n}>
      <td>{e.kind === "correction" ? e.kind : `${e.kind} ${e.id}`}<small class="below">{titleOf(e.limit)}</small></td>
      <td class="number">{e.amount === undefined ? "unknown" : `${exact(e.amount, 9)} ${e.unit ?? ""}`}</td>
      <td>{e.reason}<small class="below">{e.by && <><Person name={e.by} />, </>}<Time at={e.at} /></small></td>
      <td class="minor">{e.until && <Time at={e.until} />}</td>
      <td class="tenant-action">
        {e.open && may("operator") && (
          <Ask label="Remove" look="quiet" title={`Remove the credit ${e.id}?`} submit="Remove credit" run={() => remove(e.id)}>
            <p>The tenant loses what is left of {exact(e.amount ?? 0, 9)} {e.unit ?? "requests"} (“<bdi>{e.reason}</bdi>”). This cannot be undone.</p>
          </Ask>
        )}
      </td>
    </tr>
  );
  return (
    <div class="tenant-scroll tenant-bookings">
      {balances.map((b, i) => (
        <p key={i}>
          Balance: <strong>{exact(b.amount, 9)} {b.unit ?? "requests"}</strong>{b.routes && ` for ${b.routes.join(", ")}`}
          {!b.limit && " (not used by any limit of this tier)"}
          {b.expires && <small> · {exact(b.expiring ?? 0, 9)} expire <Time at={b.expires} as="ago" /></small>}
        </p>
      ))}
      <Few of={items} first={newestEntries} beyond={next && "The audit log has earlier entries."}>
        {(shown) => (
          <table class="tenant-lines">
            <thead>
              <tr>
                <th scope="col">Ledger</th><th scope="col" class="number">Amount</th><th scope="col">Reason</th><th scope="col" class="minor">Expires</th>
                <th scope="col" class="number"><a href={href("/audit", undefined, { kind: "account", id })}>Audit log</a></th>
              </tr>
            </thead>
            <tbody>{shown.map(line)}</tbody>
          </table>
        )}
      </Few>
    </div>
  );
}
