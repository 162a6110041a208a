import { api, ApiError, asSeen, ok, type Schema } from "../../api/client";
import { isChange } from "../../api/submission";
import { follow, useLoad, type Load } from "../../kit";
import { createStore, useStore } from "../../store";

export type Tenant = Schema<"Tenant">;

/** A merge patch of a tenant: undefined leaves a member as it is, and null removes it. */
export type Patch = Record<string, unknown>;

/** The response to this page's last change of a tenant. A form that opens before the next load must build on it. */
const written = createStore<Tenant | undefined>(undefined);

api.use({
  onResponse: async ({ request, response, schemaPath }) => {
    const returnsTenant = /^\/api\/v1\/tenants\/\{id\}(\/(raise|suspend|resume))?$/.test(schemaPath) && request.method !== "DELETE";
    if (returnsTenant && response.ok && isChange(request)) written.set((await response.clone().json()) as Tenant);
  },
});

async function fetchSettings(id: string, signal: AbortSignal): Promise<Tenant> {
  try {
    return await ok(api.GET("/api/v1/tenants/{id}", { params: { path: { id } }, signal }));
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return {};
    throw error;
  }
}

/** Follows the settings of a tenant. They are empty, and have no revision, if nobody has set it up. */
export function useSettings(id: string): Load<Tenant> {
  const last = useStore(written);
  const load = useLoad(async (signal) => ({ after: written.get(), tenant: await fetchSettings(id, signal) }), [id], { every: follow });
  const isBehind = load.data && last?.id === id && load.data.after !== last;
  return { ...load, data: isBehind ? last : load.data?.tenant };
}

/** Follows the use and the limits of a tenant, also those of its keys. They are loaded again when its settings change. */
export function useUsage(id: string, settings: Tenant | undefined): Load<Schema<"TenantUsage">> {
  return useLoad((signal) => ok(api.GET("/api/v1/tenants/{id}/usage", { params: { path: { id }, query: { keys: true } }, signal })),
    // eslint-disable-next-line react-hooks/exhaustive-deps -- the response depends on the settings
    [id, settings?.revision], { every: follow });
}

export function isEmpty(patch: Patch): boolean {
  return Object.values(patch).every((value) => value === undefined);
}

/** Changes a tenant, unless somebody has changed it since it was seen. */
export function patchTenant(id: string, seen: Tenant, body: Patch): Promise<Tenant> {
  return ok(api.PATCH("/api/v1/tenants/{id}", { params: { path: { id } }, headers: asSeen(seen.revision), body }));
}

/** The merge patch that turns one value into another. */
export function difference(from: unknown, to: unknown): unknown {
  if (!isObject(from) || !isObject(to)) return to ?? null;
  return Object.fromEntries(Object.keys({ ...from, ...to }).map((name) => [name, difference(from[name], to[name])]));
}

function isObject(value: unknown): value is Patch {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
