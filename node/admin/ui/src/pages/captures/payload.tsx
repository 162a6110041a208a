import { api, ok } from "../../api/client";
import { Badge, bytes, capital, Copy } from "../../kit";
import "./captures.css";

type Side = "request" | "response";

/** A line of the payload log. docs/reference/logs.md describes the fields. */
export type Payload = {
  time: string;
  request_id: string;
  tenant?: string;
  route?: string;
  status: number;
  /** The name of the capture. */
  rule: string;
  method: string;
  path: string;
  query?: string;
} & Partial<
  & Record<`${Side}_headers`, Record<string, string>>
  & Record<`${Side}_body` | `${Side}_encoding`, string>
  & Record<`${Side}_bytes`, number>
  & Record<`${Side}_cut`, boolean>
>;

/** Searches the payload logs of all nodes, newest first. It needs the role operator. */
export async function fetchPayloads(conditions: Record<string, string | number | undefined>, signal: AbortSignal) {
  const params = { path: { log: "payload" as const }, query: { ...conditions, scope: "cluster" as const } };
  const { items, next, missing = [] } = await ok(api.GET("/api/v1/logs/{log}", { params, signal }));
  return { items: items as unknown as Payload[], next, missing };
}

/** The payload of the request with this id and time, or without a time the latest with this id. */
export function fetchPayload(id: string, time: string | undefined, signal: AbortSignal) {
  const until = time && new Date(Date.parse(time) + 1).toISOString();
  return fetchPayloads({ request_id: id, since: time, until, limit: 1 }, signal);
}

/** The captured request beside its response. Both are shown as the text that was logged. */
export function Exchange({ of }: { of: Payload }) {
  return <div class="captures-exchange"><Message of={of} side="request" /><Message of={of} side="response" /></div>;
}

function Message({ of, side }: { of: Payload; side: Side }) {
  const body = of[`${side}_body`];
  const size = of[`${side}_bytes`];
  const encoding = of[`${side}_encoding`];
  const first = side === "request" ? `${of.method} ${of.path}${of.query ? `?${of.query}` : ""}` : of.status;
  return (
    <section>
      <h2>Captured {side}</h2>
      <pre>
        <strong>{first}</strong>
        {Object.entries(of[`${side}_headers`] ?? {}).map(([name, value]) => (
          <span key={name}>{"\n"}<span class="captures-header">{name}:</span> {value}</span>
        ))}
      </pre>
      <p>
        <small>{size === undefined ? "No body" : `Body of ${bytes(size)}${encoding ? `, encoded as ${encoding}` : ""}`}</small>
        {of[`${side}_cut`] && <Badge state="warn">Incomplete</Badge>}
        {body && <Copy text={body} label={`Copy ${side} body`} />}
      </p>
      {body && <pre tabIndex={0} role="region" aria-label={`${capital(side)} body`}>{body}</pre>}
    </section>
  );
}
