import type { ComponentChildren } from "preact";
import { useLocation } from "preact-iso";
import { useState } from "preact/hooks";
import { useHref, useRange } from "../../address";
import { api, ok } from "../../api/client";
import { follow, Loaded, Time, useLoad } from "../../kit";
import { unlessGone } from "../../kit/gone";
import { hasEnded } from "../../kit/new-key";
import { may } from "../../session";
import { RequestLines, type Line } from "../tenants/lately";
import { TenantName } from "../tenants/name";
import { limitWords } from "../tiers/limit";
import { RevokeKey, RotateKey } from "./change";
import { KeyState, type Key } from "./key";
import { Person } from "../operators/person";

export function OneKey({ id }: { id: string }) {
  const [doing, setDoing] = useState<"rotate" | "revoke">();
  const { route } = useLocation();
  const href = useHref();
  const key = useLoad((signal) => ok(api.GET("/api/v1/keys/{id}", { params: { path: { id } }, signal })), [id], { every: follow });
  const close = () => setDoing(undefined);
  return (
    <>
      <Loaded of={unlessGone(key)} lines={8}>
        {(k) => (
          <>
            <header class="tenants-head">
              <h1>{k.name} <small>{k.id}</small></h1>
              {may("admin") && (
                <div class="tenant-doing">
                  {!hasEnded(k) && <button type="button" onClick={() => setDoing("rotate")}>Rotate</button>}
                  <button type="button" onClick={() => setDoing("revoke")}>Revoke</button>
                </div>
              )}
            </header>
            <Facts of={k} />
            <Used id={id} />
          </>
        )}
      </Loaded>
      {key.data && doing === "rotate" && <RotateKey of={key.data} onClose={close} />}
      {key.data && doing === "revoke" && <RevokeKey of={key.data} onClose={close} onDone={() => route(href("/keys"))} />}
    </>
  );
}

function Facts({ of: k }: { of: Key }) {
  const href = useHref();
  const facts: [string, ComponentChildren][] = [
    ["Status", <KeyState key="state" of={k} />],
    ["Reason", k.state_reason],
    ["Tenant", <a key="tenant" href={href("/tenants", k.tenant)}><TenantName id={k.tenant} /></a>],
    ["Last used", k.last_used ? <Time at={k.last_used} as="ago" /> : "never"],
    ["Expires", k.expires ? <Time at={k.expires} /> : "never"],
    ["Permissions", k.permissions?.join(", ") ?? "none"],
    ["Routes", k.routes?.join(", ") ?? "all"],
    ["Allowed IP addresses", k.addresses?.join(", ") ?? "any"],
    ["Limit", k.limit ? limitWords(k.limit) : "only the tenant's limits"],
    ["Raised to", k.raise && <>{limitWords(k.raise.limit)} until <Time at={k.raise.until} />: {k.raise.reason}</>],
    ["Created", <>{k.created_at && <Time at={k.created_at} />} {k.created_by && <>by <Person name={k.created_by} /></>}</>],
    ["Rotated by", k.rotated_by?.at(-1)?.subject],
    ["Keys created", k.made_keys?.map((id) => <span key={id}><a href={href("/keys", id)}>{id}</a> </span>)],
    ["Notes", k.notes],
  ];
  return (
    <table class="tenant-lines facts tenant-part">
      <tbody>{facts.filter(([, value]) => value).map(([name, value]) => <tr key={name}><th scope="row">{name}</th><td>{value}</td></tr>)}</tbody>
    </table>
  );
}

function Used({ id }: { id: string }) {
  const { since, until } = useRange();
  const href = useHref();
  const load = useLoad((signal) => ok(api.GET("/api/v1/logs/{log}", {
    params: { path: { log: "access" }, query: { key: id, since, ...(until && { until }), scope: "cluster", memory: true, limit: 10 } }, signal,
  })), [id, since, until], { every: 15_000 });
  return (
    <section class="tenant-part">
      <header><h2>Recent requests</h2><a href={href("/requests", undefined, { key: id })}>View all</a></header>
      <Loaded of={load} lines={4}>
        {({ items }) => items.length > 0 ? <RequestLines lines={items as unknown as Line[]} /> : <p class="tenant-quiet">No requests in this time range.</p>}
      </Loaded>
    </section>
  );
}
