node: {name: gw-2, drain_timeout: 1m}
listeners:
  - address: "[::]:8443"
    trusted_proxies: [10.0.0.0/8, "::1", "2001:db8::/32"]
    proxy_protocol: true
    encoded_slash: keep
    tls:
      min_version: 1.3
      certificates:
        - {cert: one.crt, key: one.key}
        - {cert: two.crt, key: two.key}
auth:
  issuers:
    - issuer: https://id.example/
      audience: https://api.example
      jwks_url: file:///etc/sluice/jwks.json
      algorithms: [ES256, EdDSA]
      leeway: 0s
    - {issuer: http://localhost:9000, audience: test, tier_claim: tier, permissions_claim: scope}
  tenant_header: {name: X-Org, trust: trusted_proxies}
  super_admin_permission: platform:admin
tiers:
  free: {requests: 10, per: 1m, window: fixed}
  "paid.eu": {requests: 1_000_000, per: 1d, burst: {rate: 900/m, size: 50}}
limits:
  default_tier: free
  anonymous: {requests: 1, per: 1s}
  address: {requests: 1000, per: 10s}
  mode: shadow
services:
  a: {upstreams: ["http://a.internal:8000/base/"], host: "a.example:8080", eject: {}}
  grpc: {upstreams: ["http://g1:50051", "http://g2:50051"], protocol: h2c, balance: hash, eject: {}, health: {}}
routes:
  - {name: any, path: /*, service: a, auth: optional, service_for: {tenants: {"1042": grpc}, tiers: {paid.eu: grpc}}}
  - {path: /*, service: grpc, tenants: [1042, acme], auth: optional, service_for: {}}
  - {path: /*, service: grpc, tiers: [free], auth: optional, service_for: {}}
  - {path: "/orgs/{org}/items/{item_id}", methods: [GET, PUT], host: "*.example.com", service: a, strip: /orgs, require: [read], auth: required, service_for: {}}
  - {path: "/orgs/{org}/items/{item_id}", methods: [DELETE, PURGE], host: "*.example.com", service: a, cost: 5, service_for: {}}
  - {path: /v2/*, headers: {X-Version: "2", x-beta: "*"}, service: a, limit: {requests: 5, per: 1s, by: address, burst: {rate: 1/s}, cost: 1}, cost: 0, service_for: {}}
  - {path: /v2/*, headers: {X-Version: "3"}, service: a, max_body: 1.5MiB, timeout: 1d, retry: {attempts: 3, backoff: 100ms}, split: [{service: grpc, weight: 0.5%, headers: {X-Canary: "1"}}], service_for: {}}
  - {path: "/{org}/items/{item_id}", host: "*.example.com", service: a, require: [read], service_for: {}, limit: none, max_body: 1MiB}
cors: {origins: ["https://*.example.com", "http://localhost:3000"], headers: [Authorization], max_age: 0s}
headers: {preset: api, set: {Server: "", X-Frame-Options: DENY}}
waf:
  exclude: [{route: any, rule: 1, reason: test}]
  ip: {deny: [203.0.113.0/24], allow: [203.0.113.9]}
logs: {level: debug, format: json, access: {file: "off"}}
