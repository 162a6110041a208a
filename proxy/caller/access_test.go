package caller

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

func TestWhoPassesARoute(t *testing.T) {
	s := newSite(t)
	s.setTenant("initech", store.Tenant{Suspended: "unpaid"})
	key, imported := s.setKey(store.Key{}, ""), s.setKey(store.Key{}, "from-kong")
	acme, expired := s.token(issuer.Claims{Tenant: "acme"}), s.token(issuer.Claims{Tenant: "acme", TTL: -time.Minute})
	with := func(c issuer.Claims) string { return bearer(s.token(c)) }
	tools, read := []string{"tools"}, []string{"read"}
	pro := map[string]any{"tier": "pro"}
	const ada, byKey = "acme standard ada", "acme standard key:" + siteKeyID
	byImported := "acme standard key:" + auth.ImportedID(auth.HashKey(imported))
	for _, c := range []struct{ request, field, second, want string }{
		{"/items/1", "", "", "missing"},
		{"/items/1", bearer(acme), "", ada},
		{"/items/1", bearer(expired), "", "unauthenticated expired"},
		{"/optional", "", "", "anonymous"},
		{"/optional", bearer(acme), "", ada},
		{"/optional", bearer(expired), "", "unauthenticated expired"},
		{"/open/1", bearer(acme), "", "anonymous"},
		{"/open/1", bearer(expired), "", "anonymous"},
		{"/items/1", with(issuer.Claims{}), "", "ada"},
		{"/items/1", with(issuer.Claims{Tenant: "globex", Extra: pro}), "", "globex pro ada"},
		{"/items/1", with(issuer.Claims{Tenant: "initech"}), "", "tenant-suspended"},
		{"/admin", "", "", "missing"},
		{"/admin", with(issuer.Claims{Permissions: read}), "", "forbidden missing_scope"},
		{"/admin", with(issuer.Claims{Permissions: []string{"root"}}), "", "forbidden missing_scope"},
		{"/admin", with(issuer.Claims{Permissions: []string{"write", "read"}}), "", "ada"},

		// API keys, and one credential for each request.
		{"/items/1", "X-API-Key: " + key, "", byKey},
		{"/items/1", bearer(key), "", byKey},
		{"/items/1", "X-API-Key: " + key, "Authorization: Basic YTpi", byKey},
		{"/items/1", "X-API-Key: " + key, bearer(acme), "bad-request many_credentials"},
		{"/items/1", bearer(acme), bearer(acme), "bad-request many_credentials"},
		{"/items/1", "X-API-Key: " + auth.NewKey("slc", siteKeyID), "", "unauthenticated unknown_api_key"},
		{"/items/1", "X-API-Key: " + imported, "", byImported},
		{"/items/1", bearer(imported), "", byImported},
		{"/items/1", "Authorization: " + imported, "", byImported},
		{"/items/1", "Authorization: Token " + imported, "", "missing"},
		{"/events?t=" + imported, "", "", byImported},

		// The places for pages.
		{"/items/1", "Sec-WebSocket-Protocol: chat, bearer, " + acme, "", ada},
		{"/chat", "Sec-WebSocket-Protocol: bearer, " + key, "", byKey},
		{"/optional", "Sec-WebSocket-Protocol: bearer, " + acme, "", "anonymous"},
		{"/strict", "Sec-WebSocket-Protocol: bearer, " + acme, "", "missing"},
		{"/events", "Sec-WebSocket-Protocol: bearer, " + acme, "", "missing"},
		{"/items/1?access_token=" + acme, "", "", "missing"},
		{"/events?access_token=" + acme, "Origin: https://other.example", "", ada},
		{"/events?t=" + key, "", "", byKey},
		{"/events?t=" + expired, bearer(acme), "", ada},
		{"/events", "Cookie: session=" + acme, "", ada},
		{"/events", "Cookie: session=" + acme, "Origin: https://api.example", ada},
		{"/events", "Cookie: session=" + acme, "Origin: https://eu.partner.example", ada},
		{"/events", "Cookie: session=" + acme, "Origin: https://other.example", "forbidden origin"},
		{"/events", "Cookie: session=" + expired, "Sec-Fetch-Site: cross-site", "forbidden origin"},

		// A route with its own audience. /feed has one such route for the tier pro, and a plain one for the others.
		{"/mcp", with(issuer.Claims{Audience: tools, Permissions: read, Extra: map[string]any{"scope": "read"}}),
			"", "ada"},
		{"/mcp", with(issuer.Claims{Audience: tools, Permissions: read}), "", "forbidden missing_scope"},
		{"/mcp", with(issuer.Claims{Permissions: read}), "", "unauthenticated wrong_audience"},
		{"/items/1", with(issuer.Claims{Audience: tools}), "", "unauthenticated wrong_audience"},
		{"/feed", bearer(acme), "", ada},
		{"/feed", with(issuer.Claims{Tenant: "acme", Audience: tools}), "", "unauthenticated wrong_audience"},
		{"/feed", with(issuer.Claims{Tenant: "globex", Audience: tools, Extra: pro}), "", "globex pro ada"},
		{"/feed", with(issuer.Claims{Tenant: "globex", Extra: pro}), "", "unauthenticated wrong_audience"},
		{"/feed?access_token=" + acme, "", "", "unauthenticated malformed"},

		// A domain is not a credential, and neither is a client's header.
		{"acme.example/items/1", "", "", "missing"},
		{"acme.example/optional", "", "", "anonymous"},
		{"acme.example/open/1", "", "", "anonymous"},
		{"acme.example/open/1", bearer(acme), "", "anonymous"},
		{"globex.example/open/1", bearer(acme), "", "anonymous"},
		{"acme.example/catalog", "", "", "anonymous"},
		{"acme.example/store", "", "", "acme standard"},
		{"globex.example/store", bearer(acme), "", "globex standard"},
		{"/store", bearer(acme), "", "anonymous"},
		{"acme.example/items/1", bearer(acme), "", ada},
		{"acme.example/items/1", with(issuer.Claims{}), "", "ada"},
		{"globex.example/items/1", bearer(acme), "", "tenant-mismatch tenant_mismatch"},
		{"/optional", "X-Tenant-ID: acme", "", "anonymous"},
		{"/items/1", "X-Tenant-ID: globex", bearer(acme), "tenant-mismatch tenant_mismatch"},
	} {
		if got := s.outcome(s.open(c.request, c.field, c.second)); got != c.want {
			t.Errorf("%.40s with %.60q and %.60q: %s, want %s", c.request, c.field, c.second, got, c.want)
		}
	}
}

func TestTheRestrictionsOfAKey(t *testing.T) {
	s := newSite(t)
	network := func(text string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(text)} }
	const passes = "acme standard key:" + siteKeyID
	for _, c := range []struct {
		key                 store.Key
		other, want, counts string
	}{
		{store.Key{Routes: []string{"items"}}, "", passes, ""},
		{store.Key{Routes: []string{"/items/*"}}, "items", passes, ""},
		{store.Key{Routes: []string{"items"}}, "open", passes, ""},
		{store.Key{Routes: []string{"items"}}, "admin", "bad-request", ""},
		{store.Key{Routes: []string{"admin"}}, "", "forbidden route", `{method="key",reason="route"} 1`},
		{store.Key{Maker: &store.KeyMaker{Key: "a revoked key"}}, "", "unauthenticated unknown_api_key", ""},
		{store.Key{Addresses: network("192.0.2.0/24"), Permissions: []string{"root"}}, "", passes, ""},
		{store.Key{Addresses: network("192.0.3.0/24")}, "", "forbidden address", `{method="key",reason="address"} 1`},
	} {
		x := s.open("/items/1", "X-API-Key: "+s.setKey(c.key, ""))
		x.Authenticate()
		got := outcomeOf(x, s.decide(x, s.route(c.other)))
		var metrics strings.Builder
		must.Get(s.metrics.WriteTo(&metrics))
		if got != c.want || !strings.Contains(metrics.String(), c.counts) ||
			x.IsSuperAdmin() != (c.key.Permissions != nil) {
			t.Errorf("%+v: %s, super admin: %v", c, got, x.IsSuperAdmin())
		}
	}
	for _, k := range []store.Key{{Tenant: "acme", Hash: []byte("short")}, {Hash: make([]byte, 32)}} {
		if _, err := CompileKey(&k, "", nil); err == nil {
			t.Errorf("%+v is a key", k)
		}
	}
}

func TestKeysGet503UntilTheyAreLoaded(t *testing.T) {
	s := newSite(t)
	s.rules.Keys = auth.PendingKeyring()
	for _, field := range []string{"X-API-Key: " + siteKey, bearer("from-kong")} {
		x := s.open("/items/1", field)
		x.Authenticate()
		rej := s.decide(x, nil)
		if outcomeOf(x, rej) != "auth-unavailable keys_unavailable" || rej.Retry != 5*time.Second {
			t.Errorf("%s: %+v, want 503 with Retry-After: 5", field, rej)
		}
	}
	x := s.open("/items/1", bearer(s.token(issuer.Claims{})))
	if got := s.outcome(x); got != "ada" || x.head.Field("Authorization") == nil {
		t.Errorf("a token is %s with %v, want ada with her token", got, x.head.HTTP.Header)
	}
}

func TestCertificatesAndProxiesNameATenantIfTheCredentialDoesNot(t *testing.T) {
	s := newSite(t)
	of := func(tenant string) string { return bearer(s.token(issuer.Claims{Tenant: tenant})) }
	for _, c := range []struct {
		organization        string // of the client's certificate
		trusted             bool
		path, field, second string
		want                string
	}{
		{"acme", false, "/items/1", "", "", "acme standard ann"},
		{"acme", false, "/items/1", of(""), "", "acme standard ada"},
		{"acme", false, "/items/1", of("globex"), "", "tenant-mismatch tenant_mismatch"},
		{"acme", false, "/items/1", bearer("opaque"), "", "unauthenticated malformed"},
		{"Acme Inc.", false, "/items/1", "", "", "unauthenticated malformed"},
		{"acme", true, "/items/1", "", "", "missing"},
		{"acme", true, "/items/1", "X-Tenant-ID: globex", "", "missing"},
		{"acme", true, "/optional", "X-Tenant-ID: globex", "", "globex standard"},
		{"acme", true, "/items/1", "X-Tenant-ID: globex", of(""), "globex standard ada"},
	} {
		x := s.open(c.path, c.field, c.second)
		x.head.Origin.Trusted = c.trusted
		x.head.CertificateFields = auth.CertificateFields{Tenant: "organization", Subject: "common_name"}
		x.head.HTTP.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{
			Subject: pkix.Name{CommonName: "ann", Organization: []string{c.organization}}, NotAfter: x.head.Start,
		}}}
		if got := s.outcome(x); got != c.want {
			t.Errorf("%.150s: %s, want %s", fmt.Sprint(c), got, c.want)
		}
	}
}

func TestARuleOfTheGatewayAPIAdmitsOnlyItsTenantsAndTiers(t *testing.T) {
	s := newSite(t)
	for _, c := range []struct {
		tenants, tiers []string
		field, want    string
	}{
		{[]string{"acme"}, []string{"standard"}, "X-API-Key: " + s.setKey(store.Key{}, ""),
			"acme standard key:" + siteKeyID},
		{[]string{"globex"}, nil, "X-API-Key: " + siteKey, "forbidden"},
		{nil, []string{"pro"}, "X-API-Key: " + siteKey, "forbidden"},
		{[]string{"acme"}, nil, "", "missing"},
	} {
		settings := conf.Route{Auth: "optional", GatewayRule: new(conf.GatewayRule), Tenants: c.tenants, Tiers: c.tiers}
		s.rules.Routes[0] = s.rules.CompileRoute(s.doc, &settings, nil)
		if got := s.outcome(s.open("acme.example/items/1", c.field)); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestAnAuthorizerIsTheOnlyCredentialOfItsRoutes(t *testing.T) {
	s := newSite(t)
	s.setTenant("initech", store.Tenant{Suspended: "unpaid"})
	for _, c := range []struct{ request, named, other, want string }{
		{"/own", "globex", "", "globex standard"},
		{"/own", "", "", "unauthenticated"},
		{"acme.example/own", "", "", "unauthenticated"},
		{"/own-optional", "", "", "anonymous"},
		{"/own", "initech", "", "tenant-suspended"},
		{"acme.example/own", "globex", "", "tenant-mismatch tenant_mismatch"},
		{"/own", "globex", "open", "globex standard"},
		{"/own", "globex", "items", "bad-request"},
	} {
		x := s.open(c.request, "X-API-Key: "+s.setKey(store.Key{}, ""))
		x.Authenticate()
		x.Forget()
		if len(x.head.HTTP.Header) != 0 || x.Tenant != "" || !s.rules.HasNamingRoutes() {
			t.Errorf("%+v: the authorizer gets %v and the tenant %q", c, x.head.HTTP.Header, x.Tenant)
		}
		valid := x.Name(must.Get((&auth.Naming{Tenant: c.named}).Identity(x.head.Start)))
		got := outcomeOf(x, s.decide(x, s.route(c.other)))
		if got != c.want || valid == strings.Contains(got, "mismatch") {
			t.Errorf("%+v: %s, valid: %v", c, got, valid)
		}
	}
}

func TestOnlyADryRunBelievesACaller(t *testing.T) {
	s := newSite(t)
	claims := map[string]any{"iss": s.provider.URL(), "aud": "api", "sub": "ada"}
	for _, c := range []struct {
		caller              conf.TestCaller
		path, field, want   string
		unverified, unknown bool
	}{
		{conf.TestCaller{Tenant: "acme", Tier: "pro"}, "/items/1", bearer("x"), "acme pro example", false, true},
		{conf.TestCaller{Claims: claims}, "/items/1", "", "ada", false, false},
		{conf.TestCaller{Claims: claims}, "/mcp", "", "unauthenticated wrong_audience", false, false},
		{conf.TestCaller{}, "/items/1", bearer("x"), "missing", true, false},
		{conf.TestCaller{}, "/open/1", bearer("x"), "anonymous", false, false},
		{conf.TestCaller{}, "/items/1", "", "missing", false, false},
	} {
		x := s.open(c.path, c.field)
		x.Assume(&c.caller)
		got := s.outcome(x)
		if got != c.want || x.HasUnverifiedCredential() != c.unverified || x.HasUnknownClaims() != c.unknown {
			t.Errorf("%+v: %s, %v, %v", c, got, x.HasUnverifiedCredential(), x.HasUnknownClaims())
		}
	}
}

func TestTheServiceGetsNoCredentialThatIsOnlyForTheGateway(t *testing.T) {
	s := newSite(t)
	key, imported := s.setKey(store.Key{}, ""), s.setKey(store.Key{}, "from-kong")
	token := s.token(issuer.Claims{Tenant: "acme"})
	basic := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(key+":"))
	for _, c := range []struct{ target, field, second, want string }{
		{"/items/1?a=1", bearer(token), "X-Copy: " + key, "/items/1?a=1 " + bearer(token)},
		{"/items/1", bearer(key), "", "/items/1"},
		{"/items/1", basic, "", "/items/1"},
		{"/items/1", "X-API-Key: " + key, "Authorization: Basic YTpi", "/items/1 Authorization: Basic YTpi"},
		{"/items/1", "X-API-Key: " + imported, "", "/items/1"},
		{"/open/1", bearer(imported), "", "/open/1"},
		{"/open/" + key + "/a?k=" + key + "&b=2", "", "", "/open/slc_live_" + siteKeyID + "/a?b=2"},
		{"/open/1", "Cookie: a=1; k=" + key + "; __Host-sluice-session-shop=s", "", "/open/1 Cookie: a=1"},
		{"/open/1", "Sec-WebSocket-Protocol: chat, bearer, " + key, "", "/open/1 Sec-Websocket-Protocol: chat"},
		{"/open/1", "Sec-WebSocket-Protocol: " + key, "", "/open/1"},
		{"/items/1", "Sec-WebSocket-Protocol: chat, bearer, " + token, "", "/items/1 Sec-Websocket-Protocol: chat"},
		{"/events?a=1&t=" + token, "Cookie: session=" + token + "; a=1", "", "/events?a=1 Cookie: a=1"},
		{"/items/1?t=5", "Cookie: session=5", "", "/items/1?t=5 Cookie: session=5"},
		{"/open/1", "Referer: https://a/?t=" + token + "&b=2", "", "/open/1 Referer: https://a/?b=2"},
	} {
		x := s.open(c.target, c.field, c.second)
		s.outcome(x)
		r := x.head.HTTP
		got := r.RequestURI
		for _, name := range slices.Sorted(maps.Keys(r.Header)) {
			got += " " + name + ": " + strings.Join(r.Header[name], " | ")
		}
		if got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
	x := s.open("OPTIONS /events?a=1&t="+token, "X-API-Key: "+key)
	logged := x.PublicTarget(s.rules.PublicPath("/" + key))
	x.AcceptPreflight(s.route("events"))
	r := x.head.HTTP
	if r.RequestURI != "/events?a=1" || len(r.Header) != 0 || logged != "/slc_live_"+siteKeyID+"?a=1" {
		t.Errorf("a preflight is %s with %v, and is logged as %s", r.RequestURI, r.Header, logged)
	}
}

func TestAWebSocketGetsTheSubprotocolBearerUnlessTheServiceChoseOne(t *testing.T) {
	s := newSite(t)
	token := s.token(issuer.Claims{})
	for _, c := range []struct{ offer, chosen, want string }{
		{"chat, bearer, " + token, "chat", "chat"},
		{"chat, Bearer, " + token, "", "Bearer"},
		{"bearer, " + s.setKey(store.Key{}, ""), "other", "bearer"},
		{"chat", "other", "other"},
	} {
		x := s.open("/chat", "Sec-WebSocket-Protocol: "+c.offer)
		s.outcome(x)
		response := http.Header{"Sec-Websocket-Protocol": strings.Fields(c.chosen)}
		x.AcceptSubprotocol(response)
		if got := response.Get("Sec-WebSocket-Protocol"); got != c.want {
			t.Errorf("%.20s, and the service chose %q: %q, want %q", c.offer, c.chosen, got, c.want)
		}
	}
}

func TestAMachineTokenBelongsToTheOnlyTenantOfItsClient(t *testing.T) {
	s := newSite(t)
	versions := map[string]*store.Object{}
	for _, step := range []struct {
		tenant  string
		clients []string
		want    string
	}{
		{"acme", nil, ""},
		{"acme", []string{"m2m"}, "acme standard "},
		{"acme", []string{"other", "m2m", "m2m"}, "acme standard "},
		{"globex", []string{"m2m"}, ""},
		{"acme", nil, "globex standard "},
		{"globex", nil, ""},
	} {
		clients := s.rules.Clients.Edit()
		next := &store.Object{ID: step.tenant, Body: must.JSON(store.Tenant{Clients: step.clients})}
		MoveClients(clients, versions[step.tenant], next, slog.New(slog.DiscardHandler))
		versions[step.tenant], s.rules.Clients = next, clients.Map
		for want, claims := range map[string]issuer.Claims{
			step.want + "m2m@clients":      {Subject: "m2m@clients"},
			"initech standard m2m@clients": {Subject: "m2m@clients", Tenant: "initech"},
			"ada":                          {},
		} {
			claims.Extra = map[string]any{"azp": "m2m"}
			if got := s.outcome(s.open("/items/1", bearer(s.token(claims)))); got != want {
				t.Errorf("after %+v: %s, want %s", step, got, want)
			}
		}
	}
}

func TestAnExplanationNamesTheTierThatDoesNotApply(t *testing.T) {
	s := newSite(t)
	for _, c := range []struct{ operator, token, unknown, overruled string }{
		{"", "", "", ""}, {"", "pro", "", ""}, {"pro", "pro", "", ""},
		{"", "gold", "gold", ""}, {"gold", "pro", "gold", ""}, {"standard", "pro", "", "pro"},
	} {
		s.setTenant("acme", store.Tenant{Tier: c.operator})
		who := s.rules.Resolve(&auth.Identity{Tenant: "acme", Tier: c.token})
		if unknown, overruled := s.rules.UnusedTiers(&who); unknown != c.unknown || overruled != c.overruled {
			t.Errorf("%+v: got %q, %q", c, unknown, overruled)
		}
	}
}

func TestTheAccessLogNamesTheCaller(t *testing.T) {
	s := newSite(t)
	for _, c := range []struct{ request, field, want string }{
		{"/optional", "", "anonymous"},
		{"/optional", bearer(s.token(issuer.Claims{})), "jwt ada"},
		{"/optional", bearer(s.token(issuer.Claims{Tenant: "acme"})), "jwt ada acme claim standard"},
		{"/optional", bearer(s.setKey(store.Key{}, "")), "key key:" + siteKeyID + " acme key standard " + siteKeyID},
		{"acme.example/open/1", bearer(siteKey), "anonymous"},
		{"acme.example/store", bearer(siteKey), "anonymous acme domain standard"},
		{"acme.example/catalog", "", "anonymous acme domain standard"},
	} {
		x, r := s.open(c.request, c.field), new(telemetry.Record)
		s.outcome(x)
		x.Record(r)
		got := strings.Fields(fmt.Sprintln(r.Auth, r.Subject, r.Tenant, r.TenantSource, r.Tier, r.KeyID))
		if !slices.Equal(got, strings.Fields(c.want)) {
			t.Errorf("%s: %q, want %s", c.request, got, c.want)
		}
	}
}

func TestFairSharesAreOfTenantsOrElseOfAddresses(t *testing.T) {
	at := func(address, tenant string) *Caller {
		return &Caller{Address: netip.MustParseAddr(address), Tenant: tenant}
	}
	for _, c := range []struct {
		a, b *Caller
		same bool
	}{
		{at("192.0.2.1", "acme"), at("192.0.2.2", "acme"), true},
		{at("192.0.2.1", "acme"), at("192.0.2.1", "globex"), false},
		{at("192.0.2.1", ""), at("192.0.2.2", ""), false},
		{at("2001:db8::1", ""), at("2001:db8:0:0:8000::", ""), true},
		{at("2001:db8::1", ""), at("2001:db8:0:1::1", ""), false},
	} {
		if got := c.a.Hash() == c.b.Hash(); got != c.same {
			t.Errorf("%+v and %+v share: %v, want %v", c.a, c.b, got, c.same)
		}
	}
}

func TestAConnectionToAnotherTenantsDomainIsMisdirected(t *testing.T) {
	s := newSite(t)
	for _, c := range []struct {
		connected, host string
		trusted, want   bool
	}{
		{"acme.example", "acme.example", false, false},
		{"acme.example", "acme.apps.example:443", false, false},
		{"acme.example", "globex.example", false, true},
		{"acme.example", "globex.example", true, false},
		{"acme.apps.example", "globex.other.example", false, true},
		{"acme.apps.example", "globex.Apps.example.:443", false, false},
		{"api.example", "globex.example", false, false},
	} {
		head := s.open(c.host + "/open/1").head
		head.Origin.Trusted = c.trusted
		plain := s.rules.IsMisdirected(head)
		head.HTTP.TLS = &tls.ConnectionState{ServerName: c.connected}
		if got := s.rules.IsMisdirected(head); got != c.want || plain {
			t.Errorf("%+v: got %v, and %v without TLS", c, got, plain)
		}
	}
}

// A request from a banned address goes on to authentication if it may prove an identity with a ban exception.
func TestWhichRequestsMayHaveACredential(t *testing.T) {
	s := newSite(t)
	full := s.rules
	plain := NewRules(&s.doc.Auth, nil, nil)
	onlyLogins, onlyPages, onlyAuthorizer := plain, plain, plain
	onlyLogins.Logins = full.Logins
	onlyPages.CompileRoute(s.doc, &conf.Route{TokenFrom: []string{"cookie"}}, nil)
	onlyAuthorizer.CompileRoute(s.doc, &conf.Route{Authorizer: "sessions"}, nil)
	for i, c := range []struct {
		rules         Rules
		target, field string
		want          bool
	}{
		{full, "/", "Accept: */*", false},
		{plain, "/", "Authorization: x", true},
		{plain, "/", "X-API-Key: x", true},
		{plain, "/", "Sec-WebSocket-Protocol: x", true},
		{plain, "/?a=1", "Cookie: a=1", false},
		{onlyLogins, "/", "Cookie: a=1", true},
		{onlyLogins, "/?a=1", "", false},
		{onlyPages, "/", "Cookie: a=1", true},
		{onlyPages, "/?a=1", "", true},
		{onlyAuthorizer, "/", "Cookie: a=1", true},
	} {
		s.rules = c.rules
		if got := s.open(c.target, c.field).MayHaveCredential(); got != c.want {
			t.Errorf("row %d, %s with %q: %v, want %v", i, c.target, c.field, got, c.want)
		}
	}
}

func TestASuspensionEndsTheStreamsOfADomainsVisitors(t *testing.T) {
	s := newSite(t)
	x := s.open("acme.example/open/1")
	s.outcome(x)
	proof := x.Proof()
	s.setTenant("acme", store.Tenant{Suspended: "unpaid"})
	if lapse, _ := s.rules.Review(&proof, time.Now()); lapse != TenantSuspended {
		t.Errorf("the review gives %d, want %d", lapse, TenantSuspended)
	}
}
