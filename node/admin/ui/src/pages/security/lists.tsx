import { useState } from "preact/hooks";
import { useQuery } from "../../address";
import { api, asSeen, ok, type Schema } from "../../api/client";
import { Ask, Badge, Dialog, Empty, exact, Field, Filters, Find, Form, Icon, Loaded, Table, Time, toast, useLoad } from "../../kit";
import { networksIn } from "../../kit/networks";
import { may } from "../../session";
import { Person } from "../operators/person";

type List = Schema<"AddressList">;

/** Lists of networks that are denied or allowed permanently. */
export function Lists() {
  const [{ q }] = useQuery();
  const [editing, setEditing] = useState<List | "new">();
  return (
    <>
      <p>Address lists allow or deny networks permanently. To stop an attack, use a ban, which expires automatically.</p>
      {may("admin") && <div class="actions"><button type="button" class="main" onClick={() => setEditing("new")}><Icon name="plus" /> New address list</button></div>}
      <Filters><Find name="q" label="Name, network or reason" /></Filters>
      <Table<List> name="address lists" deps={[q]} every={15_000} id={(l) => l.name ?? ""} more={[["Updated by", (l) => l.updated_by]]}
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
      {editing && <Edit key={editing === "new" ? "" : editing.name} list={editing === "new" ? undefined : editing} onEdit={setEditing} onClose={() => setEditing(undefined)} />}
    </>
  );
}

function Edit({ list, onEdit, onClose }: { list: List | undefined; onEdit: (list: List) => void; onClose: () => void }) {
  const save = async (v: Record<string, string>) => {
    const name = list?.name ?? v.name ?? "";
    const networks = networksIn(v.networks ?? "");
    await api.PUT("/api/v1/address-lists/{name}", {
      params: { path: { name } }, headers: asSeen(list?.revision),
      body: { action: v.action as List["action"], networks, reason: v.reason ?? "", ...(v.route && { route: v.route }) },
    });
    toast(`${name} saved`);
    onClose();
  };
  const remove = async () => {
    const name = list?.name ?? "";
    await api.DELETE("/api/v1/address-lists/{name}", { params: { path: { name } }, headers: asSeen(list?.revision) });
    toast(`${name} deleted`);
    onClose();
  };
  return (
    <Dialog title={list?.name ?? "New address list"} onClose={onClose}>
      <Form submit="Save" onSubmit={save} existing={({ name = "" }) => <Existing name={name} onEdit={onEdit} />} onCancel={onClose}>
        {!list && <Field label="Name" name="name" pointer="name" required autoFocus placeholder="scanners" />}
        <Field label="Action" name="action" options={[["deny", "Deny these networks"], ["allow", "Allow these networks"]]} value={list?.action ?? "deny"} />
        <Field label="Networks" name="networks" type="area" value={list?.networks.join("\n")} required help="IP addresses and networks, separated by commas or line breaks." />
        <Field label="Route" name="route" value={list?.route} help="A route name. Leave blank for all routes." />
        <Field label="Reason" name="reason" value={list?.reason} required />
      </Form>
      {list && (
        <div class="remove">
          <Ask label="Delete list" look="quiet" title={`Delete the list ${list.name ?? ""}?`} submit="Delete" run={remove}>
            <p>It {saysOf(list)}. This cannot be undone.</p>
          </Ask>
        </div>
      )}
    </Dialog>
  );
}

function saysOf({ action, networks, route }: List): string {
  const count = networks.length === 1 ? "1 network" : `${exact(networks.length)} networks`;
  return `${action === "deny" ? "denies" : "allows"} ${count} on ${route ? `the route ${route}` : "all routes"}`;
}

function Existing({ name, onEdit }: { name: string; onEdit: (list: List) => void }) {
  const found = useLoad((signal) => ok(api.GET("/api/v1/address-lists/{name}", { params: { path: { name } }, signal })), [name]);
  return (
    <Loaded of={found} lines={1}>
      {(list) => <p>It {saysOf(list)}. Reason: “<bdi>{list.reason}</bdi>” <button type="button" onClick={() => onEdit(list)}>Edit this list</button></p>}
    </Loaded>
  );
}

function someNetworks(all: readonly string[]): string {
  const lines = all.slice(0, 20);
  if (all.length > lines.length) lines.push(`and ${exact(all.length - lines.length)} more in the CSV`);
  return lines.join("\n");
}
