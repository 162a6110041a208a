package access

import (
	"encoding/hex"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/issuer/providertest"
	"sluice/test/generated/access/model"
)

var write = []string{"write"}

// callers are all who send requests. The person ada has many credentials, which caches must keep apart.
var callers = []model.Caller{
	{Name: "nobody", Credential: model.None},
	{Name: "token", Credential: model.Token, Tenant: "acme", Subject: "ada", Permissions: write, SecondFactor: true},
	{Name: "weak token", Credential: model.Token, Tenant: "acme", Subject: "ada"},
	{Name: "token of globex", Credential: model.Token, Tenant: "globex", Subject: "ada", Permissions: write},
	{Name: "token without a tenant", Credential: model.Token, Subject: "eve", SecondFactor: true},
	{Name: "suspended token", Credential: model.Token, Tenant: model.Suspended, Subject: "ian", Permissions: write},
	{Name: "expired token", Credential: model.Token, Tenant: "acme", Subject: "ada", Permissions: write, Invalid: true},
	{Name: "cookie", Credential: model.CookieToken, Tenant: "acme", Subject: "ada", Permissions: write},
	{Name: "key", Credential: model.Key, Tenant: "acme", Subject: "key", Permissions: write},
	{Name: "key of the office", Credential: model.Key, Tenant: "globex", Subject: "key", Network: office},
	{Name: "revoked key", Credential: model.Key, Tenant: "acme", Subject: "key", Invalid: true},
	{Name: "key of a revoked key", Credential: model.Key, MadeBy: model.Key, Tenant: "acme", Subject: "key",
		Permissions: write, Invalid: true},
	{Name: "key of a key of the office", Credential: model.Key, MadeBy: model.Key, Tenant: "globex", Subject: "key",
		Permissions: write, Network: office},
	{Name: "key of a customer", Credential: model.Key, MadeBy: model.Token, Tenant: "acme", Subject: "key"},
	{Name: "session", Credential: model.Session, Login: model.Shop, Tenant: "acme", Subject: "ada", Permissions: write,
		SecondFactor: true},
	{Name: "weak session", Credential: model.Session, Login: model.Shop, Tenant: "acme", Subject: "ada"},
	{Name: "session of globex", Credential: model.Session, Login: model.Shop, Tenant: "globex", Subject: "bob"},
	{Name: "wiki session", Credential: model.Session, Login: model.Wiki, Tenant: "acme", Subject: "ada",
		SecondFactor: true},
	{Name: "weak wiki session", Credential: model.Session, Login: model.Wiki, Tenant: "acme", Subject: "ada"},
	{Name: "own session", Credential: model.OwnSession, Tenant: "acme", Subject: "ada", Permissions: write},
	{Name: "own session of globex", Credential: model.OwnSession, Tenant: "globex", Subject: "bob"},
	{Name: "own session that has ended", Credential: model.OwnSession, Tenant: "acme", Subject: "ada", Invalid: true},
	{Name: "suspended own session", Credential: model.OwnSession, Tenant: model.Suspended, Subject: "ian"},
	{Name: "own session without a tenant", Credential: model.OwnSession, Subject: "eve", Permissions: write},
	{Name: "token of globex's provider", Credential: model.Token, OwnProvider: true, Tenant: "globex", Subject: "bob"},
	{Name: "token of globex's provider for acme", Credential: model.Token, OwnProvider: true, Tenant: "acme",
		Subject: "ada", Permissions: write},
}

func callerNamed(name string) model.Caller {
	return callers[slices.IndexFunc(callers, func(c model.Caller) bool { return c.Name == name })]
}

// credentials obtain each kind of credential. They return the headers that carry it.
var credentials = map[string]func(*rig, model.Caller) http.Header{
	model.None: func(*rig, model.Caller) http.Header { return nil },
	model.Token: func(g *rig, c model.Caller) http.Header {
		return http.Header{"Authorization": {"Bearer " + g.token(c)}}
	},
	model.CookieToken: func(g *rig, c model.Caller) http.Header {
		return http.Header{"Cookie": {"access_token=" + g.token(c)}}
	},
	model.Key: func(g *rig, c model.Caller) http.Header {
		return http.Header{"X-Api-Key": {g.key(c)}}
	},
	model.OwnSession: func(_ *rig, c model.Caller) http.Header {
		return http.Header{"Cookie": {"own=" + hex.EncodeToString([]byte(c.Name))}}
	},
	model.Session: func(g *rig, c model.Caller) http.Header {
		return http.Header{"Cookie": {g.logIn(c, "https") + "; " + g.logIn(c, "http")}}
	},
}

// lifetime is longer than any run.
const lifetime = 30 * 24 * time.Hour

func claimsOf(c model.Caller) map[string]any {
	claims := map[string]any{"permissions": append([]string{}, c.Permissions...), "mfa": c.SecondFactor}
	if c.Tenant != "" {
		claims["org_id"] = c.Tenant
	}
	return claims
}

func (g *rig) token(c model.Caller) string {
	claims := issuer.Claims{Subject: c.Subject, Audience: []string{audience}, TTL: lifetime, Extra: claimsOf(c)}
	if c.Invalid {
		claims.TTL = -time.Hour
	}
	return issuertest.Token(g.t, g.issuerOf(c), claims)
}

func (g *rig) issuerOf(c model.Caller) *issuertest.Issuer {
	if c.OwnProvider {
		return g.ownProvider
	}
	return g.provider.Issuer
}

func (g *rig) key(c model.Caller) string {
	wanted := object{"tenant": c.Tenant, "name": c.Name, "permissions": append([]string{}, c.Permissions...)}
	if c.Network != "" {
		wanted["addresses"] = []string{c.Network}
	}
	var made struct{ ID, Key string }
	g.mustCall(http.MethodPost, "/keys", wanted, &made)
	if c.Invalid {
		g.mustCall(http.MethodDelete, "/keys/"+made.ID+"?reason=test", nil, nil)
	}
	return made.Key
}

// logIn follows the redirects of a log-in, and returns the cookies. Their names depend on the scheme.
func (g *rig) logIn(c model.Caller, scheme string) string {
	g.provider.Change(func(s *providertest.Settings) {
		s.TTL = lifetime
		s.Claims = claimsOf(c)
	})
	cookies := map[string]string{}
	header := func() string { return strings.Join(slices.Collect(maps.Values(cookies)), "; ") }
	follow := func(address, host string) *url.URL {
		r := g.newRequest(http.MethodGet, address, nil)
		r.Host = host
		r.Header = http.Header{"Cookie": {header()}, "X-Forwarded-Proto": {scheme}, "X-Forwarded-For": {addresses[0]}}
		response, body, err := exchange(g.plain, r)
		if err != nil {
			g.t.Fatal(err)
		}
		for _, cookie := range response.Cookies() {
			cookies[cookie.Name] = cookie.Name + "=" + cookie.Value
		}
		next, err := response.Location()
		if err != nil {
			g.t.Fatalf("log-in of %s: %s: %s", c.Name, response.Status, body)
		}
		return next
	}
	host := c.Login + loginHosts
	provider := follow(g.gateway.URL+loginPaths[c.Login]+"/login", host)
	callback := follow(provider.String()+"&username="+c.Subject, provider.Host)
	follow(g.gateway.URL+callback.RequestURI(), host)
	maps.DeleteFunc(cookies, func(name, _ string) bool { return !strings.Contains(name, sessionCookie) })
	return header()
}
