# One configuration file for all nodes of a cluster. The environment has what differs: the name and, on one
# machine, the ports.
node: {name: "${NODE}", data_dir: "data/${NODE}"}
listeners:
  - address: "${LISTEN:-:8080}"
admin: {address: "${ADMIN:-127.0.0.1:9090}"}

cluster:
  bind: "${GOSSIP:-0.0.0.0:7946}"
  join: ["${JOIN:-gw-1:7946}"]        # one or more nodes that are usually running; a node may name itself
  secret: "${SLUICE_GOSSIP_KEY}"      # openssl rand -base64 32, the same on all nodes
  nodes: 3                            # number of nodes, so that a partitioned node knows that it has no majority
redis: {addresses: ["${REDIS:-redis:6379}"]}    # has the counts of quotas; without it, the nodes have them

services:
  app: {upstreams: ["${UPSTREAM:-http://127.0.0.1:8000}"]}
routes:
  # 30 requests a minute for all clients together, whichever nodes they reach.
  - {path: /*, service: app, auth: none, limit: {requests: 30, per: 1m, by: route}}
