// Package drill has a cluster whose quotas have short windows, clients that record each answer, and a judge of those
// answers. A drill causes a [Fault] while the clients send.
package drill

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
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/internal/atomicfile"
	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

// Cluster is the cluster of the drills, with tiers whose window is short. Each node has a proxy in front of its
// gossip port. There may be a shared Redis, also with a proxy.
type Cluster struct {
	T       *testing.T
	Nodes   []*Member
	Server  *redistest.Server   // nil: none
	Redis   *testkit.FaultProxy // nil: none
	Issuer  *issuer.Issuer
	Secret  string
	Clients *Clients // of the last Send
}

// Member is one node of a cluster.
type Member struct {
	*testkit.Gateway
	Down atomic.Bool // killed or stopped, so requests may fail
}

const config = `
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
	TierWindow = 10 * time.Second
	HotLimit   = 300
	CalmLimit  = 600
)

// Options describe a cluster.
type Options struct {
	Nodes         int
	Redis         bool   // start a Redis, with a proxy
	redisSettings string // members of the section redis, for one that runs already
	Partition     string
	Database      string       // shared by the nodes; empty: none
	Binary        string       // the program of the nodes; empty: this version
	Routes        string       // further ones, each after a comma
	Services      string       // likewise
	More          string       // further lines of the section tiers, and further sections
	Service       http.Handler // nil: it answers ok
}

// Start starts a cluster and waits until all nodes are ready.
func Start(t *testing.T, o Options) *Cluster {
	t.Helper()
	if o.Service == nil {
		o.Service = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok") })
	}
	up := httptest.NewServer(o.Service)
	t.Cleanup(up.Close)
	f := &Cluster{T: t, Issuer: issuers.Start(t)}
	if o.Redis {
		f.Server = redistest.Start(t)
		f.Redis = testkit.StartFaultProxy(t, f.Server.Address)
		o.redisSettings = fmt.Sprintf("addresses: [%q], timeout: 250ms", f.Redis.Addr) // a busy machine is no fault
	}
	c := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: o.Nodes, Config: config, Command: testkit.Command{Path: o.Binary}, GossipProxies: true,
		Vars: map[string]any{
			"Issuer": f.Issuer.URL(), "Redis": o.redisSettings, "Upstream": up.URL, "Partition": o.Partition,
			"Store": o.Database, "Hot": HotLimit, "Calm": CalmLimit, "Routes": o.Routes, "Services": o.Services,
			"More": o.More,
		},
	})
	c.StartTogether()
	f.Secret = c.Secret
	for _, g := range c.Nodes {
		f.Nodes = append(f.Nodes, &Member{Gateway: g})
	}
	return f
}

// Kill ends a node as a crash would.
func (c *Cluster) Kill(m *Member) {
	c.T.Helper()
	m.Down.Store(true)
	m.Kill()
}

// Restart starts a node that was killed.
func (c *Cluster) Restart(m *Member) {
	c.T.Helper()
	m.Start()
	m.Down.Store(false)
}

// Freeze pauses the process of a node, and thaw continues it.
func (c *Cluster) Freeze(m *Member) {
	m.Down.Store(true)
	m.Signal(syscall.SIGSTOP)
	c.T.Cleanup(func() { syscall.Kill(m.PID(), syscall.SIGCONT) })
}

func (c *Cluster) Thaw(m *Member) {
	m.Signal(syscall.SIGCONT)
	m.Down.Store(false)
}

// Edit changes the limit of a tier in a node's configuration, atomically.
func (m *Member) Edit(t *testing.T, tier string, requests int) {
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

// AuthorityView is what a node reports about the authority.
type AuthorityView struct {
	Authority     string
	Term          uint64
	Ready, Fenced bool
	Redis         struct{ Errors int } // calls that Redis has failed
}

func (m *Member) Authority() (v AuthorityView, err error) {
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
	var s struct{ Limits AuthorityView }
	if resp.StatusCode != http.StatusOK {
		return v, fmt.Errorf("GET /api/v1/cluster: %s", resp.Status)
	}
	err = json.NewDecoder(resp.Body).Decode(&s)
	return s.Limits, err
}

// AwaitAuthority waits until these nodes have this authority and it grants tokens.
func (c *Cluster) AwaitAuthority(authority string, within time.Duration, nodes ...*Member) {
	c.T.Helper()
	testkit.Eventually(c.T, within, func() error {
		for _, m := range nodes {
			if v, err := m.Authority(); err != nil || v.Authority != authority || !v.Ready || v.Fenced {
				return fmt.Errorf("%s: %+v, %v; want the authority %s, ready", m.Name, v, err, authority)
			}
		}
		return nil
	})
}

// metric sums the samples of a family over all nodes.
func (c *Cluster) metric(name string) (sum float64) {
	c.T.Helper()
	for _, m := range c.Nodes {
		text := string(testkit.NewClient(c.T, m.AdminURL).Get("/metrics").Want(200).Body)
		for line := range strings.Lines(text) {
			if rest, ok := strings.CutPrefix(strings.TrimSpace(line), name); ok && strings.HasPrefix(rest, " ") {
				v, err := strconv.ParseFloat(strings.TrimSpace(rest), 64)
				if err != nil {
					c.T.Fatal(err)
				}
				sum += v
			}
		}
	}
	return sum
}

// How long tests wait for a new authority after a fault, and for normal service after its end.
var (
	Takeover = bound.Wait(40 * time.Second)
	Recovery = bound.Wait(60 * time.Second)
)

// Epoch returns the number of the authority's term, as a node knows it.
func (m *Member) Epoch(t *testing.T) uint64 {
	t.Helper()
	v, err := m.Authority()
	if err != nil || v.Term == 0 {
		t.Fatalf("%s: %+v, %v", m.Name, v, err)
	}
	return v.Term
}

// Others returns all nodes except one.
func (c *Cluster) Others(but *Member) (list []*Member) {
	for _, m := range c.Nodes {
		if m != but {
			list = append(list, m)
		}
	}
	return list
}

// rename turns a stopped node into a new one with another name and no data.
func (m *Member) rename(t *testing.T, name string) {
	t.Helper()
	text, err := os.ReadFile(m.Config)
	if err != nil {
		t.Fatal(err)
	}
	renamed := strings.Replace(string(text), `name: "`+m.Name+`"`, `name: "`+name+`"`, 1)
	if err := os.WriteFile(m.Config, []byte(renamed), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(m.Dir, "data")); err != nil {
		t.Fatal(err)
	}
	m.Name = name
}

// Running returns the cluster without the nodes that are down.
func (c *Cluster) Running() *Cluster {
	up := *c
	up.Nodes = nil
	for _, m := range c.Nodes {
		if !m.Down.Load() {
			up.Nodes = append(up.Nodes, m)
		}
	}
	return &up
}

// AwaitDead waits until all other nodes have declared a node dead.
func (c *Cluster) AwaitDead(dead *Member) {
	c.T.Helper()
	for _, m := range c.Others(dead) {
		testkit.Await(c.T, m.Name+" declares "+dead.Name+" dead", func() bool {
			return MemberStates(c.T, m)[dead.Name] == "dead"
		})
	}
}

// StayDead lets the fault of a node last until the others have declared it dead, and for at least the given time.
func (c *Cluster) StayDead(m *Member, atLeast time.Duration) {
	c.T.Helper()
	until := time.Now().Add(atLeast)
	c.AwaitDead(m)
	time.Sleep(time.Until(until))
}

// MemberStates returns the states of all members as a node sees them.
func MemberStates(t *testing.T, m *Member) map[string]string {
	t.Helper()
	out, stderr, code := cli.Run(t, "status", "--verbose", "-o", "json", "-c", m.Config)
	var s struct {
		Members []struct{ Name, State string }
	}
	if code != 0 || json.Unmarshal([]byte(out), &s) != nil {
		t.Fatalf("exit %d: %s%s", code, out, stderr)
	}
	states := make(map[string]string)
	for _, m := range s.Members {
		states[m.Name] = m.State
	}
	return states
}
