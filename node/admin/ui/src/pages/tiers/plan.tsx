import { useState } from "preact/hooks";
import { api, asSeen, ok, onlyNew, type Schema } from "../../api/client";
import { Ask, Dialog, exact, Field, Form, whole } from "../../kit";
import { amountIn, BurstFields, burstOf, countIn, isCalendar, LimitFields, limitWords } from "./limit";
import { draftOf, PastHits } from "./preview";

export type Tier = Schema<"Tier">;
export type TierLimit = Schema<"TierLimit">;

/** The most limits that a tier can have. */
export const mostLimits = 6;

/** The limits of a tier, also those in shadow mode and for each user. The first is its quota. */
export function limitsOf(tier: Tier): TierLimit[] {
  const { requests, per, time_zone, window, burst, concurrent } = tier;
  const bought = tier.limits ?? [{ requests, per, time_zone, window, burst, concurrent }];
  return [...bought, ...tier.side_limits ?? []];
}

/** The quota of a tier. */
export function quotaOf(tier: Tier): Schema<"Limit"> {
  const { requests = 0, per, time_zone, window, burst, concurrent } = limitsOf(tier)[0] ?? {};
  return { requests, per, time_zone, window, burst, concurrent };
}

/** One of a tier's limits as text: 20 USD per calendar month, on chat and embed, up to 30 USD overage. */
export function tierLimitWords(limit: TierLimit): string {
  const words = [limitWords(limit)];
  if (limit.by === "subject") words.push("for each user");
  if (limit.routes) words.push(`on ${new Intl.ListFormat("en").format(limit.routes)}`);
  if (limit.overage) words.push(`up to ${exact(limit.overage, 9)}${limit.unit ? ` ${limit.unit}` : ""} overage`);
  return words.join(", ");
}

/** All limits of a tier as text. */
export function tierWords(tier: Tier): string {
  return limitsOf(tier).map((l) => tierLimitWords(l) + (l.mode === "shadow" ? " (shadow)" : "")).join("; ");
}

/** A limit with another window, without the settings that only the former one can have. */
export function withWindow(limit: TierLimit, per: string): TierLimit {
  if (per === limit.per) return limit;
  const slidesAsBefore = !isCalendar(per) && !isCalendar(limit.per);
  return { ...limit, per, time_zone: isCalendar(per) ? limit.time_zone : undefined, window: slidesAsBefore ? limit.window : undefined };
}

/** The field for the overage of a limit, which counts requests unless it has a unit. overageOf reads its value. */
export function OverageField({ pointer, limit, unit }: { pointer: string; limit: TierLimit | undefined; unit?: string }) {
  return (
    <Field key={unit ? "amount" : "count"} label="Overage" name="overage" type={unit ? "text" : "whole"} zero pointer={`${pointer}/overage`}
      value={unit || !limit?.unit ? limit?.overage : undefined} help="Extra usage beyond the limit, reported separately. Leave blank for none." />
  );
}

export function overageOf({ overage, unit }: Record<string, string>): number | undefined {
  if (!overage) return undefined;
  return (unit ? amountIn(overage) : countIn(overage)) || undefined;
}

/** Creates a tier, or replaces the one that was seen. One that needs no list of limits, and had none, gets none. */
export async function saveTier(name: string, tier: Tier, limits: TierLimit[], notes: string | undefined): Promise<void> {
  const needsList = limits.length > 1 || limits.some((l) => l.name ?? l.overage);
  const body = tier.limits || needsList ? { limits } : limits[0];
  const seen = tier.revision ?? tier.etag;
  const headers = seen ? asSeen(seen) : onlyNew;
  await ok(api.PUT("/api/v1/tiers/{name}", { params: { path: { name } }, headers, body: { ...body, ...(notes && { notes }) } }));
}

interface ChangeLimitProps {
  tier: Tier;
  /** The place of the limit in the list. The one after the last is a new limit. */
  index: number;
  onClose: () => void;
  onDone: (text: string) => void;
}

/** Adds, changes or removes one of a tier's limits. */
export function ChangeTierLimit({ tier, index, onClose, onDone }: ChangeLimitProps) {
  const limits = limitsOf(tier);
  const was = limits[index];
  const [unit, setUnit] = useState(was?.unit ?? "");
  const [typed, setTyped] = useState<Record<string, string>>();
  const [chosenPer, setChosenPer] = useState<string>();
  const name = tier.name ?? "";
  const at = `#/limits/${index}`;
  const replace = async (next: TierLimit[]) => {
    await saveTier(name, tier, limits.toSpliced(index, 1, ...next), tier.notes);
    onDone(`${name} updated`);
  };
  const changed = (values: Record<string, string>): TierLimit => {
    const routes = (values.routes ?? "").split("\n").map((route) => route.trim()).filter(Boolean);
    return {
      ...withWindow(was ?? {}, values.per ?? "month"),
      name: values.name || was?.name,
      by: values.by === "subject" ? "subject" : was?.by && "tenant",
      mode: values.mode === "shadow" ? "shadow" : was?.mode && "enforce",
      burst: burstOf(values),
      concurrent: values.concurrent ? whole(values.concurrent) : undefined,
      unit: unit || undefined,
      requests: unit ? undefined : countIn(values.requests),
      budget: unit ? amountIn(values.budget ?? "") : undefined,
      routes: routes.length > 0 ? routes : undefined,
      overage: overageOf(values),
    };
  };
  // A field that this kind of limit lacks stays while it has a value, so that saving drops nothing unseen.
  const now = typed ?? was ?? {};
  const perUser = now.by === "subject";
  const shadow = now.mode === "shadow";
  const billable = !perUser && !shadow;
  const mayBeZero = index > 0 && billable;
  const per = chosenPer ?? (was ?? (billable ? { per: "month" } : quotaOf(tier))).per ?? "1h";
  const draft = typed ? draftOf(() => changed({ ...typed, per })) : was;
  return (
    <Dialog title={was ? `Edit ${was.name ?? "quota"} of ${name}` : `Add a limit to ${name}`} onClose={onClose}>
      <Form submit="Save" onSubmit={(values) => (typed ? replace([changed(values)]) : onClose())} onInput={setTyped} onCancel={onClose}>
        {!was && <Field label="Name" name="name" pointer={`${at}/name`} required autoFocus placeholder="monthly" help="Shown in headers, logs and usage reports." />}
        {index > 0 && <KindFields pointer={at} limit={was} shadow={shadow} />}
        {index > 0 && (!perUser || now.unit) && (
          <Field label="Unit" name="unit" pointer={`${at}/unit`} value={was?.unit} onInput={(text) => setUnit(text.trim())}
            help="The unit of the routes' cost, such as USD or tokens. Leave blank to count requests." />
        )}
        <LimitFields pointer={at} limit={{ ...was, per }} unit={unit || undefined} budget={unit !== ""} required zero={mayBeZero}
          help={mayBeZero ? "For pay as you go, enter 0: only credits and overage can then be used." : undefined}
          onInput={(l) => setChosenPer(l.per === per ? chosenPer : l.per)} />
        {index > 0 && (!perUser || now.routes) && <Field label="Routes" name="routes" type="area" pointer={`${at}/routes`} value={was?.routes?.join("\n")} help="One route name per line. The routes share this limit. Leave blank for all routes." />}
        {(billable || now.overage) && <OverageField pointer={at} limit={was} unit={unit} />}
        {was?.burst && <BurstFields pointer={`${at}/burst`} burst={was.burst} />}
        {was?.concurrent && <Field label="Concurrent requests" name="concurrent" type="whole" pointer={`${at}/concurrent`} value={was.concurrent} help="Leave blank for no limit." />}
        {draft && <PastHits tier={name} limits={limits.toSpliced(index, 1, draft)} index={index} />}
      </Form>
      {was && index > 0 && (
        <Ask label="Remove this limit" look="quiet" title={`Remove ${was.name ?? ""} from ${name}?`} submit="Remove" run={() => replace([])}>
          <p>The tier loses its limit of {tierLimitWords(was)}.</p>
        </Ask>
      )}
    </Dialog>
  );
}

/** The fields by and mode of a limit that is not the tier's first. */
function KindFields({ pointer, limit, shadow }: { pointer: string; limit: TierLimit | undefined; shadow: boolean }) {
  return (
    <>
      <Field label="Counts" name="by" pointer={`${pointer}/by`} value={limit?.by ?? "tenant"}
        options={[["tenant", "The whole tenant"], ["subject", "Each user and API key"]]} />
      <Field label="Mode" name="mode" pointer={`${pointer}/mode`} value={limit?.mode ?? "enforce"} options={[["enforce", "Enforce"], ["shadow", "Shadow"]]}
        help={shadow ? "Customers notice nothing. This page lists whom the limit would have rejected." : "Requests above the limit get 429. To try it first, choose Shadow."} />
    </>
  );
}
