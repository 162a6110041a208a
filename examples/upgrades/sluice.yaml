# A gateway that is replaced while a client sends requests.
node: {data_dir: data}
listeners:
  - address: "${LISTEN:-127.0.0.1:8080}"
admin: {address: "${ADMIN:-127.0.0.1:9090}"}
limits:
  anonymous: {requests: 1000, per: 1h}
services:
  app: {upstreams: ["${UPSTREAM:-http://127.0.0.1:8000}"]}
routes:
  - {path: /*, service: app, auth: none}
