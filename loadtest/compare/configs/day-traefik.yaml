# The routes of one of three Traefik on the ordinary day; traefikArguments has its other settings. It takes each request
# from a token bucket in Redis. It verifies no token and trusts the headers X-Tenant and X-Tier. It has no firewall.
http:
  routers:
{{- range .Day.Tiers}}
    {{.Name}}:
      rule: PathPrefix(`/api/`) && Header(`X-Tier`, `{{.Name}}`)
      middlewares: [{{.Name}}]
      service: responder
{{- end}}
  middlewares:
{{- range .Day.Tiers}}
    {{.Name}}:
      rateLimit:
        average: {{.PerHour}}
        burst: {{.PerHour}}
        period: 1h
        sourceCriterion: {requestHeaderName: X-Tenant}
        redis: {endpoints: ["{{$.Day.Redis}}"]}
{{- end}}
  services:
    responder:
      loadBalancer:
        servers: [{url: "http://{{.Upstream}}"}]
