import { api, ok, type Schema } from "../../api/client";
import { Dialog, Field, Form, toast } from "../../kit";

interface Props {
  /** The alert to silence. undefined: the form asks for a rule. */
  about?: Schema<"Alert">;
  rules?: readonly string[];
  onClose: () => void;
  onDone: () => void;
}

// Labels that a silence can have, two at most.
const known = ["route", "tenant", "service", "upstream", "node", "path", "name", "engine"];

/** Creates a silence: asks for its duration and reason. */
export function SilenceForm({ about, rules = [], onClose, onDone }: Props) {
  const labels = Object.fromEntries(Object.entries(about?.labels ?? {}).filter(([name]) => known.includes(name)).slice(0, 2));
  const what = Object.entries(labels).map(([name, value]) => `${name} ${value}`).join(", ");
  const send = async ({ rule = "", for: lasts = "1h", reason = "" }: Record<string, string>) => {
    const made = await ok(api.POST("/api/v1/silences", { body: { rule: about?.rule ?? rule, labels, for: lasts, reason } }));
    onClose();
    onDone();
    toast("Silence created", async () => {
      await api.DELETE("/api/v1/silences/{id}", { params: { path: { id: made.id } } });
      onDone();
    });
  };
  return (
    <Dialog title={about ? `Silence ${about.rule}` : "New silence"} onClose={onClose}>
      {about && <p>This pauses notifications for <code>{about.rule}</code>{what && <> ({what})</>}. The alert stays on this page.</p>}
      <Form submit="Silence" onSubmit={send} onCancel={onClose}>
        {!about && <Field name="rule" label="Rule" options={rules.map((r) => [r, r] as const)} />}
        <Field name="for" label="Duration" value="1h" options={[["15m", "15 minutes"], ["1h", "1 hour"], ["4h", "4 hours"], ["1d", "1 day"], ["7d", "7 days"]]} />
        <Field name="reason" label="Reason" required autoFocus help="Shown to other operators and in the audit log." />
      </Form>
    </Dialog>
  );
}
