import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Empty, follow, Table, Time } from "../../kit";
import { may } from "../../session";
import { Person, usePeople } from "../operators/person";
import { TenantName } from "../tenants/name";
import { EndBypass, StartBypass } from "./start";

/** The bypasses of rate limits that are in force. */
export function Bypasses() {
  const [starting, setStarting] = useState(false);
  const people = usePeople();
  return (
    <>
      <header class="tenants-head">
        <h1>Bypasses</h1>
        {may("operator") && <button type="button" class="main" onClick={() => setStarting(true)}>Start bypass</button>}
      </header>
      <Table<Schema<"Bypass">> name="bypasses" deps={[]} every={follow} id={(b) => b.id}
        more={[["Started", (b) => b.since], ["Operator's name", (b) => people.get(b.by) ?? b.by], ["ID", (b) => b.id]]}
        load={({ limit, after }, signal) => ok(api.GET("/api/v1/bypasses", { params: { query: { limit, after } }, signal }))}
        empty={
          <Empty title="No bypasses">
            <p>In an emergency, a bypass turns rate limits off for a tenant, a route or everybody. It ends by itself.</p>
          </Empty>
        }
        columns={[
          { title: "Tenant", cell: (b) => (b.tenant ? <TenantName id={b.tenant} /> : "All"), text: (b) => b.tenant },
          { title: "Route", cell: (b) => b.route ?? "All", text: (b) => b.route },
          { title: "Reason", cell: (b) => <bdi>{b.reason}</bdi>, text: (b) => b.reason, minor: true },
          { title: "Started by", cell: (b) => <Person name={b.by} />, text: (b) => b.by, minor: true },
          { title: "Ends", cell: (b) => <Time at={b.until} as="ago" />, text: (b) => b.until },
          { title: "", cell: (b) => may("operator") && <EndBypass label="End" bypass={b} /> },
        ]} />
      {starting && <StartBypass onClose={() => setStarting(false)} />}
    </>
  );
}
