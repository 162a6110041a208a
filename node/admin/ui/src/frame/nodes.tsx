import { useHref } from "../address";
import { api, ok } from "../api/client";
import { Badge, useLoad } from "../kit";

/** Shows on every page how many nodes are up. */
export function Nodes() {
  const href = useHref();
  const nodes = useLoad((signal) => ok(api.GET("/api/v1/cluster/nodes", { signal })), [], { every: 10_000 });
  if (nodes.error) return <a class="nodes" href={href("/cluster")}><Badge state="bad">no response</Badge></a>;
  if (!nodes.data) return <span class="nodes" />;
  const all = nodes.data.nodes.filter((n) => n.state !== "left"); // these were stopped on purpose
  const up = all.filter((n) => n.state === "ready").length;
  return (
    <a class="nodes" href={href("/cluster")}>
      <Badge state={up === all.length ? "good" : up === 0 ? "bad" : "warn"}><span>{up} of {all.length}<span class="minor"> {all.length === 1 ? "node" : "nodes"}</span></span></Badge>
    </a>
  );
}
