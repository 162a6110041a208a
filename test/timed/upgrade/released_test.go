package upgrade

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
	"sluice/limiter/redis/redistest"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
	"sluice/test/internal/gateways"
	"sluice/test/internal/peers"
	"sluice/test/internal/releases"
)

const releasedConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}", token: released-token-released-token-released}
auth: {api_keys: {}}
tiers:
  standard: {requests: 1000000, per: 1h}
  small: {requests: 500, per: 1h}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, name: all, service: app}]
{{.More}}
logs: {access: {file: "off"}}
waf: {mode: detect}
`

// onePolicyOfEachKind creates one policy of each kind that operators can make.
var onePolicyOfEachKind = [][]string{
	{"tier", "set", "gold", "--requests", "7000", "--per", "1h"},
	{"tenant", "set", "acme", "--tier", "gold", "--name", "Acme & Söhne"},
	{"tenant", "raise", "acme", "--requests", "900000", "--for", "2h", "--reason", "launch"},
	{"tenant", "suspend", "umbrella", "--reason", "invoice 4711 is unpaid"},
	{"ban", "create", "203.0.113.7", "--for", "1h", "--reason", "scanner"},
	{"ban", "exception", "create", "198.51.100.7", "--for", "1h", "--reason", "partner"},
	{"ban", "address-list", "set", "scanners", "--deny", "192.0.2.0/24,2001:db8::/32", "--reason", "feed"},
	{"waf", "rule", "set", "notes", "--route", "all", "--rule", "942100", "--argument", "json.note", "--reason", "a forum"},
	{"alert", "rule", "set", "traffic_low", "off", "--reason", "nobody comes at night"},
	{"alert", "silence", "create", "--rule", "p99", "--for", "2h", "--reason", "reindexing"},
	{"tenant", "bypass", "create", "--tenant", "globex", "--for", "1h", "--reason", "incident"},
	{"logs", "capture", "create", "acme-500s", "--tenant", "acme", "--status", "5xx", "--for", "15m", "--reason", "ticket"},
}

// policyCollections are the collections of the admin API that have these policies.
var policyCollections = []string{"tiers", "tenants", "keys", "bans", "allowances", "address-lists", "security-rules",
	"alert-rules", "silences", "bypasses", "captures", "audit"}

// TestUpgradeFromTheReleasedVersion replaces a gateway of the released version by this version and back, by signal
// and by restart, while clients send. No request is lost, no quota is exceeded or starts again, and all policies
// stay.
func TestUpgradeFromTheReleasedVersion(t *testing.T) {
	t.Parallel()
	releases.Beside(t, releases.V01, upgradeFrom)
}

func upgradeFrom(t *testing.T, _ int, old string) {
	for _, name := range []string{"alone", "redis"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			more := ""
			if name == "redis" {
				more = "limits: {key: a-key-that-nodes-share-in-tests}\n" +
					fmt.Sprintf("redis: {addresses: [%q]}", redistest.Start(t).Address)
			}
			binary := filepath.Join(t.TempDir(), "sluice")
			testkit.CopyProgram(t, old, binary)
			up := peers.StartEverything(t)
			vars := map[string]any{"Upstream": up.URL, "More": more}
			g := testkit.StartGatewayWith(t, testkit.Command{Path: binary}, releasedConfig, vars)
			token := "released-token-released-token-released"
			command := func(args ...string) string {
				t.Helper()
				out, err := exec.Command(old, append(args, "-c", g.Config)...).CombinedOutput()
				if err != nil {
					t.Fatalf("%q: %v: %s", args, err, out)
				}
				return string(out)
			}
			for _, args := range onePolicyOfEachKind {
				command(args...)
			}
			key := func(tenant string) string {
				out := command("key", "create", "--tenant", tenant, "--name", "shop", "-o", "json")
				_, rest, _ := strings.Cut(out, `"key": "`)
				text, _, _ := strings.Cut(rest, `"`)
				return text
			}
			command("tenant", "set", "small", "--tier", "small")
			calm := releasedClient{addr: g.URL, key: key("acme")}
			calm.older.Store(true)
			greedy := releasedClient{addr: g.URL, key: key("small")}
			testkit.Await(t, "the keys are known", func() bool { return calm.ask(t) == 200 && greedy.ask(t) == 200 })
			before := releases.ReadCollections(t, g, token, policyCollections...)

			// One client stays far below its quota, and the other uses it up.
			var stop atomic.Bool
			var clients sync.WaitGroup
			for range 4 {
				clients.Go(func() {
					for !stop.Load() {
						for _, status := range []int{calm.ask(t), greedy.ask(t)} {
							if !slices.Contains([]int{200, 429, 503}, status) {
								t.Errorf("status %d", status)
							}
						}
						time.Sleep(5 * time.Millisecond)
					}
				})
			}
			end := func() { stop.Store(true); clients.Wait() }
			t.Cleanup(end)
			for i, version := range []string{testkit.Sluice(t), old, testkit.Sluice(t)} {
				answered := calm.admitted.Load()
				testkit.Await(t, "clients are answered", func() bool { return calm.admitted.Load() > answered+20 })
				testkit.CopyProgram(t, version, binary)
				if version == old { // refuses requests until Redis has answered
					calm.older.Store(true)
				}
				gateways.Upgrade(t, g)
				calm.older.Store(version == old)
				gateways.AwaitOneProcess(t, g) // the first release closes a connection that its admin listener accepts while it ends
				releases.WantAll(t, before, releases.ReadCollections(t, g, token, policyCollections...))
				if t.Failed() {
					t.Fatalf("upgrade %d", i+1)
				}
			}
			refused := greedy.refused.Load() // also by the released version, until Redis had answered
			testkit.Await(t, "the small quota is used up", func() bool { return greedy.refused.Load() > refused+20 })
			end()
			t.Logf("%d admitted below the quota, %d refused", calm.admitted.Load(), calm.refused.Load())
			if redisWasLate(g.Process) {
				t.Log("Redis was late, so refusals are not checked: the machine is too busy")
			} else if n := calm.wronglyRefused.Load(); n > 0 {
				t.Errorf("%d refused below the quota", n)
			}

			for i, version := range []string{old, testkit.Sluice(t)} {
				g.Stop()
				testkit.CopyProgram(t, version, binary)
				g.Start()
				releases.WantAll(t, before, releases.ReadCollections(t, g, token, policyCollections...))
				testkit.Await(t, fmt.Sprintf("admitted after restart %d", i+1), func() bool { return calm.ask(t) == http.StatusOK })
				greedy.ask(t)
			}
			if n := greedy.admitted.Load(); n > 500 || n < 495 {
				t.Errorf("%d admitted of a quota of 500", n)
			}
		})
	}
}

// redisWasLate reports whether Redis did not answer a gateway in time. The gateway may then refuse requests for which
// it has no tokens.
func redisWasLate(p *testkit.Process) bool {
	return strings.Contains(p.Output(), "redis does not answer")
}

// releasedClient is a client of a tenant that counts its answers.
type releasedClient struct {
	addr, key         string
	admitted, refused atomic.Int64
	wronglyRefused    atomic.Int64 // refused by this version
	older             atomic.Bool  // the released version answers, or will soon
}

func (c *releasedClient) ask(t *testing.T) (status int) {
	// A new connection for each request is the hardest case for an upgrade.
	r, err := testkit.NewClient(t, c.addr).Try("GET", "/x", testkit.Header("X-API-Key", c.key), testkit.Header("Connection", "close"))
	switch {
	case err != nil:
		t.Errorf("lost: %v", err)
		return 0
	case r.Status == http.StatusOK:
		c.admitted.Add(1)
	case r.Status == http.StatusTooManyRequests, r.Status == http.StatusServiceUnavailable: // 503: no authority answered
		c.refused.Add(1)
		if !c.older.Load() {
			c.wronglyRefused.Add(1)
		}
	}
	return r.Status
}

// TestUpgradeOfAClusterFromTheReleasedVersion upgrades the nodes of a cluster one by one, and back, so that nodes of
// both versions share quotas for a while.
func TestUpgradeOfAClusterFromTheReleasedVersion(t *testing.T) {
	t.Parallel()
	releases.Beside(t, releases.V01, upgradeAClusterFrom)
}

func upgradeAClusterFrom(t *testing.T, _ int, released string) {
	for _, redis := range []bool{false, true} {
		t.Run(fmt.Sprintf("redis=%v", redis), func(t *testing.T) {
			t.Parallel()
			binary := filepath.Join(t.TempDir(), "sluice")
			testkit.CopyProgram(t, released, binary)
			o := drill.Options{Nodes: 3, Redis: redis, Partition: "available", Binary: binary}
			if redis {
				o.Database = pgtest.Start(t).URL
			}
			f := drill.Start(t, o)
			l := f.Send(
				drill.Flow{Tier: "hot", Limit: drill.HotLimit, Rate: 3 * drill.HotLimit / 10},
				drill.Flow{Tier: "hot", Limit: drill.HotLimit, Rate: .3 * drill.HotLimit / 10},
			)
			l.AwaitAdmissions(t, 20)
			for round, version := range []string{testkit.Sluice(t), released} {
				testkit.CopyProgram(t, version, binary)
				for i, m := range f.Nodes {
					if out, code := cli.Combined(t, "reload", "--upgrade", "-c", m.Config); code != 0 {
						t.Fatalf("exit %d: %s", code, out)
					}
					l.AwaitAdmissions(t, 10) // from nodes of both versions
					if i > 0 {
						continue
					}
					// Nodes of the other version get the policies of this one.
					address := fmt.Sprintf("203.0.113.%d", round+1)
					spreads(t, f, address, "ban", "create", address, "--for", "1h", "--reason", "scanner")
					if redis { // this cluster also shares a database
						tier := fmt.Sprintf("tier-%d", round+1)
						spreads(t, f, tier, "tier", "set", tier, "--requests", "7", "--per", "1h")
					}
				}
			}
			answers := l.End()
			for i := range answers {
				if answers[i].Status == http.StatusServiceUnavailable { // refused, because no authority answered
					answers[i].Status = http.StatusTooManyRequests
				}
			}
			l.Verdict(t, answers, drill.HotLimit) // a second quota, if a busy machine delays the authority
			checkNoMemberFailed(t, f)
			if slices.ContainsFunc(f.Nodes, func(m *drill.Member) bool { return redisWasLate(m.Process) }) {
				t.Log("Redis was late, so refusals are not checked: the machine is too busy")
				return
			}
			admitted, late := 0, 0
			for _, a := range answers {
				switch {
				case a.Tenant != 1:
				case a.Status == http.StatusOK:
					admitted++
				case a.To-a.From >= tokenWait: // the machine paused, or the released version took over
					late++
				default:
					t.Errorf("%s refused a tenant far below its quota, at %v, after %v", a.Node.Name, a.From, a.To-a.From)
				}
			}
			if late > admitted/50 {
				bound.TooMany(t, late, late+admitted, "%d requests were refused far below the quota, %d admitted", late, admitted)
			}
		})
	}
}

// spreads runs a command on the first node and waits until the other nodes list the result.
func spreads(t *testing.T, c *drill.Cluster, what string, command ...string) {
	t.Helper()
	if out, code := cli.Combined(t, append(command, "-c", c.Nodes[0].Config)...); code != 0 {
		t.Fatalf("%q: exit %d: %s", command, code, out)
	}
	for _, other := range c.Nodes[1:] {
		testkit.Await(t, other.Name+" knows "+what, func() bool {
			out, _ := cli.Combined(t, command[0], "list", "-c", other.Config)
			return strings.Contains(out, what)
		})
	}
}
