package proxy

import (
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

func TestAnImportedKeyCountsWhereItsOwnerSendsIt(t *testing.T) {
	g, own := withKeys(t, seen, credentialRoutes)
	for _, key := range []string{
		"mR4t9ZkQ2vX7bN1cL8sD5fG3hJ6pW0yA", "550e8400-e29b-41d4-a716-446655440000", "old_live_0123456789abcdefghij", "slc_x.y.z",
		"eyJvcmciOiIxIiwiaWQiOiJhYmMiLCJoIjoibXVybXVyNjQifQ==", // as Tyk makes them
	} {
		id, hash, err := auth.ImportKey("slc", key)
		if err != nil {
			t.Fatal(err)
		}
		g.UsePolicies([]store.Object{object(t, store.KindKey, id, 1, store.Key{Tenant: "old", Hash: hash[:]})}, false)
		for _, c := range []struct{ target, header, tenant string }{
			{"/api/x", "X-API-Key: " + key, "old"},
			{"/api/x", "Authorization: Bearer " + key, "old"},
			{"/api/x", "Authorization: " + key, "old"},
			{"/page/x?t=" + key, "A: b", "old"},
			{"/public/x", "X-API-Key: " + key, ""},
			{"/public/x", "Authorization: Bearer " + key, ""},
		} {
			a := g.get(c.target, c.header)
			if a.StatusCode != 200 || a.seen(t).Get("X-Tenant-Id") != c.tenant || strings.Contains(a.body, key) {
				t.Errorf("%s with %s: %d, and the service saw %s", c.target, c.header, a.StatusCode, a.body)
			}
		}
		for _, wrong := range []string{"X-API-Key: " + key[1:], "Authorization: Bearer " + key[1:], "Authorization: " + key[1:]} {
			if a := g.get("/api/x", wrong); a.StatusCode != 401 {
				t.Errorf("%s: %d", wrong, a.StatusCode)
			}
		}
	}
	for _, header := range []string{"X-API-Key: " + own, "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})} {
		if a := g.get("/api/x", header); a.StatusCode != 200 {
			t.Errorf("%s beside imported keys: %d", header, a.StatusCode)
		}
	}
	if got := g.get("/public/x", "Authorization: Bearer other").seen(t).Get("Authorization"); got != "Bearer other" {
		t.Errorf("of its own token, the service gets %q", got)
	}
}
