import { useState } from "preact/hooks";
import { api, asSeen, effective, ok, onlyNew, type Schema } from "../../api/client";
import { Action, Ask, Badge, Dialog, Empty, Failure, Field, follow, Form, Loaded, Table, toast, useLoad, type Column, type State } from "../../kit";
import { may } from "../../session";
import { Person } from "../operators/person";
import { sentencesOf } from "./sentences";

type Rule = Schema<"ActiveAlertRule">;
type Stored = Schema<"AlertRule">;

/** What a rule's name stands for: in the database, and without it. */
interface Versions {
  name: string;
  stored?: Stored | undefined;
  configured?: Rule | undefined;
}

const severity: Record<Rule["severity"], State> = { page: "bad", ticket: "warn", info: "info" };
const sources: Record<Rule["source"], string> = { default: "built in", file: "configuration file", database: "UI or API" };

/** The alert rules in force, and how to change them. */
export function Rules() {
  const [edited, setEdited] = useState<string>(); // "": a new rule
  const close = () => setEdited(undefined);
  const columns: Column<Rule>[] = [
    { title: "Rule", cell: (r) => <code>{r.name}</code>, text: (r) => r.name },
    { title: "Fires when", cell: (r) => <Fires of={r} />, text: (r) => r.condition },
    {
      title: "Severity", text: (r) => r.severity,
      cell: (r) => (r.cannot_fire ? <Badge state="warn">cannot fire</Badge> : <Badge state={severity[r.severity]}>{r.severity}</Badge>),
    },
    { title: "Source", cell: (r) => sources[r.source], text: (r) => r.source, minor: true },
    { title: "", cell: (r) => may("admin") && <EditButton name={r.name} onEdit={setEdited} /> },
  ];
  return (
    <>
      {may("admin") && <p><button type="button" class="main" onClick={() => setEdited("")}>New rule</button></p>}
      <Table name="alert-rules" columns={columns} more={[["Cannot fire", (r) => r.cannot_fire]]} id={(r) => r.name} deps={[]} every={follow}
        load={({ limit, after }, signal) => ok(api.GET("/api/v1/alerts/rules", { params: { query: { limit, ...(after && { after }) } }, signal }))}
        empty={<Empty title="No rules" />} />
      <Disabled onEdit={setEdited} />
      {edited === "" && <NewRule onEdit={setEdited} onClose={close} />}
      {edited && <EditRule name={edited} onClose={close} />}
    </>
  );
}

function EditButton({ name, onEdit }: { name: string; onEdit: (name: string) => void }) {
  return <button type="button" aria-label={`Edit ${name}`} onClick={() => onEdit(name)}>Edit</button>;
}

function Fires({ of: { kind, condition, cannot_fire: why } }: { of: Rule }) {
  const { fires, more } = sentencesOf(kind, condition);
  return <span title={condition}>{fires}{more && <small class="below">{more}</small>}{why && <strong class="below">{why}</strong>}</span>;
}

async function fetchVersions(signal: AbortSignal): Promise<Versions[]> {
  const [{ items: stored }, { items: configured }] = await Promise.all([
    ok(api.GET("/api/v1/alert-rules", { params: { query: { limit: 1000 } }, signal })),
    ok(api.GET("/api/v1/alerts/rules", { params: { query: { limit: 1000, configured: true } }, signal })),
  ]);
  const names = new Set([...stored, ...configured].map((r) => r.name ?? ""));
  return [...names].map((name) => ({ name, stored: stored.find((r) => r.name === name), configured: configured.find((r) => r.name === name) }));
}

/** The condition of a rule, or the one that it has again when it is enabled. */
function conditionOf({ stored, configured }: Versions): string | undefined {
  return (stored?.condition === "off" ? stored.when_enabled : stored)?.condition ?? configured?.condition;
}

/** Rules that were switched off here. The list of rules in force does not have them. */
function Disabled({ onEdit }: { onEdit: (name: string) => void }) {
  const load = useLoad(fetchVersions, [], { every: follow });
  const off = load.data?.filter((r) => r.stored?.condition === "off") ?? [];
  if (off.length === 0) return null;
  return (
    <section>
      <h2>Disabled rules</h2>
      {load.error && <Failure error={load.error} retry={load.reload} stale />}
      <ul class="alerts-list">{off.map((r) => (
        <li key={r.name} class="alerts-one">
          <p><code>{r.name}</code> by <Person name={r.stored?.updated_by ?? ""} />: {r.stored?.reason}</p>
          <p class="alerts-facts">{conditionOf(r) ?? "Its condition is not known. Edit the rule to enable it."}</p>
          {may("admin") && (
            <div class="alerts-next">
              {conditionOf(r) && <Action run={() => enable(r)}>Enable</Action>}
              <EditButton name={r.name} onEdit={onEdit} />
            </div>
          )}
        </li>
      ))}</ul>
    </section>
  );
}

/** Restores the stored rule that was disabled. Without one, the built-in rule or that of the file applies again. */
async function enable({ name, stored }: Versions): Promise<void> {
  const call = { params: { path: { name }, query: { reason: "Enabled again" } }, headers: asSeen(stored?.revision) };
  let enabled: Stored | undefined;
  if (stored?.when_enabled) enabled = await ok(api.PUT("/api/v1/alert-rules/{name}", { ...call, body: stored.when_enabled }));
  else await api.DELETE("/api/v1/alert-rules/{name}", call);
  toast(`${name} enabled`, () => api.PUT("/api/v1/alert-rules/{name}", {
    params: { path: { name } }, headers: asSeen(enabled?.revision), body: { condition: "off", reason: stored?.reason ?? "" },
  }));
}

function ConditionField({ value }: { value?: string | undefined }) {
  return (
    <Field name="condition" label="Fires when" required value={value}
      help={<>For example <code>error_rate by route &gt; 2% for 2m until &lt; 1% for 5m severity page</code></>} />
  );
}

function NewRule({ onEdit, onClose }: { onEdit: (name: string) => void; onClose: () => void }) {
  const create = async ({ name = "", condition = "", reason = "" }: Record<string, string>) => {
    await api.PUT("/api/v1/alert-rules/{name}", {
      params: { path: { name } }, headers: { ...onlyNew, Prefer: "new, effective" }, body: { condition, reason },
    });
    onClose();
    toast(`${name} saved`);
  };
  return (
    <Dialog title="New rule" onClose={onClose}>
      <Form submit="Save" onCancel={onClose} onSubmit={create} existing={({ name = "" }) => <Existing name={name} onEdit={onEdit} />}>
        <Field name="name" pointer="name" label="Name" required autoFocus help="For example orders_fail." />
        <ConditionField />
        <Field name="reason" label="Reason" required />
      </Form>
    </Dialog>
  );
}

function useVersions(name: string) {
  return useLoad(async (signal): Promise<Versions> => (await fetchVersions(signal)).find((r) => r.name === name) ?? { name }, [name]);
}

function Existing({ name, onEdit }: { name: string; onEdit: (name: string) => void }) {
  return (
    <Loaded of={useVersions(name)} lines={1}>
      {({ stored, configured }) => (
        <>
          <p><code>{(stored ?? configured)?.condition ?? "off"}</code> ({sources[stored ? "database" : configured?.source ?? "file"]})</p>
          <button type="button" onClick={() => onEdit(name)}>Edit that rule</button>
        </>
      )}
    </Loaded>
  );
}

/** Changes a rule as it was when the dialog opened. */
function EditRule({ name, onClose }: { name: string; onClose: () => void }) {
  return (
    <Dialog title={`Edit ${name}`} onClose={onClose}>
      <Loaded of={useVersions(name)} lines={4}>{(rule) => <RuleForm rule={rule} onClose={onClose} />}</Loaded>
    </Dialog>
  );
}

function RuleForm({ rule, onClose }: { rule: Versions; onClose: () => void }) {
  const { name, stored, configured } = rule;
  const wasOff = stored?.condition === "off";
  const [off, setOff] = useState(false);
  const headers = asSeen(stored?.revision);
  const save = async ({ condition = "off", reason = "" }: Record<string, string>) => {
    await api.PUT("/api/v1/alert-rules/{name}", { params: { path: { name } }, headers: { ...headers, ...effective }, body: { condition, reason } });
    onClose();
    toast(`${name} ${condition === "off" ? "disabled" : "saved"}`);
  };
  const remove = async () => {
    await api.DELETE("/api/v1/alert-rules/{name}", { params: { path: { name } }, headers });
    onClose();
    toast(`${name} ${configured ? "reset to its default" : "deleted"}`);
  };
  const [label, title, submit] = configured ? ["Reset to default", `Reset ${name}?`, "Reset"] : ["Delete rule", `Delete ${name}?`, "Delete"];
  const own = wasOff ? stored.when_enabled : stored;
  return (
    <Form submit={wasOff ? "Save and enable" : "Save"} onCancel={onClose} onSubmit={save}>
      {!off && <ConditionField value={conditionOf(rule)} />}
      <Field name="reason" label="Reason" required value={off ? "" : own?.reason} />
      {!wasOff && <label class="alerts-off"><input type="checkbox" onInput={(e) => setOff(e.currentTarget.checked)} /> Disable this rule</label>}
      {stored && (
        <div>
          <Ask look="quiet" label={label} title={title} submit={submit} run={remove}>
            {own && <p>This deletes the condition <code>{own.condition}</code> for good.</p>}
            <p>{configured ? <>The rule will be <code>{configured.condition}</code> ({sources[configured.source]}).</> : "No rule of this name will be in force."}</p>
          </Ask>
        </div>
      )}
    </Form>
  );
}
