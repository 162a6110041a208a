import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Action, Empty, Table, Time, toast, useLoad, type Column } from "../../kit";
import { may } from "../../session";
import { SilenceForm } from "./silence_form";
import { Person } from "../operators/person";

type Silence = Schema<"Silence">;

export function Silences() {
  const [turn, setTurn] = useState(0);
  const [open, setOpen] = useState(false);
  const rules = useLoad((signal) => ok(api.GET("/api/v1/alerts/rules", { params: { query: { limit: 1000 } }, signal })), []);
  const again = () => setTurn((n) => n + 1);
  const end = async (s: Silence) => {
    await api.DELETE("/api/v1/silences/{id}", { params: { path: { id: s.id } } });
    again();
    toast("Silence ended");
  };
  const labels = (s: Silence) => Object.entries(s.labels ?? {}).map(([name, value]) => `${name} ${value}`).join(", ");
  const columns: Column<Silence>[] = [
    { title: "Rule", cell: (s) => <>{s.rule ? <code>{s.rule}</code> : "All rules"} {labels(s)}</>, text: (s) => `${s.rule ?? ""} ${labels(s)}`.trim() },
    { title: "Reason", cell: (s) => s.reason, text: (s) => s.reason },
    { title: "Created by", cell: (s) => <Person name={s.by} />, text: (s) => s.by, minor: true },
    { title: "Ends", cell: (s) => <Time at={s.until} as="ago" />, text: (s) => s.until },
    { title: "", cell: (s) => may("operator") && <Action run={() => end(s)}>End</Action> },
  ];
  const make = may("operator") && <button type="button" class="main" onClick={() => setOpen(true)}>New silence</button>;
  return (
    <>
      <p>{make}</p>
      <Table name="silences" columns={columns} id={(s) => s.id} deps={[turn]} every={10_000}
        load={({ limit, after }, signal) => ok(api.GET("/api/v1/silences", { params: { query: { limit, ...(after && { after }) } }, signal }))}
        empty={<Empty title="No silences"><p>Create a silence to pause notifications, for example during maintenance.</p></Empty>} />
      {open && <SilenceForm rules={rules.data?.items.map((r) => r.name) ?? []} onClose={() => setOpen(false)} onDone={again} />}
    </>
  );
}
