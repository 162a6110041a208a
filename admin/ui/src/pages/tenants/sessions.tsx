import { useState } from "preact/hooks";
import { api, ok, type Schema } from "../../api/client";
import { Action, Badge, Dialog, exact, Field, Form, Loaded, Time, toast, useLoad } from "../../kit";
import { may } from "../../session";

type Session = Schema<"BrowserSession">;

const newest = { sort: "-began", limit: 20 } as const;

/** The browsers in which a tenant's users are logged in. Without any, there is no section. */
export function TenantSessions({ tenant }: { tenant: string }) {
  const [asking, setAsking] = useState(false);
  const load = useLoad((signal) => ok(api.GET("/api/v1/sessions", { params: { query: { tenant, ...newest } }, signal })), [tenant], { every: 15_000 });
  if (!load.data || load.data.total === 0) return null;
  const { items, total } = load.data;
  const end = async (id: string) => {
    await ok(api.DELETE("/api/v1/sessions/{id}", { params: { path: { id } } }));
    load.reload();
  };
  const endAll = async ({ reason = "" }: Record<string, string>) => {
    const { ended } = await ok(api.POST("/api/v1/sessions:end", { body: { tenant, reason } }));
    toast(ended === 1 ? "1 session has ended" : `${exact(ended)} sessions have ended`);
    setAsking(false);
    load.reload();
  };
  return (
    <section class="tenant-part">
      <header>
        <h2>Sessions</h2>
        {may("operator") && <button type="button" class="quiet" onClick={() => setAsking(true)}>End all sessions</button>}
      </header>
      <SessionLines items={items} of="Application" end={may("operator") ? end : undefined} />
      {total > items.length && <p class="tenant-quiet">The newest {items.length} of {exact(total)}. <code>sluice session list</code> has all.</p>}
      {asking && (
        <Dialog title={`End all sessions of ${tenant}`} onClose={() => setAsking(false)}>
          <Form submit="End them" look="danger" onSubmit={endAll} onCancel={() => setAsking(false)}>
            <p>Its users are logged out on every node, and their WebSockets close. They can log in again, unless you suspend the tenant.</p>
            <Field label="Reason" name="reason" autoFocus />
          </Form>
        </Dialog>
      )}
    </section>
  );
}

/** Who is signed in to this page, and the links that nobody has used yet. */
export function OperatorSessions() {
  const load = useLoad((signal) => ok(api.GET("/api/v1/operator-sessions", { params: { query: { ...newest, limit: 100 } }, signal })), [], { every: 15_000 });
  const end = async (id: string) => {
    await ok(api.DELETE("/api/v1/operator-sessions/{id}", { params: { path: { id } } }));
    load.reload();
  };
  return (
    <section class="tenant-part">
      <header><h2>Who is signed in now</h2></header>
      <Loaded of={load} lines={2}>{({ items }) => <SessionLines items={items} of="Role" end={may("admin") ? end : undefined} />}</Loaded>
    </section>
  );
}

function SessionLines({ items, of, end }: { items: readonly Session[]; of: string; end: ((id: string) => Promise<void>) | undefined }) {
  return (
    <div class="tenant-scroll">
      <table class="tenant-lines">
        <thead>
          <tr>
            <th scope="col">Person</th><th scope="col" class="minor">{of}</th><th scope="col" class="minor">From</th>
            <th scope="col" class="minor">Began</th><th scope="col">Last used</th><td />
          </tr>
        </thead>
        <tbody>
          {items.map((s) => (
            <tr key={s.id}>
              <td><bdi>{s.display_name ?? s.subject}</bdi>{s.display_name && s.display_name !== s.subject && <small class="below"><bdi>{s.subject}</bdi></small>}</td>
              <td class="minor">{s.application ?? s.role}</td>
              <td class="minor" title={s.user_agent}>{s.address}</td>
              <td class="minor"><Time at={s.began} as="ago" /></td>
              <td>{s.link ? <Badge state="warn">unused link</Badge> : <Time at={s.last_seen} as="ago" />}</td>
              <td class="number">
                {s.current ? <small>this session</small> : end && <Action look="quiet" run={() => end(s.id).then(() => toast("The session has ended"))}>End</Action>}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
