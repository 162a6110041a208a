import { api, asSeen, ok, onlyNew, type Schema } from "../../api/client";
import { Dialog, Field, Form, toast, useOpened } from "../../kit";
import { RouteField } from "../security/scope";
import { TenantField } from "../tenants/field";
import { statusIn } from "../requests/conditions";

const lengths = [["15m", "15 minutes"], ["1h", "1 hour"], ["6h", "6 hours"], ["24h", "1 day"], ["7d", "7 days"]] as const;
const samples = [["1", "All"], ["0.1", "One in 10"], ["0.01", "One in 100"], ["0.001", "One in 1,000"]] as const;

export async function stopCapture({ name, revision }: Schema<"Capture">): Promise<void> {
  await api.DELETE("/api/v1/captures/{name}", { params: { path: { name } }, headers: asSeen(revision) });
}

/** Starts a capture of the requests that meet all its conditions. */
export function StartCapture({ onClose }: { onClose: () => void }) {
  const name = useOpened(`ui-${crypto.getRandomValues(new Uint32Array(1))[0]?.toString(36) ?? ""}`); // the same for a second submit
  const save = async ({ tenant, route, status, sample, for: length = "15m", reason = "" }: Record<string, string>) => {
    const conditions = { ...(tenant && { tenant }), ...(route && { route }), ...(status && { status: statusIn(status) }) };
    const made = await ok(api.POST("/api/v1/captures", { headers: onlyNew, body: { name, ...conditions, sample: Number(sample), for: length, reason } }));
    toast("Capture started", () => stopCapture(made));
    onClose();
  };
  return (
    <Dialog title="Capture payloads" onClose={onClose}>
      <p>All nodes will log the redacted headers and bodies of matching requests. Operators and admins can read them.</p>
      <Form submit="Capture" onSubmit={save} onCancel={onClose}>
        <div class="pair">
          <TenantField autoFocus help="Leave blank for all." />
          <RouteField />
        </div>
        <Field label="Status" name="status" help="For example 503, 5xx or >=400. Leave blank for all." />
        <div class="pair">
          <Field label="Sample" name="sample" options={samples} />
          <Field label="Duration" name="for" options={lengths} help="It then ends by itself." />
        </div>
        <Field label="Reason" name="reason" required placeholder="Ticket 4711" />
      </Form>
    </Dialog>
  );
}
