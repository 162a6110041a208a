import { useEffect, useState } from "preact/hooks";
import { api, ApiError, ok, tagged } from "../../api/client";
import { Action, Badge, Dialog, Empty, Field, Form, Loaded, Table, toast, useLoad, type Column, type State } from "../../kit";
import { may } from "../../session";
import { Person } from "../operators/person";
import { sentencesOf } from "./sentences";

interface Rule {
  name: string;
  kind: string;
  condition: string;
  severity: "info" | "ticket" | "page";
  source: "default" | "file" | "database";
}

const severity: Record<Rule["severity"], State> = { page: "bad", ticket: "warn", info: "info" };
const sources: Record<Rule["source"], string> = { default: "built in", file: "configuration file", database: "UI or API" };

/** The alert rules in force, and how to change them. */
export function Rules() {
  const [turn, setTurn] = useState(0);
  const [edited, setEdited] = useState<string>();
  const again = () => setTurn((n) => n + 1);
  const columns: Column<Rule>[] = [
    { title: "Rule", cell: (r) => <code>{r.name}</code>, text: (r) => r.name },
    { title: "Fires when", cell: (r) => <Fires of={r} />, text: (r) => r.condition },
    { title: "Severity", cell: (r) => <Badge state={severity[r.severity]}>{r.severity}</Badge>, text: (r) => r.severity },
    { title: "Source", cell: (r) => sources[r.source], text: (r) => r.source, minor: true },
    { title: "", cell: (r) => may("admin") && <button type="button" onClick={() => setEdited(r.name)}>Edit</button> },
  ];
  return (
    <>
      {may("admin") && <p><button type="button" class="main" onClick={() => setEdited("")}>New rule</button></p>}
      <Table name="alert-rules" columns={columns} id={(r) => r.name} deps={[turn]}
        load={({ limit, after }, signal) => ok(api.GET("/api/v1/alerts/rules", { params: { query: { limit, ...(after && { after }) } }, signal }))}
        empty={<Empty title="No rules" />} />
      <Off turn={turn} onDone={again} />
      {edited !== undefined && <RuleForm name={edited} onClose={() => setEdited(undefined)} onDone={again} />}
    </>
  );
}

function Fires({ of: { kind, condition } }: { of: Rule }) {
  const { fires, more } = sentencesOf(kind, condition);
  return <span title={condition}>{fires}{more && <small class="below">{more}</small>}</span>;
}

/** Rules that were switched off here. The list of rules in force does not have them. */
function Off({ turn, onDone }: { turn: number; onDone: () => void }) {
  const load = useLoad((signal) => ok(api.GET("/api/v1/alert-rules", { params: { query: { limit: 1000 } }, signal })), []);
  const { reload } = load;
  useEffect(() => {
    if (turn > 0) reload();
  }, [turn, reload]);
  const off = load.data?.items.filter((r) => r.condition === "off") ?? [];
  if (off.length === 0) return null;
  return (
    <section>
      <h2>Disabled rules</h2>
      <ul>{off.map((r) => (
        <li key={r.name}>
          <code>{r.name}</code> by <Person name={r.updated_by ?? ""} />: {r.reason} {may("admin") && <Action look="quiet" run={() => restore(r.name ?? "", onDone)}>Enable</Action>}
        </li>
      ))}</ul>
    </section>
  );
}

async function restore(name: string, onDone: () => void): Promise<void> {
  await api.DELETE("/api/v1/alert-rules/{name}", { params: { path: { name }, query: {} } });
  onDone();
  toast(`${name} reset to its default`);
}

interface FormProps {
  /** "" for a new rule. */
  name: string;
  onClose: () => void;
  onDone: () => void;
}

function RuleForm({ name, onClose, onDone }: FormProps) {
  const load = useLoad(async (signal) => {
    const inForce = await ok(api.GET("/api/v1/alerts/rules", { params: { query: { limit: 1000 } }, signal }));
    const rule = inForce.items.find((r) => r.name === name);
    try {
      const stored = await tagged(api.GET("/api/v1/alert-rules/{name}", { params: { path: { name: name || "-" } }, signal }));
      return { rule, etag: stored.etag, reason: stored.data.reason };
    } catch (error) {
      if (error instanceof ApiError && error.status < 500) return { rule, etag: "", reason: "" };
      throw error;
    }
  }, [name]);
  const put = async (as: string, condition: string, reason: string) => {
    const etag = load.data?.etag;
    await ok(api.PUT("/api/v1/alert-rules/{name}", {
      params: { path: { name: as }, ...(etag && { header: { "If-Match": etag } }) },
      body: { condition, reason },
    }));
    onClose();
    onDone();
    toast(condition === "off" ? `${as} disabled` : `${as} saved`);
  };
  return (
    <Dialog title={name ? `Edit ${name}` : "New rule"} onClose={onClose}>
      <Loaded of={load} lines={4}>
        {({ rule, etag, reason }) => (
          <Form submit="Save" onCancel={onClose} onSubmit={(v) => put(name || (v.name ?? ""), v.off ? "off" : (v.condition ?? ""), v.reason ?? "")}>
            {!name && <Field name="name" label="Name" required autoFocus help="For example orders_fail." />}
            <Field name="condition" label="Fires when" required value={rule?.condition}
              help={<>For example <code>error_rate by route &gt; 2% for 2m until &lt; 1% for 5m severity page</code></>} />
            <Field name="reason" label="Reason" required value={reason} />
            {name && <label class="alerts-off"><input type="checkbox" name="off" value="yes" /> Disable this rule</label>}
            {etag && <p><Action look="quiet" run={async () => {
              await restore(name, onDone);
              onClose();
            }}>Reset to default</Action></p>}
          </Form>
        )}
      </Loaded>
    </Dialog>
  );
}
