import { api, ok } from "../../api/client";
import { Dialog, Field, Form, toast } from "../../kit";
import { RouteField } from "../security/scope";
import { TenantField } from "../tenants/field";

const lengths = [["15m", "15 minutes"], ["1h", "1 hour"], ["6h", "6 hours"], ["24h", "1 day"], ["7d", "7 days"]] as const;
const samples = [["1", "All"], ["0.1", "One in 10"], ["0.01", "One in 100"], ["0.001", "One in 1,000"]] as const;

export async function stopCapture(name: string): Promise<void> {
  await api.DELETE("/api/v1/captures/{name}", { params: { path: { name } } });
}

/** Starts a capture of the requests that meet all its conditions. */
export function StartCapture({ onChange, onClose }: { onChange: () => void; onClose: () => void }) {
  const save = async ({ tenant, route, status, sample, for: length = "15m", reason = "" }: Record<string, string>) => {
    const name = `ui-${Date.now().toString(36)}`; // a name that is in use would replace somebody's capture
    const conditions = { ...(tenant && { tenant }), ...(route && { route }), ...(status && { status }) };
    await ok(api.POST("/api/v1/captures", { body: { name, ...conditions, sample: Number(sample), for: length, reason } }));
    onChange();
    toast("Capture started", () => stopCapture(name).then(onChange));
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
