import { type PageProps, liveQuery, useHref, useQuery, useRange } from "../../address";
import { api, ok, type Schema } from "../../api/client";
import { measuredWords } from "../../api/history";
import { Badge, duration, Empty, exact, Loaded, short, useLoad } from "../../kit";
import { limitWords } from "../tiers/limit";
import { Add } from "./configure";
import { Errors, Uncounted } from "./endpoints";
import { Slower, useSlower } from "./latency";
import { OneRoute, splitWords } from "./route";
import { OneService, Services } from "./services";
import { Tester } from "./tester";
import { Warnings } from "./warnings";
import { Callers, quotas, Request, responseWords, useModeWords } from "./words";
import "../tenants/tenants.css";
import "./routes.css";

type Route = Schema<"Route">;

/** All routes, in order of precedence, and the services; or one route; or one service. */
export function Routes({ id }: PageProps) {
  const [{ service }] = useQuery();
  return id ? <OneRoute name={id} /> : service ? <OneService key={service} name={service} /> : <All />;
}

function All() {
  const routes = useLoad((signal) => ok(api.GET("/api/v1/routes", { signal })), [], { every: 30_000 });
  const range = useRange();
  const live = useLoad((signal) => ok(api.GET("/api/v1/live", { params: { query: { ...liveQuery(range), top: 1000 } }, signal })), [range], { every: 15_000 });
  return (
    <>
      <h1>Routes and services</h1>
      <Warnings />
      <Tester />
      <section class="tenant-part">
        <header><h2>Routes</h2><span class="tenant-quiet">Sorted by precedence: the most specific route wins.{live.data?.seconds ? ` Traffic ${measuredWords(range, live.data.seconds)}.` : ""}</span></header>
        <Uncounted nodes={live.data?.missing} />
        <Loaded of={routes} lines={6}>
          {({ items }) => items.length > 0 ? <RouteTable items={items} traffic={live.data?.routes ?? []} /> : <Empty title="No routes yet"><p>Use the example below to add one.</p></Empty>}
        </Loaded>
      </section>
      <Services />
      <Add />
    </>
  );
}

function RouteTable({ items, traffic }: { items: readonly Route[]; traffic: readonly Schema<"Traffic">[] }) {
  const slower = useSlower();
  const modeOf = useModeWords();
  const href = useHref();
  return (
    <div class="tenant-scroll">
      <table class="tenant-lines">
        <thead>
          <tr>
            <th scope="col" class="number minor">#</th><th scope="col" class="routes-request">Request</th>
            <th scope="col" class="number minor">Requests/s</th><th scope="col" class="number">Errors</th><th scope="col" class="number">p95</th>
            <th scope="col" class="minor">Callers</th><th scope="col" class="minor">Limits</th><th scope="col" class="minor">Firewall</th><th scope="col" class="minor">Served by</th>
          </tr>
        </thead>
        <tbody>
          {items.map((r, i) => (
            <tr key={r.place + r.name}>
              <td class="number minor">{exact(i + 1)}</td>
              <td><a href={href("/routes", r.name)}><Request of={r} /></a>{r.name !== r.path && r.name !== (r.host ?? "") + r.path && <small class="below">{r.name}</small>}
                <Slower alert={slower({ route: r.name })} />
              </td>
              <Figures of={traffic.find((t) => t.name === r.name)} />
              <td class="routes-callers minor"><Callers of={r} /></td>
              <td class="minor">{r.limit ? `${limitWords(r.limit)} by ${r.limit.by}${r.limit.mode === "shadow" ? " (shadow)" : ""}` : r.cost === 0 ? "none" : quotas[r.auth]}{r.cost > 1 && <small class="below">each request counts as {exact(r.cost)}</small>}</td>
              <td class="minor">{modeOf(r)}</td>
              <td class="minor"><Does of={r} /></td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Figures({ of: t }: { of: Schema<"Traffic"> | undefined }) {
  return (
    <>
      <td class="number minor">{t ? short(t.rate) : "–"}</td>
      <td class="number">{t ? <Errors share={t.error_ratio} /> : "–"}</td>
      <td class="number">{t ? duration(t.p95_ms) : "–"}</td>
    </>
  );
}

/** What a route does with a request, in one line and a note. */
function Does({ of: r }: { of: Route }) {
  const changes = [...(r.request_changes ? ["requests"] : []), ...(r.response_changes ? ["responses"] : [])].join(" and ");
  const notes = r.answer ? [r.service && `instead of ${r.service}`] : [...(r.split ?? []).map((s) => splitWords(s)), r.service_for && "other services for some callers", changes && `changes ${changes}`];
  const note = notes.filter(Boolean).join("; ");
  return (
    <>
      {r.answer?.kind === "maintenance" ? <Badge state="warn">{responseWords(r.answer)}</Badge> : r.answer ? responseWords(r.answer) : r.service}
      {note && <small class="below">{note}</small>}
    </>
  );
}
