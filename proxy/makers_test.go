package proxy

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/tenant/auth"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

// namesakes is a gateway whose issuer lists two tenants. Each has a user admin with a token and a key.
type namesakes struct {
	*fixture
	token, key map[string]string // header lines, by tenant
}

// newNamesakes loads the keys before a reload adds the tenants to the issuer.
func newNamesakes(t *testing.T) *namesakes {
	const routes = `routes:
  - {path: /*, service: app}
  - {path: /export, service: app, limit: {requests: 2, by: subject}}
`
	g := &namesakes{newFixture(t, http.HandlerFunc(seen), routes), map[string]string{}, map[string]string{}}
	text := strings.Replace(g.text, "auth:\n", "auth:\n  api_keys: {}\n", 1)
	g.apply(text)
	for i, tenant := range []string{"acme", "globex"} {
		id := auth.NewKeyID()
		secret := auth.NewKey("slc", id)
		hash := auth.HashKey(secret)
		maker := &store.KeyMaker{Issuer: g.issuer.URL(), Subject: "admin"}
		key := store.Key{Tenant: tenant, Hash: hash[:], Maker: maker}
		g.UsePolicies([]store.Object{object(t, store.KindKey, id, int64(i+1), key)}, false)
		g.key[tenant] = "X-API-Key: " + secret
		g.token[tenant] = "Authorization: " + g.fixture.token(issuer.Claims{Tenant: tenant, Subject: "admin"})
	}
	g.apply(strings.Replace(text, "audience:", "tenants: [acme, globex], audience:", 1))
	return g
}

func (g *namesakes) statuses(path string, credentials ...string) string {
	var got []int
	for _, credential := range credentials {
		got = append(got, g.get(path, credential).StatusCode)
	}
	return fmt.Sprint(got)
}

func TestAKeyCountsWithItsMakersTokenAndNotWithANamesake(t *testing.T) {
	g := newNamesakes(t)
	for _, tenant := range []string{"acme", "globex"} {
		token, key := g.token[tenant], g.key[tenant]
		if got := g.statuses("/export", token, key, key, token); got != "[200 200 429 429]" {
			t.Errorf("token, key, key and token of %s: %s, want two to pass", tenant, got)
		}
	}
}

func TestABanOfAPersonReachesTheirKeysInEitherSpelling(t *testing.T) {
	for _, c := range []struct {
		list         bans.List
		target, want string
	}{
		{bans.Banned, "subject=acme/admin", "[403 403 200 200]"},
		{bans.Banned, "subject=admin and tenant=acme", "[403 403 200 200]"},
		{bans.Banned, "subject=admin", "[403 403 403 403]"},
		{bans.Detected, "subject=acme/admin", "[403 200 200 200]"},
	} {
		g := newNamesakes(t)
		target, until := must.Get(bans.ParseTarget(c.target)), time.Now().Add(time.Hour)
		must.Get(g.deps.Bans.Add(bans.Entry{Target: target, List: c.list, Reason: "test", Until: until}))
		if got := g.statuses("/", g.token["acme"], g.key["acme"], g.token["globex"], g.key["globex"]); got != c.want {
			t.Errorf("%s by the %s: token and key of acme and of globex get %s, want %s",
				c.target, c.list.Source(), got, c.want)
		}
	}
}
