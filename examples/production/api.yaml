# An example of an API. Replace this file with the api.yaml that sluice init has written for your service.
auth:
  issuers:
    - {issuer: "${ISSUER}", audience: "${AUDIENCE}", tier_claim: https://acme.example/tier}
tiers:
  standard:   {requests: 1000,  per: 1h, burst: {rate: 50/s, size: 100}}
  premium:    {requests: 5000,  per: 1h}
  enterprise: {requests: 10000, per: 1h}
x-service: &service                         # the settings that all services share
  upstreams: ["${SERVICE_URL}"]
  health: {path: /health}
  # The service's /openapi.json names the endpoints in usage. For an API with real traffic, begin with report.
  openapi: {url: auto, validate: enforce, undocumented: pass, errors: fastapi}
services:
  items:
    <<: *service
    # A tenant's further requests wait behind its own. Set per_tenant to 75 % of the requests that the service can
    # handle at once. A FastAPI worker handles 40, so use 30 for each worker. Remove capacity if all handlers are
    # async def and share no pool of connections.
    capacity: {per_tenant: 30, wait: 1m}
  dedicated:                                # a deployment for one large customer
    <<: *service
    upstreams: ["${DEDICATED_URL}"]
x-route: &route                             # the settings that all routes share
  service: items
  service_for: {tenants: {org_Tb7kP2vLq9XsA4mN: dedicated}}    # the tenant's id, not its name: see sluice tenant list
  max_body: 1MiB                            # as much as the firewall and the validation read
routes:
  - {<<: *route, path: /items/*}
  - {<<: *route, path: /items/export, name: export, limit: {requests: 10, per: 1h}}
  - {<<: *route, path: /v1/items, request: {path: /items, query: {rename: {count: limit}}}}    # for old clients
  # Uploads, long polls and every handler that calls request.is_disconnected() take no slot. With one, a closed poll
  # would take the next message and lose it.
  - {<<: *route, path: /upload, queue: false, max_body: 100MiB}
  - {<<: *route, path: /poll, queue: false}
  - {<<: *route, path: /ws}                 # a WebSocket needs no setting, and holds no slot once it is open
  - {path: /public/*, service: items, max_body: 1MiB, auth: none}
  - {path: /health, service: items, max_body: 1B, auth: none, cost: 0}    # no limit counts it, so it takes no body
  - {<<: *route, path: /admin/*, require: [platform:admin]}
tests:                                      # sluice check --print-tests writes such lines for your own routes
  - {request: GET /items/7, expect: 401}
  - {request: GET /items/7, as: {tenant: acme}, expect: {service: items, path: /items/7, quota: 1000/h}}
  - request: GET /items/7
    as: {tenant: org_Tb7kP2vLq9XsA4mN, tier: enterprise}
    expect: {service: dedicated, quota: 10000/h}
  - request: GET /items/7
    as: {claims: {iss: "${ISSUER}", aud: "${AUDIENCE}", org_id: acme, https://acme.example/tier: premium}}
    expect: {service: items, quota: 5000/h}
  - {request: GET /items/export, as: {tenant: acme}, expect: {route: export, quota: 10/h}}
  - {request: GET /v1/items, as: {tenant: acme}, expect: {path: /items}}
  - {request: PUT /upload, as: {tenant: acme}, expect: {service: items}}
  - {request: GET /poll, as: {tenant: acme}, expect: {service: items}}
  - {request: GET /ws, as: {tenant: acme}, expect: {service: items}}
  - {request: GET /public/info, expect: {quota: 100/h}}
  - {request: GET /health, expect: {service: items, quota: none}}
  - {request: GET /admin/report, as: {tenant: acme}, expect: 403}
  - {request: GET /admin/report, as: {tenant: staff, permissions: [platform:admin]}, expect: {service: items}}
