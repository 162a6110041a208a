# The same file for all three nodes. The variables are in /etc/sluice/environment, and the certificates beside it.

# Your API. Replace these sections with your own.
auth:
  api_keys: {}
  issuers:
    - {issuer: "${ISSUER}", audience: "${AUDIENCE}", tier_claim: https://acme.example/tier}
tiers:
  standard:   {requests: 1000,  per: 1h, burst: {rate: 50/s, size: 100}}
  premium:    {requests: 5000,  per: 1h}
  enterprise: {requests: 10000, per: 1h}
services:
  items:
    upstreams: ["${SERVICE_URL}"]
    health: {path: /health}
routes:
  - {path: /items/*, service: items}
  - {path: /items/export, name: export, service: items, limit: {requests: 10, per: 1h}}
  - {path: /health, service: items, auth: none, cost: 0}
tests:                                # sluice check --print-tests writes such lines for your own routes
  - {request: GET /items/7, expect: 401}
  - {request: GET /items/7, as: {tenant: acme}, expect: {service: items, path: /items/7, quota: 1000/h}}
  - {request: GET /items/7, as: {tenant: acme, tier: enterprise}, expect: {quota: 10000/h}}
  - request: GET /items/7
    as: {claims: {iss: "${ISSUER}", aud: "${AUDIENCE}", org_id: acme, https://acme.example/tier: premium}}
    expect: {service: items, quota: 5000/h}
  - {request: GET /items/export, as: {tenant: acme}, expect: {route: export, quota: 10/h}}
  - {request: GET /health, expect: {service: items, quota: none}}

# The rest is the same for most gateways.
listeners:
  - address: "${NODE_IP}:${GATEWAY_PORT}"
    tls:
      certificates: [{cert: api.pem, key: api-key.pem}]
    # Keep these two together. With trusted_proxies alone, any client could forge its address in X-Forwarded-For.
    trusted_proxies: ["${BALANCER_IP}"]
    proxy_protocol: true

headers: {preset: api}
waf: {mode: block}                    # for an API with real traffic, begin with detect

node:
  name: "${NODE}"
  data_dir: "${DATA_DIR}"
  drain_delay: 5s                     # HAProxy needs two failed health checks, a second apart
  drain_timeout: 30s                  # longer than your longest download

admin:                                # the admin API, the admin UI and /metrics
  address: "${NODE_IP}:${ADMIN_PORT}"
  tls: {cert: node.pem, key: node-key.pem}
  token: "${ADMIN_TOKEN}"

cluster:
  bind: "${NODE_IP}:${GOSSIP_PORT}"
  join: ["${GW1_IP}:${GOSSIP_PORT}", "${GW2_IP}:${GOSSIP_PORT}", "${GW3_IP}:${GOSSIP_PORT}"]
  secret: "${SLUICE_GOSSIP_KEY}"
  nodes: 3
limits: {key: "${LIMITS_KEY}"}        # lets a rebuilt node join after the gossip key has changed

store:
  url: "postgres://gateway:${DB_PASSWORD}@${POSTGRES_IP}:${POSTGRES_PORT}/sluice?sslmode=verify-full&sslrootcert=ca.pem"
redis:
  addresses: ["${REDIS_IP}:${REDIS_PORT}"]
  username: sluice
  password: "${REDIS_PASSWORD}"
  tls: {ca: ca.pem}

logs:
  access: {file: "${LOG_DIR}/access.log", keep: 14d}
  security: {file: "${LOG_DIR}/security.log"}
alerts:
  webhooks: [{name: ops, url: "${ALERT_WEBHOOK}"}]
