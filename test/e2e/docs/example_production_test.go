package docs

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit"
	"sluice/test/internal/expect"
	"sluice/test/internal/production"
)

// productionClient is the address from which ordinary clients of the production example connect.
const productionClient = "127.0.0.9"

// acceptance has the checks of the production example.
type acceptance struct {
	*production.Example
	t    *testing.T
	sent atomic.Int64 // requests of the load
}

// TestTheProductionExample is the acceptance test. It follows docs/guides/production.md with the shipped files and a
// FastAPI service, and goes through all that users expect of them. The package bystander disturbs them.
func TestTheProductionExample(t *testing.T) {
	t.Parallel()
	superAdmins := production.Replace(`(?m)^auth:$`, "auth:\n  super_admin_permission: platform:admin")
	p := &acceptance{Example: production.Start(t, superAdmins), t: t}
	if out := p.Command(p.Nodes[0], "check", "--production"); !strings.HasSuffix(out, ": ready for production") ||
		strings.Contains(out, "A test with a valid caller is missing") {
		t.Errorf("check --production prints\n%s", out)
	}
	p.checkAdministration()

	// These two take as long as the shipped timeouts, so the other checks run meanwhile.
	checkSlowClients := p.startSlowClients()
	checkAlert := p.provokeAlert()

	p.checkTLS()
	p.checkForgedAddress()
	p.checkRoutingByTenant()
	p.checkTransformation()
	p.checkValidation()
	p.checkSizes()
	p.checkCORS()
	p.checkSecurityHeadersAndFirewall()
	p.checkAPIKeys()
	p.checkTiers()
	p.checkFallbackLimitAndExemption()
	p.checkBypass()
	p.checkUsageByEndpoint()
	p.checkLogs()
	p.checkMetrics()
	p.checkBans()
	checkSlowClients()
	checkAlert()
	p.checkUpgradesAndDrain()
}

func (p *acceptance) checkUpgradesAndDrain() {
	stop := p.sendLoad()
	for _, n := range p.Nodes {
		p.Command(n, "reload", "--upgrade")
		p.awaitLoad()
	}
	last := p.Nodes[2]
	logged := len(p.Balancer.Output())
	p.Command(last, "drain")
	if log := p.Balancer.Output()[logged:]; !regexp.MustCompile(`gw-3 failed.* code: 503`).MatchString(log) {
		p.t.Errorf("HAProxy did not notice the drain before the node stopped:\n%s", log)
	}
	p.awaitLoad()
	stop()
	for _, n := range p.Nodes[:2] {
		p.awaitMetrics(n, `sluice_upgrade_total\{result="success"\} 1$`)
	}
}

func (p *acceptance) awaitMetrics(n *production.Node, patterns ...string) {
	p.t.Helper()
	client := testkit.NewClient(p.t, "http://"+n.Admin)
	testkit.Eventually(p.t, testkit.Timeout, func() error {
		metrics := client.Get("/metrics").Want(http.StatusOK).Body
		for _, pattern := range patterns {
			if !regexp.MustCompile("(?m)^" + pattern).Match(metrics) {
				return fmt.Errorf("%s has no metric %s; /readyz has %s", n.Name, pattern, client.Get("/readyz").Body)
			}
		}
		return nil
	})
}

// checkAdministration calls every node as an operator on another machine does: with TLS, and with the one token.
func (p *acceptance) checkAdministration() {
	call := func(n *production.Node, args ...string) *exec.Cmd {
		cmd := exec.Command(testkit.Sluice(p.t), args...)
		cmd.Env = append(os.Environ(), "SLUICE_ADMIN=https://"+n.Admin, "SLUICE_ADMIN_TOKEN="+p.AdminToken(),
			"SLUICE_ADMIN_CA="+filepath.Join(p.Dir, "machines/ca.pem"))
		return cmd
	}
	for _, n := range p.Nodes {
		p.awaitMetrics(n, `sluice_cluster_members\{state="alive"\} 3$`,
			`sluice_store_up\{engine="postgres"\} 1$`, `sluice_redis_up 1$`,
			`sluice_openapi_operations\{service="items"\} [1-9]`)
	}
	p.Output(call(p.Nodes[0], "tenant", "set", "acme", "--tier", "enterprise"))
	for _, n := range p.Nodes[1:] {
		testkit.Await(p.t, n.Name+" has the tier from gw-1", func() bool {
			out, err := call(n, "tenant", "get", "acme").Output()
			return err == nil && strings.Contains(string(out), "enterprise")
		})
	}
	p.Output(call(p.Nodes[0], "alert", "test"))
	rules := p.Output(call(p.Nodes[0], "alert", "rule", "list"))
	expect.Parts(p.t, rules, "auth_failures by route")
	for _, rule := range conf.DefaultAlertRules { // the example replaces none
		expect.Parts(p.t, rules, rule)
	}
}

// sendLoad sends POSTs through the load balancer until stop is called, which fails the test if one was not served. They
// use new connections, HTTP/1.1 with keep-alive, and HTTP/2.
func (p *acceptance) sendLoad() (stop func()) {
	done := make(chan struct{})
	var senders sync.WaitGroup
	acme := p.As("acme")
	for _, kind := range []func(*http.Transport){production.WithoutKeepAlive, nil, production.WithHTTP2} {
		client := p.Public(productionClient, kind)
		senders.Go(func() {
			pace := time.NewTicker(40 * time.Millisecond)
			defer pace.Stop()
			for {
				select {
				case <-done:
					return
				case <-pace.C:
					p.post(client, acme)
				}
			}
		})
	}
	stop = sync.OnceFunc(func() {
		close(done)
		senders.Wait()
		p.t.Logf("%d requests under load", p.sent.Load())
	})
	p.t.Cleanup(stop)
	p.awaitLoad()
	return stop
}

func (p *acceptance) post(client *testkit.Client, who testkit.Option) {
	defer p.sent.Add(1)
	r, err := client.Try(http.MethodPost, "/items", who, newItem("bolt"))
	if err != nil {
		p.t.Errorf("a request failed: %v", err)
	} else if r.Status != http.StatusCreated {
		p.t.Errorf("a request got %d: %s", r.Status, r.Body)
	}
}

// awaitLoad waits for some more requests.
func (p *acceptance) awaitLoad() {
	goal := p.sent.Load() + 60
	testkit.Await(p.t, "the load goes on", func() bool { return p.sent.Load() >= goal })
}
