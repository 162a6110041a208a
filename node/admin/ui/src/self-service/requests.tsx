import { Badge, type State } from "../kit/badge";
import { Copy } from "../kit/button";
import { Icon } from "../kit/icon";
import { Loaded, useLoad } from "../kit/load";
import { duration } from "../kit/numbers";
import { withoutSecret } from "../kit/secret";
import { Time, useNow } from "../kit/time";
import { api, ok, type Schema } from "./api";
import { Limits } from "./limits";
import { Section } from "./section";

function stateOf(status: number): State {
  if (status >= 500) return "bad";
  return status >= 400 ? "warn" : "good";
}

/** Keeps the secret of an API key out of the address that the form leads to. */
function cutKey(form: HTMLFormElement) {
  const input = form.querySelector("input");
  if (input) input.value = withoutSecret(input.value);
}

export function Requests() {
  const requests = useLoad((signal) => ok(api.GET("/api/v1/requests", { params: { query: { limit: 10 } }, signal })), []);
  const find = (
    <form action="." role="search" onSubmit={(e) => cutKey(e.currentTarget)}>
      <input name="request" aria-label="Request ID" placeholder="Request ID" required autocomplete="off" spellcheck={false} />
      <button type="submit">Look up</button>
    </form>
  );
  return (
    <Section title="Failed requests" controls={find}>
      <Loaded of={requests} lines={2}>
        {({ items, complete }) => items.length === 0 ? complete && <p class="none">No failed requests recently.</p> : (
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
      {requests.data?.complete === false && <p class="rest">Not all requests could be searched, so failed ones may be missing here.</p>}
      {requests.data?.more && <p class="rest">These are only the latest. Look up an earlier request by its ID.</p>}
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
            ? <p>You can retry <strong><Time at={r.retry_at} as="ago" /></strong>, at <Time at={r.retry_at} />.</p>
            : <p>You can retry now.</p>)}
          <p>{r.action}</p>
        </div>
      )}
      <Section title="Details">
        <dl>
          <dt>Request</dt><dd><code>{r.method} {r.host}{r.path}</code></dd>
          {r.operation && <><dt>Operation</dt><dd><code>{r.operation}</code></dd></>}
          <dt>Time</dt><dd><Time at={r.time} />, took {duration(r.duration_ms)}</dd>
          <dt>IP address</dt><dd>{r.address}</dd>
          {r.key ? <><dt>API key</dt><dd><code>{r.key}</code></dd></> : r.subject && <><dt>User</dt><dd>{r.subject}</dd></>}
          <dt>Request ID</dt><dd><code>{r.id}</code><Copy text={r.id} label="Copy request ID" /></dd>
        </dl>
      </Section>
      {r.limit && r.limit !== "key" && <Limits />}
    </>
  );
}
