# A gateway in front of one service. Check this file with: sluice check
# The running gateway applies a changed file by itself.

listeners:
  - address: "127.0.0.1:8080"      # ":8080" accepts requests from other machines

services:
  app:
    upstreams: ["http://127.0.0.1:8000"]
    # health: {path: /health}      # skip upstreams that fail this check
    # capacity: {per_tenant: 30, wait: 1m}          # requests of each tenant at once; more wait behind its own
    #                                               # not for uploads, long polls or handlers that call is_disconnected()
    # openapi: {url: auto, undocumented: pass}      # usage by endpoint, from FastAPI's /openapi.json

routes:
  - {path: /*, service: app, auth: none}
  - {path: /health, service: app, auth: none, cost: 0, max_body: 1B}     # uses no quota, so it takes no body
  # - {path: /api/*, service: app}     # callers need a token or a key, see auth

limits:
  anonymous: {requests: 100, per: 1h}      # for each address without a token; then 429
  share_addresses: true                    # in a cluster, an address has one count over all nodes
