# One of three nodes on the ordinary day. All else has its default, so the firewall reports.
node: {name: {{.Name}}, data_dir: {{.Dir}}/data}
listeners:
  - address: {{.Address}}
{{- if .Certificate}}
    tls: {certificates: [{cert: {{.Certificate}}, key: {{.Certificate}}}]}
    timeout: {idle: 1h} # The connections stay open while other rows have their turns.
{{- end}}
admin: {address: {{.Admin}}, token: {{.AdminToken}}}
auth:
  issuers:
    - {issuer: "{{.Issuer}}", audience: "{{.Audience}}", jwks_url: "file://{{.JWKS}}", tier_claim: tier}
tiers:
{{- range .Day.Tiers}}
  {{.Name}}: {requests: {{.PerHour}}, per: 1h}
{{- end}}
services:
  responder: {upstreams: ["http://{{.Upstream}}"]}
routes:
  - {path: /api/*, service: responder}
logs: {access: {file: {{.Log}}}}
{{- with .Day}}
{{- if .Bind}}
store: {url: "sqlite://{{.Store}}"}
cluster: {bind: "{{.Bind}}", advertise: "{{.Advertise}}", join: ["{{.Join}}"], nodes: 3, secret: "{{.Secret}}"}
{{- end}}
{{- if .Bare}}
waf: {mode: "off"}
{{- end}}
{{- if .Strict}}
limits: {partition: strict}
{{- end}}
{{- if .Redis}}
redis: {addresses: ["{{.Redis}}"]{{if .RedisTimeout}}, timeout: {{.RedisTimeout}}{{end}}}
{{- end}}
{{- end}}
