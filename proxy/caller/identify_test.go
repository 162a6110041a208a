package caller

import (
	"cmp"
	"maps"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"sluice/conf/conftest"
	"sluice/internal/must"
	"sluice/internal/shardmap"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/router"
	"sluice/proxy/weblogin"
	"sluice/telemetry"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// keyHolder is the tenant acme with one API key, at a gateway with three routes.
type keyHolder struct {
	rules  Rules
	router *router.Router
	key    string
}

func newKeyHolder(t *testing.T, key store.Key) *keyHolder {
	t.Helper()
	doc := conftest.Document(t, `
listeners: [{address: ":0"}]
auth: {api_keys: {}}
routes:
  - {name: items, path: /items, auth: required, respond: {status: 204}}
  - {name: admin, path: /admin, auth: required, respond: {status: 204}, require: [admin]}
  - {name: public, path: /public, respond: {status: 204}, auth: none}
`)
	h := &keyHolder{
		rules:  NewRules(&doc.Auth, nil, telemetry.NewMetrics(telemetry.MetricsOptions{})),
		router: router.Compile(doc.Routes),
	}
	h.rules.Verifier = must.Get(auth.Compile(doc.Auth, auth.NewKeyStore(auth.KeyStoreOptions{}), auth.Options{}))
	for i := range doc.Routes {
		h.rules.Routes = append(h.rules.Routes, h.rules.CompileRoute(doc, &doc.Routes[i], nil))
	}
	key.ID, key.Tenant = auth.NewKeyID(), "acme"
	h.key = auth.NewKey("slc", key.ID)
	hash := auth.HashKey(h.key)
	key.Hash = hash[:]
	h.rules.Directory = Directory{
		Keys:   new(auth.Keyring).With(maps.All(map[string]*auth.Key{key.ID: must.Get(CompileKey(&key, "", nil))})),
		Claims: new(auth.TenantClaims), Tiers: map[string]bool{"standard": true, "pro": true}, DefaultTier: "standard",
	}
	return h
}

func (h *keyHolder) decide(settings store.Tenant) {
	standings := h.rules.Standings.Edit()
	shardmap.SetOrDelete(standings, "acme", StandingOf(&settings))
	h.rules.Standings = standings.Map
}

// identify takes a request with this key through the three steps.
func (h *keyHolder) identify(target, key string) (*Identification, *reject.Rejection) {
	r := httptest.NewRequest(http.MethodGet, target, nil)
	if key != "" {
		r.Header.Set("X-API-Key", key)
	}
	head := &inbound.Head{HTTP: r, Path: r.URL.Path, WrittenPath: r.URL.Path, Start: time.Now()}
	x, match := new(Identification), new(router.Match)
	x.Open(&h.rules, head, match, new(weblogin.State))
	h.router.Match(r.Host, head.Path, r.Method, r.Header, match)
	x.Authenticate()
	i, _ := match.Select(x.Proven())
	if rej := x.Accept(h.rules.Routes[i], nil); rej != nil {
		return x, rej
	}
	return x, x.Authorize(nil)
}

func TestTheConditionsOfARouteAndOfAKey(t *testing.T) {
	for name, c := range map[string]struct {
		key    store.Key
		tenant store.Tenant
		path   string
		want   *reject.Code
	}{
		"a valid key":         {path: "/items"},
		"a permission":        {key: store.Key{Permissions: []string{"admin"}}, path: "/admin"},
		"no permission":       {path: "/admin", want: reject.Forbidden},
		"another route":       {key: store.Key{Routes: []string{"admin"}}, path: "/items", want: reject.Forbidden},
		"an expired key":      {key: store.Key{Expires: time.Unix(1, 0)}, path: "/items", want: reject.Unauthenticated},
		"suspended":           {tenant: store.Tenant{Suspended: "unpaid"}, path: "/items", want: reject.Suspended},
		"suspended, no check": {tenant: store.Tenant{Suspended: "unpaid"}, path: "/public"},
	} {
		h := newKeyHolder(t, c.key)
		h.decide(c.tenant)
		_, rej := h.identify(c.path, h.key)
		if got := cmp.Or(rej, new(reject.Rejection)).Code; got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestARequestWithoutACredentialIsLeftToThePipeline(t *testing.T) {
	if _, rej := newKeyHolder(t, store.Key{}).identify("/items", ""); rej != Missing {
		t.Errorf("%+v, want Missing", rej)
	}
}

func TestAKeyLeavesTheRequestOnEveryRoute(t *testing.T) {
	h := newKeyHolder(t, store.Key{})
	for path, wantTenant := range map[string]string{"/items": "acme", "/public": ""} {
		x, _ := h.identify(path+"?a=1&key="+h.key, h.key)
		if r := x.head.HTTP; len(r.Header) != 0 || r.RequestURI != path+"?a=1" || x.Tenant != wantTenant {
			t.Errorf("%s: %s with %v of the tenant %q, want no key and %q", path, r.RequestURI, r.Header, x.Tenant, wantTenant)
		}
	}
}

func TestAnOperatorsTierWinsOverThatOfTheToken(t *testing.T) {
	for _, c := range []struct{ operator, token, want, source string }{
		{"", "", "standard", auth.TierFromDefault},
		{"", "pro", "pro", auth.TierFromToken},
		{"", "unknown", "standard", auth.TierFromDefault},
		{"standard", "pro", "standard", auth.TierFromOperator},
		{"deleted", "pro", "standard", auth.TierFromOperator},
	} {
		h := newKeyHolder(t, store.Key{})
		h.decide(store.Tenant{Tier: c.operator})
		if got := h.rules.Resolve(&auth.Identity{Tenant: "acme", Tier: c.token}); got.Tier != c.want || got.TierSource != c.source {
			t.Errorf("%+v: %s from %s", c, got.Tier, got.TierSource)
		}
	}
}

func TestAProofLapsesWithItsKeyOrTenant(t *testing.T) {
	h := newKeyHolder(t, store.Key{})
	x, _ := h.identify("/items", h.key)
	proof := x.Proof()
	expect := func(want Lapse) {
		t.Helper()
		if got, _ := h.rules.Review(&proof, time.Now()); got != want {
			t.Errorf("lapse %d, want %d", got, want)
		}
	}
	expect(Valid)
	h.decide(store.Tenant{Suspended: "unpaid"})
	expect(TenantSuspended)
	h.rules.Keys = h.rules.Keys.With(maps.All(map[string]*auth.Key{x.KeyID(): nil}))
	expect(KeyInvalid)
}
