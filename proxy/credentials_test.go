package proxy

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/telemetry/payload"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// withKeys returns a gateway that accepts API keys, and a key of the tenant acme.
func withKeys(t *testing.T, handler http.HandlerFunc, routes string) (g *fixture, key string) {
	t.Helper()
	g = newFixture(t, handler, routes)
	g.apply(strings.Replace(g.text, "auth:\n", "auth:\n  api_keys: {}\n", 1))
	id := auth.NewKeyID()
	key = auth.NewKey("slc", id)
	hash := auth.HashKey(key)
	shop := store.Key{Name: "shop", Tenant: "acme", Hash: hash[:]}
	g.UsePolicies([]store.Object{object(t, store.KindKey, id, 1, shop)}, false)
	return g, key
}

const credentialRoutes = `
routes:
  - {path: /api/*, service: app}
  - {path: /maybe/*, service: app, auth: optional}
  - {path: /public/*, service: app, auth: none}
  - {path: /header/*, service: app, token_from: []}
  - path: /page/*
    service: app
    token_from: [subprotocol, query, "query:t", cookie]
    cors: {origins: [https://app.example]}
`

func basic(pair string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(pair)) }

// Wherever an API key is, the gateway does not pass it on. Other content beside it is passed on.
func TestNoServiceGetsAnAPIKey(t *testing.T) {
	g, key := withKeys(t, seen, credentialRoutes)
	g.deps.Payloads.Use([]payload.Rule{{Name: "all", Sample: 1, Until: time.Now().Add(time.Hour)}})
	captured := ""
	own, mistyped := "X-API-Key: "+key, key[:len(key)-1]+"_"
	for _, c := range []struct {
		name, query string
		headers     []string
		taken       bool   // as the credential
		field, rest string // what the service still gets of a field
	}{
		{"bearer", "", []string{"Authorization: Bearer " + key}, true, "Authorization", ""},
		{"small bearer", "", []string{"Authorization: bearer " + key}, true, "Authorization", ""},
		{"user of Basic", "", []string{"Authorization: " + basic(key+":")}, true, "Authorization", ""},
		{"password of Basic", "", []string{"Authorization: " + basic("api:"+key)}, true, "Authorization", ""},
		{"another scheme", "", []string{"Authorization: Apikey " + key}, true, "Authorization", ""},
		{"no scheme", "", []string{"Authorization: " + key}, true, "Authorization", ""},
		{"its own header", "", []string{"X-API-Key: " + key}, true, "X-Api-Key", ""},
		{"both", "", []string{"X-API-Key: " + key, "Authorization: Bearer " + key}, true, "Authorization", ""},
		{"beside Basic", "", []string{own, "Authorization: " + basic("service:secret")}, true, "Authorization", basic("service:secret")},
		{"beside a token of the service's", "", []string{own, "Authorization: Bearer opaque"}, true, "Authorization", "Bearer opaque"},
		{"another header", "", []string{"Apikey: " + key}, false, "Apikey", ""},
		{"a page's address", "", []string{"Referer: https://app.example/?k=" + key}, false, "Referer", ""},
		{"cookie", "", []string{"Cookie: a=1; k=" + key + "; b=2"}, false, "Cookie", "a=1; b=2"},
		{"subprotocol", "", []string{"Sec-WebSocket-Protocol: chat, bearer, " + key}, true, "Sec-Websocket-Protocol", "chat"},
		{"query", "a=1&api_key=" + key + "&b=%20", nil, false, "Seen-Path", "?a=1&b=%20"},
		{"escaped", "k=" + strings.ReplaceAll(key, "_", "%5f"), nil, false, "Seen-Path", ""},
		{"mistyped", "", []string{"Authorization: Bearer " + mistyped}, false, "Authorization", ""},
	} {
		for _, route := range []string{"/public/x", "/maybe/x", "/api/x"} {
			target := route
			if c.query != "" {
				target += "?" + c.query
			}
			a := g.get(target, c.headers...)
			captured += fmt.Sprint(g.payloads.next(t))
			if strings.Contains(a.body, key[:40]) || strings.Contains(a.body, basic(key)[:40]) {
				t.Errorf("%s on %s: the service got the key: %s", c.name, route, a.body)
			}
			if route == "/api/x" {
				if (a.StatusCode == 200) != c.taken {
					t.Errorf("%s: %d %s", c.name, a.StatusCode, a.body)
				}
				continue
			}
			if a.StatusCode != 200 {
				if route == "/public/x" {
					t.Errorf("%s on %s: %d %s", c.name, route, a.StatusCode, a.body)
				}
				continue
			}
			got, want := a.seen(t).Get(c.field), c.rest
			if c.field == "Seen-Path" {
				want = route + c.rest
			}
			if got != want {
				t.Errorf("%s on %s: the service got %s %q, want %q", c.name, route, c.field, got, want)
			}
		}
	}
	g.awaitVerdicts()
	g.stopLog()
	log, err := os.ReadFile(g.logFile)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"access": string(log), "payload": captured, "security": g.events.text(), "spans": g.spans.text(),
	} {
		if strings.Contains(text, key[30:50]) {
			t.Errorf("the %s log has the key", name)
		}
	}
}

// A token that the service would take for a verified one is passed on only if it is verified.
func TestOnlyTheIDOfAKeyInAPathPasses(t *testing.T) {
	g, key := withKeys(t, seen, credentialRoutes)
	public := key[:len("slc_live_")+12]
	for path, want := range map[string]string{
		"/public/" + key + "/x?a=1":                      "/public/" + public + "/x?a=1",
		"/public/bot" + key + ".json;k=" + key:           "/public/bot" + public + ".json;k=" + public,
		"/public/" + strings.ReplaceAll(key, "_", "%5F"): "/public/" + public,
		"/public/a/" + key + "/../x":                     "/public/a/x",
		"/public/%61/" + public:                          "/public/%61/" + public,
	} {
		if got := g.get(path).seen(t).Get("Seen-Path"); got != want {
			t.Errorf("%s: the service got %s, want %s", path, got, want)
		}
	}
	g.get("/no-route/" + key)
	for _, line := range g.lines() {
		if strings.Contains(line["path"].(string), key[len(public):]) {
			t.Errorf("the log has %s", line["path"])
		}
	}
}

func TestAKeyBesideATokenOfOursIsRefused(t *testing.T) {
	g, key := withKeys(t, seen, credentialRoutes)
	other := "Authorization: " + g.token(issuer.Claims{Tenant: "globex"})
	if a := g.get("/api/x", "X-API-Key: "+key, other); a.StatusCode != 400 {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
}

// dial requests a WebSocket, as a page does if it has an origin, and returns the response.
func (f *fixture) dial(target string, headers ...string) answer {
	f.t.Helper()
	return f.get(target, append(headers, "Connection: Upgrade", "Upgrade: websocket",
		"Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")...)
}

// upgrading answers a WebSocket request with 101 and the request's header, and ends.
func upgrading(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") == "" {
		seen(w, r)
		return
	}
	c, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer c.Close()
	answer := "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
	if p := r.URL.Query().Get("choose"); p != "" {
		answer += "Sec-WebSocket-Protocol: " + p + "\r\n"
	}
	io.WriteString(c, answer+"Seen-Path: "+r.RequestURI+"\r\nSeen-Tenant: "+r.Header.Get("X-Tenant-Id")+
		"\r\nSeen-Offer: "+r.Header.Get("Sec-WebSocket-Protocol")+"\r\nSeen-Cookie: "+r.Header.Get("Cookie")+"\r\n\r\n")
}

func TestAPagePutsItsTokenWhereTheRouteLetsIt(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(upgrading), credentialRoutes)
	_, token, _ := strings.Cut(g.token(issuer.Claims{Tenant: "acme"}), " ")
	protocol := func(list string) string { return "Sec-WebSocket-Protocol: " + strings.ReplaceAll(list, "TOKEN", token) }
	cookie := "Cookie: access_token=" + token
	const ours, foreign = "Origin: https://app.example", "Origin: https://evil.example"
	own := "Origin: " + g.server.URL
	for _, c := range []struct {
		name, target string
		headers      []string
		status       int
		protocol     string // that the page is told
		offer, rest  string // what the service is offered, and the rest of the query or of the cookies
	}{
		{"behind another", "/api/x?choose=chat", []string{protocol("chat, bearer, TOKEN")}, 101, "chat", "chat", "?choose=chat"},
		{"before another", "/api/x?choose=chat", []string{protocol("Bearer,TOKEN , chat")}, 101, "chat", "chat", "?choose=chat"},
		{"alone", "/api/x", []string{protocol("Bearer, TOKEN")}, 101, "Bearer", "", ""},
		{"two fields", "/api/x", []string{"Sec-WebSocket-Protocol: bearer", "Sec-WebSocket-Protocol: " + token}, 101, "bearer", "", ""},
		{"the service chooses none", "/api/x", []string{protocol("chat, bearer, TOKEN")}, 101, "bearer", "chat", ""},
		{"the service chooses another", "/api/x?choose=odd", []string{protocol("bearer, TOKEN")}, 101, "bearer", "", "?choose=odd"},
		{"nowhere", "/header/x", []string{protocol("bearer, TOKEN")}, 401, "", "", ""},
		{"no token", "/api/x", []string{"Sec-WebSocket-Protocol: chat, bearer"}, 401, "", "", ""},
		{"a wrong one", "/api/x", []string{protocol("bearer, TOKENx")}, 401, "", "", ""},
		{"a query that is not allowed", "/api/x?access_token=" + token, nil, 401, "", "", ""},
		{"a cookie that is not allowed", "/api/x", []string{cookie}, 401, "", "", ""},
		{"the service's own", "/maybe/x", []string{"Sec-WebSocket-Protocol: bearer, its-own"}, 101, "", "bearer, its-own", ""},

		{"query", "/page/x?a=1&access_token=" + token, []string{foreign}, 101, "", "", "?a=1"},
		{"another name", "/page/x?t=" + token + "&a=1", nil, 101, "", "", "?a=1"},
		{"cookie", "/page/x", []string{ours, "Cookie: a=1; access_token=" + token}, 101, "", "", "a=1"},
		{"cookie, the host's own page", "/page/x", []string{own, cookie}, 101, "", "", ""},
		{"cookie, no page", "/page/x", []string{cookie}, 101, "", "", ""},
		{"cookie, a foreign page", "/page/x", []string{foreign, cookie}, 403, "", "", ""},
		{"cookie, a sandbox", "/page/x", []string{"Origin: null", cookie}, 403, "", "", ""},
		{"cookie, a foreign page's image", "/page/x", []string{"Sec-Fetch-Site: cross-site", cookie}, 403, "", "", ""},
		{"header before cookie", "/page/x", []string{foreign, "Authorization: Bearer " + token, "Cookie: access_token=old"}, 101, "", "", ""},
	} {
		a := g.dial(c.target, c.headers...)
		if a.StatusCode != c.status {
			t.Errorf("%s: %d, want %d: %s", c.name, a.StatusCode, c.status, a.body)
			continue
		}
		if a.StatusCode != 101 {
			continue
		}
		h := a.Header
		path, _, _ := strings.Cut(c.target, "?")
		rest := strings.TrimPrefix(h.Get("Seen-Path"), path) + h.Get("Seen-Cookie")
		chosen, offer, tenant := h.Get("Sec-WebSocket-Protocol"), h.Get("Seen-Offer"), h.Get("Seen-Tenant")
		if chosen != c.protocol || offer != c.offer || rest != c.rest || path != "/maybe/x" && tenant != "acme" {
			t.Errorf("%s: the page is told %q, the service gets %q, %q for %q", c.name, chosen, offer, rest, tenant)
		}
	}
	// If a page was requested with its token, the page's own requests have the token in their referer.
	if a := g.get("/maybe/x", "Referer: https://a/?t="+token+"&b=1"); a.seen(t).Get("Referer") != "https://a/?b=1" {
		t.Errorf("the service got the referer %q", a.seen(t).Get("Referer"))
	}
	// An EventSource sends an ordinary request.
	if a := g.get("/page/x?access_token="+token, "Accept: text/event-stream"); a.StatusCode != 200 || a.seen(t).Get("Seen-Path") != "/page/x" {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
	for _, line := range g.lines() {
		for name, value := range line {
			if text, ok := value.(string); ok && strings.Contains(text, token[len(token)-20:]) {
				t.Errorf("the access log has the token in %s", name)
			}
		}
	}
}

func TestARedirectToTLSDoesNotRepeatTheToken(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(seen), credentialRoutes, "redirect: https")
	a := g.get("/page/x?a=1&access_token=secret&t=secret&b=2", "Host: api.example")
	if got := a.Header.Get("Location"); a.StatusCode != 308 || got != "https://api.example/page/x?a=1&b=2" {
		t.Errorf("%d %s", a.StatusCode, got)
	}
}

func TestAClientLearnsThatItsTokenIsInTheWrongForm(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), explainRoutes)
	bearer := g.token(issuer.Claims{Tenant: "acme"})
	token := strings.TrimPrefix(bearer, "Bearer ")
	for name, c := range map[string]struct{ path, header, want string }{
		"no scheme":      {"/api/x", "Authorization: " + token, "the word Bearer"},
		"another scheme": {"/api/x", "Authorization: Token " + token, "the word Bearer"},
		"in the address": {"/api/x?access_token=" + token, "", "in the address"},
		"none":           {"/api/x", "", "A valid bearer token is required."},
	} {
		var headers []string
		if c.header != "" {
			headers = append(headers, c.header)
		}
		a := g.get(c.path, headers...)
		detail := a.problem(t).Detail
		if a.StatusCode != http.StatusUnauthorized || !strings.Contains(detail, c.want) || strings.Contains(detail, token) {
			t.Errorf("%s: %d %s, want 401 and %q", name, a.StatusCode, detail, c.want)
		}
		if got := a.Header.Get("WWW-Authenticate"); got != `Bearer realm="sluice"` { // RFC 6750 §3.1
			t.Errorf("%s: challenge %s", name, got)
		}
	}
}
