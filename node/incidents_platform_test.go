package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"sluice/cmd/cli"
	"sluice/conf/conftest"
	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
	"sluice/internal/wait"
)

// platform is a node with Auth0's tokens, two tiers and the default alerts, with its service and its customers,
// in simulated time.
type platform struct {
	node    *grownNode
	t       *testing.T
	pager   *pager
	tokens  map[string]string // by tenant
	fault   atomic.Pointer[http.HandlerFunc]
	callers sync.WaitGroup
	seed    uint64

	settings string // further ones of the service
}

// customers use between a third and two thirds of their tiers' quotas.
var customers = []struct {
	tenant, tier, address string
	perHour               float64
}{
	{"acme", "premium", "198.51.100.11", 2400},
	{"globex", "premium", "198.51.100.12", 1800},
	{"initech", "standard", "198.51.100.13", 600},
	{"hooli", "standard", "198.51.100.14", 600},
	{"umbrella", "standard", "198.51.100.15", 500},
	{"wayne", "standard", "198.51.100.16", 400},
}

var endpoints = []string{"/items", "/orders/{id}", "/checkout"}

// usualPath returns the path of a customer's next request. The tenant globex checks out more often than the others.
func usualPath(tenant string, random *rand.Rand) string {
	switch n := random.IntN(100); {
	case n < 2, n < 9 && tenant == "globex":
		return "/api/checkout"
	case n < 35:
		return fmt.Sprint("/api/orders/", n)
	}
	return "/api/items"
}

// notification has the fields of a webhook's body that a person reads.
type notification struct {
	Rule, Status, Summary string
	Time                  time.Time
	Alerts                []struct{ Summary, Command, URL string }
}

// pager receives notifications on a real socket. Simulated time stands still meanwhile.
type pager struct {
	mu       sync.Mutex
	received []notification // guarded by mu
}

func (p *pager) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var n notification
	must.Do(json.NewDecoder(r.Body).Decode(&n))
	p.mu.Lock()
	defer p.mu.Unlock()
	ofThisMachine := slices.Contains([]string{"disk", "memory", "open_files"}, n.Rule)
	if n.Status == "firing" && !ofThisMachine {
		p.received = append(p.received, n)
	}
}

// take returns the notifications since the last call.
func (p *pager) take() []notification {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.received
	p.received = nil
	return all
}

// playIncident plays a scene at 23:45 local time, after a quarter of an hour of usual traffic.
func playIncident(t *testing.T, scene func(*platform)) { playIncidentWith(t, "", scene) }

// playIncidentWith adds settings to the service, each followed by a comma.
func playIncidentWith(t *testing.T, settings string, scene func(*platform)) {
	long.Test(t)
	race.Skip(t)
	calls := new(pager)
	receiver := httptest.NewServer(calls)
	defer receiver.Close()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2000, 1, 10, 23, 30, 0, 0, time.Local)))
		p := &platform{t: t, pager: calls, tokens: map[string]string{}, settings: settings}
		p.start(receiver.URL)
		for _, c := range customers {
			p.repeat(c.perHour, func(random *rand.Rand) {
				p.get(usualPath(c.tenant, random), c.address, p.tokens[c.tenant])
			})
		}
		pass(15 * time.Minute)
		if sent := calls.take(); len(sent) > 0 {
			t.Fatalf("usual traffic has raised %+v", sent)
		}
		scene(p)
	})
}

func (p *platform) start(receiver string) {
	p.node = &grownNode{t: p.t, dir: p.t.TempDir()}
	p.node.dialUpstream = p.serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(45 * time.Millisecond)
		if fault := p.fault.Load(); fault != nil {
			(*fault)(w, r)
		}
	})).Dial
	p.node.start(conftest.Document(p.t, p.configuration(receiver)))

	// Commands use the default client, so these tests do not run in parallel.
	admin := p.serve(p.node.admin)
	http.DefaultClient.Transport = &http.Transport{DialContext: admin.Dial, DisableKeepAlives: true}
	p.t.Cleanup(func() {
		http.DefaultClient.Transport = nil
		p.callers.Wait()
	})
}

func (p *platform) serve(h http.Handler) *testkit.PipeListener {
	socket := testkit.NewPipeListener()
	server := &http.Server{Handler: h}
	go server.Serve(socket)
	p.t.Cleanup(func() { server.Close() })
	return socket
}

// configuration returns the node's file, with API keys, a load balancer and a receiver. It also signs the customers'
// tokens.
func (p *platform) configuration(receiver string) string {
	dir := p.node.dir
	auth0 := must.Get(issuer.New(issuer.Options{URL: "https://login.example/"}))
	for _, c := range customers {
		p.tokens[c.tenant] = must.Get(auth0.Token(issuer.Claims{
			Tenant: c.tenant, Subject: "auth0|" + c.tenant, TTL: 2 * time.Hour,
			Extra: map[string]any{"https://acme.example/tier": c.tier},
		}))
	}
	must.Do(os.WriteFile(filepath.Join(dir, "jwks.json"), auth0.JWKS(), 0o600))
	paths := map[string]json.RawMessage{}
	for _, path := range endpoints {
		paths[path] = json.RawMessage(`{"get": {"responses": {"200": {"description": "ok"}}}}`)
	}
	document := fmt.Appendf(nil, `{"openapi": "3.1.0", "info": {"title": "items", "version": "1"}, "paths": %s}`,
		must.JSON(paths))
	must.Do(os.WriteFile(filepath.Join(dir, "openapi.json"), document, 0o600))

	return fmt.Sprintf(`
routes:
  - {path: /api/*, service: items, strip: /api, allow: 'tenant != ""'}
  - {path: /api/admin/*, service: items, strip: /api, allow: 'tenant == "own"', require: [platform:admin]}
  - {path: /api/docs, service: items, strip: /api, auth: none}
  - {path: /api/openapi.json, service: items, strip: /api, auth: none}
auth:
  api_keys: {}
  issuers:
    - issuer: %[5]s
      jwks_url: file://%[1]s/jwks.json
      audience: https://api.acme.example
      tier_claim: https://acme.example/tier
tiers:
  standard: {requests: 1000, per: 1h}
  premium:  {requests: 5000, per: 1h}
logs: {access: {file: %[1]s/access.log}}
node: {name: gw-1, data_dir: %[1]s}
listeners: [{address: "127.0.0.1:8080", trusted_proxies: [192.0.2.1]}]
services: {items: {%[2]supstreams: ["http://127.0.0.1:8000"], openapi: {file: %[1]s/openapi.json, undocumented: pass}}}
admin: {token: %[3]s, url: "https://sluice.example"}
alerts: {webhooks: [{url: %q}]}
`, dir, p.settings, grownToken, receiver, auth0.URL())
}

// repeat calls send at random times until the test ends. It does not wait for one call before the next.
func (p *platform) repeat(perHour float64, send func(*rand.Rand)) {
	p.seed++
	random := rand.New(rand.NewPCG(p.seed, 1))
	p.callers.Go(func() {
		for wait.Sleep(p.t.Context(), time.Duration(random.ExpFloat64()/perHour*float64(time.Hour))) == nil {
			own := rand.New(rand.NewPCG(random.Uint64(), 1))
			p.callers.Go(func() { send(own) })
		}
	})
}

// get sends a request through the load balancer. The credential is a token, a key or empty.
func (p *platform) get(path, address, credential string) (status int, requestID string) {
	r := must.Get(http.NewRequest(http.MethodGet, "http://api.example"+path, nil))
	r.Header.Set("X-Forwarded-For", address)
	if credential != "" {
		r.Header.Set("Authorization", "Bearer "+credential)
	}
	response, err := p.node.client.Do(r)
	if err != nil {
		p.t.Errorf("GET %s: %v", path, err)
		return 0, ""
	}
	_, err = io.Copy(io.Discard, response.Body)
	must.Do(cmp.Or(err, response.Body.Close()))
	return response.StatusCode, response.Header.Get("X-Request-ID")
}

// deploy changes how the service responds.
func (p *platform) deploy(fault http.HandlerFunc) { p.fault.Store(&fault) }

// run runs a command line of sluice, and returns its output. Of a shell's syntax, it knows only single quotes.
func (p *platform) run(line string) string {
	p.t.Helper()
	var words []string
	for i, part := range strings.Split(line, "'") {
		if i%2 == 1 {
			words = append(words, part)
		} else {
			words = append(words, strings.Fields(part)...)
		}
	}
	unused := func() *cobra.Command { return &cobra.Command{Use: "unused"} }
	root := cli.New(cli.Commands{Demo: unused(), Serve: unused(), Drain: unused(), Database: unused()})
	var out strings.Builder
	root.SetOut(&out)
	root.SetErr(&out)
	args := append(words[1:], "--admin", "http://localhost", "--token", grownToken)
	if code := cli.Run(context.Background(), root, args); code != 0 {
		p.t.Errorf("%s: exit %d: %s", line, code, &out)
	}
	return out.String()
}
