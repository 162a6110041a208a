import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Action, Badge, Dialog, exact, Few, Field, Form, Loaded, Time, toast, useLoad } from "../../kit";
import { may } from "../../session";
import { UserSessions } from "../sessions";
import { useTenantName } from "./name";

type Session = Schema<"BrowserSession">;

/** The browsers in which a tenant's users are logged in. */
export function TenantSessions({ tenant }: { tenant: string }) {
  const [asking, setAsking] = useState(false);
  const [total, setTotal] = useState(0);
  const [turn, setTurn] = useState(0);
  const name = useTenantName(tenant);
  const endAll = async ({ reason = "" }: Record<string, string>) => {
    const { ended } = await ok(api.POST("/api/v1/sessions:end", { body: { tenant, reason } }));
    toast(ended === 1 ? "1 session ended" : `${exact(ended)} sessions ended`);
    setAsking(false);
    setTurn(turn + 1);
  };
  return (
    <section class="tenant-part">
      <header>
        <h2>Sessions {total > 0 && <small>{exact(total)}</small>}</h2>
        {may("operator") && total > 0 && <button type="button" onClick={() => setAsking(true)}>End all sessions</button>}
      </header>
      <UserSessions tenant={tenant} turn={turn} onTotal={setTotal} />
      {asking && (
        <Dialog title={`End all sessions for ${name}`} onClose={() => setAsking(false)}>
          <Form submit="End sessions" look="danger" onSubmit={endAll} onCancel={() => setAsking(false)}>
            <p>This logs out all of the tenant's users and closes their WebSockets. They can log in again unless you suspend the tenant.</p>
            <Field label="Reason" name="reason" autoFocus />
          </Form>
        </Dialog>
      )}
    </section>
  );
}

/** Who is signed in to this page, and the links that nobody has used yet. */
export function OperatorSessions() {
  const load = useLoad((signal) => ok(api.GET("/api/v1/operator-sessions", { params: { query: { sort: "-began", limit: 1000 } }, signal })), [], { every: 15_000 });
  const end = async (id: string) => {
    await ok(api.DELETE("/api/v1/operator-sessions/{id}", { params: { path: { id } } }));
    load.reload();
  };
  return (
    <section class="tenant-part">
      <header><h2>Active sessions</h2></header>
      <Loaded of={load} lines={2}>
        {({ items, next }) => (
          <Few of={items} first={20} beyond={next && <><code>sluice tenant session list --operators</code> lists all.</>}>
            {(shown) => <SessionLines items={shown} end={may("admin") ? end : undefined} />}
          </Few>
        )}
      </Loaded>
    </section>
  );
}

function SessionLines({ items, end }: { items: readonly Session[]; end: ((id: string) => Promise<void>) | undefined }) {
  return (
    <div class="tenant-scroll">
      <table class="tenant-lines">
        <thead>
          <tr>
            <th scope="col">Operator</th><th scope="col" class="minor">Role</th><th scope="col" class="minor">IP address</th>
            <th scope="col" class="minor">Started</th><th scope="col">Last used</th><td />
          </tr>
        </thead>
        <tbody>
          {items.map((s) => (
            <tr key={s.id}>
              <td><bdi>{s.display_name ?? s.subject}</bdi>{s.display_name && s.display_name !== s.subject && <small class="below"><bdi>{s.subject}</bdi></small>}</td>
              <td class="minor">{s.role}</td>
              <td class="minor" title={s.user_agent}>{s.address}</td>
              <td class="minor"><Time at={s.began} as="ago" /></td>
              <td>{s.link ? <Badge state="warn">unused link</Badge> : <Time at={s.last_seen} as="ago" />}</td>
              <td class="number">
                {s.current ? <small>this session</small> : end && <Action look="quiet" run={() => end(s.id).then(() => toast("Session ended"))}>End</Action>}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
