import { api, ok, type Schema } from "../../api/client";
import { Ask, Badge, Command, duration, Empty, exact, Loaded, Meter, percent, short, Stat, Table, Time, toast, useLoad, type Column, type State } from "../../kit";
import { useLive } from "../../live";
import { may } from "../../session";
import "./cluster.css";

type Node = Schema<"Node">;

const states: Record<Node["state"], [State, string]> = {
  ready: ["good", "ready"],
  unready: ["bad", "not ready"],
  silent: ["warn", "not responding"],
  dead: ["bad", "down"],
  left: ["idle", "stopped"],
  alive: ["good", "responding"],
};

/** The state of the nodes, whether they agree, and the state of their dependencies. */
export function Cluster() {
  const nodes = useLoad((signal) => ok(api.GET("/api/v1/cluster/nodes", { signal })), [], { every: 5000 });
  return (
    <>
      <h1>Cluster</h1>
      <Loaded of={nodes} lines={5}>{({ nodes: list }) => <Nodes list={list} />}</Loaded>
      <Pulse />
      <Dependencies nodes={nodes.data?.nodes ?? []} />
      <Upgrade />
    </>
  );
}

/** One sentence about the whole cluster, with the most important problem. */
function verdict(list: readonly Node[]): [State, string] {
  const there = list.filter((n) => n.state !== "left");
  const away = there.filter((n) => n.state !== "ready");
  if (away.length > 0) { // a node that does not respond to its peers may still serve traffic
    const said = away.map((n) => `${n.name} is ${states[n.state][1]}`).join(", ");
    return ["bad", `${said}. ${there.length - away.length} of ${there.length} nodes are up.`];
  }
  const serve = there.length === 1 ? "The node is up" : `All ${there.length} nodes are up`;
  if (there.some((n) => n.config?.refused)) return ["warn", `${serve}, but a configuration was rejected. The previous one is still active.`];
  if (new Set(there.map((n) => n.config?.hash).filter(Boolean)).size > 1) return ["warn", `${serve}, but their configurations differ.`];
  if (new Set(there.map((n) => n.version)).size > 1) return ["warn", `${serve}, but their versions differ. An upgrade is in progress or incomplete.`];
  if (there.some((n) => n.degraded.length > 0)) return ["warn", `${serve}, but degraded.`];
  return ["good", `${serve}.`];
}

function Nodes({ list }: { list: readonly Node[] }) {
  const [state, words] = verdict(list);
  const usual = mostly(list.map((n) => n.config?.hash));
  const columns: Column<Node>[] = [
    { title: "Node", cell: (n) => <><strong>{n.name}</strong>{n.self && <small> this node</small>}</>, text: (n) => n.name },
    {
      title: "State",
      cell: (n) => <><Badge state={states[n.state][0]}>{states[n.state][1]}</Badge><small class="cluster-why">{n.since && <>since <Time at={n.since} as="ago" /></>}</small></>,
      text: (n) => n.state,
    },
    ...(list.every((n) => troubles(n).length === 0) ? [] : [{
      title: "Problems",
      cell: (n: Node) => (
        <ul class="cluster-reasons">
          {troubles(n).map((text) => <li key={text}>{text}</li>)}
        </ul>
      ),
      text: (n: Node) => troubles(n).join("; "),
    }]),
    { title: "Version", cell: (n) => n.version, text: (n) => n.version, minor: true },
    {
      title: "Configuration",
      cell: (n) => n.config && (
        <>
          <code>{n.config.hash}</code> {n.config.hash !== usual && <Badge state="warn">differs</Badge>}
          <small class="cluster-why">{n.config.since && !n.config.refused && <>since <Time at={n.config.since} /></>}</small>
        </>
      ),
      text: (n) => n.config?.hash,
      minor: true,
    },
    { title: "Address", cell: (n) => n.address && <code>{n.address}</code>, text: (n) => n.address, minor: true },
  ];
  return (
    <>
      <p class="cluster-verdict"><Badge state={state}>{words}</Badge></p>
      <Table name="nodes" columns={columns} load={() => Promise.resolve({ items: [...list] })} deps={[list]} id={(n) => n.name} empty={<Empty title="No nodes" />} />
    </>
  );
}

function troubles(n: Node): string[] {
  return [...n.reasons, ...n.degraded].map((r) => r.reason).concat(n.config?.refused ? `Configuration rejected: ${n.config.error ?? ""}` : []);
}

function mostly(values: readonly (string | undefined)[]): string | undefined {
  const count = (v: string | undefined) => values.filter((w) => w === v).length;
  return values.reduce((best, v) => (v && count(v) > count(best) ? v : best), values[0]);
}

/** The traffic of all nodes, second by second. */
function Pulse() {
  const { now, seconds, connected } = useLive();
  const trend = (of: (t: Schema<"Traffic">) => number) => seconds.map((s) => (s.traffic ? of(s.traffic) : 0));
  const wait = <small>…</small>;
  return (
    <div class="stats" aria-busy={!connected}>
      <Stat title="Requests, last minute" value={now ? <>{short(now.total.rate)} <small>/s</small></> : wait} more={now && `on ${now.nodes.length} ${now.nodes.length > 1 ? "nodes" : "node"}${connected ? "" : "; reconnecting"}`} trend={trend((t) => t.requests)} />
      <Stat title="Errors" value={now ? percent(now.total.error_ratio) : wait} more="5xx responses" trend={trend((t) => t.error_ratio)} />
      <Stat title="Latency" value={now ? duration(now.total.p95_ms) : wait} more="95th percentile" trend={trend((t) => t.p95_ms)} />
    </div>
  );
}

function Dependencies({ nodes }: { nodes: readonly Node[] }) {
  const load = useLoad((signal) => ok(api.GET("/api/v1/cluster/dependencies", { signal })), [], { every: 10_000 });
  return (
    <Loaded of={load} lines={4}>
      {({ redis, database, certificates, disks }) => (
        <div class="cluster-parts">
          <section>
            <h2>Dependencies</h2>
            <dl>
              <dt>Redis</dt>
              <dd>{redis ? <Usable without={redis.nodes_without} reasons={reasonsOf(nodes, "redis")} effect="Nodes enforce quotas without it for now." /> : <Badge state="idle">not configured: nodes enforce quotas without it</Badge>}</dd>
              <dt>Database</dt>
              <dd>{database ? <><Usable without={database.nodes_without} reasons={reasonsOf(nodes, "store")} effect="Settings still apply, but cannot be changed." /> <small>{database.engine}</small></> : <Badge state="idle">not configured</Badge>}</dd>
            </dl>
          </section>
          <section>
            <h2>Certificates</h2>
            {certificates.length === 0 ? <p>No listener uses TLS.</p> : (
              <dl>{certificates.map((c) => <Certificate key={c.name} {...c} />)}</dl>
            )}
          </section>
          <section>
            <h2>Disks</h2>
            <dl>{disks.map((d) => <><dt key={`${d.node}${d.path}`}>{d.node} <small>{d.path}</small></dt><dd><Meter value={d.used_ratio} of={1} label={`Disk of ${d.node}`} /></dd></>)}</dl>
          </section>
        </div>
      )}
    </Loaded>
  );
}

/** The different reasons that the nodes give for a component that does not work. */
function reasonsOf(nodes: readonly Node[], component: string): string[] {
  return [...new Set(nodes.flatMap((n) => n.degraded).filter((d) => d.name === component).map((d) => d.reason))];
}

/** The state of a dependency. It may respond and still be of no use, as a full Redis is, so only the reasons name a cause. */
function Usable({ without, reasons, effect }: { without: number; reasons: readonly string[]; effect: string }) {
  if (without === 0) return <Badge state="good">connected</Badge>;
  return (
    <>
      <Badge state="bad">Unusable for {exact(without)} {without > 1 ? "nodes" : "node"}</Badge>
      {reasons.map((reason) => <span key={reason} class="below">{reason}</span>)}
      <small class="below">{effect}</small>
    </>
  );
}

const day = 86_400_000;

function Certificate({ name, not_after: end }: Schema<"Certificate">) {
  const left = Date.parse(end) - Date.now();
  const state = left < 7 * day ? "bad" : left < 21 * day ? "warn" : "good";
  return (
    <>
      <dt>{name}</dt>
      <dd><Badge state={state}>{left < 0 ? "expired" : `${duration(left)} left`}</Badge> <small>until <Time at={end} /></small></dd>
    </>
  );
}

/** The processes of the node that responds, and how to upgrade it. */
function Upgrade() {
  const load = useLoad((signal) => ok(api.GET("/api/v1/status", { signal })), [], { every: 5000 });
  const end = async (generation: number) => {
    await ok(api.POST("/api/v1/generations/{generation}/drain", { params: { path: { generation } } }));
    toast("The previous process is closing its streams");
  };
  return (
    <Loaded of={load} lines={3}>
      {(s) => {
        const { predecessor } = s as { predecessor?: { streams: Record<string, number> } };
        const streams = Object.entries(predecessor?.streams ?? {}).filter(([, n]) => n > 0);
        return (
          <section>
            <h2>Upgrades</h2>
            <p>{s.node} runs version {s.build.version}. Uptime: {s.uptime}{s.generation > 1 && `, since upgrade ${exact(s.generation - 1)}`}.</p>
            {predecessor && (
              <div>
                <Badge state="info">The previous process is finishing its requests</Badge>{" "}
                {streams.length > 0 && <>{streams.map(([kind, n]) => `${exact(n)} ${kind}`).join(", ")} </>}
                {may("operator") && (
                  <Ask label="Close streams now" title="Close the previous process's streams?" submit="Close streams" run={() => end(s.generation - 1)}>
                    <p>Their clients on {s.node} are disconnected, and have to connect again.</p>
                  </Ask>
                )}
              </div>
            )}
            <p>To upgrade without dropping requests, install the new binary and run this on the node:</p>
            <Command text="sluice reload --upgrade" />
          </section>
        );
      }}
    </Loaded>
  );
}
