import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Ask, Badge, Dialog, exact, Few, Field, Form, Loaded, Time, toast, toastError, useLoad } from "../../kit";
import { may } from "../../session";
import { UserSessions } from "../sessions";
import { useTenantName } from "./name";

type Session = Schema<"BrowserSession">;

/** The browsers in which a tenant's users are logged in. */
export function TenantSessions({ tenant }: { tenant: string }) {
  const [asking, setAsking] = useState(false);
  const [total, setTotal] = useState(0);
  const name = useTenantName(tenant);
  const endAll = async ({ reason = "" }: Record<string, string>) => {
    const { ended, missing } = await ok(api.POST("/api/v1/sessions:end", { body: { tenant, reason } }));
    toast(ended === 1 ? "1 session ended" : `${exact(ended)} sessions ended`);
    if (missing) toastError(`These nodes have not confirmed the end of the sessions: ${missing.join(", ")}.`);
    setAsking(false);
  };
  return (
    <section class="tenant-part">
      <header>
        <h2>Sessions {total > 0 && <small>{exact(total)}</small>}</h2>
        {may("operator") && total > 0 && <button type="button" onClick={() => setAsking(true)}>End all sessions</button>}
      </header>
      <UserSessions tenant={tenant} onTotal={setTotal} />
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
  return (
    <section class="tenant-part">
      <header><h2>Active sessions</h2></header>
      <Loaded of={load} lines={2}>
        {({ items, next }) => (
          <Few of={items} first={20} beyond={next && <><code>sluice tenant session list --operators</code> lists all.</>}>
            {(shown) => <SessionLines items={shown} />}
          </Few>
        )}
      </Loaded>
    </section>
  );
}

function EndOperatorSession({ session: { id, subject, display_name: name = subject, link } }: { session: Session }) {
  const end = async () => {
    await api.DELETE("/api/v1/operator-sessions/{id}", { params: { path: { id } } });
    toast("Session ended");
  };
  return (
    <Ask label="End" look="quiet" title={`End this session of ${name}?`} submit="End session" run={end}>
      <p>{link ? "The link stops working." : "The operator is signed out there, and can sign in again."}</p>
    </Ask>
  );
}

function SessionLines({ items }: { items: readonly Session[] }) {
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
                {s.current ? <small>this session</small> : may("admin") && <EndOperatorSession session={s} />}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
