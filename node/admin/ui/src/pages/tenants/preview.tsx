import { api, ApiError, ok, type Schema } from "../../api/client";
import { capital, duration, exact, Failure, percent, Time, useLoad } from "../../kit";
import { limitWords, windowSeconds, windowWords } from "../tiers/limit";
import { limitTitle, presentWords } from "./amounts";
import { isEmpty, type Patch, type Tenant } from "./settings";

type Effect = Schema<"LimitEffect">;

/** The parameters with which a change only reports its effects. */
export const onlyEffects = { dry_run: true, effects: true };

/** The body that a form would send. undefined: a value cannot be read, which saving reports. */
export function draft<Body>(build: () => Body): Body | undefined {
  try {
    return build();
  } catch {
    return undefined;
  }
}

/** The gateway's report of how a change would leave a tenant's limits. */
export function Preview<Body>({ id, body, tryOut }: { id: string; body: Body | undefined; tryOut: (body: Body) => Promise<Tenant> }) {
  const typed = JSON.stringify(body);
  const load = useLoad(async () => {
    try {
      return body && (await tryOut(body)).effects;
    } catch (error) {
      if (error instanceof ApiError && !error.passing) return undefined; // saving reports it at its field
      throw error;
    }
    // eslint-disable-next-line react-hooks/exhaustive-deps -- both are new in each render; typed says when the call changes
  }, [typed]);
  if (load.error) return <Failure error={load.error} retry={load.reload} />;
  const effects = load.data ?? [];
  const quota = effects.find((e) => e.name === "tenant" && !e.unit);
  return (
    <div class={effects.length > 0 ? `tenant-preview ${effects.some((e) => e.rejects) ? "bad" : ""}` : undefined} role="status" aria-busy={load.busy}>
      {effects.map((e) => <EffectWords key={e.name} of={e} />)}
      {quota && <Busiest id={id} per={quota.usual.per} />}
    </div>
  );
}

export function PatchPreview({ id, patch }: { id: string; patch: Patch | undefined }) {
  return (
    <Preview id={id} body={patch && !isEmpty(patch) ? patch : undefined}
      tryOut={(body) => ok(api.PATCH("/api/v1/tenants/{id}", { params: { path: { id }, query: onlyEffects }, body }))} />
  );
}

function EffectWords({ of }: { of: Effect }) {
  const { used, unit, raised_until: until } = of;
  const size = of.present.budget ?? of.present.requests ?? 0;
  const inUnit = (n: number) => `${exact(n, 9)}${unit ? ` ${unit}` : ""}`;
  return (
    <p>
      {capital(limitTitle(of))} will be {presentWords(of)}
      {until && <> while it is raised, until <Time at={until} as="minute" />, and then {limitWords({ ...of.usual, unit })}</>}.
      {used !== undefined && ` Current usage: ${inUnit(used)}${size > 0 ? ` (${percent(used / size)})` : ""}.`}
      {of.rejects && <strong> New requests will be rejected{size > 0 && ` until usage drops below ${inUnit(size)}`}.</strong>}
    </p>
  );
}

/** The window of the last 24 hours with the most requests. Rejected ones count too, since the tenant needed them. */
function Busiest({ id, per }: { id: string; per: string | undefined }) {
  const { data } = useLoad((signal) => ok(api.GET("/api/v1/tenants/{id}/history", { params: { path: { id }, query: { window: "24h", by: "node" } }, signal })), [id]);
  const seconds = windowSeconds(per) ?? Infinity;
  if (!data || seconds < data.step_seconds || seconds > 86_400) return null;
  const counts = new Map<number, number>();
  for (const item of data.items) for (const s of item.steps) {
    const at = Date.parse(s.time) / 1000;
    counts.set(at, (counts.get(at) ?? 0) + s.requests);
  }
  let most = 0;
  for (const first of counts.keys()) {
    let sum = 0;
    for (let at = first; at < first + seconds; at += data.step_seconds) sum += counts.get(at) ?? 0;
    most = Math.max(most, sum);
  }
  if (most === 0) return null;
  const knownMs = Date.now() - Math.min(...counts.keys()) * 1000;
  const when = knownMs < seconds * 1000 ? "the" : `the busiest ${windowWords(per)} of the`;
  return <p>In {when} last {duration(knownMs)}, the tenant sent {exact(most)} {most === 1 ? "request" : "requests"}.</p>;
}
