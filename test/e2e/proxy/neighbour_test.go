package proxy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

const neighbourConfig = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data", drain_timeout: 1s}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
logs: {access: {file: "{{.Dir}}/access.log"}}
cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}
auth:
  issuers: [{issuer: "{{.Issuer.URL}}", audience: "{{.Issuer.Audience}}"}]
  super_admin_permission: platform:admin
self_service: {path: /account, require: []}
services: {app: {upstreams: ["{{.Upstream}}"], capacity: {requests: 2, wait: 1ms}}}
routes: [{path: /report, service: app}]
`

func TestOnlyOperatorsLearnWhoHoldsTheSlots(t *testing.T) {
	t.Parallel()
	finished := make(chan struct{})
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-finished }))
	t.Cleanup(service.Close)
	ids := issuers.Start(t)
	c := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: neighbourConfig, Vars: map[string]any{"Issuer": ids, "Upstream": service.URL},
	})
	busy, idle, old := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	old.Command.Path = testkit.Released(t, testkit.LastRelease)
	c.Start()
	gateways.AwaitMembers(t, c.Nodes)

	globex := testkit.Bearer(issuers.Token(t, ids, issuer.Claims{Tenant: "globex"}))
	acme := testkit.Bearer(issuers.Token(t, ids, issuer.Claims{Tenant: "acme", Permissions: []string{"platform:admin"}}))
	wantNoName := func(where, text, part string) {
		if strings.Contains(text, "globex") || !strings.Contains(text, part) {
			t.Errorf("%s has %s; want %q, and no other tenant", where, text, part)
		}
	}
	askAsAcme := func(id string, status int) {
		r, err := testkit.NewClient(t, busy.URL).Try(http.MethodGet, "/report", acme,
			testkit.Header("X-Request-ID", id), testkit.Header("X-Sluice-Explain", "1"))
		if err != nil || r.Status != status {
			t.Errorf("%s: got %v and %v, want %d", id, r, err, status)
			return
		}
		wantNoName("the response", fmt.Sprint(r.Header, string(r.Body)), "it waited")
	}

	var requests sync.WaitGroup
	finish := sync.OnceFunc(func() {
		close(finished)
		requests.Wait()
	})
	defer finish()
	for _, g := range []*testkit.Gateway{busy, busy, old} {
		requests.Go(func() { _, _ = testkit.NewClient(t, g.URL).Try(http.MethodGet, "/report", globex) })
	}
	awaitPrinted(t, idle, `gw-1 +2 +2 +0 +0 +globex 2\n.*gw-2 +2 +0 +0 +0 +-\n.*gw-3 +2 +1 +0 +0 +globex 1`,
		"service", "list")
	requests.Go(func() { askAsAcme("acme-waits", http.StatusOK) }) // a tenant's first request outlasts wait
	awaitPrinted(t, old, `gw-1 +2 +2 +1 `, "service", "list")
	askAsAcme("acme-is-rejected", http.StatusServiceUnavailable)
	finish()

	for _, id := range []string{"acme-waits", "acme-is-rejected"} {
		for _, g := range c.Nodes {
			awaitPrinted(t, g, `waited \d+ ms while globex held 2 of 2 slots`, "explain", id)
			r := testkit.NewClient(t, g.URL).Get("/account/api/v1/requests/"+id, acme).Want(http.StatusOK)
			wantNoName("self-service", string(r.Body), id)
		}
		var line []byte
		testkit.Await(t, id+" is logged", func() bool {
			log := must.Get(os.ReadFile(filepath.Join(busy.Dir, "access.log")))
			line = regexp.MustCompile(".*" + id + ".*\n").Find(log)
			return line != nil
		})
		wantNoName("the access log", string(line), id)
	}
}

// awaitPrinted repeats a command at a node until its output matches a pattern.
func awaitPrinted(t *testing.T, g *testkit.Gateway, pattern string, args ...string) {
	t.Helper()
	testkit.Eventually(t, testkit.Timeout, func() error {
		cmd := exec.Command(testkit.Sluice(t), args...)
		cmd.Env = append(os.Environ(), "SLUICE_ADMIN="+g.AdminURL, "SLUICE_ADMIN_TOKEN=operator-0123456789abcdef")
		out, err := cmd.CombinedOutput()
		if !regexp.MustCompile(pattern).Match(out) {
			return fmt.Errorf("%v at %s prints %s, want %s", args, g.Name, out, pattern)
		}
		return err
	})
}
