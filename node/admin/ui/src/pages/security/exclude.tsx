import { useState } from "preact/hooks";
import { api, ok } from "../../api/client";
import { Dialog, exact, Field, Form, Loaded, toast, useLoad } from "../../kit";

import { changed } from "./changes";

interface Props {
  rule: number;
  tenant?: string | undefined;
  route?: string | undefined;
  /** The argument in which the rule matched: json.note. */
  argument?: string | undefined;
  onClose: () => void;
}

/**
 * Excludes a firewall rule for a route, tenant or argument. It first shows how often the rule matched there in
 * the last 24 hours.
 */
export function Exclude({ rule, onClose, ...given }: Props) {
  const [tenant, setTenant] = useState(given.tenant ?? "");
  const [route, setRoute] = useState(given.route ?? "");
  const about = useLoad((signal) => ok(api.GET("/api/v1/firewall-rules", { params: { query: { q: String(rule), limit: 1 } }, signal })), [rule]);
  const save = async (v: Record<string, string>) => {
    const name = [rule, tenant, route, v.argument].filter(Boolean).join("-").toLowerCase().replace(/[^a-z0-9]+/g, "-").replace(/^-|-$/g, "").slice(0, 60);
    await api.PUT("/api/v1/security-rules/{name}", {
      params: { path: { name }, header: { "If-None-Match": "*" } },
      body: { rule, reason: v.reason ?? "", ...(tenant && { tenant }), ...(route && { route }), ...(v.argument && { argument: v.argument }) },
    });
    changed();
    toast(`Rule ${rule} excluded`, async () => {
      await api.DELETE("/api/v1/security-rules/{name}", { params: { path: { name } } });
      changed();
    });
    onClose();
  };
  return (
    <Dialog title={`Exclude rule ${rule}`} onClose={onClose}>
      <p>{about.data?.items[0]?.message}</p>
      <Form submit="Exclude" onSubmit={save} onCancel={onClose}>
        <Field label="Route" name="route" value={route} onInput={setRoute} help="Leave blank for all routes." />
        <Field label="Tenant" name="tenant" value={tenant} onInput={setTenant} help="Leave blank for all callers." />
        <Field label="Argument" name="argument" value={given.argument} help="For example, json.note. Leave blank for the whole request." />
        <Trial rule={rule} tenant={tenant.trim()} route={route.trim()} />
        <Field label="Reason" name="reason" required placeholder="Forum posts contain SQL" />
      </Form>
    </Dialog>
  );
}

/** How often the rule matched where it would be excluded. */
function Trial({ rule, tenant, route }: { rule: number; tenant: string; route: string }) {
  const trial = useLoad(
    (signal) => ok(api.GET("/api/v1/requests:count", {
      params: { query: { since: "24h", rule: String(rule), by: "tenant,address", order: "requests", top: 3, ...(tenant && { tenant }), ...(route && { route }) } }, signal,
    })),
    [rule, tenant, route],
  );
  return (
    <section class="hits" aria-label="Matches in the last 24 hours">
      <Loaded of={trial} lines={2}>
        {({ total, by }) => (
          <>
            <p>In the last 24 hours, this rule matched <strong>{exact(total.requests)}</strong> {total.requests === 1 ? "request" : "requests"} in this scope.</p>
            {total.requests > 0 && (
              <p><small>Most came from {(by.tenant?.length ? by.tenant : by.address ?? []).map((i) => `${i.value} (${exact(i.requests)})`).join(", ")}. Exclude the rule only if you trust these callers.</small></p>
            )}
          </>
        )}
      </Loaded>
    </section>
  );
}
