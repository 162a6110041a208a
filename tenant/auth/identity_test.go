package auth

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
)

// The expected values of this file are those of docs/reference/authentication.md, and of authentication.md,
// authorization.md, domains.md and mcp.md in docs/guides.

// whoIs returns the tenant, global subject and permissions of an identity, or why there is none.
func whoIs(id *Identity, err error) string {
	switch {
	case err != nil:
		return "rejected: " + Reason(err)
	case id == nil:
		return "nobody"
	}
	text := fmt.Sprintf("%q %q %v", id.Tenant, id.GlobalSubject(), id.Permissions)
	if id.SuperAdmin {
		text += " super admin"
	}
	return text
}

func TestOfSeveralEntriesOfAnIssuerTheOneWithTheAudienceApplies(t *testing.T) {
	f := newFixture(t, KeyStoreOptions{}, nil)
	var entries []conf.Issuer
	for _, name := range []string{"a", "b", "c"} {
		entries = append(entries, conf.Issuer{Issuer: f.issuer.URL(), Audience: name, TenantClaim: "org_" + name})
	}
	v := compile(t, conf.Auth{Issuers: entries}, f.store, nil)
	for audiences, want := range map[string]string{
		"a": "of-a", "b": "of-b", "c": "of-c", "userinfo c": "of-c", "other": "",
		// If several entries fit, the first in the configuration applies, whatever the order in the token.
		"a b": "of-a", "b a": "of-a", "c b": "of-b", "c b a": "of-a",
	} {
		id, err := v.Verify(f.token(t, issuer.Claims{
			Audience: strings.Fields(audiences),
			Extra:    map[string]any{"org_a": "of-a", "org_b": "of-b", "org_c": "of-c"},
		}), time.Now())
		if (want == "" && Reason(err) != ReasonWrongAudience) || (want != "" && (err != nil || id.Tenant != want)) {
			t.Errorf("aud %s: %s, want the tenant %q", audiences, whoIs(id, err), want)
		}
	}
}

func TestAnIssuerSpeaksOnlyForItsTenants(t *testing.T) {
	f := newFixture(t, KeyStoreOptions{}, nil)
	bound := map[string]any{"cnf": map[string]any{"jkt": "thumbprint"}}
	for _, c := range []struct {
		entry  conf.Issuer
		tenant string
		extra  map[string]any
		want   string
	}{
		{conf.Issuer{}, "acme", nil, `"acme" "ada" [read root] super admin`},
		{conf.Issuer{}, "", nil, `"" "ada" [read root] super admin`},
		{conf.Issuer{Tenants: []string{"globex"}}, "globex", nil, `"globex" "globex/ada" [read]`},
		{conf.Issuer{Tenants: []string{"globex"}}, "", nil, `"globex" "globex/ada" [read]`},
		{conf.Issuer{Tenants: []string{"globex"}}, "", map[string]any{"sub": nil}, `"globex" "" [read]`},
		{conf.Issuer{Tenants: []string{"globex"}}, "acme", nil, "rejected: foreign_tenant"},
		{conf.Issuer{Tenants: []string{"globex", "initech"}}, "initech", nil, `"initech" "initech/ada" [read]`},
		{conf.Issuer{Tenants: []string{"globex", "initech"}}, "", nil, "rejected: foreign_tenant"},
		{conf.Issuer{}, "acme", bound, `"acme" "ada" [read root] super admin`},
		{conf.Issuer{BoundTokens: "reject"}, "acme", bound, "rejected: bound_token"},
		{conf.Issuer{BoundTokens: "reject"}, "acme", nil, `"acme" "ada" [read root] super admin`},
	} {
		c.entry.Issuer, c.entry.Audience = f.issuer.URL(), f.issuer.Audience()
		v := compile(t, conf.Auth{Issuers: []conf.Issuer{c.entry}, SuperAdminPermission: "root"}, f.store, nil)
		claims := issuer.Claims{Tenant: c.tenant, Subject: "ada", Permissions: []string{"read", "root"}, Extra: c.extra}
		token := f.token(t, claims)
		if got := whoIs(v.Verify(token, time.Now())); got != c.want {
			t.Errorf("%+v: the token is %s", c, got)
		}
		if got := whoIs(v.Identify(token)); got != c.want {
			t.Errorf("%+v: its session is %s", c, got)
		}
		if got := whoIs(v.Assume(&conf.TestCaller{Claims: UnverifiedClaims(token)}, time.Now())); got != c.want {
			t.Errorf("%+v: in a test of the configuration, it is %s", c, got)
		}
	}
}

func TestATestCallerIsCheckedApartFromSignatureAndDates(t *testing.T) {
	entry := conf.Issuer{Issuer: "https://login.example/", Audience: "api"}
	settings := conf.Auth{Issuers: []conf.Issuer{entry}, SuperAdminPermission: "root"}
	v := compile(t, settings, NewKeyStore(KeyStoreOptions{}), nil)
	for want, c := range map[string]conf.TestCaller{
		`"acme" "example" [read]`:         {Tenant: "acme", Permissions: []string{"read"}},
		`"" "example" [root] super admin`: {Permissions: []string{"root"}},
		`"" "" []`: {Claims: map[string]any{
			"iss": entry.Issuer, "aud": "api", "exp": 1.0, "nbf": 9e10,
		}},
		"rejected: wrong_audience": {Claims: map[string]any{"iss": entry.Issuer, "aud": "other"}},
		"rejected: unknown_issuer": {Claims: map[string]any{"iss": "https://login.example", "aud": "api"}},
	} {
		if got := whoIs(v.Assume(&c, time.Now())); got != want {
			t.Errorf("%+v is %s, want %s", c, got, want)
		}
	}
}

func TestAPermissionOutsideTheScopeCountsNowhere(t *testing.T) {
	f := newFixture(t, KeyStoreOptions{}, nil)
	for _, c := range []struct {
		scope map[string]any
		want  string
	}{
		{nil, `"" "ada" []`},
		{map[string]any{"scope": "openid read write"}, `"" "ada" [read]`},
		{map[string]any{"scp": []string{"platform:admin"}}, `"" "ada" [platform:admin] super admin`},
	} {
		token := f.token(t, issuer.Claims{
			Subject: "ada", Permissions: []string{"read", "platform:admin"}, Extra: c.scope,
		})
		id := f.accept(t, token)
		if got := whoIs(f.WithinScope(id), nil); got != c.want || len(id.Permissions) != 2 {
			t.Errorf("%v: %s, want %s; the cached token has %q", c.scope, got, c.want, id.Permissions)
		}
		session, err := f.Identify(token)
		if err != nil || f.WithinScope(session) != session || !session.Expires.IsZero() {
			t.Errorf("a session is %+v, %v, want it whole and without the token's end", session, err)
		}
	}
}

func TestAnAuthorizerNamesTheCaller(t *testing.T) {
	for _, c := range []struct {
		naming     Naming
		want, tier string
	}{
		{Naming{Tier: "pro", Permissions: "read"}, "nobody", ""},
		{Naming{Tenant: "acme", Tier: "pro"}, `"acme" "" []`, "pro"},
		{Naming{Subject: "ada"}, `"" "ada" []`, ""},
		{Naming{Tenant: "acme", Subject: "ada", Tier: "a;b", Permissions: "a,b c, d"},
			`"acme" "acme/ada" [a b c d]`, ""},
		{Naming{Subject: "ada", Permissions: "read root"}, `"" "ada" [read]`, ""},
		{Naming{Subject: "ada", Permissions: "root", GrantsSuperAdmin: true}, `"" "ada" [root] super admin`, ""},
		{Naming{Subject: "ada", Permissions: "read", GrantsSuperAdmin: true}, `"" "ada" [read]`, ""},
		{Naming{Tenant: "acme, globex"}, "rejected: unknown", ""},
		{Naming{Tenant: "acme", Subject: "a\nb"}, "rejected: unknown", ""},
	} {
		c.naming.SuperAdmin = "root"
		id, err := c.naming.Identity(time.Now())
		if got := whoIs(id, err); got != c.want || (id != nil && (id.Tier != c.tier || !id.Authenticated())) {
			t.Errorf("%+v: %s, as %+v", c, got, id)
		}
	}
}

func TestATenantsNameHasOnlySafeCharacters(t *testing.T) {
	for c := range 256 {
		want := c >= '!' && c <= '~' && !strings.ContainsRune("\"\\,;<>{}`", rune(c))
		if got := ValidTenant(string([]byte{byte(c)})); got != want {
			t.Errorf("%q is valid: %v, want %v", rune(c), got, want)
		}
	}
	for length, want := range map[int]bool{0: false, 1: true, 128: true, 129: false} {
		if got := ValidTenant(strings.Repeat("a", length)); got != want {
			t.Errorf("%d characters are valid: %v, want %v", length, got, want)
		}
	}
}

func TestAnIdentityKeepsTheClaimsThatTheConfigurationUses(t *testing.T) {
	f := newFixture(t, KeyStoreOptions{}, nil)
	token := f.token(t, issuer.Claims{Extra: map[string]any{
		"email": "a@b", "seats": 2.5, "staff": true,
		"groups": []any{"a", 7, map[string]any{}}, "app": map[string]any{"id": 1},
	}})
	want := map[string]string{
		"email": "a@b", "seats": "2.5", "staff": "true", "groups": "a,7", "app": "", "app.id": "1", "absent": "",
	}
	for _, all := range []bool{false, true} {
		v, err := Compile(f.conf, f.store, Options{Claims: slices.Sorted(maps.Keys(want)), AllClaims: all})
		if err != nil {
			t.Fatal(err)
		}
		id, _ := v.Verify(token, time.Now())
		for name, text := range want {
			if got := id.Claim(name); got != text {
				t.Errorf("%s is %q, want %q", name, got, text)
			}
		}
		if id.Claim("sub") != "" || reflect.DeepEqual(id.Claims(), claimsOf(t, token)) != all {
			t.Errorf("with AllClaims %v, it keeps sub %q and %v", all, id.Claim("sub"), id.Claims())
		}
	}
}

// OpenID Connect Back-Channel Logout 1.0 §2.4 and §2.6.
func TestALogoutTokenNamesASubjectOrASession(t *testing.T) {
	f := newFixture(t, KeyStoreOptions{}, nil)
	now := time.Now()
	for _, c := range []struct {
		change map[string]any
		want   string
	}{
		{nil, "ada/s1"},
		{map[string]any{"sid": nil}, "ada/"},
		{map[string]any{"sub": nil}, "/s1"},
		{map[string]any{"sub": nil, "sid": nil}, ReasonTokenType},
		{map[string]any{"nonce": "n"}, ReasonTokenType},
		{map[string]any{"events": map[string]any{}}, ReasonTokenType},
		{map[string]any{"iat": nil}, ReasonMalformed},
		{map[string]any{"aud": "other"}, ReasonWrongAudience},
		{map[string]any{"exp": nil, "iat": now.Unix() - 299}, "ada/s1"},
		{map[string]any{"exp": nil, "iat": now.Unix() - 301}, ReasonExpired},
	} {
		claims := map[string]any{
			"sid":    "s1",
			"events": map[string]any{"http://schemas.openid.net/event/backchannel-logout": map[string]any{}},
		}
		maps.Copy(claims, c.change)
		token := f.token(t, issuer.Claims{Subject: "ada", Extra: claims, Header: map[string]any{"typ": "logout+jwt"}})
		l, err := f.VerifyLogout(token, now)
		got := l.Subject + "/" + l.Session
		if err != nil {
			got = Reason(err)
		}
		if got != c.want {
			t.Errorf("%v: %s, want %s", c.change, got, c.want)
		}
	}
}

func TestAHostNamesTheTenantOfItsDomain(t *testing.T) {
	var d Domains
	d.Change(map[string]string{"api.acme.com": "acme", "*.shop.acme.com": "acme", "old.example": "acme"}, nil)
	d.Change(map[string]string{"api.globex.com": "globex"}, []string{"old.example"})
	for host, want := range map[string]string{
		"api.acme.com": "acme", "API.Acme.com.:8443": "acme", "eu.shop.acme.com": "acme", "api.globex.com": "globex",
		"acme.com": "", "shop.acme.com": "", ".shop.acme.com": "", "a.eu.shop.acme.com": "", "old.example": "",
	} {
		if found, ok := d.Find(host); ok != (want != "") || (ok && found.Visitor.Tenant != want) {
			t.Errorf("%s is %+v, %v, want %q", host, found.Visitor, ok, want)
		}
	}
	had := !d.Empty()
	d.Change(nil, []string{"api.acme.com", "*.shop.acme.com", "api.globex.com"})
	if _, ok := d.Find("api.acme.com"); ok || !had || !d.Empty() {
		t.Errorf("had domains: %v; after their removal, found: %v, empty: %v", had, ok, d.Empty())
	}
}

func TestADomainIsNoCredential(t *testing.T) {
	var d Domains
	d.Change(map[string]string{"api.acme.com": "acme"}, nil)
	domain, _ := d.Find("api.acme.com")
	if v := domain.Visitor; v.Tenant != "acme" || v.Authenticated() || !v.Anonymous() {
		t.Errorf("the visitor is %+v, want an anonymous one of acme", v)
	}
	for _, c := range []struct {
		id  *Identity
		err error
	}{
		{nil, nil},
		{&Identity{Tenant: "acme", Method: MethodKey}, nil},
		{&Identity{Method: MethodJWT}, nil},
		{&Identity{Tenant: "globex", Method: MethodJWT}, errOtherDomain},
	} {
		if err := domain.Check(c.id); !errors.Is(err, c.err) {
			t.Errorf("%+v: got %v, want %v", c.id, err, c.err)
		}
	}
}
