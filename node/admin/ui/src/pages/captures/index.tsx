import { useState } from "preact/hooks";
import { useHref, useQuery, useRange, type PageProps } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { Ask, Badge, Empty, Filters, Find, Loaded, Missing, Name, percent, Table, Time, toast, useLoad } from "../../kit";
import { may } from "../../session";
import { Person } from "../operators/person";
import { typedConditions } from "../requests/conditions";
import { stateOf } from "../requests/line";
import { Repeated } from "../requests/repeated";
import { Scope } from "../security/scope";
import { TenantName } from "../tenants/name";
import { Exchange, fetchPayload, fetchPayloads, type Payload } from "./payload";
import { StartCapture, stopCapture } from "./start";

/** The captures in force and what they have logged, or the payload of one request. */
export function Captures({ id }: PageProps) {
  const [{ at }] = useQuery();
  return <div class="requests">{id ? <One key={at} id={id} at={at} /> : <All />}</div>;
}

function All() {
  const [starting, setStarting] = useState(false);
  const running = useLoad(
    (signal) => ok(api.GET("/api/v1/captures", { params: { query: { limit: 1000 } }, signal })), [], { every: 10_000 },
  );
  return (
    <>
      <header class="tenants-head">
        <h1>Captures</h1>
        {may("operator") && <button type="button" class="main" onClick={() => setStarting(true)}>Start capture</button>}
      </header>
      <section class="inforce">
        <h2>Running</h2>
        <Loaded of={running} lines={1}>
          {({ items }) => items.length === 0 ? <p class="none">No capture is running, so no payloads are being logged.</p> : (
            <ul>{items.map((c) => <Running key={`${c.source} ${c.name}`} of={c} />)}</ul>
          )}
        </Loaded>
      </section>
      <h2>Captured payloads</h2>
      {may("operator") ? <Payloads live={Boolean(running.data?.items.length)} /> : <p>Only operators and admins can read payloads.</p>}
      {starting && <StartCapture onClose={() => setStarting(false)} />}
    </>
  );
}

function Running({ of: c }: { of: Schema<"Capture"> }) {
  const end = async () => {
    await stopCapture(c);
    toast("Capture ended");
  };
  return (
    <li>
      <div>
        Logging {c.sample < 1 && `${percent(c.sample)} of `}the payloads of <Scope of={c} />
        {c.status && ` with status ${c.status}`}. Ends <Time at={c.until} as="ago" />.
        <small class="below">{c.reason && <><bdi>{c.reason}</bdi> · </>}{c.name}{c.by && <> · <Person name={c.by} /></>}</small>
      </div>
      {c.source === "file" ? <small>set in the configuration</small> : may("operator") && (
        <Ask label="End" title={`End the capture ${c.name}?`} submit="End capture" run={end}>
          <p>It stops logging the payloads of <Scope of={c} />. Those that it has logged stay.</p>
        </Ask>
      )}
    </li>
  );
}

function Payloads({ live }: { live: boolean }) {
  const [query] = useQuery();
  const { since, until, within } = useRange();
  const href = useHref();
  const filters = { tenant: query.tenant, ...typedConditions(query), since, until };
  return (
    <>
      <Filters><Find name="tenant" label="Tenant" /><Find name="status" label="Status" /><Find name="q" label="Contains" /></Filters>
      <Table<Payload> name="payloads" limit={25} deps={[JSON.stringify(filters)]} every={live ? 5000 : 0} id={(p) => `${p.request_id} ${p.time}`}
        load={({ limit, after }, signal) => fetchPayloads({ ...filters, limit, after }, signal)}
        more={[["Request ID", (p) => p.request_id], ["Route", (p) => p.route]]}
        empty={<Empty title="No payloads"><p>Nothing that matches was captured {within}. A capture logs only requests after its start.</p></Empty>}
        columns={[
          { title: "Time", cell: (p) => <Time at={p.time} />, text: (p) => p.time },
          { title: "Status", cell: (p) => <Badge state={stateOf(p.status)}>{p.status}</Badge>, text: (p) => p.status },
          { title: "Request", text: (p) => `${p.method} ${p.path}`,
            cell: (p) => <a href={href("/captures", p.request_id, { ...query, at: p.time })}><span class="method">{p.method}</span> <span class="path">{p.path}</span></a> },
          { title: "Tenant", cell: (p) => p.tenant && <TenantName id={p.tenant} />, text: (p) => p.tenant, minor: true },
          { title: "Capture", cell: (p) => <Name>{p.rule}</Name>, text: (p) => p.rule, minor: true },
        ]} />
    </>
  );
}

function One({ id, at }: { id: string; at: string | undefined }) {
  const [query] = useQuery();
  const href = useHref();
  const found = useLoad((signal) => fetchPayload(id, at, signal), [id, at]);
  return (
    <>
      <p class="back"><a href={href("/captures", undefined, { ...query, at: undefined })}>Captures</a></p>
      <Loaded of={found} lines={10}>
        {({ items: [p], missing }) => !p ? (
          <Empty title="No payload">{missing.length > 0 ? <Missing nodes={missing} /> : <p>This request was not captured, or its payload has been deleted.</p>}</Empty>
        ) : (
          <>
            <h1><span class="method">{p.method}</span> {p.path}</h1>
            <p>
              <Badge state={stateOf(p.status)}>{p.status}</Badge> · <Time at={p.time} />{p.tenant && <> · <TenantName id={p.tenant} /></>}
              {" "}· <a href={href("/requests", id, { at: p.time })}>Explain this request</a>
            </p>
            <Repeated of={p} page="/captures" />
            <Exchange of={p} />
          </>
        )}
      </Loaded>
    </>
  );
}
