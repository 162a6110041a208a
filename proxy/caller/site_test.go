package caller

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/issuer/providertest"
	"sluice/internal/must"
	"sluice/internal/shardmap"
	"sluice/proxy/cors"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/router"
	"sluice/proxy/weblogin"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/login"
	"sluice/tenant/login/session"
	"sluice/tenant/store"
)

// siteConfig joins the examples of api-keys.md, authentication.md, browsers.md, login.md and mcp.md in docs/guides. The
// tests that use it take their expected values from these pages and their references, and from authorization.md,
// domains.md, tenants.md, offboarding.md and tls.md.
const siteConfig = `
listeners: [{address: ":0"}]
auth:
  issuers: [{issuer: "$ISSUER", audience: api, tier_claim: tier}]
  api_keys: {}
  tenant_header: {trust: trusted_proxies}
  super_admin_permission: root
  logins:
    shop: {$CLIENT, routes: [shop, orders, vip]}
    wiki: {$CLIENT, routes: [wiki, wiki-of-acme], path: /wiki-login}
cors: {origins: ["https://app.example", "https://*.partner.example"], credentials: true}
tiers: {standard: {requests: 10}, pro: {requests: 20}}
services: {app: {upstreams: ["http://127.0.0.1:9"]}}
authorizers:
  sessions: {service: app, path: /whoami, copy_headers: [X-Tenant-ID], credential: "cookie:sid"}
routes:
  - {name: items, path: /items/*, service: app}
  - {name: optional, path: /optional, service: app, auth: optional}
  - {name: open, path: /open/*, service: app, auth: none}
  - {name: store, path: /store, service: app, auth: none, visitors: tenant}
  - {name: catalog, path: /catalog, service: app, auth: optional, visitors: tenant}
  - {name: admin, path: /admin, service: app, require: [read, write]}
  - {name: events, path: /events, service: app, token_from: [query, "query:t", "cookie:session"]}
  - {name: chat, path: /chat, service: app, auth: optional, token_from: [subprotocol]}
  - {name: strict, path: /strict, service: app, token_from: []}
  - {name: mcp, path: /mcp, service: app, require: [read], mcp: {audience: tools, require_scope: true}}
  - {name: feed-pro, path: /feed, service: app, tiers: [pro], token_from: [query], mcp: {audience: tools}}
  - {name: feed, path: /feed, service: app}
  - {name: own, path: /own, service: app, authorizer: sessions}
  - {name: own-optional, path: /own-optional, service: app, authorizer: sessions, auth: optional}
  - {name: shop, path: /shop, service: app}
  - {name: orders, path: /orders, service: app, require: [orders]}
  - {name: wiki, path: /wiki, service: app}
  - {name: wiki-of-acme, path: /home, service: app, tenants: [acme]}
  - {name: vip, path: /home, service: app}
`

// site has the rules of a gateway at api.example, a provider on loopback, and the domains of two tenants.
type site struct {
	t        *testing.T
	doc      *conf.Document
	rules    Rules
	router   *router.Router
	provider *providertest.Provider
	metrics  *telemetry.Metrics
}

func newSite(t *testing.T, changes ...func(*conf.Document)) *site {
	s := &site{t: t, provider: providertest.Start(t), metrics: telemetry.NewMetrics(telemetry.MetricsOptions{})}
	client := fmt.Sprintf("issuer: %q, client_id: %q, client_secret: %q",
		s.provider.URL(), providertest.ClientID, providertest.ClientSecret)
	doc := conftest.Document(t, strings.NewReplacer("$ISSUER", s.provider.URL(), "$CLIENT", client).Replace(siteConfig))
	for _, change := range changes {
		change(doc)
	}
	domains, keys := new(auth.Domains), auth.NewKeyStore(auth.KeyStoreOptions{Wait: time.Minute})
	domains.Change(map[string]string{
		"acme.example": "acme", "acme.apps.example": "acme",
		"globex.example": "globex", "globex.apps.example": "globex",
	}, nil)
	s.doc, s.router = doc, router.Compile(doc.Routes)
	s.rules = NewRules(&doc.Auth, domains, s.metrics)
	s.rules.Verifier = must.Get(auth.Compile(doc.Auth, keys, auth.Options{}))
	s.rules.Directory = Directory{Tiers: map[string]bool{"standard": true, "pro": true}, DefaultTier: "standard"}
	if err := s.rules.CompileAudiences(doc, keys, auth.Options{}, new(Rules)); err != nil {
		t.Fatal(err)
	}
	logins := &login.Service{Store: must.Get(session.New(session.Options{})), Log: slog.New(slog.DiscardHandler)}
	apps := map[string]*weblogin.App{}
	for i := range doc.Routes {
		settings := &doc.Routes[i]
		rt, name := s.rules.CompileRoute(doc, settings, cors.Compile(doc.CORS)), doc.Auth.LoginOf(settings)
		if name != "" && apps[name] == nil {
			app := must.Get(logins.Compile(name, doc.Auth, keys, auth.Options{}))
			apps[name] = s.rules.Logins.Add(app, []*conf.Route{settings})
		}
		rt.Login = apps[name]
		s.rules.Routes = append(s.rules.Routes, rt)
	}
	keys.Use(s.rules.KeySets()...)
	var running sync.WaitGroup
	running.Go(func() { _ = keys.Run(t.Context()) })
	t.Cleanup(func() {
		running.Wait()
		_ = logins.Store.Stop(context.Background())
	})
	if err := keys.AwaitKeys(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

// token returns a token of the subject ada for the audience api, unless the claims say otherwise.
func (s *site) token(c issuer.Claims) string {
	c.Subject, c.Algorithm = cmp.Or(c.Subject, "ada"), "EdDSA"
	if c.Audience == nil {
		c.Audience = []string{"api"}
	}
	return issuertest.Token(s.t, s.provider.Issuer, c)
}

const siteKeyID = "7Hk2mPq9XbLs"

// setKey stores an API key of acme, and returns its text.
func (s *site) setKey(k store.Key, text string) string {
	id, hash, err := auth.ImportKey("slc", cmp.Or(text, siteKey))
	if err != nil {
		s.t.Fatal(err)
	}
	k.ID, k.Hash = id, hash[:]
	k.Tenant = "acme"
	s.rules.Keys = s.rules.Keys.With(maps.All(map[string]*auth.Key{id: must.Get(CompileKey(&k, "root", nil))}))
	return cmp.Or(text, siteKey)
}

var siteKey = auth.NewKey("slc", siteKeyID)

func (s *site) setTenant(id string, settings store.Tenant) {
	standings := s.rules.Standings.Edit()
	shardmap.SetOrDelete(standings, id, StandingOf(&settings))
	s.rules.Standings = standings.Map
}

// open begins the identification of a request from 192.0.2.1. line is "[METHOD ][HOST]/PATH", and each field is
// "Name: value" or empty.
func (s *site) open(line string, fields ...string) *Identification {
	method, target, found := strings.Cut(line, " ")
	if !found {
		method, target = http.MethodGet, line
	}
	host, path, _ := strings.Cut(target, "/")
	r := httptest.NewRequest(method, "/"+path, nil)
	r.Host = cmp.Or(host, "api.example")
	for _, field := range fields {
		if name, value, found := strings.Cut(field, ": "); found {
			r.Header.Add(name, value)
		}
	}
	head := &inbound.Head{
		HTTP: r, Path: r.URL.Path, WrittenPath: r.URL.Path, Start: time.Now(),
		Origin: inbound.Origin{Client: netip.MustParseAddr("192.0.2.1"), Scheme: "https", Host: r.Host},
	}
	x, match := new(Identification), new(router.Match)
	x.Open(&s.rules, head, match, new(weblogin.State))
	x.Address = head.Origin.Client
	s.router.Match(r.Host, head.Path, r.Method, r.Header, match)
	return x
}

// route returns the route with a name, or nil.
func (s *site) route(name string) *Route {
	for _, rt := range s.rules.Routes {
		if rt.name == name {
			return rt
		}
	}
	return nil
}

// decide takes a request through the steps after Authenticate. other is the route of its other reading, or nil.
func (s *site) decide(x *Identification, other *Route) *reject.Rejection {
	i, _ := x.match.Select(x.Proven())
	if rej := x.Accept(s.rules.Routes[i], other); rej != nil {
		return rej
	}
	return x.Authorize(other)
}

// outcome identifies a request, and returns the result in words.
func (s *site) outcome(x *Identification) string {
	x.Authenticate()
	return outcomeOf(x, s.decide(x, nil))
}

// outcomeOf returns the error code with the reason for the metrics, or else the caller as the service gets it.
func outcomeOf(x *Identification, rej *reject.Rejection) string {
	switch {
	case rej == Missing:
		return "missing"
	case rej != nil && rej.Cause != nil:
		return rej.Code.Word + " " + auth.Reason(rej.Cause)
	case rej != nil:
		return rej.Code.Word
	}
	tenant, tier := x.Forwarded()
	return cmp.Or(strings.Join(strings.Fields(tenant+" "+tier+" "+x.Subject()), " "), "anonymous")
}

// serve returns the reply of one of the log-in's endpoints.
func (s *site) serve(line string, fields ...string) *login.Reply {
	x := s.open(line, fields...)
	if !x.MatchLogin(s.router) {
		s.t.Fatalf("%s is no endpoint of a log-in", line)
	}
	return x.ServeLogin(s.router, cors.Compile(s.doc.CORS), func(*auth.Identity) bool { return true })
}

// logIn logs a user of acme in at the endpoints below a path, and returns the browser's Cookie field.
func (s *site) logIn(path string) string {
	s.t.Helper()
	s.provider.Change(func(p *providertest.Settings) { p.Claims = map[string]any{"org_id": "acme", "sub": "ada"} })
	begun := s.serve(path+"/login", "Accept: text/html")
	response, err := http.DefaultTransport.RoundTrip(must.Get(http.NewRequest("GET", begun.URL+"&username=ada", nil)))
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	callback := strings.TrimPrefix(response.Header.Get("Location"), "https://")
	return cookiesOf(s.serve(callback, "Accept: text/html", cookiesOf(begun)))
}

func cookiesOf(reply *login.Reply) string {
	var pairs []string
	for _, c := range reply.Cookies {
		pairs = append(pairs, c.Name+"="+c.Value)
	}
	return "Cookie: " + strings.Join(pairs, "; ")
}

func bearer(token string) string { return "Authorization: Bearer " + token }
