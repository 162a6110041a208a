import { useState } from "preact/hooks";
import { useHref, useQuery } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Ask, Empty, exact, Filters, Find, Name, Table, Time, toast, type Column } from "../../kit";
import { may } from "../../session";
import { TenantName } from "../tenants/name";

type Session = Schema<"BrowserSession">;

/** The users of all tenants who are logged in with a browser. */
export function Sessions() {
  const [total, setTotal] = useState<number>();
  return (
    <>
      <header class="tenants-head"><h1>Sessions {total !== undefined && <small>{exact(total)}</small>}</h1></header>
      <UserSessions onTotal={setTotal} />
    </>
  );
}

interface UserSessionsProps {
  /** undefined: all tenants. */
  tenant?: string;
  onTotal: (total: number) => void;
}

/** Sessions of users, with a search by e-mail address. */
export function UserSessions({ tenant, onTotal }: UserSessionsProps) {
  const [{ q }] = useQuery();
  const href = useHref();
  const ofTenant: Column<Session> = {
    title: "Tenant", text: (s) => s.tenant,
    cell: (s) => s.tenant && <a href={href("/tenants", s.tenant)}><TenantName id={s.tenant} /></a>,
  };
  const columns: Column<Session>[] = [
    {
      title: "User", text: (s) => s.display_name ?? s.subject,
      cell: (s) => (
        <>
          <a href={href("/requests", undefined, { subject: s.subject, tenant: s.tenant })}><bdi class="below">{s.display_name ?? s.subject}</bdi></a>
          {s.display_name && s.display_name !== s.subject && <small class="below"><Name>{s.subject}</Name></small>}
        </>
      ),
    },
    ...(tenant ? [] : [ofTenant]),
    { title: "Application", minor: true, cell: (s) => s.application, text: (s) => s.application },
    { title: "IP address", minor: true, cell: (s) => <span title={s.user_agent}>{s.address}</span>, text: (s) => s.address },
    { title: "Started", sort: "began", minor: true, cell: (s) => <Time at={s.began} as="ago" />, text: (s) => s.began },
    { title: "Last used", minor: !tenant, cell: (s) => <Time at={s.last_seen} as="ago" />, text: (s) => s.last_seen },
    { title: "", number: true, cell: (s) => may("operator") && <EndSession session={s} /> },
  ];
  return (
    <>
      <Filters><Find name="q" label="Email or subject" /></Filters>
      <Table name="sessions" columns={columns} id={(s) => s.id} deps={[q, tenant]} order="-began" every={15_000}
        more={[
          ...(tenant ? [["Tenant", () => tenant] as const] : []),
          ["Subject", (s) => s.subject], ["Ends", (s) => s.until], ["User agent", (s) => s.user_agent], ["ID", (s) => s.id],
        ]}
        load={async ({ sort, ...page }, signal) => {
          const query = { ...page, sort: sort === "began" ? "began" as const : "-began" as const, ...(q && { q }), ...(tenant && { tenant }) };
          const result = await ok(api.GET("/api/v1/sessions", { params: { query }, signal }));
          onTotal(result.total);
          return result;
        }}
        empty={(
          <Empty title={q ? "No matching sessions" : "No active sessions"}>
            <p>Users appear here while they are logged in through <code>auth.logins</code>. Callers with a token or an API key have no session.</p>
          </Empty>
        )} />
    </>
  );
}

function EndSession({ session: { id, subject, display_name: name = subject } }: { session: Session }) {
  const end = async () => {
    await api.DELETE("/api/v1/sessions/{id}", { params: { path: { id } } });
    toast("Session ended");
  };
  return (
    <Ask label="End" title={`End this session of ${name}?`} submit="End session" run={end}>
      <p>This logs the user out in that browser and closes its WebSockets. The user can log in again.</p>
    </Ask>
  );
}
