import { api, ok } from "../../api/client";
import { Action, Copy, Loaded, toast, useLoad } from "../../kit";
import { may } from "../../session";

/** A piece of the configuration, with a button to copy it. */
export function Yaml({ text }: { text: string }) {
  return <div class="yaml"><pre tabIndex={0}>{text}</pre><Copy text={text} label="Copy settings" /></div>;
}

/** A setting as it is in force on this node, without defaults and secrets: routes/export. */
export function Piece({ part }: { part: string }) {
  const text = useLoad((signal) => ok(api.GET("/api/v1/config", { params: { query: { part } }, parseAs: "text", signal })), [part], { every: 10_000 });
  return <Loaded of={text} lines={4}>{(t) => <Yaml text={t} />}</Loaded>;
}

/** Settings that are changed most often: what for, and what to write. */
const recipes = {
  routes: [
    ["Increase the timeout", "timeout: 2m"],
    ["Add a rate limit per tenant", "limit: {requests: 100, per: 1m}"],
    ["Require a permission", "require: [orders:write]"],
    ["Send requests to another service", "service: orders-next"],
    ["Return 503 during maintenance", "maintenance: 30m"],
  ],
  services: [
    ["Add or remove an upstream", `upstreams: ["http://10.0.0.7:8000", "http://10.0.0.8:8000"]`],
    ["Add health checks", "health: {path: /healthz}"],
    ["Get metrics per operation", "openapi: auto"],
  ],
} as const;

const applying = <>Valid changes apply automatically when you save. Run <code>sluice check</code> to find errors.</>;

/** How to change a route or a service, which only the file can do. */
export function Configure({ section, name, place }: { section: keyof typeof recipes; name: string; place: string }) {
  return (
    <section class="tenant-part">
      <header><h2>Edit this {section.slice(0, -1)}</h2><Reload /></header>
      <p>Defined in <code>{place}</code>. Edit the file on every node. {applying}</p>
      <div class="configure">
        <Piece part={`${section}/${name}`} />
        <table class="tenant-lines">
          <thead><tr><th scope="col">To</th><th scope="col">Add</th></tr></thead>
          <tbody>{recipes[section].map(([what, text]) => <tr key={what}><td>{what}</td><td><code>{text}</code></td></tr>)}</tbody>
        </table>
      </div>
    </section>
  );
}

const example = `services:
  orders:
    upstreams: ["http://10.0.0.7:8000"]
routes:
  - path: /api/orders/*
    service: orders
`;

/** How to add a route and a service. */
export function Add() {
  return (
    <section class="tenant-part">
      <header><h2>Add a route or a service</h2><Reload /></header>
      <p>Add it to <code>sluice.yaml</code> on every node. {applying}</p>
      <Yaml text={example} />
    </section>
  );
}

function Reload() {
  const reload = async () => {
    const { changed, needs_upgrade: waiting = [] } = await ok(api.POST("/api/v1/config:reload"));
    if (waiting.length > 0) toast(`Configuration reloaded, except for settings that need an upgrade or a restart: ${waiting.join(", ")}`);
    else toast(changed ? "Configuration reloaded" : "Configuration is already up to date");
  };
  return may("operator") ? <Action run={reload}>Reload this node</Action> : null;
}
