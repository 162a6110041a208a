package proxy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/telemetry/redact"
	"sluice/telemetry/trace"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// withScope returns the claims of a user with all permissions, who has granted a scope to a client.
func withScope(claim string, scope any) issuer.Claims {
	return issuer.Claims{
		Tenant: "acme", Permissions: []string{"mcp", "items:delete", "items:share", "platform:admin"},
		Extra: map[string]any{claim: scope},
	}
}

func TestMCPAClientHasOnlyWhatItsUserHasGranted(t *testing.T) {
	a := newAgent(t)
	byDefault := strings.Replace(a.text, "    require: []\n", "    require: [mcp]\n", 1)
	a.apply(strings.Replace(byDefault, "    mcp:\n", "    mcp:\n      require_scope: false\n", 1))
	a.as(withScope("scope", "mcp")).post("/mcp", toolCall("delete_all"), 200)
	a.apply(byDefault)

	for _, c := range []struct {
		claims         issuer.Claims
		search, delete int
	}{
		{withScope("scope", "mcp"), 200, 403},
		{withScope("scope", "items:delete"), 403, 403},
		{withScope("scope", nil), 403, 403},
		{withScope("scope", "openid mcp items:delete"), 200, 200},
		{withScope("scp", []string{"mcp", "items:delete"}), 200, 200},
		{issuer.Claims{Tenant: "acme", Permissions: []string{"mcp"}, Extra: map[string]any{"scope": "mcp items:delete"}},
			200, 403},
	} {
		a.as(c.claims).post("/mcp", toolCall("search"), c.search)
		a.post("/mcp", toolCall("delete_all"), c.delete)
	}
	list := a.as(withScope("scope", "mcp")).post("/mcp", rpc("tools/list", "{}"), 200)
	hasText(t, list.body, `[{"name":"search"},{"name":"share"}]`)
	hasText(t, fmt.Sprint(a.lines()), "outside its scope")
}

func TestMCPRequireScopeHoldsForAllOfItsRouteAndOnlyForTokens(t *testing.T) {
	g, _ := withKeys(t, seen, `
routes:
  - {path: /api/*, service: app, allow: '"mcp" in permissions'}
  - {path: /mcp, service: app, allow: '"mcp" in permissions', mcp: {require_scope: true}}
`)
	a := &agent{customer: &customer{fixture: g}, t: t}
	for _, c := range []struct {
		scope, path string
		status      int
		superAdmin  bool
	}{
		{"openid", "/mcp", 403, false},
		{"openid", "/api/items", 200, true},
		{"mcp", "/mcp", 200, false},
		{"mcp platform:admin", "/mcp", 200, true},
	} {
		a.as(withScope("scope", c.scope))
		a.do(http.MethodGet, "/mcp", nil, a.credential) // the identity is cached, and must stay as it is
		got := a.do(http.MethodGet, c.path, nil, a.credential, "X-Sluice-Explain: 1")
		superAdmin := got.Header.Get("X-Sluice-Explain") != ""
		if got.StatusCode != c.status || superAdmin != c.superAdmin {
			t.Errorf("%+v: status %d, super admin %t", c, got.StatusCode, superAdmin)
		}
	}

	id := auth.NewKeyID()
	key := auth.NewKey("slc", id)
	hash := auth.HashKey(key)
	stored := store.Key{Name: "agent", Tenant: "acme", Hash: hash[:], Permissions: []string{"mcp"}}
	g.UsePolicies([]store.Object{object(t, store.KindKey, id, 2, stored)}, false)
	if got := a.get("/mcp", "X-API-Key: "+key); got.StatusCode != 200 {
		t.Errorf("an API key gets %d %s", got.StatusCode, got.body)
	}
}

func TestMCPChallengesKeepTheGrantedScopes(t *testing.T) {
	a := newAgent(t)
	a.as(issuer.Claims{
		Tenant: "acme", Audience: []string{"https://api.acme.example", "https://mcp.example"},
		Extra: map[string]any{"scope": "openid items:read offline_access"},
	})
	for path, want := range map[string]string{
		"/mcp":     "items:read items:share openid", // the tool's rule rejects
		"/own/mcp": "items:read mcp openid",         // the route rejects
	} {
		challenge := a.post(path, toolCall("share"), 403).Header.Get("WWW-Authenticate")
		got := regexp.MustCompile(`, scope="([^"]*)"`).FindAllStringSubmatch(challenge, -1)
		if len(got) != 1 || got[0][1] != want {
			t.Errorf("%s: %s, want the scope %q", path, challenge, want)
		}
	}
}

func TestMCPMetadataBeginsWithTheIssuersOfTheRoutesAudience(t *testing.T) {
	a := newAgent(t)
	keys := regexp.MustCompile(`jwks_url: "[^"]*"`).FindString(a.text)
	const staff, customers = "https://staff.example/", "https://customers.example/"
	a.apply(strings.Replace(a.text, "  issuers:\n", fmt.Sprintf(`  issuers:
    - {issuer: %[1]q, audience: internal, %[3]s}
    - {issuer: %[2]q, audience: shop, %[3]s}
    - {issuer: %[2]q, audience: "https://mcp.example", %[3]s}
`, staff, customers, keys), 1))
	for path, want := range map[string][]string{
		"/own/mcp": {customers, staff, a.issuer.URL()},
		"/mcp":     {a.issuer.URL(), staff, customers},
	} {
		var document struct {
			Servers []string `json:"authorization_servers"`
		}
		must.Do(json.Unmarshal([]byte(a.get("/.well-known/oauth-protected-resource"+path).body), &document))
		if !slices.Equal(document.Servers, want) {
			t.Errorf("%s: %v, want %v", path, document.Servers, want)
		}
	}
}

func TestMCPExplainsThatAServerMayRejectThePublicHost(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(must.Get(strconv.Atoi(r.URL.RawQuery)))
	}), mcpRoutes)
	a := (&agent{customer: &customer{fixture: g}, t: t}).as(issuer.Claims{Tenant: "acme"})
	for _, c := range []struct {
		host, path string
		status     int
		want       bool
	}{
		{"", "/mcp", 421, true},
		{"", "/mcp", 403, true},
		{"", "/mcp", 400, false},
		{"", "/api/items", 403, false},
		{"host: localhost, ", "/mcp", 421, true}, // Python wants a port
		{"host: localhost, ", "/mcp", 403, false},
	} {
		a.apply(strings.Replace(a.text, "upstreams:", c.host+"upstreams:", 1))
		got := a.post(fmt.Sprint(c.path, "?", c.status), rpc("initialize", "{}"), c.status)
		a.awaitVerdicts()
		r, j, found := a.deps.Traces.Find(got.Header.Get("X-Request-Id"))
		if !found {
			t.Fatalf("%+v: the request has no trace", c)
		}
		notes := strings.Join(trace.Explain(r, j, redact.Default()).Notes, "; ")
		if strings.Contains(notes, "Host") != c.want {
			t.Errorf("%+v: the notes are %q", c, notes)
		}
	}
}
