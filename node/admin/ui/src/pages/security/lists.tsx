import { useState } from "preact/hooks";
import { useQuery } from "../../address";
import { api, ok, tagged, type Schema } from "../../api/client";
import { Action, Badge, Dialog, Empty, exact, Field, Filters, Find, Form, Icon, Table, Time, toast } from "../../kit";
import { may } from "../../session";
import { Person } from "../operators/person";

type List = Schema<"AddressList">;

/** Lists of networks that are denied or allowed permanently. */
export function Lists() {
  const [{ q }] = useQuery();
  const [turn, setTurn] = useState(0);
  const [editing, setEditing] = useState<List | "new">();
  const done = () => {
    setEditing(undefined);
    setTurn((n) => n + 1);
  };
  return (
    <>
      <p>Address lists allow or deny networks permanently. To stop an attack, use a ban, which expires automatically.</p>
      {may("admin") && <div class="actions"><button type="button" class="main" onClick={() => setEditing("new")}><Icon name="plus" /> New address list</button></div>}
      <Filters><Find name="q" label="Name, network or reason" /></Filters>
      <Table<List> name="address lists" deps={[q, turn]} id={(l) => l.name ?? ""}
        load={(page, signal) => ok(api.GET("/api/v1/address-lists", { params: { query: { ...page, ...(q && { q }) } }, signal }))}
        empty={<Empty title="No address lists"><p>Create a list to always allow or deny a set of networks.</p></Empty>}
        columns={[
          { title: "Name", cell: (l) => may("admin") ? <button type="button" class="link" onClick={() => setEditing(l)}>{l.name}</button> : l.name, text: (l) => l.name, sort: "id" },
          { title: "Action", cell: (l) => <Badge state={l.action === "deny" ? "bad" : "good"}>{l.action === "deny" ? "Deny" : "Allow"}</Badge>, text: (l) => l.action },
          { title: "Networks", cell: (l) => <span title={someNetworks(l.networks)}>{exact(l.networks.length)}</span>, text: (l) => l.networks.join(" "), number: true },
          { title: "Route", cell: (l) => l.route ?? "all", text: (l) => l.route, minor: true },
          { title: "Reason", cell: (l) => l.reason, text: (l) => l.reason },
          { title: "Updated", cell: (l) => l.updated_at && <><Time at={l.updated_at} as="ago" /> <small><Person name={l.updated_by ?? ""} /></small></>, text: (l) => l.updated_at, sort: "updated", minor: true },
        ]} />
      {editing && <Edit list={editing === "new" ? undefined : editing} onDone={done} onClose={() => setEditing(undefined)} />}
    </>
  );
}

function Edit({ list, onDone, onClose }: { list: List | undefined; onDone: () => void; onClose: () => void }) {
  const save = async (v: Record<string, string>) => {
    const name = list?.name ?? v.name ?? "";
    const networks = (v.networks ?? "").split(/[\s,;]+/).filter(Boolean);
    await api.PUT("/api/v1/address-lists/{name}", {
      params: { path: { name }, header: list ? { "If-Match": `"${list.revision ?? 0}"` } : { "If-None-Match": "*" } },
      body: { action: v.action as List["action"], networks, reason: v.reason ?? "", ...(v.route && { route: v.route }) },
    });
    toast(`${name} saved`);
    onDone();
  };
  const remove = async () => {
    const name = list?.name ?? "";
    const { etag } = await tagged(api.GET("/api/v1/address-lists/{name}", { params: { path: { name } } }));
    await api.DELETE("/api/v1/address-lists/{name}", { params: { path: { name }, header: { "If-Match": etag } } });
    toast(`${name} deleted`);
    onDone();
  };
  return (
    <Dialog title={list?.name ?? "New address list"} onClose={onClose}>
      <Form submit="Save" onSubmit={save} onCancel={onClose}>
        {!list && <Field label="Name" name="name" required autoFocus />}
        <Field label="Action" name="action" options={[["deny", "Deny these networks"], ["allow", "Allow these networks"]]} value={list?.action ?? "deny"} />
        <Field label="Networks" name="networks" type="area" value={list?.networks.join("\n")} required help="IP addresses and networks, separated by commas or line breaks." />
        <Field label="Route" name="route" value={list?.route} help="A route name. Leave blank for all routes." />
        <Field label="Reason" name="reason" value={list?.reason} required />
      </Form>
      {list && <div class="remove"><Action look="quiet" run={remove}>Delete list</Action></div>}
    </Dialog>
  );
}

function someNetworks(all: readonly string[]): string {
  const lines = all.slice(0, 20);
  if (all.length > lines.length) lines.push(`and ${exact(all.length - lines.length)} more in the CSV`);
  return lines.join("\n");
}
