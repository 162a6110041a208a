package differ

import (
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// setup is what all three proxies are told about a service, each in its own words.
type setup struct {
	Weights    []int
	RoundRobin bool // else the fewest requests in flight
	GRPC       bool
	Guard      guard
	Retry      bool          // after a 503 or a timeout, too
	Timeout    time.Duration // for the head of a response

	CheckInterval time.Duration
	CheckTimeout  time.Duration
	Unhealthy     int  // failed checks in a row
	ChecksOnly    bool // failed requests take no replica out, as they would by the defaults of nginx

	late int // how many of the last replicas are not listed at first
}

// guard is the setting of sluice that takes a failing replica out.
type guard string

const (
	unguarded guard = ""
	health    guard = "health"  // nginx has no health checks, and HAProxy none for gRPC
	eject     guard = "eject"   // observe of HAProxy, and max_fails of nginx, which counts only a 503 that it retries
	breaker   guard = "breaker" // the peers have only that of eject
)

// ejectedFor is how long eject and breaker take a replica out.
const ejectedFor = 10 * time.Second

const (
	nginxBalancer = `daemon off; master_process off; pid {{.Dir}}/pid; error_log stderr crit; events {}
http {
  access_log off; client_body_temp_path {{.Dir}}/body; proxy_temp_path {{.Dir}}/proxy;
  fastcgi_temp_path {{.Dir}}/a; uwsgi_temp_path {{.Dir}}/b; scgi_temp_path {{.Dir}}/c;
  map $http_upgrade $upgrade { default upgrade; "" ""; }
  upstream app {
    {{if not .S.RoundRobin}}least_conn;{{end}}
    {{range .Servers}}server {{.Address}} weight={{.Weight}} {{if .Drained}}down{{end}}
      {{if $.Ejects}}max_fails=5 fail_timeout={{$.EjectedFor}}{{else if or $.S.Retry $.S.ChecksOnly}}max_fails=0{{end}};
    {{end}}
    keepalive 32;
  }
  server {
    listen {{.Listen}} {{if .S.GRPC}}http2{{end}};
    location / {
    {{if .S.GRPC}}
      grpc_pass grpc://app; grpc_read_timeout 1h;
    {{else}}
      proxy_pass http://app; proxy_http_version 1.1; proxy_read_timeout {{.S.Timeout.Milliseconds}}ms;
      proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $upgrade;
      proxy_next_upstream error {{if or .S.Retry .Ejects}}timeout http_503{{end}};
      {{if and .Ejects (not .S.Retry)}}proxy_next_upstream_tries 1;{{end}}
    {{end}}
    }
  }
}
`
	haproxyBalancer = `global
  maxconn 500
  nbthread 1
defaults
  mode http
  timeout connect 60s
  timeout client 1h
  timeout server {{.S.Timeout.Milliseconds}}
  timeout check {{.S.CheckTimeout.Milliseconds}}
  option abortonclose
  option redispatch 1
listen app
  bind {{.Listen}} {{if .S.GRPC}}proto h2{{end}}
  balance {{if .S.RoundRobin}}roundrobin{{else}}leastconn{{end}}
{{if not .S.GRPC}}
  option http-buffer-request
  retry-on conn-failure empty-response {{if .S.Retry}}response-timeout 503{{end}}
  http-request disable-l7-retry if METH_POST
{{end}}
{{if .S.GRPC}}
  default-server proto h2
{{else if eq .S.Guard "health"}}
  option httpchk GET /health
  default-server check inter {{.S.CheckInterval.Milliseconds}} fall {{.S.Unhealthy}} rise 1
{{else if .Ejects}}
  default-server check inter {{.EjectedFor}} rise 1 observe layer7 error-limit 5 on-error mark-down
{{end}}
{{range $i, $s := .Servers}}
  server s{{$i}} {{.Address}} weight {{if .Drained}}0{{else}}{{.Weight}}{{end}}
{{end}}
`
	sluiceBalancer = `node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
logs: {access: {file: off}}
routes: [{path: /*, service: app, auth: none, cost: 0}]
services:
  app:
    upstreams: [{{range $i, $s := .Servers}}{{if $i}}, {{end}}{url: "http://{{.Address}}", weight: {{.Weight}}}{{end}}]
    timeout: {connect: 60s, header: {{.S.Timeout}}, request: 1h, idle: 1h}
{{- if .S.RoundRobin}}
    balance: round_robin
{{- end}}
{{- if .S.GRPC}}
    protocol: h2c
{{- end}}
{{- if .S.Retry}}
    retry: {on: [connect, reset, timeout, 503]}
{{- end}}
{{- if .Ejects}}
    {{.S.Guard}}: {for: {{.EjectedFor}}}
{{- else if .S.Guard}}
    health: {interval: {{.S.CheckInterval}}, timeout: {{.S.CheckTimeout}}, unhealthy: {{.S.Unhealthy}}}
{{- end}}
`
)

// The names of the proxies.
const (
	byNginx   = "nginx"
	byHAProxy = "HAProxy"
	bySluice  = "sluice"
)

// way is one proxy with replicas of its own, and what its clients have got so far.
type way struct {
	t         *testing.T
	proxy     string
	setup     setup
	addresses []string  // of the replicas
	replicas  *replicas // nil for gRPC
	servers   []server  // the replicas that the proxy knows
	address   string    // of the proxy
	gateway   *testkit.Gateway
	transport *http.Transport
	tallies   []*tally
}

// server is a replica in a configuration.
type server struct {
	Address string
	Weight  int
	Drained bool
}

func startWay(t *testing.T, proxy string, s setup) *way {
	w := &way{t: t, proxy: proxy, setup: s, transport: &http.Transport{MaxIdleConnsPerHost: 64}}
	for range s.Weights {
		w.addresses = append(w.addresses, testkit.FreeAddr(t))
	}
	if s.GRPC {
		w.transport.Protocols = new(http.Protocols)
		w.transport.Protocols.SetUnencryptedHTTP2(true)
		startGRPCReplicas(t, w.addresses)
	} else {
		w.replicas = startReplicas(t, w.addresses)
	}
	for i := range len(s.Weights) - s.late {
		w.servers = append(w.servers, server{Address: w.addresses[i], Weight: s.Weights[i]})
	}
	if proxy == bySluice {
		w.address = testkit.FreeAddr(t)
		w.gateway = testkit.StartGateway(t, sluiceBalancer, w.variables())
	} else {
		w.startPeer()
	}
	t.Cleanup(w.transport.CloseIdleConnections)
	return w
}

func (w *way) variables() map[string]any {
	ejects := w.setup.Guard == eject || w.setup.Guard == breaker
	return map[string]any{
		"S": w.setup, "Servers": w.servers, "Listen": w.address, "Ejects": ejects, "EjectedFor": ejectedFor,
	}
}

// startPeer starts nginx or HAProxy on a new port. That stands for a reload, too: both then start a process that knows
// nothing of the past, and the old one finishes its requests.
func (w *way) startPeer() {
	w.address = testkit.FreeAddr(w.t)
	dir := w.t.TempDir()
	vars := w.variables()
	vars["Dir"] = dir
	file := filepath.Join(dir, "proxy.conf")
	config, command := nginxBalancer, testkit.Command{Path: "nginx", Args: []string{"-c", file}}
	if w.proxy == byHAProxy {
		config, command = haproxyBalancer, testkit.Command{Path: "haproxy", Args: []string{"-f", file}}
	}
	testkit.WriteTemplate(w.t, file, config, vars)
	testkit.Start(w.t, command).Eventually(testkit.Timeout, func() error {
		c, err := net.Dial("tcp", w.address)
		if err != nil {
			return err
		}
		return c.Close()
	})
}

// command runs a command of sluice on the gateway.
func (w *way) command(args ...string) {
	args = append(args, "--config", w.gateway.Config)
	if out, err := exec.CommandContext(w.t.Context(), testkit.Sluice(w.t), args...).CombinedOutput(); err != nil {
		w.t.Fatalf("sluice %v: %v\n%s", args, err, out)
	}
}

// addReplica lists the next replica, and reloads the proxy.
func (w *way) addReplica() {
	next := len(w.servers)
	w.servers = append(w.servers, server{Address: w.addresses[next], Weight: w.setup.Weights[next]})
	if w.proxy != bySluice {
		w.startPeer()
		return
	}
	w.gateway.WriteConfig(w.t, sluiceBalancer, w.variables())
	w.command("reload")
}

// drain has the proxy send no new requests to a replica.
func (w *way) drain(replica int) {
	w.servers[replica].Drained = true
	if w.proxy != bySluice {
		w.startPeer()
		return
	}
	w.command("service", "drain", "app", "http://"+w.addresses[replica], "--reason", "maintenance")
	w.gateway.WaitOutput(`drained endpoints changed.*count\W+1`, testkit.Timeout)
}

// awaitCheck waits until the proxy has judged a replica by a health check that begins from now on, if it makes any.
// That is so when the check after it arrives.
func (w *way) awaitCheck(replica int) {
	if w.proxy == byNginx || (w.proxy == byHAProxy && w.setup.GRPC) {
		return
	}
	checks := func() int64 {
		if w.setup.GRPC {
			return w.control(replica, "")
		}
		return w.replicas.all[replica].checks.Load()
	}
	enough := checks() + 2
	testkit.Await(w.t, "two health checks have come", func() bool { return checks() >= enough })
}
