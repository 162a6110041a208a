import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { api, asSeen, ok, type Schema } from "../../api/client";
import { Action, Dialog, Field, Form, Loaded, toast, useLoad, useOpened, whole } from "../../kit";
import { budgetOf, LimitFields, limitOf, windowWords } from "../tiers/limit";
import { tierWords } from "../tiers/plan";
import { amount, amountOf, titleOf, type Usage } from "./amounts";
import { TenantNameAndId, useTenantName } from "./name";
import { draft, PatchPreview } from "./preview";
import { isEmpty, patchTenant, type Patch, type Tenant } from "./settings";

type Values = Record<string, string>;
type Edited = (...names: string[]) => boolean;

interface ChangeProps {
  id: string;
  /** The settings when the dialog opens. It changes only those. */
  tenant: Tenant;
  onClose: () => void;
}

/** A form that changes the settings that its user has edited, and first shows the effect on the tenant's limits. */
function SettingsForm({ id, tenant, patchOf, done, onClose, children }: ChangeProps & {
  patchOf: (values: Values, edited: Edited) => Patch;
  /** The toast. */
  done: string;
  children: ComponentChildren;
}) {
  const [typed, setTyped] = useState<Patch>();
  const save = async (values: Values, edited: Edited) => {
    const patch = patchOf(values, edited);
    if (!isEmpty(patch)) {
      await patchTenant(id, tenant, patch);
      toast(done);
    }
    onClose();
  };
  const preview = (values: Values, edited: Edited) => {
    const { tier, limit, limits, routes } = draft(() => patchOf(values, edited)) ?? {};
    setTyped({ tier, limit, limits, routes });
  };
  return (
    <Form submit="Save" onSubmit={save} onInput={preview} onCancel={onClose}>
      {children}
      <PatchPreview id={id} patch={typed} />
    </Form>
  );
}

/** The patch of a limit from the values of LimitFields. A blank size removes the limit. */
function ownLimit(values: Values, edited: Edited): unknown {
  const limit = budgetOf(values) ?? limitOf(values);
  if (edited("requests", "budget") || (limit && edited("per"))) return limit ?? null;
  if (edited("per") && !edited("tier")) throw new Error("Enter a number for this window.");
  return undefined;
}

/** Sets a tenant's tier and its own quota. */
export function ChangeLimits(props: ChangeProps & { usage: Schema<"TenantUsage"> | undefined }) {
  const { id, tenant, usage, onClose } = useOpened(props);
  const tiers = useLoad((signal) => ok(api.GET("/api/v1/tiers", { params: { query: { limit: 1000 } }, signal })), []);
  const name = useTenantName(id);
  const patchOf = (values: Values, edited: Edited) => ({ tier: edited("tier") ? values.tier || null : undefined, limit: ownLimit(values, edited) });
  return (
    <Dialog title={`Change limits for ${name}`} onClose={onClose}>
      <Loaded of={tiers} lines={3}>
        {({ items }) => {
          const options = items.map((t): [string, string] => [t.name ?? "", `${t.name ?? ""}: ${tierWords(t)}`]);
          if (usage?.missing_tier) options.push([usage.missing_tier, `${usage.missing_tier} (does not exist)`]);
          return (
            <SettingsForm id={id} tenant={tenant} patchOf={patchOf} done={`Limits updated for ${name}`} onClose={onClose}>
              <Field label="Tier" name="tier" value={tenant.tier}
                options={[["", usage?.token_tier ? `From the token (${usage.token_tier})` : "From the token, or the default"], ...options]} />
              <LimitFields pointer="#/limit" limit={tenant.limit ?? { per: usage?.limits?.[0]?.usual.per }} help="Overrides the tier's quota. Leave blank to use the tier's." />
            </SettingsForm>
          );
        }}
      </Loaded>
    </Dialog>
  );
}

/** Sets a tenant's name, billing details and notes. */
export function EditDetails(props: ChangeProps) {
  const { id, tenant, onClose } = useOpened(props);
  const patchOf = (values: Values, edited: Edited) => Object.fromEntries(Object.entries(values).filter(([field]) => edited(field))
    .map(([field, text]) => [field, field === "billing_day" && text ? whole(text) : text || null]));
  const name = useTenantName(id);
  return (
    <Dialog title={`Edit ${name}`} onClose={onClose}>
      <SettingsForm id={id} tenant={tenant} patchOf={patchOf} done="Details updated" onClose={onClose}>
        <Field label="Name" name="name" value={tenant.name} autoFocus help="Defaults to org_name in the tenant's tokens." />
        <Field label="Billing ID" name="billing_id" value={tenant.billing_id} help="The customer's ID in your billing system. Defaults to the tenant ID." />
        <Field label="Billing day" name="billing_day" type="whole" value={tenant.billing_day} help="The day of the month (1 to 31) when the billing period starts. Defaults to 1. Changing it resets monthly counts." />
        <Field label="Notes" name="notes" type="area" value={tenant.notes} help="Visible only to operators." />
      </SettingsForm>
    </Dialog>
  );
}

/** Suspends a tenant in any state. Resuming would also end a suspension that the page has not seen, so it is no undo. */
export function Suspend({ id, onClose }: Omit<ChangeProps, "tenant">) {
  const name = useTenantName(id);
  const suspend = async ({ reason = "" }: Values) => {
    await ok(api.POST("/api/v1/tenants/{id}/suspend", { params: { path: { id } }, body: { reason } }));
    toast(`${name} suspended`);
    onClose();
  };
  return (
    <Dialog title={`Suspend ${name}`} onClose={onClose}>
      <Form submit="Suspend" look="danger" onSubmit={suspend} onCancel={onClose}>
        <p>All requests from <TenantNameAndId id={id} /> will be rejected with 403 until you resume the tenant.</p>
        <Field label="Reason" name="reason" required autoFocus help="The tenant sees this reason in error responses." placeholder="Unpaid since November" />
      </Form>
    </Dialog>
  );
}

/** Ends the suspension that the page shows. */
export function Resume({ id, tenant, label }: Omit<ChangeProps, "onClose"> & { label: string }) {
  const name = useTenantName(id);
  const resume = async () => {
    const params = { path: { id } };
    const { revision } = await ok(api.POST("/api/v1/tenants/{id}/resume", { params, headers: asSeen(tenant.revision) }));
    toast(`${name} resumed`, () => api.POST("/api/v1/tenants/{id}/suspend", { params, headers: asSeen(revision), body: { reason: tenant.suspended ?? "" } }));
  };
  return <Action look="main" run={resume}>{label}</Action>;
}

/** Sets or removes a tenant's own limit on a route. Without a route, it adds one where the tenant has none. */
export function RouteLimit(props: ChangeProps & { route: string; usage: readonly Usage[] }) {
  const { id, tenant, route, usage, onClose } = useOpened(props);
  const routes = useLoad((signal) => ok(api.GET("/api/v1/routes", { signal })), []);
  const [chosen, setChosen] = useState(route);
  const all = routes.data?.items ?? [];
  const free = [...new Set(all.map((r) => r.name))].filter((r) => !tenant.routes?.[r]);
  const name = chosen || (free[0] ?? "");
  const usual = all.find((r) => r.name === name && r.limit)?.limit;
  const unit = usual?.unit ?? usage.find((u) => u.policy === `route:${name}`)?.unit;
  const limit = tenant.routes?.[name];
  const patchOf = (values: Values, edited: Edited) => {
    const own = ownLimit(values, edited);
    return own === undefined ? {} : { routes: { [values.route ?? route]: own } };
  };
  const tenantName = useTenantName(id);
  return (
    <Dialog title={route ? `Limit for ${tenantName} on ${route}` : `Add a route limit for ${tenantName}`} onClose={onClose}>
      <Loaded of={routes} lines={3}>
        {() => !name ? <p>The tenant has a limit of its own on every route. Edit one under Limits.</p> : (
          <SettingsForm id={id} tenant={tenant} patchOf={patchOf} done="Route limit updated" onClose={onClose}>
            {!route && <Field label="Route" name="route" pointer="#/routes" value={name} onInput={setChosen} options={free.map((r) => [r, r] as const)} />}
            <LimitFields key={name} pointer={`#/routes/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`} limit={limit ?? { per: usual?.per }} required={!limit}
              unit={unit} budget={unit !== undefined} help={limit ? "Leave blank to use the route's limit." : "Overrides the route's limit for this tenant."} />
          </SettingsForm>
        )}
      </Loaded>
    </Dialog>
  );
}

/** Sets a tenant's own numbers for a limit of its tier. */
export function OwnAmounts(props: ChangeProps & {
  limit: Usage;
  /** A quota may show a unit, but it is set in requests. */
  isBudget: boolean | undefined;
}) {
  const { id, tenant, limit, isBudget, onClose } = useOpened(props);
  const name = useTenantName(id);
  const own = tenant.limits?.[limit.policy];
  const member = isBudget ? "budget" : "requests";
  const patchOf = (values: Values, edited: Edited) => {
    if (!edited("size", "overage")) return {};
    const read = (field: string) => (!edited(field) ? undefined : values[field] ? amountOf(values[field], limit) : null);
    return { limits: { [limit.policy]: values.size || values.overage ? { [member]: read("size"), overage: read("overage") } : null } };
  };
  const at = `#/limits/${limit.policy}`;
  const unit = limit.unit ?? "requests";
  return (
    <Dialog title={`Limit for ${name} on ${titleOf(limit.policy)}`} onClose={onClose}>
      <SettingsForm id={id} tenant={tenant} patchOf={patchOf} done={`Limit updated for ${name}`} onClose={onClose}>
        <Field label={`Limit (${unit} per ${windowWords(limit.per ?? limit.window)})`} name="size" pointer={`${at}/${member}`} value={own?.[member]} autoFocus
          help={`Currently ${amount(limit.limit, limit)}. Leave blank to use the tier's limit. Usage is not reset.`} />
        <Field label={`Overage (${unit})`} name="overage" pointer={`${at}/overage`} value={own?.overage} help="Enter 0 for no overage. Leave blank to use the tier's." />
      </SettingsForm>
    </Dialog>
  );
}
