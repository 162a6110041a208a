# A gateway that rejects attacks, with exclusions for requests that only look like attacks.
node: {name: gw-1, data_dir: data}
listeners:
  - address: "${LISTEN:-127.0.0.1:8080}"
admin: {address: "${ADMIN:-127.0.0.1:9090}"}
store: {url: "sqlite://data/sluice.db"}     # keeps the changes that are made at run time

services:
  app: {upstreams: ["${UPSTREAM:-http://127.0.0.1:8000}"]}
routes:
  - {name: notes, path: /notes/*, service: app, auth: none}
  - {name: files, path: /*, service: app, auth: none}

waf:
  mode: block
  paranoia: 1
  limits: {body: 64KiB, arguments: 100}
  responses: {mode: block}                  # holds back responses with internal details
logs: {access: {file: data/access.log}, security: {file: data/security.log}}
