import { useState } from "preact/hooks";
import { useHref } from "../../address";
import { api, asSeen, ok, type Schema } from "../../api/client";
import { Ask, Badge, Dialog, Empty, exact, Field, Form, Loaded, short, Time, toast, useLoad } from "../../kit";
import { may } from "../../session";
import { Person } from "../operators/person";
import { TenantName } from "../tenants/name";
import { Configure } from "./configure";
import { Latency } from "./latency";

type Service = Schema<"Service">;
type Endpoint = Service["endpoints"][number];
type Drain = Schema<"Drain">;
type Capacity = NonNullable<Service["capacity"]>[number];

/** One service: its latency, the state of its endpoints, and how to change it. */
export function OneService({ name }: { name: string }) {
  const services = useLoad((signal) => ok(api.GET("/api/v1/services", { signal })), []);
  const href = useHref();
  return (
    <>
      <h1>Service {name}</h1>
      <Loaded of={services} lines={8}>
        {({ items }) => {
          const s = items.find((x) => x.name === name);
          return s ? <><Latency of={{ service: name }} /><Services only={name} /><Configure section="services" name={name} place={s.place} /></> : (
            <Empty title="Service not found"><p><a href={href("/routes")}>All routes and services</a></p></Empty>
          );
        }}
      </Loaded>
    </>
  );
}

/** The services, or only one, and the state of each endpoint on all nodes. */
export function Services({ only }: { only?: string }) {
  const [draining, setDraining] = useState<{ service: string; endpoint: string; last: boolean }>();
  const services = useLoad((signal) => ok(api.GET("/api/v1/services", { signal })), [], { every: 5000 });
  const href = useHref();
  const drainOf = ({ service, endpoint }: { service: string; endpoint: string }) =>
    services.data?.items.find((s) => s.name === service)?.endpoints.find((e) => e.url === endpoint)?.drain;
  return (
    <section class="tenant-part" id="services">
      <header><h2>{only ? "Upstreams" : "Services"}</h2></header>
      <Loaded of={services} lines={6}>
        {({ items, missing }) => (
          <>
            {missing.length > 0 && <p><Badge state="warn">{missing.join(", ")} did not respond</Badge></p>}
            {items.length === 0 && <Empty title="No services yet"><p>Use the example below to add one.</p></Empty>}
            {items.filter((s) => !only || s.name === only).map((s) => (
              <div key={s.name} class="routes-service">
                {!only && <h3><a href={href("/routes", undefined, { service: s.name })}>{s.name}</a></h3>}
                <div class="tenant-quiet">
                  Used by {s.routes.map((r, i) => <span key={r}>{i > 0 && ", "}<a href={href("/routes", r)}>{r}</a></span>)}{s.routes.length === 0 && "no route"}.
                  {!s.health_checked && " No health checks: outages are detected only from failed requests."}
                </div>
                {s.capacity?.map((c) => (
                  <p key={c.node}>
                    <Slots of={c} />
                    {s.capacity && s.capacity.length > 1 && ` on ${c.node}`}
                    {c.waiting > 0 && `, ${exact(c.waiting)} queued${c.per_tenant ? " behind the same tenant's requests" : ""}`}{c.refused > 0 && `, ${exact(c.refused)} rejected`}
                    {c.under_way > 0 && <Holders of={c.holders} />}
                  </p>
                ))}
                <div class="tenant-scroll">
                  <table class="tenant-lines">
                    <thead><tr><th scope="col">Upstream</th><th scope="col">Status</th><th scope="col" class="number minor">In flight</th><th scope="col" class="number minor">Requests</th><th scope="col" class="number minor">Failures</th><th scope="col" class="number">5xx</th>{may("operator") && <th scope="col">Actions</th>}</tr></thead>
                    <tbody>
                      {s.endpoints.map((e) => (
                        <tr key={e.url}>
                          <td>{e.url}{e.weight !== 1 && <small class="below">weight {e.weight}</small>}</td>
                          <td><StateOf of={e} missing={missing} allDrained={s.endpoints.every((x) => x.drain)} /></td>
                          <td class="number minor">{exact(sum(e, "inflight"))}</td>
                          <td class="number minor">{short(sum(e, "requests"))}</td>
                          <td class="number minor">{short(sum(e, "failures"))}</td>
                          <td class="number">{short(sum(e, "server_errors"))}</td>
                          {may("operator") && (
                            <td>{e.drain ? <EndDrain of={e.drain} /> : (
                              <button type="button" aria-label={`Drain ${e.url}`} onClick={() => setDraining({ service: s.name, endpoint: e.url, last: s.endpoints.every((x) => x === e || x.drain) })}>Drain</button>
                            )}</td>
                          )}
                        </tr>
                      ))}
                    </tbody>
                  </table>
                </div>
              </div>
            ))}
          </>
        )}
      </Loaded>
      {draining && <DrainEndpoint {...draining} current={drainOf(draining)} onClose={() => setDraining(undefined)} />}
    </section>
  );
}

/** The slots of one node. A tenant that waits behind itself delays nobody else, so that is no warning. */
function Slots({ of: c }: { of: Capacity }) {
  if (c.per_tenant) return <Badge state="good">{exact(c.under_way)} in flight, up to {exact(c.requests)} for each tenant</Badge>;
  return <Badge state={c.waiting > 0 ? "warn" : "good"}>{exact(c.under_way)} of {exact(c.requests)} slots in use</Badge>;
}

/** The callers with the most slots on one node. */
function Holders({ of: holders }: { of: Capacity["holders"] }) {
  const href = useHref();
  return (
    <small class="below">
      {holders.map((h, i) => (
        <span key={h.tenant ?? h.address}>
          {i > 0 && ", "}{h.tenant ? <a href={href("/tenants", h.tenant)}><TenantName id={h.tenant} /></a> : h.address} holds {exact(h.slots)}
        </span>
      ))}
    </small>
  );
}

function sum(e: Endpoint, what: "inflight" | "requests" | "failures" | "server_errors"): number {
  return e.nodes.reduce((n, node) => n + (node[what] ?? 0), 0);
}

function StateOf({ of: e, missing, allDrained }: { of: Endpoint; missing: readonly string[]; allDrained: boolean }) {
  const all = e.nodes.length;
  const sick = e.nodes.filter((n) => n.state !== "healthy");
  const until = sick.find((n) => n.ejected_until)?.ejected_until;
  const health = sick.length === 0 ? <Badge state="good">healthy{all > 1 && ` on ${all} nodes`}</Badge> : (
    <>
      <Badge state={sick.length === all ? "bad" : "warn"}>{sick[0]?.state}{all > 1 && ` on ${sick.length} of ${all} nodes`}</Badge>
      <small class="below">{sick.length < all && `${sick.map((n) => n.node).join(", ")}: `}{sick.find((n) => n.last_error)?.last_error}</small>
      {until && <small class="below">{Date.parse(until) > Date.now() ? <>retries <Time at={until} as="ago" /></> : "retries with the next request"}</small>}
    </>
  );
  if (!e.drain) return health;
  const left = sum(e, "inflight");
  const draining = e.nodes.filter((n) => n.drained).length;
  return (
    <>
      {draining < all || missing.length > 0 ? <Badge state="warn">draining on {draining} of {all + missing.length} nodes</Badge>
        : allDrained ? <Badge state="warn">all drained</Badge>
        : left > 0 ? <Badge state="warn">draining</Badge> : <Badge state="idle">drained: safe to shut down</Badge>}
      <small class="below"><DrainFacts of={e.drain} /></small>
      {allDrained && <small class="below">The callers of a split get their route's own service. Others, such as those of service_for, still reach this one.</small>}
    </>
  );
}

function DrainFacts({ of: { reason, by, until } }: { of: Drain }) {
  return <>{reason}, <Person name={by} />; {until ? <>ends <Time at={until} as="ago" /></> : "no end time"}</>;
}

function EndDrain({ of: drain }: { of: Drain }) {
  const end = async () => {
    await api.DELETE("/api/v1/drains/{id}", { params: { path: { id: drain.id } }, headers: asSeen(drain.revision) });
    toast(`${drain.endpoint} is back in rotation`);
  };
  return (
    <Ask label="End drain" title={`End the drain of ${drain.endpoint}?`} submit="End drain" run={end}>
      <p><DrainFacts of={drain} />.</p>
      <p>All nodes will send requests to this upstream again while it is healthy.</p>
    </Ask>
  );
}

interface DrainProps {
  service: string;
  endpoint: string;
  /** All other upstreams of the service are drained. */
  last: boolean;
  /** A drain that somebody has started since the dialog opened. */
  current: Drain | undefined;
  onClose: () => void;
}

function DrainEndpoint({ service, endpoint, last, current, onClose }: DrainProps) {
  const [replaced, setReplaced] = useState<Drain>();
  const drain = async (v: Record<string, string>) => {
    await api.POST("/api/v1/drains", { headers: asSeen(replaced?.revision), body: { service, endpoint, reason: v.reason ?? "", ...(v.for && { for: v.for }) } });
    toast(`Draining ${endpoint}`);
    onClose();
  };
  const existing = () => current && (
    <>
      <p><DrainFacts of={replaced ?? current} />.</p>
      {!replaced && <button type="button" onClick={() => setReplaced(current)}>Change that drain</button>}
    </>
  );
  return (
    <Dialog title={`Drain ${endpoint}`} onClose={onClose}>
      <Form submit={replaced ? "Replace drain" : "Drain"} onSubmit={drain} existing={existing} onCancel={onClose}>
        <p>
          {last ? `This is the last upstream of ${service}. You can drain it if no route has ${service} as its own service. The callers of a split then get their route's own service.`
            : `All nodes send new requests to the other upstreams of ${service}.`} Requests in flight finish normally.
        </p>
        <Field label="Duration" name="for" value={last ? "" : "1h"} options={[["1h", "1 hour"], ["15m", "15 minutes"], ["4h", "4 hours"], ["24h", "1 day"], ["", "Until ended manually"]]} />
        <Field label="Reason" name="reason" required autoFocus placeholder="Kernel upgrade" />
      </Form>
    </Dialog>
  );
}
