import { useState } from "preact/hooks";
import { api, ok, onlyNew, type Schema } from "../../api/client";
import { Action, Ask, Dialog, Field, Form, Loaded, Time, toast, useLoad } from "../../kit";
import { Person } from "../operators/person";
import { RouteField, Scope } from "../security/scope";
import { TenantField } from "../tenants/field";

const lengths = [["15m", "15 minutes"], ["30m", "30 minutes"], ["1h", "1 hour"], ["4h", "4 hours"], ["24h", "1 day"]] as const;

async function stop(id: string): Promise<void> {
  await api.DELETE("/api/v1/bypasses/{id}", { params: { path: { id } } });
}

/** The button that ends a bypass. It asks, because a new one would have another author and beginning. */
export function EndBypass({ bypass, label }: { bypass: Schema<"Bypass">; label: string }) {
  const end = async () => {
    await stop(bypass.id);
    toast("Bypass ended");
  };
  return (
    <Ask label={label} title="End this bypass?" submit="End now" run={end}>
      <p>The bypass for <Scope of={bypass} /> would last until <Time at={bypass.until} as="minute" />. If you end it now, limits may reject requests at once.</p>
    </Ask>
  );
}

/** The bypasses with this tenant and route. */
function InForce({ tenant, route }: { tenant: string | undefined; route: string | undefined }) {
  const load = useLoad((signal) => ok(api.GET("/api/v1/bypasses", { params: { query: { limit: 1000 } }, signal })), []);
  return (
    <Loaded of={load} lines={1}>
      {({ items }) => items.filter((b) => b.tenant === tenant && b.route === route).map((b) => (
        <p key={b.id}><Person name={b.by} /> started it for “<bdi>{b.reason}</bdi>”, until <Time at={b.until} as="minute" />. To extend it, start a second one.</p>
      ))}
    </Loaded>
  );
}

/** Starts a bypass of rate limits. With a tenant, it is for that one. */
export function StartBypass({ tenant: fixed, onClose }: { tenant?: string; onClose: () => void }) {
  const [typed, setTyped] = useState("");
  const [chosen, setChosen] = useState("");
  const [values, setValues] = useState<Record<string, string>>({});
  const tenant = fixed ?? (typed.trim() || undefined);
  const route = chosen || undefined;
  const everybody = !tenant && !route;
  const start = async ({ for: length, reason = "" }: Record<string, string>, headers = {}) => {
    const { id } = await ok(api.POST("/api/v1/bypasses", { headers, body: { tenant, route, all: everybody, for: length, reason } }));
    toast("Bypass started", () => stop(id));
    onClose();
  };
  const existing = () => (
    <>
      <InForce tenant={tenant} route={route} />
      <Action run={() => start(values)}>Start a second bypass</Action>
    </>
  );
  return (
    <Dialog title="Bypass rate limits" onClose={onClose}>
      <Form submit={everybody ? "Bypass for everybody" : "Bypass"} look={everybody ? "danger" : "main"}
        onSubmit={(sent) => start(sent, onlyNew)} onInput={setValues} existing={existing} onCancel={onClose}>
        {!fixed && <TenantField onInput={setTyped} autoFocus help="Leave blank for all callers." />}
        <RouteField onInput={setChosen} />
        <Field label="Duration" name="for" options={lengths} value="30m" help="The bypass then ends by itself." />
        <Field label="Reason" name="reason" required placeholder="Incident 7: their retries are our fault" />
        <p class="hits">
          Rate limits will reject nothing for {typed.trim() ? <>this tenant{route && " on this route"}</> : <Scope of={{ tenant, route }} />}.
          Requests are still counted. Authentication, bans and suspensions still apply.
        </p>
      </Form>
    </Dialog>
  );
}
