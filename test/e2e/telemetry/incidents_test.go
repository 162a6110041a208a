package telemetry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/redis/go-redis/v9"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
	"sluice/test/internal/container"
	"sluice/test/internal/expect"
	"sluice/test/internal/issuers"
)

// incidentsConfig is the configuration of a whole platform.
const incidentsConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners:
  - {address: "{{.Listen}}", trusted_proxies: [127.0.0.1]}
  - {address: "{{.TLS}}", tls: {certificates: [{cert: "{{.Certs}}/api.pem", key: "{{.Certs}}/api-key.pem"}]}}
waf: {mode: off}
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}
redis: {addresses: ["{{.Redis}}"]}
auth: {api_keys: {}, issuers: [{issuer: "{{.Issuer}}", audience: ` + issuers.Audience + `, tier_claim: "` + issuer.TierClaim + `"}]}
tiers: {standard: {requests: 1000000, per: 1h}, trial: {requests: 5, per: 1h}}
limits: {default_tier: standard, anonymous: {requests: 100000, per: 1h}}
services: {app: {upstreams: ["{{.Upstream}}"]}, books: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: orders, path: {{.Orders}}, service: app}
  - {name: search, path: /search, service: app}
  - {name: invoices, path: /invoices, service: books}
  - {name: live, path: /live, service: app}
  - {name: files, path: /files, service: app, auth: none}
logs: {access: {file: "{{.Dir}}/data/access.log"}}
alerts:
  interval: 200ms
  group_wait: 300ms
  alertmanagers: [{url: "{{.Manager}}"}]
  rules:
{{.Rules}}`

// incidentCluster is a cluster of three nodes for several incidents. The first node has a small disk, the third one
// little memory.
type incidentCluster struct {
	t            *testing.T
	nodes        []*testkit.Gateway
	tokens       *issuer.Issuer
	redis        string
	alertmanager string
	certs        string
	disk         string // a file on the first node's disk, by its path for this process

	failing atomic.Pointer[string] // the tenant for whom /orders/export fails
	slow    atomic.Bool
	unpaid  atomic.Bool // /invoices fails
}

func newIncidentCluster(t *testing.T) *incidentCluster {
	t.Helper()
	n := &incidentCluster{t: t, tokens: issuers.Start(t), redis: redistest.Start(t).Address, certs: t.TempDir()}
	n.failing.Store(new(string))
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Upgrade") != "":
			ws, err := websocket.Accept(w, r, nil)
			if err != nil {
				return
			}
			defer ws.CloseNow()
			_, _, _ = ws.Read(r.Context())
		case r.URL.Path == "/orders/export" && r.Header.Get("X-Tenant-ID") == *n.failing.Load():
			w.WriteHeader(http.StatusInternalServerError)
		case r.URL.Path == "/search" && n.slow.Load():
			time.Sleep(7 * time.Second)
		case r.URL.Path == "/invoices" && n.unpaid.Load():
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(up.Close)
	catest.WriteCertFor(t, n.certs, "api", 1, 100*24*time.Hour, "api.example")
	c := testkit.NewCluster(t, testkit.ClusterOptions{Nodes: 3, Config: incidentsConfig, Vars: map[string]any{
		"Redis": n.redis, "Upstream": up.URL, "Certs": n.certs, "Issuer": n.tokens.URL(), "Orders": "/orders/*",
		"Rules": defaultRules(),
	}})
	n.nodes = c.Nodes
	n.startMonitoring()
	for i, g := range n.nodes {
		g.Vars["TLS"], g.Vars["Manager"] = testkit.FreeAddr(t), n.alertmanager
		script := incidentMounts[i] + "\n" + `exec "$0" "$@"`
		g.Command = testkit.Command{Path: "unshare", Args: container.Namespaces("--mount", "sh", "-ec", script, testkit.Sluice(t))}
	}
	c.Start()
	n.disk = fmt.Sprintf("/proc/%d/root%s/data/filler", n.nodes[0].PID(), n.nodes[0].Dir)
	return n
}

// smallMemory is the memory limit in the third node's control group.
const smallMemory = 224 << 20

// incidentMounts has the commands that prepare the mount namespace of each node.
var incidentMounts = []string{
	`mkdir -p data; mount -t tmpfs -o size=48m tmpfs data`,
	``,
	fmt.Sprintf(`mount -t tmpfs none /sys/fs/cgroup; mkdir /sys/fs/cgroup/sluice; echo %d >/sys/fs/cgroup/sluice/memory.max
		echo 0::/sluice >/sys/fs/cgroup/group; echo "30 24 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw" >/sys/fs/cgroup/mounts
		mount --bind /sys/fs/cgroup/group /proc/$$/cgroup; mount --bind /sys/fs/cgroup/mounts /proc/$$/mountinfo`, smallMemory),
}

// runCommand runs the command that an alert names, as an operator would who pastes it.
func (n *incidentCluster) runCommand(t *testing.T, command string) string {
	t.Helper()
	rest, ok := strings.CutPrefix(command, "sluice ")
	if !ok {
		return command // df, which would show the disks of this machine
	}
	args := append(shellWords(rest), "-c", n.nodes[1].Config)
	if rest == "check" {
		args = []string{"check", n.nodes[1].Config}
	}
	out, code := cli.Combined(t, args...)
	if code != 0 && rest != "check" {
		t.Fatalf("%s: exit %d: %s", command, code, out)
	}
	return out
}

// shellWords splits a line as a shell does. It knows only single quotes.
func shellWords(line string) (all []string) {
	for i, part := range strings.Split(line, "'") {
		if i%2 == 1 {
			all = append(all, part)
		} else {
			all = append(all, strings.Fields(part)...)
		}
	}
	return all
}

// client sends requests to all nodes.
type client struct {
	path, token string
	times       int           // requests in each round
	address     func() string // returns the address that it claims; nil: a fixed one
}

// send makes the clients send to each node until stop is called, in rounds, so that their proportion is constant.
// They do not wait for an answer before the next request, up to a bound.
func (n *incidentCluster) send(every time.Duration, clients ...client) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var round []client
	for _, c := range clients {
		round = append(round, slices.Repeat([]client{c}, c.times)...)
	}
	var all sync.WaitGroup
	for _, g := range n.nodes {
		all.Go(func() {
			slots := make(chan struct{}, 64)
			tick := time.NewTicker(every)
			defer tick.Stop()
			for i := 0; ctx.Err() == nil; i++ {
				select {
				case slots <- struct{}{}:
					all.Go(func() { n.ask(ctx, g.URL, &round[i%len(round)]); <-slots })
				case <-ctx.Done():
				}
				<-tick.C
			}
		})
	}
	stop = sync.OnceFunc(func() { cancel(); all.Wait() })
	n.t.Cleanup(stop)
	return stop
}

func (n *incidentCluster) ask(ctx context.Context, url string, c *client) {
	r, err := http.NewRequestWithContext(ctx, "GET", url+c.path, nil)
	if err != nil {
		n.t.Error(err)
		return
	}
	r.Header.Set("Authorization", "Bearer "+c.token)
	r.Header.Set("X-Forwarded-For", "203.0.113.9") // the listener trusts this process as a proxy
	if c.address != nil {
		r.Header.Set("X-Forwarded-For", c.address())
	}
	if resp, err := http.DefaultClient.Do(r); err == nil { // a node may be paused
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
}

// holdConnections makes thousands of clients send a part of a large header, until stop is called. Clients whose
// connection is closed connect again.
func holdConnections(t *testing.T, g *testkit.Gateway) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	head := []byte("GET /files HTTP/1.1\r\nHost: a\r\nCookie: a=" + strings.Repeat("x", 60_000))
	var all sync.WaitGroup
	for range 4000 {
		all.Go(func() {
			for ctx.Err() == nil {
				c, err := new(net.Dialer).DialContext(ctx, "tcp", strings.TrimPrefix(g.URL, "http://"))
				if err != nil {
					continue
				}
				cut := context.AfterFunc(ctx, func() { c.Close() })
				_, _ = c.Write(head)
				_, _ = io.Copy(io.Discard, c)
				cut()
				c.Close()
			}
		})
	}
	return func() { cancel(); all.Wait() }
}

func (n *incidentCluster) token(tenant string) string {
	return issuers.Token(n.t, n.tokens, issuer.Claims{Tenant: tenant, Subject: "auth0|" + tenant, TTL: time.Hour})
}

// configure changes the path of the route orders in the configuration of all nodes. They notice the change by
// themselves.
func (n *incidentCluster) configure(t *testing.T, orders string) {
	t.Helper()
	for _, g := range n.nodes {
		g.WriteConfig(t, incidentsConfig, map[string]any{"Orders": orders})
	}
}

// reload makes every node reload its configuration.
func (n *incidentCluster) reload(t *testing.T) {
	t.Helper()
	for _, g := range n.nodes {
		if out, code := cli.Combined(t, "reload", "-c", g.Config); code != 0 {
			t.Fatalf("reload: exit %d: %s", code, out)
		}
	}
}

// checkQuota checks that the commands show who used a tenant's quota, and explain a request that another node
// answered.
func (n *incidentCluster) checkQuota(t *testing.T) {
	testkit.Eventually(t, testkit.Timeout, func() error {
		out := n.runCommand(t, "sluice tenant get acme --by subject,route")
		return errors.Join(expect.Contains(out, "orders"), expect.Contains(out, "auth0|acme"))
	})
	r := testkit.NewClient(t, n.nodes[0].URL).Get("/search", testkit.Bearer(n.token("acme"))).Want(200)
	testkit.Eventually(t, testkit.Timeout, func() error {
		return expect.Contains(n.runCommand(t, "sluice explain "+r.Header.Get("X-Request-ID")), "gw-1")
	})
}

// upgradeWithWebSocket upgrades a node that has a WebSocket. The log must say why the WebSocket ended.
func (n *incidentCluster) upgradeWithWebSocket(t *testing.T) {
	g := n.nodes[1]
	ws, _, err := websocket.Dial(t.Context(), g.URL+"/live", &websocket.DialOptions{HTTPHeader: http.Header{"Authorization": {"Bearer " + n.token("acme")}}})
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	if out, code := cli.Combined(t, "reload", "--upgrade", "-c", g.Config); code != 0 {
		t.Fatalf("upgrade: exit %d: %s", code, out)
	}
	if _, _, err := ws.Read(t.Context()); websocket.CloseStatus(err) != websocket.StatusGoingAway {
		t.Errorf("the WebSocket ended with %v", err)
	}
	testkit.Eventually(t, testkit.Timeout, func() error {
		return expect.Contains(n.runCommand(t, "sluice logs --since 15m --route live"), "stream ended: the gateway ends its streams")
	})
}

// searchOldLogs changes the logs of two nodes to those of the day before, and asks the other node for their requests.
func (n *incidentCluster) searchOldLogs(t *testing.T) {
	ids := map[string]string{}
	for _, g := range n.nodes[1:] {
		name := g.Name
		ids[name] = testkit.NewClient(t, g.URL).Get("/files").Want(200).Header.Get("X-Request-ID")
		testkit.Eventually(t, testkit.Timeout, func() error {
			return expect.Contains(n.runCommand(t, "sluice logs --request-id "+ids[name]), ids[name])
		})
	}
	for _, g := range n.nodes[1:] {
		g.Stop()
		dir := g.Dir + "/data"
		file := dir + "/access.log"
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		then := time.Now().Add(-24 * time.Hour)
		days := strings.NewReplacer(`"time":"`+time.Now().UTC().Format(time.DateOnly), `"time":"`+then.UTC().Format(time.DateOnly))
		if err := errors.Join(os.WriteFile(file, []byte(days.Replace(string(text))), 0o600), os.Chtimes(file, then, then)); err != nil {
			t.Fatal(err)
		}
		g.Start()
		testkit.NewClient(t, g.URL).Get("/files").Want(200) // its log line begins a new file
		testkit.Eventually(t, testkit.Timeout, func() error {
			if found, _ := filepath.Glob(dir + "/access-*.zst"); len(found) == 0 {
				return errors.New("the log of yesterday is not compressed yet")
			}
			return nil
		})
	}
	for name, id := range ids {
		out, code := cli.Combined(t, "logs", "--request-id", id, "-c", n.nodes[0].Config)
		if code != 0 || !strings.Contains(out, id) || !strings.Contains(out, name) {
			t.Errorf("exit %d, no log line of request %s, which %s answered yesterday:\n%s", code, id, name, out)
		}
		out, code = cli.Combined(t, "explain", id, "-c", n.nodes[0].Config)
		if code != 0 || !strings.Contains(out, name) {
			t.Errorf("exit %d, no explanation of request %s:\n%s", code, id, out)
		}
	}
}

// incident is a failure, and the rule that calls people for it.
type incident struct {
	name   string
	begins func(t *testing.T) (ends func())
	rule   string
	shows  []string // in the output of the commands that the alerts name
}

// TestIncidents causes the failures that call an operator at night, unrelated ones at the same time. Each time,
// sluice and Prometheus must send the right alerts and no others, and the command that each alert names must show the
// cause.
func TestIncidents(t *testing.T) {
	t.Parallel()
	n := newIncidentCluster(t)
	acme, globex := n.token("acme"), n.token("globex")
	n.send(40*time.Millisecond, client{path: "/orders/export", token: acme, times: 1}, client{path: "/orders/list", token: acme, times: 2},
		client{path: "/search", token: globex, times: 3}, client{path: "/orders/export", token: globex, times: 24})
	n.send(1500*time.Millisecond, client{path: "/invoices", token: n.token("initech"), times: 1}) // too few for tenant_errors
	n.awaitPages(t)
	t.Run("a tenant doubts its count", n.checkQuota)
	t.Run("an upgrade ends a WebSocket", n.upgradeWithWebSocket)

	for _, together := range [][]incident{
		{
			{"an operation fails for one tenant", func(*testing.T) func() {
				tenant, nobody := "acme", ""
				n.failing.Store(&tenant)
				return func() { n.failing.Store(&nobody) }
			}, "tenant_errors", []string{"/orders/export", "acme", "500"}},

			{"a service is slow", func(*testing.T) func() {
				n.slow.Store(true)
				return func() { n.slow.Store(false) }
			}, "p99", []string{"/search", "UPSTREAM MS"}},

			{"a certificate ends", func(t *testing.T) func() {
				catest.WriteCertFor(t, n.certs, "api", 2, 24*time.Hour, "api.example")
				n.reload(t)
				return func() {
					catest.WriteCertFor(t, n.certs, "api", 3, 100*24*time.Hour, "api.example")
					n.reload(t)
				}
			}, "certificate", []string{"api.example"}},

			{"the disk of the logs is full", func(t *testing.T) func() {
				var disk syscall.Statfs_t
				if err := syscall.Statfs(filepath.Dir(n.disk), &disk); err != nil {
					t.Fatal(err)
				}
				free := int64(disk.Bavail) * disk.Bsize
				if err := os.WriteFile(n.disk, make([]byte, free-3<<20), 0o600); err != nil {
					t.Fatal(err)
				}
				return func() {
					if err := os.Remove(n.disk); err != nil {
						t.Error(err)
					}
				}
			}, "disk", []string{"df -h ", "/data"}},
		},
		{
			{"a configuration has a mistake", func(t *testing.T) func() {
				n.configure(t, "/orders/*, methods: GET POST, timeout: soon")
				return func() { n.configure(t, "/orders/*") }
			}, "config_refused", []string{"gw-3: configuration: the file was rejected at ", "soon"}},

			{"Redis is full", func(t *testing.T) func() {
				c := redis.NewClient(&redis.Options{Addr: n.redis})
				set := func(most string) {
					if err := c.ConfigSet(context.Background(), "maxmemory", most).Err(); err != nil {
						t.Error(err)
					}
				}
				set("1")
				return func() { set("0"); c.Close() }
			}, "redis_down", []string{"OOM"}},
		},
		{
			{"a node pauses", func(*testing.T) func() {
				n.nodes[2].Signal(syscall.SIGSTOP)
				return func() { n.nodes[2].Signal(syscall.SIGCONT) }
			}, "node_lost", []string{"gw-3 is dead since"}},
		},
		{
			{"the few requests of a tenant fail", func(*testing.T) func() {
				n.unpaid.Store(true)
				return func() { n.unpaid.Store(false) }
			}, "error_rise", []string{"/invoices", "initech", "500"}},
		},
		{ // their rules compare with the minute before, so their alerts last longer: they come last
			{"passwords are guessed from many addresses", func(*testing.T) func() {
				var i atomic.Uint32
				address := func() string { k := i.Add(1); return fmt.Sprintf("198.51.%d.%d", k>>8&255, k&255) }
				return n.send(400*time.Millisecond, client{path: "/search", token: "slc_live_" + strings.Repeat("x", 32), times: 1, address: address})
			}, "auth_rise", []string{"401", "/search"}},

			{"a customer is over its quota", func(t *testing.T) func() {
				trial := issuers.Token(t, n.tokens, issuer.Claims{Tenant: "hooli", Tier: "trial", TTL: time.Hour})
				address := func() string { return "192.0.2.7" }
				return n.send(250*time.Millisecond, client{path: "/search", token: trial, times: 1, address: address})
			}, "limit_violations", []string{"trial"}},

			{"a configuration is valid and wrong", func(t *testing.T) func() {
				n.configure(t, "/order/*")
				return func() { n.configure(t, "/orders/*") }
			}, "client_errors", []string{"404", "/orders/list"}},
		},
	} {
		var names, rules []string
		for _, i := range together {
			names, rules = append(names, i.name), append(rules, i.rule)
		}
		t.Run(strings.Join(names, ", "), func(t *testing.T) {
			var ends []func()
			end := sync.OnceFunc(func() {
				for _, f := range ends {
					f()
				}
			})
			defer end()
			for _, i := range together {
				ends = append(ends, i.begins(t))
			}
			own, prometheus := n.awaitPages(t, rules...)
			for _, i := range together {
				for by, p := range map[string]page{"sluice": own[i.rule], "Prometheus": prometheus[i.rule]} {
					n.checkCommand(t, by, &i, &p)
				}
			}
			if p, ok := own["auth_rise"]; ok {
				if says := p.Annotations["summary"]; !strings.Contains(says, "rejected credentials come from 198.51.0.0/24") || strings.Contains(says, "192.0.2.") {
					t.Errorf("the alert must name who guesses, and no customer: %s", says)
				}
			}
			end()
			if rules[0] != "auth_rise" {
				n.awaitPages(t)
			}
		})
	}
	t.Run("a request of yesterday", n.searchOldLogs)
	t.Run("memory grows", n.fillMemory)
}

// fillMemory makes the third node use all its memory. Alerts of the last incidents may still be active.
func (n *incidentCluster) fillMemory(t *testing.T) {
	defer holdConnections(t, n.nodes[2])()
	var own, prometheus map[string]page
	sheds := func(p page) bool { return strings.Contains(p.Annotations["summary"], "component overload") }
	testkit.Eventually(t, testkit.Timeout, func() (err error) {
		if own, prometheus, err = n.pages(); err != nil {
			return err
		}
		if !sheds(own["degraded"]) {
			return fmt.Errorf("no alert shows that the node sheds load: %v", own)
		}
		for _, list := range []map[string]page{own, prometheus} {
			for rule, p := range list {
				if !sheds(p) && !slices.Contains([]string{"memory", "auth_rise", "client_errors", "limit_violations"}, rule) {
					return fmt.Errorf("there is an alert of %s, which has no cause", rule)
				}
			}
			if _, ok := list["memory"]; !ok {
				return fmt.Errorf("sluice has alerts of %v, Prometheus of %v", own, prometheus)
			}
		}
		return nil
	})
	growing := incident{name: "memory grows", rule: "memory", shows: []string{"gw-3: memory: ", " connections"}}
	for by, p := range map[string]page{"sluice": own["memory"], "Prometheus": prometheus["memory"]} {
		n.checkCommand(t, by, &growing, &p)
	}
}

// checkCommand checks that the command of an alert shows the cause.
func (n *incidentCluster) checkCommand(t *testing.T, by string, i *incident, p *page) {
	t.Helper()
	if page := p.Annotations["runbook"] + p.Annotations["runbook_url"]; !strings.HasPrefix(page, "docs/alerts.md#") {
		t.Errorf("%s: %s names no page of the manual: %v", i.name, by, p.Annotations)
	}
	testkit.Eventually(t, testkit.Timeout, func() error { // a busy node may not answer at once
		shown := n.runCommand(t, p.Annotations["command"])
		for _, part := range i.shows {
			if !strings.Contains(shown, part) {
				return fmt.Errorf("%s: %q is not in the output of %s, which the alert of %s names:\n%s", i.name, part, p.Annotations["command"], by, shown)
			}
		}
		return nil
	})
}
