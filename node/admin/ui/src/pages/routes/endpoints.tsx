import type { ComponentChildren } from "preact";
import { Badge, duration, Few, percent, short } from "../../kit";

/** The share of errors from which an endpoint counts as failing. */
const failing = 0.01;

export function isFailing(share: number): boolean {
  return share >= failing;
}

/** The share of 5xx, marked from 1 %. */
export function Errors({ share }: { share: number }) {
  return isFailing(share) ? <Badge state={share >= 0.05 ? "bad" : "warn"}>{percent(share)}</Badge> : <>{percent(share)}</>;
}

/** Names the nodes whose traffic the figures lack. */
export function Uncounted({ nodes = [] }: { nodes?: readonly string[] | undefined }) {
  return nodes.length > 0 && <p><Badge state="warn">Incomplete</Badge> The traffic of {nodes.join(", ")} is not counted, for lack of a response.</p>;
}

export interface EndpointRow {
  key: string;
  /** The name, as a link to the endpoint's requests. */
  title: ComponentChildren;
  /** The address of its failed requests. */
  failures: string;
  requests: number;
  error_ratio: number;
  p50_ms?: number;
  p95_ms?: number;
  p99_ms?: number;
}

interface TableProps {
  heading?: string;
  /** The heading of the errors, which says what counts as one. */
  errors: string;
  rows: readonly EndpointRow[];
  /** How many rows are shown at first. */
  first: number;
}

/** Requests, errors and latency by endpoint. */
export function EndpointTable({ heading = "Endpoint", errors, rows, first }: TableProps) {
  const time = (ms: number | undefined) => (ms === undefined ? "–" : duration(ms));
  return (
    <Few of={rows} first={first}>
      {(shown) => (
        <div class="tenant-scroll">
          <table class="tenant-lines routes-operations">
            <thead>
              <tr>
                <th scope="col">{heading}</th><th scope="col" class="number minor">Requests</th><th scope="col" class="number">{errors}</th>
                <th scope="col" class="number minor">p50</th><th scope="col" class="number">p95</th><th scope="col" class="number minor">p99</th>
              </tr>
            </thead>
            <tbody>
              {shown.map((e) => (
                <tr key={e.key}>
                  <td>{e.title}</td>
                  <td class="number minor">{short(e.requests)}</td>
                  <td class="number">{e.error_ratio > 0 ? <a href={e.failures} title="View failed requests"><Errors share={e.error_ratio} /></a> : percent(0)}</td>
                  <td class="number minor">{time(e.p50_ms)}</td>
                  <td class="number">{time(e.p95_ms)}</td>
                  <td class="number minor">{time(e.p99_ms)}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
    </Few>
  );
}

/** Says how to get endpoints. The children say where they are missing. */
export function EndpointsHint({ children }: { children: ComponentChildren }) {
  return (
    <p class="rest">
      {children} Endpoints come from a service's OpenAPI document: if sluice has none, set <code>openapi: auto</code> on the service.
    </p>
  );
}
