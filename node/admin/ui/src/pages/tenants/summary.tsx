import type { ComponentChildren } from "preact";
import { useRange } from "../../address";
import type { Schema } from "../../api/client";
import { exact, Meter, Time } from "../../kit";
import { windowWords } from "../tiers/limit";
import { amount, fullestQuota } from "./amounts";
import type { Rejections } from "./raise";
import { tierSourceWords } from "./tier";

interface SummaryProps {
  usage: Schema<"TenantUsage"> | undefined;
  /** Its row in the list of tenants. null: it has none. undefined: that is not known yet. */
  listed: Schema<"TenantUse"> | null | undefined;
  rejections: Rejections | undefined;
}

/** A tenant's tier and how it fares, above the tabs of its page. */
export function Summary({ usage, listed, rejections }: SummaryProps) {
  const now = useRange().until ? " now" : ""; // beside figures of a past range
  const quota = fullestQuota(usage?.items ?? []);
  return (
    <dl class="tenant-summary">
      <Fact title={`Tier${now}`} value={usage?.items[0]?.tier}>
        {usage && (usage.missing_tier ? `the default, because the tier ${usage.missing_tier} does not exist` : tierSourceWords(usage.tier_source, usage.token_tier))}
        {usage?.limits?.[0]?.source === "tenant" && ", custom quota"}
      </Fact>
      <Fact title={`Quota used${now}`} value={quota && <>{amount(quota.used, quota)} <small>of {amount(quota.limit, quota)} / {windowWords(quota.per ?? quota.window)}</small></>}>
        {quota && <Meter value={quota.used} of={quota.limit} label="Quota used" />}
        {quota?.reset && quota.used >= quota.limit && <div>frees up <Time at={quota.reset} as="ago" /></div>}
      </Fact>
      <Limited rejections={rejections} lastHour={listed?.refused ?? 0} />
      <Fact title="Last request" value={listed?.last_seen && <Time at={listed.last_seen} as="ago" />}>
        {listed === null && "never seen or configured"}
        {listed && (listed.last_seen ? <Time at={listed.last_seen} /> : "none since the nodes started")}
      </Fact>
    </dl>
  );
}

/** The sum of what "Rate-limited requests" lists. Where the logs do not have all requests, the nodes' count. */
function Limited({ rejections, lastHour }: { rejections: Rejections | undefined; lastHour: number }) {
  const { within, until } = useRange();
  const fromNodes = rejections?.sample && !until;
  const count = fromNodes ? lastHour : rejections?.items.reduce((sum, r) => sum + r.requests, 0);
  return (
    <Fact title="Rate limited" value={count !== undefined && exact(count)}>{fromNodes ? "in the last hour" : `${rejections?.sample ? "or more, " : ""}${within}`}</Fact>
  );
}

function Fact({ title, value, children }: { title: string; value: ComponentChildren; children: ComponentChildren }) {
  return <div><dt>{title}</dt><dd><div class="value">{value || "–"}</div><div class="more">{children}</div></dd></div>;
}
