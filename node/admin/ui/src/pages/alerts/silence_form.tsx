import { api, ok, type Schema } from "../../api/client";
import { Dialog, Field, Form, toast } from "../../kit";

interface Props {
  /** The alert to silence. undefined: the form asks for a rule. */
  about?: Schema<"Alert">;
  rules?: readonly string[];
  onClose: () => void;
}

/** The labels of a silence or an alert, in words. */
export function labelWords(labels: Record<string, string> = {}): string {
  return Object.entries(labels).map(([name, value]) => `${name} ${value}`).join(", ");
}

/** Creates a silence: asks for its duration and reason. */
export function SilenceForm({ about, rules = [], onClose }: Props) {
  const labels = about?.labels ?? {}; // all of them, or it would silence other alerts too
  const what = labelWords(labels);
  const send = async ({ rule = "", for: lasts = "1h", reason = "" }: Record<string, string>) => {
    const made = await ok(api.POST("/api/v1/silences", { body: { rule: about?.rule ?? rule, labels, for: lasts, reason } }));
    onClose();
    toast("Silence created", () => api.DELETE("/api/v1/silences/{id}", { params: { path: { id: made.id } } }));
  };
  return (
    <Dialog title={about ? `Silence ${about.rule}` : "New silence"} onClose={onClose}>
      {about && <p>This pauses notifications for <code>{about.rule}</code>{what && <> ({what})</>}. The alert stays on this page.</p>}
      <Form submit="Silence" onSubmit={send} onCancel={onClose}>
        {!about && <Field name="rule" label="Rule" required options={rules.map((r) => [r, r] as const)} help="All alerts of this rule are silenced." />}
        <Field name="for" label="Duration" value="1h" options={[["15m", "15 minutes"], ["1h", "1 hour"], ["4h", "4 hours"], ["1d", "1 day"], ["7d", "7 days"]]} />
        <Field name="reason" label="Reason" required autoFocus help="Shown to other operators and in the audit log." />
      </Form>
    </Dialog>
  );
}
