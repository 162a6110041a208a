package proxy

import (
	"strings"
	"testing"

	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// As long as the API keys are not known, for example after a start without the database, no key may be called
// wrong: clients would discard it, and the detector would take them for attackers.
func TestKeysThatCannotBeVerifiedYetAreNotWrong(t *testing.T) {
	g, key := withKeys(t, seen, credentialRoutes)
	g.text = strings.Replace(g.text, "auth:\n", "auth:\n  api_keys: {}\n", 1)
	g.UsePolicies(nil, true)
	g.AwaitPolicies()
	g.apply(g.text) // the first configuration
	for range 2 {
		if a := g.get("/api/x", "X-API-Key: "+key); a.StatusCode != 503 || a.Header.Get("Retry-After") == "" {
			t.Errorf("%d %v", a.StatusCode, a.Header)
		}
		g.apply(g.text + "\n") // a reload brings no API keys
	}
	id := strings.TrimPrefix(key, "slc_live_")[:12]
	hash := auth.HashKey(key)
	g.UsePolicies([]store.Object{object(t, store.KindKey, id, 1, store.Key{Tenant: "acme", Hash: hash[:]})}, true)
	if a := g.get("/api/x", "X-API-Key: "+key); a.StatusCode != 200 {
		t.Errorf("once it is known: %d", a.StatusCode)
	}
	g.UsePolicies(nil, true)
	if a := g.get("/api/x", "X-API-Key: "+key); a.StatusCode != 401 {
		t.Errorf("when it is known to be none: %d", a.StatusCode)
	}
}
