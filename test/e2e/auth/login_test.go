package auth

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/security"
	"github.com/chromedp/chromedp"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
)

const loginLifetime = 6 * time.Second

const loginClusterConfig = `
node: {name: {{.Name}}, data_dir: "{{.Dir}}/data", drain_timeout: 2s}
listeners: [{address: "{{.Listen}}", trusted_proxies: [127.0.0.1/32]}]
admin: {address: "{{.Admin}}"}
cluster: {bind: "{{.Gossip}}", join: ["{{.Seed}}"], secret: "{{.Secret}}"}
waf: {mode: off}
headers: {preset: api}
auth:
  logins:
    portal: {issuer: "{{.Issuer}}", client_id: web, client_secret: secret, audience: web, tenant_claim: sub}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: /*, service: app, cost: 0}]
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// loginCluster is three nodes behind a balancer that ends TLS and takes them in turn.
type loginCluster struct {
	t                 *testing.T
	nodes             []*testkit.Gateway
	url               string
	issuer            string
	username, subject string
}

func startLoginCluster(t *testing.T) *loginCluster {
	c := &loginCluster{t: t}
	var turn atomic.Int64
	transport := &http.Transport{}
	balancer := httptest.NewTLSServer(&httputil.ReverseProxy{Transport: transport, Rewrite: func(r *httputil.ProxyRequest) {
		r.SetXForwarded()
		r.Out.URL.Scheme, r.Out.URL.Host = "http", strings.TrimPrefix(c.nodes[turn.Add(1)%3].URL, "http://")
	}})
	t.Cleanup(func() { balancer.CloseClientConnections(); balancer.Close(); transport.CloseIdleConnections() })
	c.url = balancer.URL
	c.issuer, c.username, c.subject = startLoginProvider(t, c.url+"/oauth2/callback")
	app := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test", "testdata"), "portal:app")
	c.nodes = testkit.StartCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: loginClusterConfig, Vars: map[string]any{"Issuer": c.issuer, "Upstream": app.URL},
	}).Nodes
	testkit.Await(t, "three members", func() bool { return c.sum(`sluice_cluster_members{state="alive"}`) == 9 })
	return c
}

// sum adds up a series of all nodes.
func (c *loginCluster) sum(series string) (sum int) {
	for _, g := range c.nodes {
		_, rest, _ := strings.Cut(string(testkit.NewClient(c.t, g.AdminURL).Get("/metrics").Body), "\n"+series+" ")
		value, _, _ := strings.Cut(rest, "\n")
		n, _ := strconv.Atoi(value) // an absent series is 0
		sum += n
	}
	return sum
}

func devtools[P, R any](p *browser.Page, c cdp.Command[P, R], params P) R {
	return browser.Run(p, "a command", func(ctx context.Context, _ *chromedp.Target) (R, error) {
		return chromedp.Call(ctx, c, params)
	})
}

// visit opens a page, and logs in at the provider if it asks.
func (c *loginCluster) visit(p *browser.Page, path string) {
	p.Go(c.url + path)
	if strings.Contains(p.Text(), "Username:") {
		p.Fill("Username:", c.username)
		p.Fill("Password:", "verysecure")
		browser.Follow(p, "Login")
	}
}

// logIn visits a page, and returns the session's cookie.
func (c *loginCluster) logIn(p *browser.Page, path string) string {
	c.t.Helper()
	c.visit(p, path)
	p.Sees(" of " + c.subject)
	cookies := devtools(p, network.GetCookies, network.GetCookiesParams{}).Cookies
	for _, k := range cookies {
		if !strings.HasPrefix(k.Name, "__Host-sluice-") || !k.HTTPOnly || k.SameSite != "Lax" || k.Size > 160 {
			c.t.Errorf("the browser has the cookie %+v", k)
		}
	}
	at := slices.IndexFunc(cookies, func(k *network.Cookie) bool { return k.Name == "__Host-sluice-session-portal" })
	if len(cookies) != 2 || at < 0 {
		c.t.Fatalf("the browser has %d cookies, want that of the session and that of log-ins", len(cookies))
	}
	c.t.Logf("the session's cookie has %d bytes", len(cookies[at].Value))
	return cookies[at].Name + "=" + cookies[at].Value
}

// awaitEnd waits until no node accepts the cookie, and logs how long that took.
func (c *loginCluster) awaitEnd(cookie, by string) {
	c.t.Helper()
	began := time.Now()
	for _, g := range c.nodes {
		client := g.Client(c.t)
		testkit.Await(c.t, "the end of the session", func() bool {
			return client.Get("/api/me", testkit.Header("Cookie", cookie)).Status == 401
		})
	}
	c.t.Logf("%s: the session has ended on all nodes after %v", by, time.Since(began).Round(time.Millisecond))
}

// sessionLoad sends requests with one cookie to all nodes.
type sessionLoad struct {
	stop     atomic.Bool
	clients  sync.WaitGroup
	requests atomic.Int64
	tokens   sync.Map // the answers, which differ by the token's expiry
}

func (c *loginCluster) load(cookie string) *sessionLoad {
	l := new(sessionLoad)
	c.t.Cleanup(l.end)
	for i := range loginClients {
		client := c.nodes[i%3].Client(c.t)
		l.clients.Go(func() {
			for tick := time.Tick(loginPause); !l.stop.Load(); <-tick {
				r, err := client.Try("GET", "/api/me", testkit.Header("Cookie", cookie))
				if err != nil || r.Status != 200 {
					c.t.Errorf("after %d requests: %v %+v", l.requests.Load(), err, r)
					return
				}
				l.requests.Add(1)
				l.tokens.Store(string(r.Body), true)
			}
		})
	}
	return l
}

func (l *sessionLoad) end() { l.stop.Store(true); l.clients.Wait() }

func (l *sessionLoad) seen() (tokens int) {
	for range l.tokens.Range {
		tokens++
	}
	return tokens
}

func (l *sessionLoad) awaitRenewals(t *testing.T) {
	for range loginRenewals {
		had := max(l.seen(), 1)
		testkit.Await(t, "a renewal", func() bool { return l.seen() > had || t.Failed() })
	}
}

// openStreams opens a WebSocket and an event stream in the page. The page notes their ends.
func openStreams(p *browser.Page) string {
	return browser.Eval[string](p, `(async () => {
		const events = new EventSource("/api/events");
		window.socket = new WebSocket("wss://" + location.host + "/api/socket");
		events.onerror = () => { events.close(); document.body.append(" events ended ") };
		socket.onclose = e => document.body.append(" socket closed " + e.code + " ");
		socket.onopen = () => socket.send("hello");
		const [, said] = await Promise.all([events, socket].map(s => new Promise(got => s.onmessage = got)));
		return said.data;
	})()`)
}

// TestBrowserLoginOnThreeNodes follows one person. The provider refuses a refresh token that is used twice, so every
// race between nodes or processes would end the session and fail the load.
func TestBrowserLoginOnThreeNodes(t *testing.T) {
	t.Parallel()
	c := startLoginCluster(t)
	p := browser.Open(t, c.nodes[0].URL+"/healthz")
	p.Allow(c.url, c.issuer)
	devtools(p, security.SetIgnoreCertificateErrors, security.SetIgnoreCertificateErrorsParams{Ignore: true})

	// The first visit.
	cookie := c.logIn(p, "/app/reports?year=2026&q=a%20b#/row?id=7&x=%2F")
	p.At("/app/reports?year=2026&q=a%20b")
	if fragment := browser.Eval[string](p, "location.hash"); fragment != "#/row?id=7&x=%2F" {
		t.Errorf("the link's fragment has become %q", fragment)
	}
	me := browser.Eval[string](p, `fetch("/api/me", {method: "POST"}).then(r => r.text())`)
	if !strings.Contains(me, `"tenant":"`+c.subject+`"`) || !strings.Contains(me, `"cookie":""`) {
		t.Errorf("the API answers %s", me)
	}
	known := browser.Eval[string](p, `fetch("/oauth2/session").then(r => r.text()).then(t => t + document.cookie)`)
	if !strings.Contains(known, c.subject) || strings.Contains(known, "eyJ") || strings.Contains(known, "sluice") {
		t.Errorf("the page knows %s", known)
	}
	if said := openStreams(p); said != "hello "+c.subject {
		t.Errorf("the WebSocket answers %q", said)
	}

	// Renewals under load, with an upgrade of every node in the middle.
	l := c.load(cookie)
	l.awaitRenewals(t)
	if text := p.Text(); strings.Contains(text, "ended") || strings.Contains(text, "closed") {
		t.Errorf("a renewal has ended a stream: %s", text)
	}
	for _, g := range c.nodes {
		gateways.Upgrade(t, g)
	}
	l.awaitRenewals(t)
	l.end()
	t.Logf("%d requests of %d clients saw %d tokens", l.requests.Load(), loginClients, l.seen())
	p.Go(c.url + "/app/orders")
	browser.Follow(p, "Save") // a form, which has the origin null under the preset's Referrer-Policy
	p.Sees(`"tenant":"` + c.subject)

	// The log-out.
	p.Go(c.url + "/app/orders")
	browser.Follow(p, "Log out")
	p.Sees("signed out successfully")
	c.awaitEnd(cookie, "log-out")

	// An operator ends the session, at any node.
	cookie = c.logIn(p, "/app/orders")
	openStreams(p)
	if out, _ := cli.Combined(t, "tenant", "session", "list", "--tenant", c.subject, "-c", c.nodes[1].Config); strings.Count(out, "portal") != 1 {
		t.Errorf("the tenant's sessions:\n%s", out)
	}
	if out, _ := cli.Combined(t, "tenant", "session", "delete", "--tenant", c.subject, "-c", c.nodes[2].Config); !strings.Contains(out, "ended: 1") {
		t.Errorf("tenant session delete: %s", out)
	}
	c.awaitEnd(cookie, "operator")
	ended := time.Now().Unix()
	p.Sees("events ended", "socket closed 1008")

	// An operator's link, opened at all nodes at once.
	link, _ := cli.Combined(t, "ui", "-c", c.nodes[0].Config)
	_, link, _ = strings.Cut(strings.TrimSpace(link), "#link=")
	var all sync.WaitGroup
	var signedIn atomic.Int32
	for _, g := range c.nodes {
		admin := testkit.NewClient(t, g.AdminURL)
		all.Go(func() {
			r, err := admin.Try("POST", "/api/v1/session", testkit.JSON(map[string]string{"link": link}))
			if err == nil && r.Status == http.StatusOK {
				signedIn.Add(1)
			}
		})
	}
	if all.Wait(); signedIn.Load() != 1 {
		t.Errorf("one link has signed in %d times", signedIn.Load())
	}

	// A ban. auth_time has whole seconds, so a log-in in the second of the operator's end would be asked for again.
	testkit.Await(t, "the next second", func() bool { return time.Now().Unix() > ended })
	cookie = c.logIn(p, "/app/orders")
	openStreams(p)
	if out, code := cli.Combined(t, "ban", "create", "subject="+c.subject, "--for", "1h", "--reason", "test", "-c", c.nodes[0].Config); code != 0 {
		t.Fatal(out)
	}
	c.awaitEnd(cookie, "ban")
	p.Sees("events ended", "socket closed 1008")
	c.visit(p, "/app/orders")
	p.Sees("Request rejected")

	for _, g := range c.nodes {
		for _, file := range []string{"access.log", "data/sessions.log"} {
			text, err := os.ReadFile(filepath.Join(g.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			if _, value, _ := strings.Cut(cookie, "="); strings.Contains(string(text), value) || strings.Contains(string(text), "eyJhbGci") {
				t.Errorf("%s has a cookie or a token", file)
			}
		}
	}
}
