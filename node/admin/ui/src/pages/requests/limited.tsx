import { useState } from "preact/hooks";
import { useHref } from "../../address";
import type { Schema } from "../../api/client";
import { Action, Loaded, Time, toast, useLoad } from "../../kit";
import { may } from "../../session";
import { useTenantName } from "../tenants/name";
import { endRaise, enforcedLimits, fetchUsage, limitBehind, offerFor, presentWords, RaiseLimit, titleOf, type Cause, type Raised } from "../tenants/raise";
import { causeOf, pastWords } from "../tenants/rejections";
import type { Line } from "./line";
import { Offer } from "./offer";

/** The next step for a request that a rate limit has rejected. */
export function Limited({ x, line }: { x: Schema<"Explanation">; line: Line }) {
  const cause = causeOf(line, x.limits?.some((l) => l.refused && l.by_burst));
  return line.tenant ? <Raise tenant={line.tenant} cause={cause} line={line} /> : <InConfiguration cause={cause} line={line} />;
}

/** A limit that cannot be raised for one tenant. */
function InConfiguration({ cause, line: { route } }: { cause: Cause; line: Line }) {
  const href = useHref();
  if (cause.id === "anonymous") {
    return <Offer text={<>This caller has no tenant, so the anonymous quota applies. To raise it, change <code>limits.anonymous</code> in the configuration.</>} />;
  }
  return (
    <Offer text={<>This request exceeded the limit <code>{cause.id}</code>. To raise it, change the configuration.</>}>
      {route && <a href={href("/routes", route)}>View route</a>}
    </Offer>
  );
}

const parts: Record<string, string> = { burst: "the burst rate of ", concurrent: "the concurrency of " };

function Raise({ tenant, cause, line }: { tenant: string; cause: Cause; line: Line }) {
  const href = useHref();
  const name = useTenantName(tenant);
  const [raising, setRaising] = useState(false);
  const state = useLoad((signal) => fetchUsage(tenant, signal), [tenant]);
  const end = (raised: Raised) => endRaise(tenant, raised).then(state.reload);
  return (
    <Loaded of={state} lines={2}>
      {(usage) => {
        const limit = limitBehind(cause, enforcedLimits(usage));
        if (!limit && usage.side_limits?.some((l) => l.name === cause.id)) {
          return <Offer text={<>This request exceeded the limit <code>{cause.id}</code>, which is no longer enforced for <bdi>{name}</bdi>.</>} />;
        }
        if (!limit) return <InConfiguration cause={cause} line={line} />;
        const { raise } = limit;
        const now = raise ? <>The limit is now raised to {presentWords(limit)} until <Time at={raise.until} as="minute" />.</> : `The limit is now ${presentWords(limit)}.`;
        return (
          <>
            <Offer text={<>{limit.by && (line.key_id ? "One API key of " : "One user of ")}<bdi>{name}</bdi> exceeded {parts[cause.part]}{titleOf(limit)}. {pastWords(line)} {now}{limit.by && " Other users have their own counts."}</>}>
              {may("operator") && offerFor(cause, limit) && <button type="button" class={raise ? undefined : "main"} onClick={() => setRaising(true)}>Raise limit…</button>}
              {may("operator") && raise && <Action run={() => end({ kind: raise.kind, name: limit.name })}>End raise</Action>}
              <a href={href("/tenants", tenant)}>View tenant</a>
            </Offer>
            {raising && (
              <RaiseLimit tenant={tenant} usage={usage} causes={[cause]} onClose={() => setRaising(false)}
                onDone={(raised) => {
                  setRaising(false);
                  toast(`Limit raised for ${name}`, () => end(raised));
                  state.reload();
                }} />
            )}
          </>
        );
      }}
    </Loaded>
  );
}
