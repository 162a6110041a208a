package paging

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/wait"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

// config has the default rules, except for those about the machine.
const config = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data"}
listeners:
  - address: "{{.Listen}}"
    {{with .TLS}}tls: {certificates: [{cert: "{{.Cert}}", key: "{{.Key}}"}]}{{end}}
admin: {address: "{{.Admin}}", token: operator-0123456789abcdef}
logs: {access: {file: "{{.Dir}}/access.log"}}
{{if .Peers}}cluster: {bind: "{{.Gossip}}", join: [{{.Peers}}], secret: "{{.Secret}}"}{{end}}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: "{{.Audience}}"}]}
tiers: {standard: {requests: 100000, per: 1h}}
limits: {default_tier: standard}
services:
  orders: {upstreams: ["{{.Service}}"], health: {path: /health}{{if .Slots}}, capacity: {per_tenant: 4, wait: 1m}{{end}}}
routes: [{name: api, path: /api/*, service: orders{{with .Limit}}, limit: {{.}}{{end}}}]
alerts: {webhooks: [{url: "{{.Hook}}"}], rules: {disk: "off", memory: "off"}}
`

// site is gateways in front of a service, with their customers and the operator's pager.
type site struct {
	t       *testing.T
	nodes   []*testkit.Gateway
	service *testkit.Service
	issuer  *issuer.Issuer
	roots   *x509.CertPool       // that clients trust; nil: the gateways have no TLS
	event   time.Time            // when the usual day ends
	wrong   testkit.Certificates // for another name
	clients sync.WaitGroup

	mu   sync.Mutex // guards sent
	sent []notification
}

// notification is what the operator's receiver gets.
type notification struct {
	Status, Severity, Rule, Summary, Node string
	After                                 time.Duration // since the event
	Alerts                                []struct{ Command string }
}

// layout says which gateways a site has.
type layout struct {
	nodes    int
	released int // the number of the node that runs the last release, where 1 is the one that evaluates; 0: none
	hasSlots bool
	hasTLS   bool
}

// serverName is the name that customers call over TLS.
const serverName = "api.example"

func startSite(t *testing.T, l layout) *site {
	service := testkit.StartASGI(t, "testdata", "service:app", "--timeout-graceful-shutdown", "1") // handlers may hang
	s := &site{t: t, service: service, issuer: issuers.Start(t)}
	hook := httptest.NewServer(s)
	t.Cleanup(hook.Close)
	vars := map[string]any{
		"Hook": hook.URL, "Service": s.service.URL, "Slots": l.hasSlots, "TLS": nil, "Limit": "",
		"Issuer": s.issuer.URL(), "Audience": issuers.Audience,
	}
	if l.hasTLS {
		s.roots = x509.NewCertPool()
		vars["TLS"] = s.certificate(serverName)
		s.wrong = s.certificate("www.example")
	}
	c := testkit.NewCluster(t, testkit.ClusterOptions{Nodes: l.nodes, Config: config, Vars: vars})
	if l.released > 0 {
		c.Nodes[l.released-1].Command.Path = testkit.Released(t, testkit.LastRelease)
	}
	c.Start()
	s.nodes = c.Nodes
	s.mu.Lock()
	s.event = time.Now().Add(usualDay)
	s.mu.Unlock()
	t.Cleanup(s.clients.Wait)
	return s
}

// certificate returns one for a name, whose CA the clients trust.
func (s *site) certificate(name string) testkit.Certificates {
	files := testkit.WriteCertificates(s.t, s.t.TempDir(), name)
	s.roots.AppendCertsFromPEM(must.Get(os.ReadFile(files.CA)))
	return files
}

// edit sets a variable of the configuration, and reloads each node.
func (s *site) edit(name string, value any) {
	for _, g := range s.nodes {
		g.WriteConfig(s.t, config, map[string]any{name: value})
		if output, code := cli.Combined(s.t, "reload", "--config", g.Config); code != 0 {
			s.t.Fatalf("%s has not reloaded: %s", g.Name, output)
		}
	}
}

func (s *site) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var n notification
	if err := json.NewDecoder(r.Body).Decode(&n); err != nil {
		s.t.Errorf("a notification cannot be read: %v", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n.After = time.Since(s.event).Round(time.Second)
	s.sent = append(s.sent, n)
}

// sentSoFar returns the notifications of a severity.
func (s *site) sentSoFar(severity string) []notification {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.sent), func(n notification) bool { return n.Severity != severity })
}

// brief says in one line which rules have notified, and how many seconds after the event.
func brief(sent []notification) string {
	var parts []string
	for _, n := range sent {
		part := fmt.Sprintf("%s %.0f s", n.Rule, n.After.Seconds())
		if n.Status != "firing" {
			part += " (" + n.Status + ")"
		}
		parts = append(parts, part)
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

// at waits until so long after the event.
func (s *site) at(d time.Duration) { _ = wait.Sleep(s.t.Context(), time.Until(s.event.Add(d))) }

func (s *site) fault(name string) { s.service.Client(s.t).Do(http.MethodPut, "/fault/"+name).Want(200) }

// crash ends the service, which listens again after so long.
func (s *site) crash(down time.Duration) {
	s.service.Client(s.t).Do(http.MethodPut, fmt.Sprint("/crash/", down.Seconds())).Want(200)
}

// flow is the requests of some customers. Each has its own address.
type flow struct {
	first, tenants int
	path           string
	every          time.Duration // on average, for each customer
	patience       time.Duration
	from, until    time.Duration // relative to the event
	ttl            time.Duration // of the token; 0: longer than the scenario
	token          string        // in place of the tenant's
	name           string        // in place of serverName
}

func (s *site) send(f flow) {
	for n := f.first; n < f.first+f.tenants; n++ {
		claims := issuer.Claims{Tenant: fmt.Sprint("org_", n), Subject: fmt.Sprint("user-", n), TTL: time.Hour}
		if f.ttl != 0 {
			claims.TTL = f.ttl
		}
		token := f.token
		if token == "" {
			token = issuers.Token(s.t, s.issuer, claims)
		}
		dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, 0, byte(1+n))}}
		client := &http.Client{Timeout: f.patience, Transport: &http.Transport{
			DialContext: dialer.DialContext, DisableKeepAlives: true,
			TLSClientConfig: &tls.Config{RootCAs: s.roots, ServerName: cmp.Or(f.name, serverName)},
		}}
		random := rand.New(rand.NewPCG(uint64(n), uint64(f.every)))
		ctx, cancel := context.WithDeadline(s.t.Context(), s.event.Add(f.until))
		s.clients.Go(func() {
			defer cancel()
			s.at(f.from)
			for wait.Sleep(ctx, time.Duration(random.ExpFloat64()*float64(f.every))) == nil {
				url := s.nodes[random.IntN(len(s.nodes))].URL + f.path
				if s.roots != nil {
					url = strings.Replace(url, "http:", "https:", 1)
				}
				s.clients.Go(func() { call(s.t.Context(), client, url, token) })
			}
		})
	}
}

func call(ctx context.Context, client *http.Client, url, token string) {
	r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, url, nil))
	r.Header.Set("Authorization", "Bearer "+token)
	if response, err := client.Do(r); err == nil { // clients give up, and nodes restart
		defer response.Body.Close()
		_, _ = io.Copy(io.Discard, response.Body)
	}
}
