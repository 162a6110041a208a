//go:build integration

package test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/limiter/redis/redistest"
)

// testCluster is the cluster of the drills, with tiers whose window is short. Each node has a proxy in front of its
// gossip port. There may be a shared Redis, also with a proxy.
type testCluster struct {
	t       *testing.T
	nodes   []*member
	server  *redistest.Server   // nil: none
	redis   *testkit.FaultProxy // nil: none
	issuer  *issuer.Issuer
	secret  string
	clients *clients // of the last send
}

// member is one node of a cluster.
type member struct {
	*testkit.Gateway
	down atomic.Bool // killed or stopped, so requests may fail
}

const testClusterConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
auth:
  api_keys: {}
  issuers: [{issuer: "{{.Issuer}}", audience: https://api.acme.example, tier_claim: https://sluice.example/tier}]
tiers:
  hot:  {requests: {{.Hot}}, per: 10s}
  calm: {requests: {{.Calm}}, per: 10s, burst: {rate: 200/s, size: 200}}
  one:  {requests: 1, per: 1h}
{{- .More}}
limits: {default_tier: hot, partition: {{.Partition}}}
cluster:
  {bind: "{{.Gossip}}", advertise: "{{.Advertise}}", join: [{{.Peers}}], secret: "{{.Secret}}", nodes: {{.Nodes}}}
{{- if .Redis}}
redis: { {{- .Redis -}} }
{{- end}}
{{- if .Store}}
store: {url: "{{.Store}}"}
{{- end}}
services: {app: {upstreams: ["{{.Upstream}}"]}{{.Services}}}
routes: [{path: /*, service: app}{{.Routes}}]
logs: {access: {file: "off"}}
`

// The window and the limits of the tiers hot and calm.
const (
	tierWindow = 10 * time.Second
	hotLimit   = 300
	calmLimit  = 600
)

// testClusterOptions describe a cluster.
type testClusterOptions struct {
	nodes         int
	redis         bool   // start a Redis, with a proxy
	redisSettings string // members of the section redis, for one that runs already
	partition     string
	database      string       // shared by the nodes; empty: none
	binary        string       // the program of the nodes; empty: this version
	routes        string       // further ones, each after a comma
	services      string       // likewise
	more          string       // further lines of the section tiers, and further sections
	service       http.Handler // nil: it answers ok
}

// startTestCluster starts a cluster and waits until all nodes are ready.
func startTestCluster(t *testing.T, o testClusterOptions) *testCluster {
	t.Helper()
	if o.service == nil {
		o.service = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok") })
	}
	up := httptest.NewServer(o.service)
	t.Cleanup(up.Close)
	f := &testCluster{t: t, issuer: newIssuer(t)}
	if o.redis {
		f.server = redistest.Start(t)
		f.redis = testkit.StartFaultProxy(t, f.server.Address)
		o.redisSettings = fmt.Sprintf("addresses: [%q], timeout: 250ms", f.redis.Addr) // a busy machine is no fault
	}
	c := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: o.nodes, Config: testClusterConfig, Command: testkit.Command{Path: o.binary}, GossipProxies: true,
		Vars: map[string]any{
			"Issuer": f.issuer.URL(), "Redis": o.redisSettings, "Upstream": up.URL, "Partition": o.partition,
			"Store": o.database, "Hot": hotLimit, "Calm": calmLimit, "Routes": o.routes, "Services": o.services,
			"More": o.more,
		},
	})
	c.StartTogether()
	f.secret = c.Secret
	for _, g := range c.Nodes {
		f.nodes = append(f.nodes, &member{Gateway: g})
	}
	return f
}

// kill ends a node as a crash would.
func (c *testCluster) kill(m *member) {
	c.t.Helper()
	m.down.Store(true)
	m.Kill()
}

// restart starts a node that was killed.
func (c *testCluster) restart(m *member) {
	c.t.Helper()
	m.Start()
	m.down.Store(false)
}

// freeze pauses the process of a node, and thaw continues it.
func (c *testCluster) freeze(m *member) {
	m.down.Store(true)
	m.Signal(syscall.SIGSTOP)
	c.t.Cleanup(func() { syscall.Kill(m.PID(), syscall.SIGCONT) })
}

func (c *testCluster) thaw(m *member) {
	m.Signal(syscall.SIGCONT)
	m.down.Store(false)
}

// edit changes the limit of a tier in a node's configuration, atomically.
func (m *member) edit(t *testing.T, tier string, requests int) {
	t.Helper()
	text, err := os.ReadFile(m.Config)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	for i := range lines {
		if strings.HasPrefix(strings.TrimSpace(lines[i]), tier+":") {
			lines[i] = fmt.Sprintf("  %s: {requests: %d, per: 10s}", tier, requests)
		}
	}
	if err := atomicfile.Write(m.Config, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
}

// authorityView is what a node reports about the authority.
type authorityView struct {
	Authority     string
	Epoch         uint64
	Ready, Fenced bool
	Redis         struct{ Errors int } // calls that Redis has failed
}

func (m *member) authority() (v authorityView, err error) {
	token, err := os.ReadFile(filepath.Join(m.Dir, "data/admin.token"))
	if err != nil {
		return v, err
	}
	req, err := http.NewRequest(http.MethodGet, m.AdminURL+"/api/v1/cluster", nil)
	if err != nil {
		return v, err
	}
	req.Header.Set("Authorization", "Bearer "+string(bytes.TrimSpace(token)))
	resp, err := (&http.Client{Timeout: 5 * time.Second}).Do(req)
	if err != nil {
		return v, err
	}
	defer resp.Body.Close()
	var s struct{ Limits authorityView }
	if resp.StatusCode != http.StatusOK {
		return v, fmt.Errorf("GET /api/v1/cluster: %s", resp.Status)
	}
	err = json.NewDecoder(resp.Body).Decode(&s)
	return s.Limits, err
}

// awaitAuthority waits until these nodes have this authority and it grants tokens.
func (c *testCluster) awaitAuthority(authority string, within time.Duration, nodes ...*member) {
	c.t.Helper()
	testkit.Eventually(c.t, within, func() error {
		for _, m := range nodes {
			if v, err := m.authority(); err != nil || v.Authority != authority || !v.Ready || v.Fenced {
				return fmt.Errorf("%s: %+v, %v; want the authority %s, ready", m.Name, v, err, authority)
			}
		}
		return nil
	})
}

// metric sums the samples of a family over all nodes.
func (c *testCluster) metric(name string) (sum float64) {
	c.t.Helper()
	for _, m := range c.nodes {
		text := string(testkit.NewClient(c.t, m.AdminURL).Get("/metrics").Want(200).Body)
		for line := range strings.Lines(text) {
			if rest, ok := strings.CutPrefix(strings.TrimSpace(line), name); ok && strings.HasPrefix(rest, " ") {
				v, err := strconv.ParseFloat(strings.TrimSpace(rest), 64)
				if err != nil {
					c.t.Fatal(err)
				}
				sum += v
			}
		}
	}
	return sum
}

// answer is the result of one request. The gateway decided on it between from and to.
type answer struct {
	tenant   int
	node     *member
	from, to time.Duration // since the load began
	status   int           // 0: none
	down     bool          // the node was down, or went down meanwhile
	err      error
}

// flow is the requests of one tenant, evenly distributed over the nodes.
type flow struct {
	tier  string
	limit int
	rate  float64 // a second
}

// clients send requests during a drill and record the answers.
type clients struct {
	f     *testCluster
	flows []flow
	began time.Time
	stop  chan struct{}
	all   sync.WaitGroup

	mu      sync.Mutex // guards answers
	answers []answer
}

// patience is the time-out of a client's request.
var patience = timeLimit(10 * time.Second)

// send starts clients for each flow and node. Each client sends one request after the other.
func (c *testCluster) send(flows ...flow) *clients {
	c.t.Helper()
	l := &clients{f: c, flows: flows, began: time.Now(), stop: make(chan struct{})}
	c.clients = l
	for i, w := range flows {
		bearer := "Bearer " + token(c.t, c.issuer, issuer.Claims{Tenant: fmt.Sprintf("%s-%d", w.tier, i), Tier: w.tier, Subject: "s"})
		for _, m := range c.nodes {
			l.all.Go(func() { l.run(i, m, bearer, time.Duration(float64(len(c.nodes))/w.rate*float64(time.Second))) })
		}
	}
	return l
}

func (c *clients) run(tenant int, m *member, bearer string, every time.Duration) {
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: patience}
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-c.stop:
			return
		case <-tick.C:
		}
		a := answer{tenant: tenant, node: m, down: m.down.Load(), from: time.Since(c.began)}
		req, err := http.NewRequest(http.MethodGet, m.URL+"/", nil)
		if err != nil {
			panic(err)
		}
		req.Header.Set("Authorization", bearer)
		resp, err := client.Do(req)
		if err == nil {
			_, err = io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
			a.status = resp.StatusCode
		}
		a.to, a.err = time.Since(c.began), err
		a.down = a.down || m.down.Load()
		c.mu.Lock()
		c.answers = append(c.answers, a)
		c.mu.Unlock()
	}
}

// since returns the answers to requests that were sent at or after a time.
func (c *clients) since(at time.Duration) (list []answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.answers {
		if a.from >= at {
			list = append(list, a)
		}
	}
	return list
}

// now returns the time since the clients started, as in answers.
func (c *clients) now() time.Duration { return time.Since(c.began) }

// end stops the clients and returns all answers.
func (c *clients) end() []answer {
	close(c.stop)
	c.all.Wait()
	return c.answers
}
