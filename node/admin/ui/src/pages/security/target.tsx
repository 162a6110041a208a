import { Name } from "../../kit";
import { useTenantName } from "../tenants/name";

/** The id of the tenant in the target of a ban or an exception, if it has one. */
export function tenantOf(target: string): string | undefined {
  return /(?:^| and )tenant=(\S+)/.exec(target)?.[1];
}

/** The target of a ban or an exception, followed by the name of its tenant. */
export function Target({ of }: { of: string }) {
  const id = tenantOf(of) ?? "";
  const name = useTenantName(id);
  return <><code><bdi>{of}</bdi></code>{name !== id && <> <Name title={name}>{`(${name})`}</Name></>}</>;
}
