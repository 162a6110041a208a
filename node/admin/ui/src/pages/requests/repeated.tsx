import { useHref, useQuery } from "../../address";
import { api, ok } from "../../api/client";
import { Badge, exact, Missing, Time, useLoad } from "../../kit";
import type { Line } from "./line";

const most = 20;

/** Says if other requests have the same id, as retries do, and leads to each of them. */
export function Repeated({ of: { request_id, time }, page }: { of: Pick<Line, "request_id" | "time">; page: "/requests" | "/captures" }) {
  const href = useHref();
  const [query] = useQuery();
  const log = page === "/captures" ? "payload" : "access";
  const { data } = useLoad((signal) => ok(api.GET("/api/v1/logs/{log}", {
    params: { path: { log }, query: { request_id, scope: "cluster", memory: true, limit: most } }, signal,
  })), [request_id, log]);
  const lines = (data?.items ?? []) as unknown as Line[];
  if (lines.every((l) => l.time === time) && lines.length < 2) return <Missing nodes={data?.missing} />;
  return (
    <section class="requests-repeated" aria-label="Requests with this ID">
      <p><Badge state="warn">Repeated ID</Badge> Several requests have this ID{data?.next && `. These are the latest ${exact(most)}`}:</p>
      <ul>
        {lines.map((l, i) => (
          <li key={i}>
            {l.time === time ? <Time at={l.time} /> : <a href={href(page, l.request_id, { ...query, at: l.time })}><Time at={l.time} /></a>}
            {" "}{l.status} {l.method} {l.path}{l.time === time && <small> (this one)</small>}
          </li>
        ))}
      </ul>
      <Missing nodes={data?.missing} />
    </section>
  );
}
