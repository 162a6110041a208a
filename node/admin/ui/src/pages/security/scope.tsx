import { api, ok } from "../../api/client";
import { Field, Name, useLoad } from "../../kit";
import { TenantName } from "../tenants/name";

/** The requests to which a bypass, a capture or a security rule applies. */
export function Scope({ of: { tenant, route, mode } }: { of: { tenant?: string; route?: string; mode?: string } }) {
  const onRoute = route && <>the route <Name>{route}</Name></>;
  if (!tenant) return <>{onRoute ?? (mode ? "all routes without their own mode" : "all requests")}</>;
  return <>the tenant <TenantName id={tenant} />{onRoute && <> on {onRoute}</>}</>;
}

/** A choice of one route or of all. */
export function RouteField({ onInput }: { onInput?: (route: string) => void }) {
  const routes = useLoad((signal) => ok(api.GET("/api/v1/routes", { signal })), []);
  const names = [...new Set(routes.data?.items.map((r) => r.name))];
  return (
    <Field label="Route" name="route" onInput={onInput} options={[["", "All routes"], ...names.map((n) => [n, n] as const)]}
      help={routes.error && `The routes could not be loaded. ${routes.error.message}`} />
  );
}
