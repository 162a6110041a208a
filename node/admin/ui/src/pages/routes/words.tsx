import type { ComponentChildren } from "preact";
import type { Schema } from "../../api/client";
import { Badge, exact } from "../../kit";
import { useModes } from "../security/stored";
import { TenantName } from "../tenants/name";

type Route = Schema<"Route">;

/** The conditions that a request must meet: methods, host, path and headers. */
export function Request({ of: r }: { of: Route }) {
  const headers = Object.entries(r.headers ?? {}).map(([name, value]) => (value === "*" ? name : `${name}: ${value}`));
  return (
    <>
      {r.methods && <strong>{r.methods.join(", ")} </strong>}{r.host}{r.path}
      {headers.length > 0 && <small class="below">with {headers.join(", ")}</small>}
    </>
  );
}

/** The response that the gateway sends in place of a service. */
export function responseWords(a: Schema<"OwnAnswer">): string {
  if (a.kind === "redirect") return `redirect ${a.status} to ${a.to ?? ""}`;
  if (a.kind === "self_service") return "self-service";
  return a.kind === "respond" ? `fixed response ${a.status}` : `maintenance, ${a.status}`;
}

/** Returns a function that names the firewall's mode on a route. The API's routes have only the configured one. */
export function useModeWords(): (route: Route) => string {
  const modes = new Map(useModes().data?.routes.map((r) => [`${r.configured} ${r.name}`, r]));
  return (route) => {
    const inForce = modes.get(`${route.firewall} ${route.name}`); // routes may share a name
    return inForce?.rule ? `${inForce.mode}, by the rule ${inForce.rule}` : route.firewall;
  };
}

const callers: Record<Route["auth"], string> = { required: "authenticated", optional: "anyone", none: "anyone" };

/** The quota that applies to each request of a route. */
export const quotas: Record<Route["auth"], string> = {
  required: "the tenant's quota", optional: "the tenant's quota or the anonymous quota", none: "the anonymous quota",
};

export function Callers({ of: r }: { of: Route }) {
  const deciders = [r.authorizer, r.rule && "a rule"].filter(Boolean).join(" and ");
  const open = r.auth !== "required" && deciders !== "";
  const only = [...(r.tenants ?? []).map((id) => <TenantName key={id} id={id} />), ...(r.tiers ?? []).map((t) => `tier ${t}`)];
  return (
    <>
      {only.length > 0 ? <Badge state="info">{only.length > 3 ? `${exact(only.length)} tenants and tiers` : commaList(only)}</Badge> : open ? `allowed by ${deciders}` : callers[r.auth]}
      {deciders && (only.length > 0 || !open) && <small class="below">allowed by {deciders}</small>}
      {r.require && <small class="below">requires {r.require.join(", ")}</small>}
    </>
  );
}

/** Joins items that may be more than text. */
export function commaList(items: readonly ComponentChildren[]) {
  return <span>{items.map((item, i) => <>{i > 0 && ", "}{item}</>)}</span>;
}
