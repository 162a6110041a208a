package proxy

import (
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
)

func wantCacheControl(t *testing.T, g *fixture, want, path string, headers ...string) {
	t.Helper()
	a := g.get(path, headers...)
	got := strings.Join(a.Header["Cache-Control"], ", ")
	if a.StatusCode != http.StatusOK || got != want {
		t.Errorf("%.40s %.40q: %d with Cache-Control %q, want 200 with %q", path, headers, a.StatusCode, got, want)
	}
}

func TestEveryCredentialMakesAResponsePrivate(t *testing.T) {
	g, key := withKeys(t, seen, credentialRoutes+"  - {path: /fixed, auth: required, respond: {text: prices}}\n")
	bearer := g.token(issuer.Claims{Tenant: "acme"})
	token := strings.TrimPrefix(bearer, "Bearer ")

	wantCacheControl(t, g, "private", "/api/x", "X-API-Key: "+key)
	wantCacheControl(t, g, "private", "/api/x", "X-API-Key: "+key, "Authorization: "+basic("cdn:origin"))
	wantCacheControl(t, g, "private", "/maybe/x", "X-API-Key: "+key)
	wantCacheControl(t, g, "private", "/fixed", "X-API-Key: "+key)
	wantCacheControl(t, g, "private", "/page/x?t="+token)
	wantCacheControl(t, g, "private", "/page/x", "Cookie: access_token="+token)
	wantCacheControl(t, g, "private", "/api/x", "Authorization: "+bearer)
	wantCacheControl(t, g, "private", "/maybe/x", "Authorization: "+bearer)
	wantCacheControl(t, g, "private", "/fixed", "Authorization: "+bearer)
	wantCacheControl(t, g, "private", "/api/x", "Authorization: Bearer "+key)

	wantCacheControl(t, g, "", "/public/x", "Authorization: "+bearer)
	wantCacheControl(t, g, "", "/maybe/x")
	wantCacheControl(t, g, "", "/public/x", "X-API-Key: "+key)
}

func TestAnAuthorizerMakesAResponsePrivate(t *testing.T) {
	for _, settings := range []string{namesAll, "copy_headers: [Remote-User]"} {
		g := newAsking(t, settings, "")
		wantCacheControl(t, g.fixture, "private", "/x", "Cookie: sid=1", "X-Answer: X-Tenant-ID=acme")
		wantCacheControl(t, g.fixture, "private", "/x",
			"Authorization: "+basic("ada:secret"), "X-Answer: X-Tenant-ID=acme")
	}
}

func TestOnlyAServiceOrARouteMakesAResponsePublic(t *testing.T) {
	service := func(w http.ResponseWriter, r *http.Request) { w.Header()["Cache-Control"] = r.Header["X-Wanted"] }
	const routes = `
routes:
  - {path: /api/*, service: app}
  - {path: /shared/*, service: app, response: {headers: {set: {Cache-Control: public}}}}
`
	g, key := withKeys(t, service, routes)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	for ofService, want := range map[string]string{
		"max-age=60":           "max-age=60, private",
		"no-cache":             "no-cache, private",
		`private="Set-Cookie"`: `private="Set-Cookie", private`,
		"Public, max-age=60":   "Public, max-age=60",
		"s-maxage=60":          "s-maxage=60",
		"no-store":             "no-store",
		"private":              "private",
	} {
		wantCacheControl(t, g, want, "/api/x", "X-API-Key: "+key, "X-Wanted: "+ofService)
		wantCacheControl(t, g, want, "/api/x", token, "X-Wanted: "+ofService)
	}
	wantCacheControl(t, g, "public", "/shared/x", "X-API-Key: "+key)

	for forAll, want := range map[string]string{
		"no-store": "no-store", "max-age=60": "max-age=60, private", "public, max-age=60": "private", "": "private",
	} {
		g, key := withKeys(t, service, routes+"headers: {set: {Cache-Control: '"+forAll+"'}}\n")
		wantCacheControl(t, g, want, "/api/x", "X-API-Key: "+key)
		wantCacheControl(t, g, want, "/api/x", "Authorization: "+g.token(issuer.Claims{Tenant: "acme"}))
	}
}
