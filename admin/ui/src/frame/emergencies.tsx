import type { ComponentChildren } from "preact";
import { useHref } from "../address";
import { api, ok } from "../api/client";
import { Icon, Time, useLoad } from "../kit";
import { Person } from "../pages/operators/person";

/** Shows on every page which emergency measures are in force: lifted limits and banned networks. */
export function Emergencies() {
  const href = useHref();
  const bypasses = useLoad((signal) => ok(api.GET("/api/v1/bypasses", { params: { query: { limit: 100 } }, signal })), [], { every: 20_000 });
  const bans = useLoad((signal) => ok(api.GET("/api/v1/bans", { params: { query: { kind: "address", source: "operator", limit: 1000 } }, signal })), [], { every: 20_000 });
  const lines: { key: string; text: ComponentChildren }[] = (bypasses.data?.items ?? []).map((b) => ({
    key: b.id,
    text: <><a href={href("/security", undefined, { tab: "bans" })}>No limit holds</a> for {scope(b.tenant, b.route)} until <Time at={b.until} />: {b.reason} (<Person name={b.by} />)</>,
  }));
  const networks = (bans.data?.items ?? []).filter((b) => /\/(?!32$|128$)/.test(b.target));
  const [only] = networks;
  if (only && networks.length === 1) {
    lines.push({ key: only.target, text: <>The network <a href={href("/security", undefined, { tab: "bans" })}>{only.target}</a> is banned until <Time at={only.until} />: {only.reason}{only.by && <> (<Person name={only.by} />)</>}</> });
  } else if (only) {
    const last = networks.map((b) => b.until).toSorted().at(-1) ?? only.until;
    lines.push({ key: "networks", text: <><a href={href("/security", undefined, { tab: "bans" })}>{networks.length} networks are banned</a>, the last until <Time at={last} /></> });
  }
  if (lines.length === 0) return null;
  return (
    <aside class="emergencies" aria-label="Emergency measures in force">
      {lines.map((l) => <div key={l.key}><Icon name="shield" /> <span>{l.text}</span></div>)}
    </aside>
  );
}

function scope(tenant: string | undefined, route: string | undefined): string {
  return [tenant && `the tenant ${tenant}`, route && `the route ${route}`].filter(Boolean).join(" on ") || "anybody";
}
