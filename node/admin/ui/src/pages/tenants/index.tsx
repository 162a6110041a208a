import type { PageProps } from "../../address";
import { TenantList } from "./list";
import { OneTenant } from "./tenant";
import "./tenants.css";

/** All tenants, or one. */
export function Tenants({ id }: PageProps) {
  return id ? <OneTenant key={id} id={id} /> : <TenantList />;
}
