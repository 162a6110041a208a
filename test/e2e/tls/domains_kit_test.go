package tls

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/letsencrypt/challtestsrv"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/tenant/store"
	"sluice/test/internal/catest"
	"sluice/test/internal/cli"
	"sluice/test/internal/issuers"
)

const domainsNode = `
node: {name: "{{.Name}}", data_dir: "{{.Dir}}/data", drain_timeout: 3s}
listeners:
  - {address: "{{.Host}}:{{.HTTP}}"}
  - address: "{{.Host}}:{{.TLS}}"
    tls:
      acme: {target: edge.platform.test, url: "{{.URL}}", ca: "{{.CA}}", resolvers: ["{{.DNS}}"], {{.ACME}}}
admin: {address: "{{.Admin}}", token: "{{.Token}}"}
{{- if .Store}}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}
store: {url: "{{.Store}}"}
{{- end}}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: "{{.Audience}}"}]}
tiers: {standard: {requests: 10000000}}
limits: {default_tier: standard}
waf: {mode: off}
alerts: {interval: 1s}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /api/*, service: app}
  - {path: /optional, service: app, auth: optional, request: {headers: {set: {X-Customer: "{tenant}"}}}}
  - {path: /members, service: app, auth: optional, tenants: [acme], request: {headers: {set: {X-Customer: member}}}}
  - {path: /search, service: app, auth: none}
  - {path: /free, service: app, auth: none, visitors: tenant, cost: 0}
  - {path: /*, service: app, auth: none, visitors: tenant}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

const domainsToken = "the-token-of-the-operator-in-tests-of-domains"

// platform has an authority, the DNS server of its makers, an issuer of tokens, and a service that answers with the
// tenant. edge.platform.test leads to the first node.
type platform struct {
	*catest.Cluster
	t       *testing.T
	records *challtestsrv.ChallSrv
	audit   *orderAudit
	issuer  *issuer.Issuer
}

func newPlatform(t *testing.T) *platform {
	t.Helper()
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "tenant "+r.Header.Get("X-Tenant-ID")+r.Header.Get("X-Customer"))
	}))
	t.Cleanup(up.Close)
	p := &platform{Cluster: catest.NewHosts(t, domainsNode, up.URL), t: t, issuer: issuers.Start(t)}
	p.Pebble = &catest.Pebble{DNS: testkit.FreeAddr(t)}
	p.records = catest.ServeRecords(t, p.DNS)
	p.records.AddDNSARecord("edge.platform.test", []string{p.Hosts[0].String()})
	p.Pebble.Start(t, 90*86400, false, p.Plain, p.Secure)
	p.Roots, p.audit = catest.PoolOf(t, p.Root), auditOrders(t, p.Pebble)
	return p
}

// domainNode is a gateway of the platform.
type domainNode struct {
	*testkit.Gateway
	p       *platform
	address string // of its HTTPS listener
}

// node starts a node with more settings of acme. Without a database it is in no cluster.
func (p *platform) node(i int, database, settings string) *domainNode {
	p.t.Helper()
	n := &domainNode{Gateway: p.Nodes[i], p: p, address: p.Address(i)}
	maps.Copy(n.Vars, map[string]any{
		"URL": p.audit.url, "CA": p.CA, "DNS": p.DNS, "ACME": settings, "Token": domainsToken, "Store": database,
		"Issuer": p.issuer.URL(), "Audience": issuers.Audience,
	})
	n.Start()
	return n
}

// api calls the admin API, and reads the answer into v unless that is nil.
func (n *domainNode) api(method, path string, body, v any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	req, err := http.NewRequest(method, n.AdminURL+"/api/v1"+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+domainsToken)
	req.Close = true
	resp, err := (&http.Client{Timeout: testkit.Timeout}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if text, err = io.ReadAll(resp.Body); err != nil || resp.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %s: %s, %v", method, path, resp.Status, text, err)
	}
	if v == nil {
		return nil
	}
	return json.Unmarshal(text, v)
}

// domain runs sluice tenant domain, and fails the test unless the output has want.
func (n *domainNode) domain(want string, args ...string) {
	n.p.t.Helper()
	out, _ := cli.Combined(n.p.t, slices.Concat([]string{"tenant", "domain"}, args, []string{"--config", n.Config})...)
	if n.p.t.Logf("$ sluice tenant domain %s\n%s", strings.Join(args, " "), out); !strings.Contains(out, want) {
		n.p.t.Fatalf("the output lacks %q", want)
	}
}

// queue returns the queue of certificates, as the admin UI asks for it before 2000 domains are added.
func (n *domainNode) queue() (q store.DomainQueue) {
	n.p.t.Helper()
	if err := n.api(http.MethodGet, "/domain-queue?add=2000", nil, &q); err != nil {
		n.p.t.Fatal(err)
	}
	return q
}

// await waits until a domain has the status, and its message or detail the words.
func (n *domainNode) await(name, status, words string) (d store.DomainReport) {
	n.p.t.Helper()
	n.Eventually(testkit.Timeout, func() error {
		d = store.DomainReport{}
		err := n.api(http.MethodGet, "/domains/"+name, nil, &d)
		if err == nil && (d.Status != status || !strings.Contains(d.Message+d.Detail, words)) {
			err = fmt.Errorf("%+v, want %s with %q", d, status, words)
		}
		return err
	})
	return d
}

// visit sends a request on a new connection, as a client that verifies the certificate for the name.
func (n *domainNode) visit(name, path string, options ...testkit.Option) (answer string, leaf *x509.Certificate, _ error) {
	transport := &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: n.p.Roots},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, n.address)
		},
	}
	req, err := http.NewRequest(http.MethodGet, "https://"+name+path, nil)
	if err != nil {
		return "", nil, err
	}
	for _, option := range options {
		option(req)
	}
	resp, err := (&http.Client{Transport: transport, Timeout: testkit.Timeout}).Do(req)
	if err != nil {
		return "", nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return fmt.Sprintf("%d %s", resp.StatusCode, body), resp.TLS.PeerCertificates[0], err
}

// serves checks that the answer to a visit begins with want, and returns the certificate.
func (n *domainNode) serves(want, name, path string, options ...testkit.Option) *x509.Certificate {
	n.p.t.Helper()
	got, leaf, err := n.visit(name, path, options...)
	if err != nil || !strings.HasPrefix(got, want) {
		n.p.t.Fatalf("https://%s%s: %q, %v; want %q", name, path, got, err, want)
	}
	return leaf
}

// orderAudit stands before pebble, which has no limits, and notes what Let's Encrypt would count.
type orderAudit struct {
	url string // of the directory

	mu     sync.Mutex
	events map[string][]time.Time // guarded by mu; by "orders", "replacements", "certificates DOMAIN" and "failures NAME"
	failed map[string]bool        // guarded by mu; the authorizations among the events
}

func auditOrders(t *testing.T, p *catest.Pebble) *orderAudit {
	t.Helper()
	a := &orderAudit{events: map[string][]time.Time{}, failed: map[string]bool{}}
	target, err := url.Parse(strings.TrimSuffix(p.URL, "/dir"))
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(p.CA, strings.TrimSuffix(p.CA, ".pem")+"-key.pem")
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: catest.PoolOf(t, p.CA)}, MaxIdleConnsPerHost: 32}
	t.Cleanup(transport.CloseIdleConnections)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, proxy.ErrorLog = transport, log.New(io.Discard, "", 0)
	var turn sync.Mutex // pebble deadlocks when a new order meets a request for an authorization
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		answer := httptest.NewRecorder()
		turn.Lock()
		proxy.ServeHTTP(answer, r.WithContext(context.WithoutCancel(r.Context())))
		a.note(r.URL.Path, body, answer)
		turn.Unlock()
		for name, values := range answer.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(answer.Code)
		w.Write(answer.Body.Bytes())
	}))
	s.TLS, s.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{pair}}, proxy.ErrorLog
	s.StartTLS()
	t.Cleanup(s.Close)
	a.url = catest.Local(s.URL) + "/dir"
	return a
}

func (a *orderAudit) note(path string, request []byte, answer *httptest.ResponseRecorder) {
	type identifier struct{ Value string }
	var signed struct{ Payload string }
	var asked struct{ Replaces string }
	var got struct {
		Status      string
		Identifier  identifier
		Identifiers []identifier
	}
	if answer.Code >= 300 || json.Unmarshal(request, &signed) != nil || json.Unmarshal(answer.Body.Bytes(), &got) != nil {
		return
	}
	payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)
	json.Unmarshal(payload, &asked) // most requests have none
	a.mu.Lock()
	defer a.mu.Unlock()
	var kind string
	switch {
	case path == "/order-plz" && asked.Replaces != "":
		kind = "replacements"
	case path == "/order-plz":
		kind = "orders"
	case strings.HasPrefix(path, "/finalize-order/"):
		labels := strings.Split(got.Identifiers[0].Value, ".")
		kind = "certificates " + strings.Join(labels[len(labels)-2:], ".")
	case strings.HasPrefix(path, "/authZ/") && got.Status == "invalid" && !a.failed[path]:
		kind, a.failed[path] = "failures "+got.Identifier.Value, true
	default:
		return
	}
	a.events[kind] = append(a.events[kind], time.Now())
}

// count returns how many events have a kind that begins with prefix.
func (a *orderAudit) count(prefix string) (n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for kind, times := range a.events {
		if strings.HasPrefix(kind, prefix) {
			n += len(times)
		}
	}
	return n
}

// check passes the events of each kind that begins with prefix through a token bucket.
func (a *orderAudit) check(t *testing.T, prefix string, size int, per time.Duration) {
	t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	fewest := float64(size)
	for kind, times := range a.events {
		tokens := float64(size)
		for i := 0; i < len(times) && strings.HasPrefix(kind, prefix); i++ {
			if i > 0 {
				tokens = min(float64(size), tokens+float64(size)*times[i].Sub(times[i-1]).Seconds()/per.Seconds())
			}
			if tokens--; tokens < 0 {
				t.Errorf("%s: number %d exceeds the limit of %d per %s by %.2f", kind, i+1, size, per, -tokens)
				return
			}
			fewest = min(fewest, tokens)
		}
	}
	t.Logf("%s: at least %.1f of %d tokens were left", prefix, fewest, size)
}
