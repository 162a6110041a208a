# An API gateway for the FastAPI service in this directory. README.md describes how to run it.
node: {data_dir: "${DATA_DIR:-./data}"}

listeners:
  - {address: "${LISTEN:-127.0.0.1:8080}"}

admin: {address: "${ADMIN:-127.0.0.1:9090}"}

auth:
  issuers:
    # The issuer of ./dev-token. For Auth0: your tenant's URL with its trailing slash, your API's
    # identifier, and no jwks_url.
    - issuer: https://dev.example/
      audience: https://items.example
      jwks_url: "file://${PWD}/dev/jwks.json"
      tenant_claim: org_id
      tier_claim: https://items.example/tier
  super_admin_permission: platform:admin

tiers:
  standard:   {requests: 1000, per: 1h}
  premium:    {requests: 5000, per: 1h}
  enterprise: {requests: 10000, per: 1h}

limits:
  default_tier: standard
  anonymous: {requests: 100, per: 1h}

services:
  items:
    upstreams: ["${UPSTREAM:-http://127.0.0.1:8000}"]
    # Requests must match /openapi.json of the service, which does not contain its pages.
    openapi: {url: auto, validate: enforce, undocumented: pass}
    timeout: {connect: 1s, request: 30s, idle: 60s}
    retry: {attempts: 2}
    health: {path: /health, interval: 5s}

routes:
  # Every path below /api needs a token. The service sees the path without /api, and X-Forwarded-Prefix:
  # /api, from which app/context.py makes links. Pages of app.example may call it.
  - {path: /api/*, service: items, strip: /api, cors: {origins: ["https://app.example"]}}

  # Expensive: ten exports an hour for each tenant, which may take five minutes.
  - {path: /api/items/export, methods: [GET], service: items, strip: /api, limit: {requests: 10, per: 1h}, timeout: 5m}

  # Bodies up to 10 MiB.
  - {path: /api/upload, methods: [POST, PUT], service: items, strip: /api, max_body: 10MiB}

  # Only with this permission. With Auth0, also add allow: 'tenant == "YOUR-OWN-ORG-ID"', so that no customer can use
  # it: see docs/guides/fastapi-auth0.md.
  - {path: /api/admin/*, service: items, strip: /api, require: [platform:admin]}

  # For all clients, within the anonymous limit.
  - {path: /public/*, service: items, auth: none}
  - {path: /api/docs/*, service: items, strip: /api, auth: none}
  - {path: /api/openapi.json, service: items, strip: /api, auth: none}

headers: {preset: none}   # the preset api is for services without pages, and /api/docs is a page

logs: {access: {file: "${ACCESS_LOG:-stdout}"}}
