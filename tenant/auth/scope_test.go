package auth

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/internal/must"
)

func TestOnlyThirdPartiesAreHeldToTheirScope(t *testing.T) {
	f := newFixture(t, KeyStoreOptions{}, nil)
	settings := conf.Auth{Issuers: f.settings.issuers, SuperAdminPermission: "root"}
	v := must.Get(Compile(settings, f.Verifier.keys, Options{Claims: []string{"permissions"}, AllClaims: true}))
	all := []string{"read", "write", "root"}
	for _, c := range []struct {
		claims map[string]any
		want   []string
	}{
		{map[string]any{"azp": "tpc_a", "scope": "openid read delete"}, []string{"read"}},
		{map[string]any{"client_id": "tpc_a", "scope": "write"}, []string{"write"}},
		{map[string]any{"azp": "tpc_a", "scope": nil}, nil},
		{map[string]any{"azp": "tpc_a", "scope": "root read write"}, all},
		{map[string]any{"azp": "https://a.example/client.json", "scope": "read delete"}, []string{"read"}},
		{map[string]any{"client_id": "https://a.example/client.json", "scope": nil}, nil},
		{map[string]any{"azp": "own_tpc_a", "scope": "read"}, all},
	} {
		token := f.token(t, issuer.Claims{Permissions: all, Extra: c.claims})
		for use, id := range map[string]*Identity{
			"bearer token": must.Get(v.Verify(token, time.Now())),
			"session":      must.Get(v.Identify(token)),
			"dry run":      must.Get(v.Assume(&conf.TestCaller{Claims: claimsOf(t, token)}, time.Now())),
		} {
			got := fmt.Sprintln(id.Permissions, id.Claims()["permissions"], id.Claim("permissions"), id.SuperAdmin)
			want := fmt.Sprintln(c.want, c.want, strings.Join(c.want, ","), len(c.want) == len(all))
			if got != want {
				t.Errorf("%s with %v: got %q, want %q", use, c.claims, got, want)
			}
		}
	}
}

func TestAClientWithAURLKeepsItsRolesUnlessTheScopeIsRequired(t *testing.T) {
	claims := map[string]any{"azp": "https://a.example", "permissions": []any{"read", "write"}, "roles": []any{"staff"}}
	id := &Identity{Method: MethodJWT, Permissions: []string{"read", "write", "staff"}, Scopes: []string{"read"}}
	claims = id.holdToConsent(claims, []string{"permissions", "roles"})
	got := fmt.Sprint(id.Permissions, claims["roles"], new(Verifier).WithinScope(id).Permissions)
	if want := "[read staff] [staff] [read]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAClientWithAURLIsHeldToItsConsentInEachFormOfTheClaim(t *testing.T) {
	object := map[string]any{}
	for _, value := range []any{"read write", map[string]any{"read": object, "write": object}} {
		id := &Identity{Method: MethodJWT, Permissions: []string{"read", "write"}, Scopes: []string{"read"}}
		claims := id.holdToConsent(map[string]any{"azp": "https://a.example", "permissions": value}, []string{"permissions"})
		if got := fmt.Sprint(id.Permissions); got != "[read]" {
			t.Errorf("%v: got %s and the claims %v, want only read", value, got, claims)
		}
	}
}
