import { useState } from "preact/hooks";
import { api, ok, onlyNew, type Schema } from "../../api/client";
import { Dialog, exact, Field, Form, Time } from "../../kit";
import { windowWords } from "../tiers/limit";
import { amount, amountOf, routeOf, titleOf, type Usage } from "./amounts";

interface BookingProps {
  id: string;
  /** The tenant's name. */
  name: string;
  items: readonly Usage[];
  onClose: () => void;
  onDone: () => void;
}

const isUsedUp = (u: Usage) => u.used > 0 && u.used >= u.limit; // a prepaid limit of 0 has nothing to use up

/** The only limit, or the only one that is used up. Any other guess could book on a limit that the tenant never meets. */
function obviousLimit(items: readonly Usage[]): string {
  const limits = items.filter((u) => !u.reserve);
  const [first, second] = limits.length === 1 ? limits : limits.filter(isUsedUp);
  return first && !second ? first.policy : "";
}

function optionOf(u: Usage): [string, string] {
  const size = `${amount(u.limit, u)} per ${windowWords(u.per ?? u.window)}`;
  return [u.policy, `${titleOf(u.policy)}: ${size}${isUsedUp(u) ? " (used up)" : ""}`];
}

/** The amount that was typed into BookingFields. */
function typedAmount(v: Record<string, string>, items: readonly Usage[]): number {
  return amountOf(v.amount ?? "", items.find((u) => u.policy === v.limit));
}

/** The choice of a limit. With amountHelp, a field for an amount in the limit's unit follows. */
function BookingFields({ items, amountHelp, preselected = obviousLimit(items) }: { items: readonly Usage[]; amountHelp?: string; preselected?: string }) {
  const limits = items.filter((u) => !u.reserve);
  const [policy, setPolicy] = useState(preselected);
  const chosen = limits.find((u) => u.policy === policy);
  const others = limits.filter((u) => u !== chosen && isUsedUp(u)).map((u) => titleOf(u.policy)).join(", ");
  return (
    <>
      <Field label="Limit" name="limit" value={policy} onInput={setPolicy} required
        options={[["", "Select a limit"], ...limits.map(optionOf)]}
        help={chosen && `Current usage: ${amount(chosen.used, chosen)}.${others && ` Other limits that are used up: ${others}.`}`} />
      {amountHelp && <Field label={`Amount (${chosen?.unit ?? "requests"})`} name="amount" required help={amountHelp} />}
    </>
  );
}

const reportsStay = "Usage reports and billing exports are not affected.";

/** Refunds all that a tenant has used of a limit. */
export function ResetUsage({ id, name, items, onClose, onDone }: BookingProps) {
  const save = async ({ limit, reason = "" }: Record<string, string>) => {
    await ok(api.POST("/api/v1/tenants/{id}/corrections", { params: { path: { id } }, body: { limit, reset: true, reason } }));
    onDone();
  };
  return (
    <Dialog title={`Reset usage for ${name}`} onClose={onClose}>
      <p>The limit's counter returns to zero. Spent credits and overage are not refunded. {reportsStay}</p>
      <Form submit="Reset" onSubmit={save} onCancel={onClose}>
        <BookingFields items={items} />
        <Field label="Reason" name="reason" required placeholder="Their load test" help="Shown in the audit log." />
      </Form>
    </Dialog>
  );
}

/** Gives a tenant a credit. */
export function AddCredit({ id, name, items, limit, ledger, onClose, onDone }: BookingProps & { limit: string | undefined; ledger: readonly Schema<"LedgerEntry">[] }) {
  const guess = obviousLimit(items);
  const preselected = limit ?? (routeOf(guess) ? "" : guess); // a customer rarely buys credit for one route
  const save = async (v: Record<string, string>) => {
    const body = { limit: v.limit, amount: typedAmount(v, items), for: v.for, reason: v.reason ?? "", ...(v.id && { id: v.id }) };
    await ok(api.POST("/api/v1/tenants/{id}/credits", { params: { path: { id } }, headers: onlyNew, body }));
    onDone();
  };
  const existing = (v: Record<string, string>) => {
    const e = ledger.find((entry) => entry.kind === "grant" && entry.id === v.id);
    return e && <p>{exact(e.amount ?? 0, 9)} {e.unit ?? "requests"}, added <Time at={e.at} />: <bdi>{e.reason}</bdi>. For a further credit, enter another order number.</p>;
  };
  return (
    <Dialog title={`Add credit for ${name}`} onClose={onClose}>
      <Form submit="Add" onSubmit={save} existing={existing} onCancel={onClose}>
        <BookingFields items={items} preselected={preselected} amountHelp="Spent after the limit is reached. Credit does not renew, and is kept if the tier changes." />
        <Field label="Expires" name="for" value="365d" options={[["365d", "in a year"], ["90d", "in 90 days"], ["30d", "in 30 days"], ["7d", "in 7 days"]]} />
        <Field label="Order number" name="id" help="Optional. Prevents adding the same credit twice." />
        <Field label="Reason" name="reason" required placeholder="Bought on 3 November" />
      </Form>
    </Dialog>
  );
}

/** Corrects what a tenant has used. */
export function Correct({ id, name, items, onClose, onDone }: BookingProps) {
  const save = async (v: Record<string, string>) => {
    const sign = v.direction === "refund" ? -1 : 1;
    const body = { limit: v.limit, amount: sign * typedAmount(v, items), reason: v.reason ?? "" };
    await ok(api.POST("/api/v1/tenants/{id}/corrections", { params: { path: { id } }, body }));
    onDone();
  };
  return (
    <Dialog title={`Add a usage correction for ${name}`} onClose={onClose}>
      <Form submit="Add" onSubmit={save} onCancel={onClose}>
        <Field label="Correction" name="direction" value="refund" options={[["refund", "Refund: decrease usage"], ["charge", "Charge: increase usage"]]} />
        <BookingFields items={items} amountHelp={reportsStay} />
        <Field label="Reason" name="reason" required placeholder="Our retries in incident 7" help="Shown in the audit log." />
      </Form>
    </Dialog>
  );
}
