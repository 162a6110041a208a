import { useHref } from "../../address";
import { api, ok } from "../../api/client";
import { exact, useLoad } from "../../kit";

/** The bans that requests of a tenant meet. */
export function useBans(id: string) {
  return useLoad((signal) => ok(api.GET("/api/v1/tenants/{id}/bans", { params: { path: { id } }, signal })), [id], { every: 15_000 });
}

const mostTargets = 5;

/** Says that requests of a tenant meet a ban, or did so lately. */
export function BanNotice({ bans }: { bans: ReturnType<typeof useBans> }) {
  const href = useHref();
  const { targets = [], rejected = 0, incomplete = false } = bans.data ?? {};
  const link = <a href={href("/security", undefined, { tab: "bans" })}>View bans</a>;
  if (targets.length > 0) {
    return (
      <p class="tenant-preview tenant-bans bad">
        Some of this tenant's requests meet a ban:{" "}
        {targets.slice(0, mostTargets).map((target, i) => <>{i > 0 && ", "}<code><bdi>{target}</bdi></code></>)}
        {targets.length > mostTargets && ` and ${exact(targets.length - mostTargets)} more`}. {link}
      </p>
    );
  }
  if (rejected > 0) return <p class="tenant-preview">Bans have rejected {exact(rejected)} of this tenant's requests in the last hour. {link}</p>;
  if (incomplete) return <p class="tenant-preview">A ban may affect this tenant: some of its recent callers could not be checked. {link}</p>;
  return null;
}
