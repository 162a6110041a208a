import { useState } from "preact/hooks";
import { useHref } from "../../address";
import type { Schema } from "../../api/client";
import { Loaded, Time } from "../../kit";
import { may } from "../../session";
import { useTenantName } from "../tenants/name";
import { causeTitle, EndRaise, enforcedLimits, limitBehind, offerFor, presentWords, RaiseLimit, type Cause } from "../tenants/raise";
import { causeOf, pastWords } from "../tenants/rejections";
import { useSettings, useUsage } from "../tenants/settings";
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

function Raise({ tenant, cause, line }: { tenant: string; cause: Cause; line: Line }) {
  const href = useHref();
  const name = useTenantName(tenant);
  const [raising, setRaising] = useState(false);
  const stored = useSettings(tenant);
  const settings = stored.data;
  const state = useUsage(tenant, settings);
  const mayChange = may("operator") && settings !== undefined;
  return (
    <Loaded of={{ ...state, data: stored.data ?? stored.error ? state.data : undefined }} lines={2}>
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
            <Offer text={<>{limit.by && (line.key_id ? "One API key of " : "One user of ")}<bdi>{name}</bdi> exceeded {causeTitle(cause, limit)}. {pastWords(line)} {now}{limit.by && " Other users have their own counts."}</>}>
              {mayChange && offerFor(cause, limit) && <button type="button" class={raise ? undefined : "main"} onClick={() => setRaising(true)}>Raise limit…</button>}
              {mayChange && raise && <EndRaise id={tenant} tenant={settings} limit={limit} />}
              <a href={href("/tenants", tenant)}>View tenant</a>
            </Offer>
            {raising && settings && <RaiseLimit id={tenant} tenant={settings} usage={usage} causes={[cause]} onClose={() => setRaising(false)} />}
          </>
        );
      }}
    </Loaded>
  );
}
