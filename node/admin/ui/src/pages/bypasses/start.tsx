import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Dialog, Field, Form, toast } from "../../kit";
import { changed } from "../security/changes";
import { RouteField, Scope } from "../security/scope";
import { TenantField } from "../tenants/field";

const lengths = [["15m", "15 minutes"], ["30m", "30 minutes"], ["1h", "1 hour"], ["4h", "4 hours"], ["24h", "1 day"]] as const;

type Body = Partial<Pick<Schema<"Bypass">, "tenant" | "route" | "until">> & { for?: string; reason: string };

async function start(body: Body): Promise<Schema<"Bypass">> {
  const made = await ok(api.POST("/api/v1/bypasses", { body: { ...body, all: !body.tenant && !body.route } }));
  changed();
  return made;
}

async function stop(id: string): Promise<void> {
  await api.DELETE("/api/v1/bypasses/{id}", { params: { path: { id } } });
  changed();
}

/** Ends a bypass, and offers to undo that. */
export async function endBypass({ id, tenant, route, until, reason }: Schema<"Bypass">): Promise<void> {
  await stop(id);
  toast("Bypass ended", () => start({ tenant, route, until, reason }));
}

/** Starts a bypass of rate limits. With a tenant, it is for that one. */
export function StartBypass({ tenant: fixed, onClose }: { tenant?: string; onClose: () => void }) {
  const [typed, setTyped] = useState("");
  const [chosen, setChosen] = useState("");
  const tenant = fixed ?? (typed.trim() || undefined);
  const route = chosen || undefined;
  const save = async ({ for: length, reason = "" }: Record<string, string>) => {
    const { id } = await start({ tenant, route, for: length, reason });
    toast("Bypass started", () => stop(id));
    onClose();
  };
  const everybody = !tenant && !route;
  return (
    <Dialog title="Bypass rate limits" onClose={onClose}>
      <Form submit={everybody ? "Bypass for everybody" : "Bypass"} look={everybody ? "danger" : "main"} onSubmit={save} onCancel={onClose}>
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
