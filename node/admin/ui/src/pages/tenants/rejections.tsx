import { between, namedRanges, useHref, type Range } from "../../address";
import { api, ok } from "../../api/client";
import { exact, Failure, Time, useLoad } from "../../kit";
import { may } from "../../session";
import type { Line } from "../requests/line";
import { limitWords } from "../tiers/limit";
import { causeTitle, limitBehind, offerFor, useRejections, type Applied, type Cause, type Rejections } from "./raise";

/** The limit that has rejected a request, and its part. The access log's error names the burst. */
export function causeOf(line: Line, byBurst = line.error?.includes("burst")): Cause {
  const name = (line.limit ?? "").replace(/-(concurrent|credits|overage)$/, "");
  const part = line.origin === "too-many-at-once" ? "concurrent" : byBurst ? "burst" : "quota";
  return { part, id: name === "key" ? `key:${line.limit_key ?? line.key_id ?? ""}` : name, requests: 1 };
}

/** A sentence with what the access log knows of a limit at the time of a rejection, or "". It may have changed since. */
export function pastWords({ limit = "", limit_size: size, tier }: Line): string {
  const what = /-(credits|overage)$/.exec(limit)?.[1]?.replace("credits", "credit") ?? "limit";
  const facts = [size && `the ${what} was ${exact(size, 9)}`, tier && `the tier was ${tier}`].filter(Boolean);
  return facts.length > 0 ? `At that time, ${facts.join(" and ")}.` : "";
}

function partWords({ part }: Cause, { present, unit }: Applied): string {
  if (part === "burst") return present.burst ? `a burst rate of ${present.burst.rate}` : "without a burst rate";
  if (part === "concurrent") return `${present.concurrent ? exact(present.concurrent) : "any number of"} concurrent requests`;
  return limitWords({ requests: present.requests, budget: present.budget, per: present.per, unit });
}

interface CausesProps {
  tenant: string;
  range: Range;
  rejections: Rejections;
  applied: readonly Applied[];
  onRaise?: (of: Cause) => void;
}

/** For how many causes the logs are searched for the last request. */
const detailed = 3;

/** Says which limits have rejected requests with 429, each with a button to raise it if that helps. */
export function RejectionCauses({ tenant, range, rejections, applied, onRaise }: CausesProps) {
  const href = useHref();
  if (rejections.items.length === 0) return null;
  const { since, until, within } = range;
  const requests = href("/requests", undefined, { tenant, status: "429", ...(until && { since, until }) });
  return (
    <section class={until ? "tenant-rejections past" : "tenant-rejections"} aria-label={`Rate-limited requests ${within}`}>
      <header><h2>Rate-limited requests <small>{within}</small></h2><a href={requests}>View requests</a></header>
      <ul>
        {rejections.items.map((r, i) => {
          const of = limitBehind(r, applied);
          const other = { service: `the service behind ${r.id.replace("route:", "route ")} (not by sluice)`, ban: "a ban (see Security)" }[r.part];
          return (
            <li key={r.part + r.id}>
              <div>
                {rejections.sample && "At least "}<strong>{exact(r.requests)}</strong> rejected by{" "}
                {other ?? <strong>{causeTitle(r, of)}</strong>}.{" "}
                {!other && i < detailed && <Last key={`${tenant} ${within}`} tenant={tenant} range={range} cause={r} />}
                {of && <small class="below">The limit is now {of.raise && (r.part !== "burst" || of.present.burst) && "raised to "}{partWords(r, of)}.</small>}
              </div>
              {of && onRaise && !until && offerFor(r, of) && may("operator") && (
                <button type="button" class="link" aria-label={`Raise ${causeTitle(r, of)}`} onClick={() => onRaise(r)}>Raise</button>
              )}
            </li>
          );
        })}
      </ul>
    </section>
  );
}

/** The last request that a limit has rejected in the range. */
function Last({ tenant, range: { since, until }, cause }: { tenant: string; range: Range; cause: Cause }) {
  const href = useHref();
  const logged = cause.id.startsWith("key:") ? "key" : cause.id + (cause.part === "concurrent" ? "-concurrent" : "");
  const grep = `"limit":${JSON.stringify(logged)}`.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&");
  const load = useLoad((signal) => ok(api.GET("/api/v1/logs/{log}", {
    params: { path: { log: "access" }, query: { tenant, status: "429", grep, since, until, scope: "cluster", memory: true, limit: 20 } }, signal,
  })), [tenant, grep, since, until], { every: until ? 0 : 60_000 });
  const line = (load.data?.items as Line[] | undefined)?.find((l) => {
    const { part, id } = causeOf(l);
    return l.origin !== "upstream" && part === cause.part && (logged !== "key" || id === cause.id);
  });
  if (!line) return load.error ? <Failure error={load.error} retry={load.reload} /> : null;
  return <>Last rejection: <a href={href("/requests", line.request_id, { at: line.time })}><Time at={line.time} /></a>. {pastWords(line)}</>;
}

/** Customers often ask about a 429 on the next day, so these need no choice of a time range. */
export function YesterdaysRejections({ tenant, applied }: Pick<CausesProps, "tenant" | "applied">) {
  const { since = "", until } = namedRanges().yesterday ?? {};
  const range = between(since, until);
  const { data, error, reload } = useRejections(tenant, range);
  if (error) return <Failure error={error} retry={reload} />;
  if (data?.cut && data.items.length === 0) return <p class="rest">Not all of yesterday's logs could be searched for rate-limited requests.</p>;
  return data ? <RejectionCauses tenant={tenant} range={range} rejections={data} applied={applied} /> : null;
}
