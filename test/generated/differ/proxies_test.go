package differ

import (
	"net"
	"path/filepath"
	"testing"

	"sluice/internal/testkit"
)

// The peers have their default settings, and what their manuals say for Host, WebSockets and HTTP/2.
const (
	nginxConfig = `daemon off; master_process off; pid {{.Dir}}/pid; error_log stderr crit; events { worker_connections 4096; }
http {
  access_log off; client_body_temp_path {{.Dir}}/body; proxy_temp_path {{.Dir}}/proxy;
  fastcgi_temp_path {{.Dir}}/a; uwsgi_temp_path {{.Dir}}/b; scgi_temp_path {{.Dir}}/c;
  map $http_upgrade $upgrade { default upgrade; "" close; }
  server {
    listen {{.Nginx1}}; listen {{.Nginx2}} http2; server_name http1.example;
    location / {
      proxy_pass http://{{.Service}}; proxy_http_version 1.1; proxy_set_header Host $host;
      proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $upgrade;
    }
  }
  server {
    listen {{.Nginx1}}; listen {{.Nginx2}}; server_name http2.example;
    location / { grpc_pass grpc://{{.Service}}; grpc_set_header Host $host; }
  }
}
`
	haproxyConfig = `global
  maxconn 1000
defaults
  mode http
  timeout connect 60s
  timeout client 60s
  timeout server 60s
frontend all
  bind {{.HAProxy}}
  use_backend %[req.hdr(host)]
backend http1.example
  server a {{.Service}}
backend http2.example
  server a {{.Service}} proto h2
`
	sluiceConfig = `node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000000000}}
services:
  one: {upstreams: ["http://{{.Service}}"]}
  two: {upstreams: ["http://{{.Service}}"], protocol: h2c}
routes:
  - {host: http1.example, path: /*, service: one, auth: none{{.Route}}}
  - {host: http2.example, path: /*, service: two, auth: none{{.Route}}}
{{.Off}}
`
)

// proxies are the addresses of the ways to the service.
type proxies struct {
	nginx   map[int]string // by the client's version of HTTP
	haproxy string
	sluice  map[bool]string // by whether it has its default settings
}

func startProxies(t *testing.T, service string) *proxies {
	dir := t.TempDir()
	p := &proxies{nginx: map[int]string{1: testkit.FreeAddr(t), 2: testkit.FreeAddr(t)}, haproxy: testkit.FreeAddr(t), sluice: map[bool]string{}}
	vars := map[string]any{"Dir": dir, "Service": service, "Nginx1": p.nginx[1], "Nginx2": p.nginx[2], "HAProxy": p.haproxy}
	start := func(program, option, config, address string) {
		file := filepath.Join(dir, program+".conf")
		testkit.WriteTemplate(t, file, config, vars)
		testkit.Start(t, testkit.Command{Path: program, Args: []string{option, file}}).Eventually(limit, func() error {
			c, err := net.Dial("tcp", address)
			if err != nil {
				return err
			}
			return c.Close()
		})
	}
	start("nginx", "-c", nginxConfig, p.nginx[2])
	start("haproxy", "-f", haproxyConfig, p.haproxy)
	for defaults, vars := range map[bool]map[string]any{
		true:  {"Route": "", "Off": ""},
		false: {"Route": ", cost: 0, rewrite_response: []", "Off": "waf: {mode: off}\nlogs: {access: {file: off}}"},
	} {
		p.sluice[defaults] = testkit.FreeAddr(t)
		vars["Service"], vars["Listen"] = service, p.sluice[defaults]
		testkit.StartGateway(t, sluiceConfig, vars)
	}
	return p
}
