import { Badge, type State } from "../kit/badge";
import { Copy } from "../kit/button";
import { Icon } from "../kit/icon";
import { Loaded, useLoad } from "../kit/load";
import { duration } from "../kit/numbers";
import { Time, useNow } from "../kit/time";
import { api, ok, type Schema } from "./api";
import { Limits } from "./limits";
import { Section } from "./section";

function stateOf(status: number): State {
  if (status >= 500) return "bad";
  return status >= 400 ? "warn" : "good";
}

export function Requests() {
  const requests = useLoad((signal) => ok(api.GET("/api/v1/requests", { params: { query: { limit: 10 } }, signal })), []);
  const find = (
    <form action="." role="search">
      <input name="request" aria-label="Request id" placeholder="Request id" required autocomplete="off" spellcheck={false} />
      <button type="submit">Explain</button>
    </form>
  );
  return (
    <Section title="Refusals and errors" controls={find}>
      <Loaded of={requests} lines={2}>
        {({ items }) => items.length === 0 ? <p class="none">There are no recent refusals or errors.</p> : (
          <ul class="rows requests">
            {items.map((r, i) => (
              <li key={i}>
                <Badge state={stateOf(r.status)}>{r.status}</Badge>
                <a href={`?request=${encodeURIComponent(r.id)}`}>{r.title}</a>
                <code>{r.operation?.includes(" /") === false ? r.operation : `${r.method} ${r.path}`}</code>
                <small><Time at={r.time} /></small>
              </li>
            ))}
          </ul>
        )}
      </Loaded>
    </Section>
  );
}

/** What happened to one request, and what to do. */
export function Explanation({ id }: { id: string }) {
  const request = useLoad((signal) => ok(api.GET("/api/v1/requests/{id}", { params: { path: { id } }, signal })), [id]);
  return (
    <>
      <p><a class="back" href="."><Icon name="left" />Your account</a></p>
      {!request.data && <h1>Request</h1>}
      <Loaded of={request} lines={8}>{(r) => <Explained of={r} />}</Loaded>
    </>
  );
}

function Explained({ of: r }: { of: Schema<"Request"> }) {
  const now = useNow();
  return (
    <>
      <h1>{r.title} <Badge state={stateOf(r.status)}>{r.status}</Badge></h1>
      <p class="lead">{r.happened}</p>
      {r.action && (
        <div class="advice">
          <h2>What to do</h2>
          {r.retry_at && (Date.parse(r.retry_at) > now
            ? <p>The limit has room again <strong><Time at={r.retry_at} as="ago" /></strong>, at <Time at={r.retry_at} />.</p>
            : <p>The time to wait is over, so you can send the request again.</p>)}
          <p>{r.action}</p>
        </div>
      )}
      <Section title="The request">
        <dl>
          <dt>Request</dt><dd><code>{r.method} {r.host}{r.path}</code></dd>
          {r.operation && <><dt>Operation</dt><dd><code>{r.operation}</code></dd></>}
          <dt>Time</dt><dd><Time at={r.time} />, took {duration(r.duration_ms)}</dd>
          <dt>From</dt><dd>{r.address}</dd>
          {r.key ? <><dt>API key</dt><dd><code>{r.key}</code></dd></> : r.subject && <><dt>User</dt><dd>{r.subject}</dd></>}
          <dt>Request id</dt><dd><code>{r.id}</code><Copy text={r.id} label="Copy the request id" /></dd>
        </dl>
      </Section>
      {r.limit && r.limit !== "key" && <Limits />}
    </>
  );
}
