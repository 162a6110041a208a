import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Ask, Empty, follow, Table, Time, toast, useLoad, type Column } from "../../kit";
import { may } from "../../session";
import { labelWords, SilenceForm } from "./silence_form";
import { Person } from "../operators/person";

type Silence = Schema<"Silence">;

export function Silences() {
  const [open, setOpen] = useState(false);
  const rules = useLoad((signal) => ok(api.GET("/api/v1/alerts/rules", { params: { query: { limit: 1000 } }, signal })), [], { every: follow });
  const end = async (s: Silence) => {
    await api.DELETE("/api/v1/silences/{id}", { params: { path: { id: s.id } } });
    toast("Silence ended");
  };
  const scope = (s: Silence) => <>{s.rule ? <code>{s.rule}</code> : "All rules"} {labelWords(s.labels)}</>;
  const columns: Column<Silence>[] = [
    { title: "Rule", cell: scope, text: (s) => `${s.rule ?? ""} ${labelWords(s.labels)}`.trim() },
    { title: "Reason", cell: (s) => s.reason, text: (s) => s.reason },
    { title: "Created by", cell: (s) => <Person name={s.by} />, text: (s) => s.by, minor: true },
    { title: "Ends", cell: (s) => <Time at={s.until} as="ago" />, text: (s) => s.until },
    {
      title: "",
      cell: (s) => may("operator") && (
        <Ask label="End" title="End this silence?" submit="End silence" run={() => end(s)}>
          <p>{scope(s)}: <bdi>{s.reason}</bdi></p>
          <p>Its alerts send notifications again, unless another silence covers them.</p>
        </Ask>
      ),
    },
  ];
  const make = may("operator") && <button type="button" class="main" onClick={() => setOpen(true)}>New silence</button>;
  return (
    <>
      <p>{make}</p>
      <Table name="silences" columns={columns} id={(s) => s.id} deps={[]} every={follow}
        more={[["ID", (s) => s.id], ["Created", (s) => s.since]]}
        load={({ limit, after }, signal) => ok(api.GET("/api/v1/silences", { params: { query: { limit, ...(after && { after }) } }, signal }))}
        empty={<Empty title="No silences"><p>Create a silence to pause notifications, for example during maintenance.</p></Empty>} />
      {open && <SilenceForm rules={rules.data?.items.map((r) => r.name) ?? []} onClose={() => setOpen(false)} />}
    </>
  );
}
