package admin

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/sessionapi"
	"sluice/tenant/login/oidc"
	"sluice/tenant/login/session"
)

func newSessionStore(t testing.TB) *session.Store {
	store, err := session.New(session.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Stop(context.Background()) })
	return store
}

// browser is a browser with its cookies, on a page of the listener.
type browser struct {
	t       *testing.T
	s       *fixture
	origin  string
	cookies map[string]*http.Cookie
}

func newBrowser(t *testing.T, s *fixture) *browser {
	return &browser{t: t, s: s, origin: "http://127.0.0.1:9090", cookies: map[string]*http.Cookie{}}
}

func (b *browser) call(method, path, body string, headers ...string) *httptest.ResponseRecorder {
	b.t.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Host = "127.0.0.1:9090"
	if api.Mutates(method) {
		r.Header.Set("Origin", b.origin)
		r.Header.Set("Sec-Fetch-Site", "same-origin")
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	for _, c := range b.cookies {
		if strings.HasPrefix(r.URL.Path, c.Path) {
			r.AddCookie(c)
		}
	}
	w := do(b.t, b.s, r)
	for _, c := range w.Result().Cookies() {
		if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode {
			b.t.Errorf("%s is not HttpOnly and SameSite=Strict: %s", c.Name, c)
		}
		if b.cookies[c.Name] = c; c.MaxAge < 0 {
			delete(b.cookies, c.Name)
		}
	}
	return w
}

func (b *browser) session() (a sessionResponse) {
	b.t.Helper()
	w := b.call("GET", "/api/v1/session", "")
	if err := json.Unmarshal(w.Body.Bytes(), &a); err != nil || w.Code != 200 {
		b.t.Fatalf("GET session: %d %v %s", w.Code, err, w.Body)
	}
	return a
}

func TestASessionHasTheRightsOfItsToken(t *testing.T) {
	s, _ := newServer(t, new(bool))
	b := newBrowser(t, s)
	if a := b.session(); a.Operator != nil || !a.Login.Token || a.Login.OIDC != nil {
		t.Fatalf("nobody signed in: %+v", a)
	}
	expect(t, b.call("GET", "/api/v1/status", ""), 401)
	expect(t, b.call("POST", "/api/v1/session", `{"token":"wrong"}`), 401)
	expect(t, b.call("POST", "/api/v1/session", `{}`), 422)
	expect(t, b.call("POST", "/api/v1/session", `{"token":"`+token+`"}`), 200)
	if a := b.session(); a.Operator == nil || *a.Operator != (operatorResponse{"bootstrap", "bootstrap", "admin", "token"}) || !a.Until.After(*a.IdleUntil) {
		t.Fatalf("signed in: %+v", a)
	}
	expect(t, b.call("GET", "/api/v1/status", ""), 200)
	expect(t, b.call("POST", "/api/v1/config:reload", ""), 200)
	if e := s.deps.Audit.(*journal).last(t); e.Operator != "bootstrap" || e.Method != api.MethodToken {
		t.Errorf("in the audit: %+v", e)
	}

	kept := *b // a copy of the cookies, as an attacker may have
	kept.cookies = map[string]*http.Cookie{}
	for name, c := range b.cookies {
		kept.cookies[name] = c
	}
	expect(t, b.call("DELETE", "/api/v1/session", ""), 204)
	if a := b.session(); a.Operator != nil || len(b.cookies) != 0 {
		t.Errorf("signed out: %+v, %v", a, b.cookies)
	}
	expect(t, kept.call("GET", "/api/v1/status", ""), 401)
	expect(t, b.call("DELETE", "/api/v1/session", ""), 204)
}

func TestAViewersSessionSeesAndCannotChange(t *testing.T) {
	s, _ := newServer(t, new(bool))
	b := newBrowser(t, s)
	expect(t, b.call("POST", "/api/v1/session", `{"token":"oidc-viewer"}`), 200)
	expect(t, b.call("GET", "/api/v1/status", ""), 200)
	expect(t, b.call("POST", "/api/v1/config:reload", ""), 403)
}

// Pages of another site, or of another port of this host, to which the browser also sends the cookie.
func TestAnotherOriginsPageCannotUseTheSession(t *testing.T) {
	s, _ := newServer(t, new(bool))
	b := newBrowser(t, s)
	expect(t, b.call("POST", "/api/v1/session", `{"token":"`+token+`"}`), 200)
	for _, headers := range [][]string{
		{"Sec-Fetch-Site", "cross-site", "Origin", "https://evil.example"},
		{"Sec-Fetch-Site", "same-site", "Origin", "http://127.0.0.1:3000"},
		{"Sec-Fetch-Site", "", "Origin", "http://127.0.0.1:3000"}, // an old browser, or plain HTTP with a host name
	} {
		expect(t, b.call("POST", "/api/v1/config:reload", "", headers...), 403)
		expect(t, b.call("DELETE", "/api/v1/session", "", headers...), 403)
		expect(t, b.call("POST", "/api/v1/session", `{"token":"`+token+`"}`, headers...), 403)
	}
	// nginx sends its upstream's name as Host, unless it is configured otherwise.
	expect(t, b.call("POST", "/api/v1/config:reload", "", "Origin", "https://sluice.example.com"), 200)
	// Calls with a token do not come from browsers.
	expect(t, b.call("POST", "/api/v1/config:reload", "", "Authorization", "Bearer "+token, "Sec-Fetch-Site", "cross-site"), 200)
}

func TestASessionEndsWhenIdleAndAtItsMaximumAge(t *testing.T) { synctest.Test(t, endsWhenIdleAndOld) }

func endsWhenIdleAndOld(t *testing.T) {
	s, _ := newServer(t, new(bool))
	b := newBrowser(t, s)
	signIn := func() { t.Helper(); expect(t, b.call("POST", "/api/v1/session", `{"token":"`+token+`"}`), 200) }
	signIn()
	for range 13 { // the operator is active
		time.Sleep(55 * time.Minute)
		expect(t, b.call("GET", "/api/v1/status", ""), 200)
	}
	time.Sleep(10 * time.Minute)
	expect(t, b.call("GET", "/api/v1/status", ""), 401)

	signIn()
	for range 3 { // the page refreshes itself
		time.Sleep(19 * time.Minute)
		expect(t, b.call("GET", "/api/v1/status", "", idleHeader, "true"), 200)
	}
	time.Sleep(4 * time.Minute)
	expect(t, b.call("GET", "/api/v1/status", "", idleHeader, "true"), 401)
}

func TestASessionEndsWithWhatVouchedForIt(t *testing.T) {
	one, _ := newServer(t, new(bool))
	one.deps.Sessions.Provider = provider{}
	other := func(bootstrap conf.Secret, change func(*Sessions)) *fixture {
		deps := one.deps
		deps.Token = bootstrap
		change(&deps.Sessions)
		return listenerWith(deps)
	}
	for _, c := range []struct {
		what      string
		other     *fixture
		byToken   int
		byAccount int
	}{
		{"the same", other(token, func(*Sessions) {}), 200, 200},
		{"with another token", other("another-token-0123456789", func(*Sessions) {}), 401, 200},
		{"without admin.oidc", other(token, func(s *Sessions) { s.Provider = nil }), 200, 401},
		{"another cluster", other(token, func(s *Sessions) { s.Store = newSessionStore(t) }), 401, 401},
	} {
		for with, want := range map[string]int{token: c.byToken, "oidc-admin": c.byAccount} {
			b, link := newBrowser(t, one), makeLink(t, one, with, `{}`)
			expect(t, b.call("POST", "/api/v1/session", `{"token":"`+with+`"}`), 200)
			b.s = c.other
			if w := b.call("GET", "/api/v1/status", ""); w.Code != want {
				t.Errorf("%s, a session of %s: %d, want %d", c.what, with, w.Code, want)
			}
			if w := b.call("POST", "/api/v1/session", link); w.Code != want {
				t.Errorf("%s, a link of %s: %d, want %d", c.what, with, w.Code, want)
			}
		}
	}
}

// makeLink returns the body that signs in with a new link.
func makeLink(t *testing.T, s *fixture, bearer, body string) string {
	t.Helper()
	w := send(t, s, "POST", "/api/v1/session:link", "Bearer "+bearer, body)
	expect(t, w, 201)
	var made struct{ Path string }
	if err := json.Unmarshal(w.Body.Bytes(), &made); err != nil {
		t.Fatal(err)
	}
	text, found := strings.CutPrefix(made.Path, "/ui/signin#link=")
	if !found {
		t.Fatalf("path %q", made.Path)
	}
	return `{"link":"` + text + `"}`
}

func TestALinkSignsInOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t, new(bool))
		b, link := newBrowser(t, s), makeLink(t, s, "oidc-viewer", `{"for":"1m"}`)
		expect(t, b.call("POST", "/api/v1/session", link), 200)
		if a := b.session(); a.Operator == nil || a.Operator.Role != "viewer" {
			t.Errorf("signed in as %+v", a.Operator)
		}
		expect(t, b.call("POST", "/api/v1/session:link", `{}`), 409) // otherwise a session could be extended without end
		expect(t, newBrowser(t, s).call("POST", "/api/v1/session", link), 401)

		expect(t, send(t, s, "POST", "/api/v1/session:link", "Bearer "+token, `{"for":"25h"}`), 422)
		link = makeLink(t, s, token, `{}`)
		time.Sleep(linkTime + time.Second)
		expect(t, b.call("POST", "/api/v1/session", link), 401)
	})
}

// shortTokens accepts every token, for two minutes.
type shortTokens struct{}

func (shortTokens) Operator(context.Context, string) (api.Operator, error) {
	return api.Operator{Name: "ci", Role: api.RoleAdmin, Method: api.MethodOIDC, Expires: time.Now().Add(2 * time.Minute)}, nil
}

func TestNoSessionOutlivesItsToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newServer(t, new(bool))
		s.deps.Operators = shortTokens{}
		byLink, byToken, unused := newBrowser(t, s), newBrowser(t, s), makeLink(t, s, "short", `{"for":"24h"}`)
		expect(t, byLink.call("POST", "/api/v1/session", makeLink(t, s, "short", `{}`)), 200)
		expect(t, byToken.call("POST", "/api/v1/session", `{"token":"short"}`), 200)
		time.Sleep(2 * time.Minute)
		expect(t, byLink.call("GET", "/api/v1/status", ""), 401)
		expect(t, byToken.call("GET", "/api/v1/status", ""), 401)
		expect(t, byLink.call("POST", "/api/v1/session", unused), 401)
	})
}

func TestASecondSignInEndsTheFirstSession(t *testing.T) {
	s, _ := newServer(t, new(bool))
	b := newBrowser(t, s)
	expect(t, b.call("POST", "/api/v1/session", `{"token":"`+token+`"}`), 200)
	first := *b
	first.cookies = maps.Clone(b.cookies)
	expect(t, b.call("POST", "/api/v1/session", `{"token":"oidc-viewer"}`), 200)
	expect(t, first.call("GET", "/api/v1/status", ""), 401)
	if a := b.session(); a.Operator == nil || a.Operator.Role != "viewer" || len(b.cookies) != 1 {
		t.Errorf("signed in as %+v, with %v", a.Operator, b.cookies)
	}
}

func TestOperatorsSeeAndEndSessions(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for _, who := range [][2]string{{"acme", "ada"}, {"acme", "bob"}, {"acme", "cy"}, {"globex", "gus"}} {
		r := session.Record{
			App: "shop", Tenant: who[0], Subject: who[1], Name: who[1] + "@example.com", Until: time.Now().Add(time.Hour),
		}
		if _, _, err := s.deps.Sessions.Store.Begin(t.Context(), r, ""); err != nil {
			t.Fatal(err)
		}
	}
	chief, viewer := newBrowser(t, s), newBrowser(t, s)
	expect(t, chief.call("POST", "/api/v1/session", `{"token":"`+token+`"}`), 200)
	expect(t, viewer.call("POST", "/api/v1/session", `{"token":"oidc-viewer"}`), 200)
	link := makeLink(t, s, "oidc-viewer", `{}`)
	listed := func(path string, want int) []sessionapi.BrowserSession {
		t.Helper()
		var got api.List[sessionapi.BrowserSession]
		w := chief.call("GET", "/api/v1/"+path, "")
		if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || len(got.Items) != want {
			t.Fatalf("%s: %v %s, want %d sessions", path, err, w.Body, want)
		}
		return got.Items
	}
	user, own := listed("sessions?tenant=acme", 3)[0], listed("operator-sessions?subject=bootstrap", 1)[0]
	if !own.Current {
		t.Errorf("the caller's own session: %+v", own)
	}
	expect(t, viewer.call("DELETE", "/api/v1/sessions/"+user.ID, ""), 403)
	expect(t, chief.call("DELETE", "/api/v1/sessions/"+own.ID, ""), 404) // that needs a higher role
	expect(t, chief.call("DELETE", "/api/v1/sessions/"+user.ID, ""), 204)
	expect(t, chief.call("POST", "/api/v1/sessions:end", `{}`), 422)
	expect(t, chief.call("POST", "/api/v1/sessions:end", `{"tenant":"acme","reason":"breach"}`), 200)
	if e := s.deps.Audit.(*journal).last(t); e.ID != "acme" || e.Reason != "breach" || string(e.After) != `{"ended":2}` {
		t.Errorf("in the audit log: %+v", e)
	}
	listed("sessions?subject=gus@example.com", 1)
	listed("sessions?q=GUS@Exam", 1)
	listed("sessions?q=gus@elsewhere", 0)

	expect(t, chief.call("POST", "/api/v1/operator-sessions:end", `{"subject":"`+viewer.session().Operator.Name+`"}`), 200)
	expect(t, viewer.call("GET", "/api/v1/status", ""), 401)
	expect(t, viewer.call("POST", "/api/v1/session", link), 401)

	expect(t, chief.call("POST", "/api/v1/sessions:renew-secret", `{}`), 200)
	expect(t, chief.call("GET", "/api/v1/status", ""), 401)
	expect(t, chief.call("POST", "/api/v1/session", `{"token":"`+token+`"}`), 200)
	listed("sessions", 0)
}

// provider accepts the code good.
type provider struct{ down bool }

func (provider) Issuer() string { return "https://id.example/" }

func (p provider) Authorize(_ context.Context, a *oidc.Request) (string, error) {
	if p.down {
		return "", errors.New("the identity provider does not answer")
	}
	return "https://id.example/authorize?" + url.Values{"state": {a.State}, "redirect_uri": {a.Redirect}}.Encode(), nil
}

func (provider) Redeem(_ context.Context, a *oidc.Request, code string) (api.Operator, string, error) {
	switch {
	case a.Verifier == "" || a.Nonce == "":
		return api.Operator{}, "", errors.New("the login is not complete")
	case code == "stranger":
		return api.Operator{Name: "u2", Display: "bob@example.com", Method: api.MethodOIDC}, "https://id.example/logout?u2", nil
	case code != "good":
		return api.Operator{}, "", errors.New("the identity provider refuses to give a token")
	}
	return api.Operator{Name: "u1", Display: "ada@example.com", Role: api.RoleOperator, Method: api.MethodOIDC}, "https://id.example/logout?u1", nil
}

func TestTheProvidersLogInBeginsASession(t *testing.T) {
	plain, _ := newServer(t, new(bool))
	deps := plain.deps
	expect(t, newBrowser(t, plain).call("POST", "/api/v1/session:authorize", ""), 409)
	deps.Sessions.Provider = provider{down: true}
	expect(t, newBrowser(t, listenerWith(deps)).call("POST", "/api/v1/session:authorize", ""), 503)

	deps.Sessions.Provider = provider{}
	s := listenerWith(deps)
	b := newBrowser(t, s)
	b.origin = "https://sluice.example.com" // behind a proxy that terminates TLS
	begin := func() (state string) {
		t.Helper()
		w := b.call("POST", "/api/v1/session:authorize", "")
		var response struct{ URL string }
		if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil || w.Code != 200 {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
		u, err := url.Parse(response.URL)
		if err != nil || u.Query().Get("redirect_uri") != "https://sluice.example.com/ui/signin" {
			t.Fatalf("the provider is given %s", response.URL)
		}
		return u.Query().Get("state")
	}
	first, second := begin(), begin() // in two tabs
	expect(t, newBrowser(t, s).call("POST", "/api/v1/session", `{"code":"good","state":"`+first+`"}`), 401)
	expect(t, b.call("POST", "/api/v1/session", `{"code":"wrong","state":"`+second+`"}`), 401)
	expect(t, b.call("POST", "/api/v1/session", `{"code":"good","state":"`+first+`"}`), 200)
	if a := b.session(); a.Operator == nil || *a.Operator != (operatorResponse{"u1", "ada@example.com", "operator", "oidc"}) || a.Login.OIDC.Issuer != "https://id.example/" {
		t.Errorf("signed in: %+v", a)
	}
	for _, c := range b.cookies {
		if !c.Secure || c.Path == "/" && !strings.HasPrefix(c.Name, "__Host-") {
			t.Errorf("over TLS: %s", c)
		}
	}
	if w := b.call("POST", "/api/v1/session", `{"code":"stranger","state":"`+begin()+`"}`); w.Code != 403 || !strings.Contains(w.Body.String(), "bob@example.com") {
		t.Errorf("without a role: %d %s", w.Code, w.Body)
	}
	if e := s.deps.Audit.(*journal).last(t); e.Kind != "session" || e.Status != 403 || e.Role != "none" || !strings.Contains(e.Reason, "bob@example.com") {
		t.Errorf("the audit log has %+v for a sign-in without a role", e)
	}
	// Signing out says where to end the session at the provider, also to a person without a role.
	if w := b.call("DELETE", "/api/v1/session", ""); w.Code != 200 || !strings.Contains(w.Body.String(), "https://id.example/logout?u2") {
		t.Errorf("signed out: %d %s", w.Code, w.Body)
	}
	expect(t, b.call("DELETE", "/api/v1/session", ""), 204)
	if a := b.session(); a.Operator != nil {
		t.Errorf("still signed in: %+v", a)
	}
}
