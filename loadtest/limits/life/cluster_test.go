package life

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/launch"
	"sluice/internal/testkit/pgtest"
	"sluice/internal/testkit/redisd"
)

const operatorToken = "life-operator-token-0123456789"

// processes is a Cluster of real gateways on loopback, with PostgreSQL and Redis.
type processes struct {
	t           *testing.T
	life        Life
	client      *http.Client
	issuer      *issuer.Issuer
	binary      string // of this checkout
	firstBinary string
	secret      string
	common      string     // of every configuration
	tokens      [][]string // by tenant
	served      []int64

	// The change in progress owns these.
	tiers map[string]Tier
	redis *redisd.Server // nil: none
	all   []*gateway     // that have ever run

	changed chan error // nil: no change is in progress

	mu      sync.Mutex // guards running; held during a request, as a load balancer drains a node
	running []*gateway
}

func startProcesses(t *testing.T, l Life, firstBinary string) *processes {
	key := must.Get(issuer.NewKey(must.Get(issuer.Generate(issuer.ES256))))
	c := &processes{
		t: t, life: l, client: &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{}}, tiers: Tiers(),
		binary: testkit.Sluice(t), firstBinary: firstBinary, secret: launch.NewSecret(),
		issuer: must.Get(issuer.New(issuer.Options{Keys: []issuer.Key{key}})),
		tokens: make([][]string, len(l.Tenants)), served: make([]int64, len(l.Tenants)),
	}
	jwks := filepath.Join(t.TempDir(), "jwks.json")
	if err := os.WriteFile(jwks, c.issuer.JWKS(), 0o600); err != nil {
		t.Fatal(err)
	}
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(service.Close)
	mode := map[bool]string{false: "available", true: "strict"}[l.Strict]
	c.common = fmt.Sprintf(`auth: {issuers: [{issuer: %q, audience: %q, jwks_url: "file://%s", tier_claim: %q}]}
limits: {default_tier: standard, partition: %s}
services: {app: {upstreams: [%q]}}
store: {url: %q}
`, c.issuer.URL(), c.issuer.Audience(), jwks, issuer.TierClaim, mode, service.URL, pgtest.Start(t).URL)
	for i, tenant := range l.Tenants {
		c.issue(i, tenant.Tier)
	}
	c.inBackground(func() error {
		if l.Redis {
			c.startRedis()
		}
		if err := c.add(l.Nodes, firstBinary); err != nil {
			return err
		}
		return c.sellCredits()
	})
	return c
}

// issue gives a tenant a newer token.
func (c *processes) issue(tenant int, tier string) {
	issued := time.Now().Add(-time.Hour).Unix() + int64(len(c.tokens[tenant]))
	claims := issuer.Claims{Tenant: c.life.Tenants[tenant].Name, Tier: tier, TTL: time.Hour, Extra: map[string]any{"iat": issued}}
	c.tokens[tenant] = append(c.tokens[tenant], must.Get(c.issuer.Token(claims)))
}

func (c *processes) sellCredits() error {
	for _, tenant := range c.life.Tenants {
		if tenant.Credit == 0 {
			continue
		}
		err := c.command("tenant", "credit", "create", tenant.Name, "--create", "--limit", "tenant",
			"--amount", fmt.Sprint(tenant.Credit), "--id", "order-1", "--reason", "bought")
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *processes) command(args ...string) error {
	g := c.running[0]
	out, err := exec.Command(g.binary, append(args, "--config", g.Config)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("sluice %v: %w: %s", args, err, out)
	}
	return nil
}

func (c *processes) startRedis() {
	c.redis = must.Get(redisd.Start(testkit.FreeAddr(c.t), c.t.TempDir()))
	c.t.Cleanup(c.redis.Stop)
}

func (c *processes) sharedConfig() string {
	text := c.common + "tiers:\n"
	for name, t := range c.tiers {
		limit := fmt.Sprintf("requests: %d, per: %s", t.Requests, map[bool]string{false: "1h", true: "month"}[t.Monthly])
		if t.Overage > 0 {
			limit = fmt.Sprintf("limits: [{%s, overage: %d}]", limit, t.Overage)
		}
		text += fmt.Sprintf("  %s: {%s}\n", name, limit)
	}
	if c.redis != nil {
		text += fmt.Sprintf("redis: {addresses: [%q], timeout: 1s}\n", c.redis.Address)
	}
	return text
}

func (c *processes) gossipAddresses() string {
	var quoted []string
	for _, g := range c.running {
		quoted = append(quoted, strconv.Quote(g.Gossip))
	}
	return strings.Join(quoted, ", ")
}

func (c *processes) add(n int, binary string) error {
	var added []*gateway
	for range n {
		dir := c.t.TempDir()
		node, err := launch.NewNode(fmt.Sprint("gw-", len(c.all)), dir, launch.Command{Path: filepath.Join(dir, "sluice")})
		if err != nil {
			return err
		}
		g := &gateway{Node: node, c: c, binary: binary}
		c.all = append(c.all, g)
		added = append(added, g)
	}
	c.mu.Lock()
	c.running = append(c.running, added...)
	c.mu.Unlock()
	return atOnce(added, (*gateway).start)
}

func atOnce(nodes []*gateway, do func(*gateway) error) error {
	var all errgroup.Group
	for _, g := range nodes {
		all.Go(func() error { return do(g) })
	}
	return all.Wait()
}

func inTurn(nodes []*gateway, do func(*gateway) error) error {
	for _, g := range nodes {
		if err := do(g); err != nil {
			return err
		}
	}
	return nil
}

// end takes nodes out of the traffic, and then stops or kills them together.
func (c *processes) end(how func(*testkit.Process), nodes ...*gateway) {
	c.mu.Lock()
	for _, g := range nodes {
		g.ready.Store(false)
	}
	c.mu.Unlock()
	c.client.CloseIdleConnections()
	var all sync.WaitGroup
	for _, g := range nodes {
		all.Go(func() { how(g.process) })
	}
	all.Wait()
}

func (c *processes) restart(how func(*testkit.Process), emptyFolders bool, nodes ...*gateway) error {
	c.end(how, nodes...)
	return atOnce(nodes, func(g *gateway) error {
		if emptyFolders {
			if err := os.RemoveAll(g.path("data")); err != nil {
				return err
			}
		}
		return g.start()
	})
}

// copyWhileStopped restarts a node, and replaces one of its folders by a copy of another meanwhile.
func (c *processes) copyWhileStopped(g *gateway, from, to string) error {
	c.end((*testkit.Process).Stop, g)
	if err := os.RemoveAll(g.path(to)); err != nil {
		return err
	}
	if err := os.CopyFS(g.path(to), os.DirFS(g.path(from))); err != nil {
		return err
	}
	return g.start()
}

func (c *processes) stopAll() {
	if c.changed != nil {
		<-c.changed
	}
	started := slices.DeleteFunc(slices.Clone(c.running), func(g *gateway) bool { return g.process == nil })
	c.end((*testkit.Process).Kill, started...)
}

func (c *processes) inBackground(change func() error) {
	done := make(chan error, 1)
	c.changed = done
	go func() {
		err := change()
		if err == nil {
			err = c.awaitCalm()
		}
		done <- err
	}()
}

// awaitCalm waits until the configured authority has granted at every node for two seconds.
func (c *processes) awaitCalm() error {
	want := map[bool]string{false: "home", true: "redis"}[c.redis != nil]
	since := time.Now()
	return until("the authority is "+want, func() bool {
		for _, g := range c.running {
			var status struct {
				Limits struct {
					Authority string
					Ready     bool
				}
			}
			err := c.call(g, http.MethodGet, "/api/v1/cluster", &status)
			if err != nil || !status.Limits.Ready || status.Limits.Authority != want {
				since = time.Now()
			}
		}
		time.Sleep(200 * time.Millisecond)
		return time.Since(since) > 2*time.Second
	})
}

func (c *processes) Settled() (bool, error) {
	select {
	case err := <-c.changed:
		c.changed = nil
		return true, err
	default:
		return false, nil
	}
}

func (c *processes) Wait(d time.Duration) { time.Sleep(d) }

func (c *processes) Begin(change Change) {
	c.t.Logf("%s: %v, after %v requests", time.Now().Format(time.StampMilli), change, c.served)
	if change.Kind == TierByToken {
		c.issue(change.Tenant, change.Tier)
	}
	c.inBackground(func() error { return c.apply(change) })
}

func (c *processes) apply(change Change) error {
	stop, kill := (*testkit.Process).Stop, (*testkit.Process).Kill
	var chosen []*gateway
	for _, i := range change.Nodes {
		chosen = append(chosen, c.running[i%len(c.running)])
	}
	switch change.Kind {
	case AddNodes:
		return c.add(len(chosen), c.binary)
	case RemoveNodes:
		c.end(stop, chosen...)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.running = slices.DeleteFunc(c.running, func(g *gateway) bool { return slices.Contains(chosen, g) })
	case ReplaceNodes:
		return inTurn(chosen, func(g *gateway) error { return c.restart(stop, true, g) })
	case Upgrade:
		return inTurn(chosen, c.upgrade)
	case RestartAll, ReplaceAll:
		if change.ToThisVersion {
			for _, g := range c.running {
				g.binary = c.binary
			}
		}
		return c.restart(stop, change.Kind == ReplaceAll, c.running...)
	case SaveJournal:
		return c.copyWhileStopped(chosen[0], "data/leases", "old-leases")
	case OldJournal:
		return c.copyWhileStopped(chosen[0], "old-leases", "data/leases")
	case KillNode:
		return c.restart(kill, false, chosen...)
	case KillAll:
		return c.restart(kill, false, c.running...)
	case AddRedis, RemoveRedis, MoveRedis:
		c.redis = nil
		if change.Kind != RemoveRedis {
			c.startRedis()
		}
		if change.ByRestart {
			return inTurn(c.running, func(g *gateway) error { return c.restart(stop, false, g) })
		}
		return inTurn(c.running, (*gateway).upgrade)
	case FlushRedis:
		return c.redis.Flush()
	case KillRedis:
		if err := c.redis.Kill(); err != nil {
			return err
		}
		time.Sleep(4 * time.Second)
		return c.redis.Start()
	case TierByOperator:
		return c.command("tenant", "set", c.life.Tenants[change.Tenant].Name, "--create", "--tier", change.Tier)
	case EditLimit:
		return c.edit(change.Tier, change.Requests)
	}
	return nil
}

// upgrade upgrades a node, in a life of two versions to the other one.
func (c *processes) upgrade(g *gateway) error {
	if g.binary == c.binary {
		g.binary = c.firstBinary
	} else {
		g.binary = c.binary
	}
	return g.upgrade()
}

func (c *processes) edit(name string, requests int64) error {
	t := c.tiers[name]
	t.Requests = requests
	c.tiers[name] = t
	reload := func(g *gateway) error {
		return errors.Join(g.configure(), c.call(g, http.MethodPost, "/api/v1/config:reload", nil))
	}
	if err := reload(c.running[0]); err != nil {
		return err
	}
	time.Sleep(3 * time.Second)
	return inTurn(c.running[1:], reload)
}

// call calls the admin listener of a node.
func (c *processes) call(g *gateway, method, path string, result any) error {
	r := must.Get(http.NewRequest(method, "http://"+g.Admin+path, nil))
	r.Header.Set("Authorization", "Bearer "+operatorToken)
	r.Close = true
	response, err := c.client.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		return errors.Join(err, fmt.Errorf("%s %s: %s %s", method, path, response.Status, text))
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(text, result)
}

func (c *processes) Ask(q Request) (r Response, sent bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ready := slices.DeleteFunc(slices.Clone(c.running), func(g *gateway) bool { return !g.ready.Load() })
	if len(ready) == 0 {
		return r, false, nil
	}
	path := map[int64]string{1: "/items", ExportCost: "/export"}[q.Cost]
	g := ready[q.Node%len(ready)]
	r, err = c.request(g, path, c.tokens[q.Tenant][q.Token])
	if r.Status == Admitted {
		c.served[q.Tenant]++
	}
	if r.Status == Admitted && q.Cost > 1 {
		c.t.Logf("%s: %+v: %+v", time.Now().Format(time.StampMilli), q, r)
	}
	return r, true, err
}

func (c *processes) request(g *gateway, path, token string) (r Response, err error) {
	request := must.Get(http.NewRequest(http.MethodGet, "http://"+g.Listen+path, nil))
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := c.client.Do(request)
	if err != nil {
		return r, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	number := func(header string) int64 {
		n, _ := strconv.ParseInt(response.Header.Get(header), 10, 64) // the ledger judges a 0
		return n
	}
	r.Limit, r.Remaining = number("X-RateLimit-Limit"), number("X-RateLimit-Remaining")
	r.RetryAfter = time.Duration(number("Retry-After")) * time.Second
	switch {
	case response.StatusCode == http.StatusOK:
		r.Status = Admitted
		policy := response.Header.Get("RateLimit-Policy")
		r.FromReserve = strings.Contains(policy, "-credits") || strings.Contains(policy, "-overage")
	case bytes.Contains(body, []byte("quota-exceeded")):
		r.Status = Exceeded
	case bytes.Contains(body, []byte("quota-unknown")):
		r.Status = Unknown
	default:
		err = fmt.Errorf("%s responds with %s: %s", g.Name, response.Status, body)
	}
	return r, err
}

// Billed waits until the report has all requests. Those of a killed node may be missing for good.
func (c *processes) Billed(tenant int) (int64, error) {
	var report struct {
		Total struct {
			Requests, Refused int64
			Overage           map[string]int64
		}
	}
	path := "/api/v1/usage/report?tenant=" + c.life.Tenants[tenant].Name
	for end := time.Now().Add(12 * time.Second); ; time.Sleep(500 * time.Millisecond) {
		err := c.call(c.running[0], http.MethodGet, path, &report)
		complete := report.Total.Requests-report.Total.Refused >= c.served[tenant]
		if complete || time.Now().After(end) {
			return report.Total.Overage["tenant"], err
		}
	}
}

// warnings returns what the last process of each node has logged about limits, and its warnings.
func (c *processes) warnings() string {
	var b strings.Builder
	for _, g := range c.all {
		if g.process == nil {
			continue
		}
		for line := range strings.Lines(g.process.Output()) {
			if strings.Contains(line, "authority") || !strings.Contains(strings.ToLower(line), `"info"`) {
				fmt.Fprintf(&b, "%s: %.300s\n", g.Name, strings.TrimSpace(line))
			}
		}
	}
	return b.String()
}
