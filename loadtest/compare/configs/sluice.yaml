node: {name: compare, data_dir: {{.Dir}}/{{.Name}}-data}
listeners:
  - address: {{.Address}}
    timeout: {idle: 10m}
{{- if .Certificate}}
    tls: {certificates: [{cert: {{.Certificate}}, key: {{.Certificate}}}]}
{{- end}}
admin: {address: {{.Admin}}, token: {{.AdminToken}}}
{{- if not .Firewall}}
# The other proxies have no firewall in this comparison. The other rows have the default: it reports.
waf: {mode: "off"}
{{- end}}
services:
  responder: {upstreams: ["http://{{.Upstream}}"]}
{{- if .Verify}}
# All features of a gateway: tokens, quotas of tenants, rate-limit headers, metrics, a JSON access log.
auth:
  issuers:
    - {issuer: "{{.Issuer}}", audience: "{{.Audience}}", jwks_url: "file://{{.JWKS}}"}
{{- if .CacheTokens}}
  cache_tokens: {{.CacheTokens}}
{{- end}}
tiers:
  standard: {requests: {{.Quota}}, per: 1h}
routes:
  - {path: /*, service: responder}
logs: {level: warn, access: {file: {{or .Log "off" | printf "%q"}}, max_size: 1GiB}}
{{- if .Traces}}
traces: {otlp: "http://{{.Upstream}}", sample: 1%}
{{- end}}
{{- else}}
# Only a proxy, without authentication, limits and logs.
routes:
  - {path: /*, service: responder, auth: none, cost: 0}
logs: {level: warn, access: {file: "off"}}
{{- end}}
