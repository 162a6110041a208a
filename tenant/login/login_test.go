package login

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer/providertest"
	"sluice/tenant/auth"
	"sluice/tenant/login/session"
)

// browser is a browser on the pages of one application.
type browser struct {
	t        testing.TB
	app      *App
	provider *providertest.Provider
	keys     *auth.KeyStore
	cookies  map[string]string
	host     string
	atIssuer http.CookieJar // its cookies of the provider
}

func start(t testing.TB, change func(*conf.Login, *providertest.Settings)) *browser {
	p := providertest.Start(t)
	l := conf.Login{
		Issuer: p.URL(), ClientID: providertest.ClientID, ClientSecret: providertest.ClientSecret, Audience: "https://api",
		SendToken: "access", Path: "/oauth2", Logout: "issuer",
		IdleTimeout: conf.Duration(2 * time.Hour), MaxAge: conf.Duration(24 * time.Hour),
	}
	if change != nil {
		p.Change(func(s *providertest.Settings) { change(&l, s) })
	}
	store, err := session.New(session.Options{})
	if err != nil {
		t.Fatal(err)
	}
	keys, s := auth.NewKeyStore(auth.KeyStoreOptions{}), &Service{Store: store, Log: slog.New(slog.DiscardHandler)}
	app, err := s.Compile("shop", conf.Auth{Logins: map[string]conf.Login{"shop": l}}, keys, auth.Options{})
	if err != nil {
		t.Fatal(err)
	}
	keys.Use(app.KeySets()...)
	var run sync.WaitGroup
	run.Go(func() { keys.Run(t.Context()) })
	t.Cleanup(func() { store.Stop(context.Background()); run.Wait() })
	if err := keys.AwaitKeys(t.Context()); err != nil {
		t.Fatal(err)
	}
	return (&browser{t: t, app: app, provider: p, keys: keys}).another()
}

// another returns a browser without cookies on the same pages.
func (b browser) another() *browser {
	b.cookies = map[string]string{}
	b.host = "shop.example"
	b.atIssuer, _ = cookiejar.New(nil)
	return &b
}

func (b *browser) request(method, target, body string) *Request {
	r := &Request{Request: httptest.NewRequest(method, target, strings.NewReader(body)), Scheme: "https", Host: b.host, Page: true}
	r.Header.Set("Cookie", `other={"not": "valid"}`)
	for name, value := range b.cookies {
		r.Header.Add("Cookie", name+"="+value)
	}
	return r
}

// send sends a request without a session, or for an endpoint, and keeps the cookies.
func (b *browser) send(r *Request) (reply *Reply) {
	if endpoint := b.app.Endpoint(r.URL.Path); endpoint != "" {
		reply = b.app.Serve(r, endpoint, func(*auth.Identity) bool { return true })
	} else {
		reply = b.app.Demand(r, r.URL.RequestURI())
	}
	return b.keep(reply)
}

func (b *browser) keep(reply *Reply) *Reply {
	for _, c := range reply.Cookies {
		if !strings.HasPrefix(c.Name, "__Host-") || !IsOwnCookie(c.Name) || c.Valid() != nil || len(c.String()) > 4000 {
			b.t.Errorf("the cookie %s", c)
		}
		if b.cookies[c.Name] = c.Value; c.MaxAge < 0 {
			delete(b.cookies, c.Name)
		}
	}
	return reply
}

func (b *browser) open(target string) *Reply { return b.send(b.request("GET", target, "")) }

// atProvider follows a redirect to the provider, logs in there, and returns where the provider sends the browser.
func (b *browser) atProvider(reply *Reply) string {
	b.t.Helper()
	if reply.Kind != Redirect || !strings.HasPrefix(reply.URL, b.provider.URL()) || len(reply.URL) > 2000 {
		b.t.Fatalf("%+v, want a redirect to the provider", reply)
	}
	return b.getAtProvider(reply.URL + "&username=ada").Header.Get("Location")
}

// logIn opens a page, and logs in as often as it is sent to the provider.
func (b *browser) logIn(target string) *Reply {
	return b.follow(b.open(target), "ada")
}

// follow follows redirects to the provider and back. Where the provider asks who is there, it names the user; without
// one, it returns nil there.
func (b *browser) follow(reply *Reply, user string) *Reply {
	b.t.Helper()
	for range 4 {
		if reply.Kind != Redirect || !strings.HasPrefix(reply.URL, b.provider.URL()) {
			return reply
		}
		back := b.getAtProvider(reply.URL).Header.Get("Location")
		if back == "" && user == "" {
			return nil
		}
		if back == "" {
			back = b.getAtProvider(reply.URL + "&username=" + user).Header.Get("Location")
		}
		reply = b.open(back)
	}
	b.t.Fatal("the log-in goes round in circles")
	return nil
}

func (b *browser) getAtProvider(address string) *http.Response {
	b.t.Helper()
	client := http.Client{
		Jar: b.atIssuer, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	response, err := client.Get(address)
	if err != nil {
		b.t.Fatal(err)
	}
	response.Body.Close()
	return response
}

// content returns the content of the browser's session.
func (b *browser) content() *content {
	_, c := b.app.open(b.request("GET", "/", ""), time.Now())
	return c
}

// change changes the record and the content of the browser's session.
func (b *browser) change(f func(*session.Record, *content)) {
	x, c := b.app.open(b.request("GET", "/", ""), time.Now())
	r := *x.Record()
	f(&r, c)
	x.Replace(b.t.Context(), r, c)
}

// expire lets the tokens of the browser's session expire.
func (b *browser) expire() {
	now := time.Now()
	b.change(func(_ *session.Record, c *content) { c.schedule = schedule{now, now, now} })
}

// grant returns what the session grants after some time.
func (b *browser) grant(after time.Duration) (*Grant, error) {
	_, g, err := b.app.Identify(b.request("GET", "/", ""), time.Now().Add(after))
	return g, err
}

func (b *browser) loggedIn() bool { g, _ := b.grant(0); return g != nil }

func (b *browser) arrives(reply *Reply, at string) {
	b.t.Helper()
	if reply == nil || reply.Kind != Redirect || reply.URL != at || !b.loggedIn() {
		b.t.Fatalf("%+v, want a session and a redirect to %s", reply, at)
	}
}

func (b *browser) fails(reply *Reply, why string) {
	b.t.Helper()
	said := reply.Detail + cmp.Or(reply.Cause, errors.New("")).Error()
	if reply.Kind == Redirect || !strings.Contains(said, why) || !strings.HasPrefix(reply.URL, "/oauth2/login") || b.loggedIn() {
		b.t.Fatalf("%+v, want no session, and a page with a link and %q", reply, why)
	}
}

func TestOnlyAPersonWhoOpensAPageGoesToTheProvider(t *testing.T) {
	b := start(t, nil)
	for _, c := range []struct {
		what, method, fields string
		want                 Kind
	}{
		{"a page", "GET", "Sec-Fetch-Mode=navigate&Sec-Fetch-Dest=document", Redirect},
		{"a page over plain HTTP", "GET", "", Redirect},
		{"a page through a service worker", "GET", "Sec-Fetch-Mode=navigate&Sec-Fetch-Dest=empty", Redirect},
		{"a script that wants HTML", "GET", "Sec-Fetch-Mode=cors&Sec-Fetch-Dest=empty", Required},
		{"jQuery", "GET", "X-Requested-With=XMLHttpRequest", Required},
		{"an icon", "GET", "Sec-Fetch-Mode=no-cors&Sec-Fetch-Dest=image", Required},
		{"a frame", "GET", "Sec-Fetch-Mode=navigate&Sec-Fetch-Dest=iframe", Required},
		{"a prefetch", "GET", "Sec-Fetch-Mode=navigate&Sec-Purpose=prefetch%3Bprerender", Required},
		{"a form", "POST", "Sec-Fetch-Mode=navigate&Sec-Fetch-Dest=document", Required},
	} {
		r := b.request(c.method, "/orders", "")
		fields, _ := url.ParseQuery(c.fields)
		for name, values := range fields {
			r.Header[name] = values
		}
		if reply := b.send(r); reply.Kind != c.want || c.want == Required && (reply.Cookies != nil || reply.URL == "") {
			t.Errorf("%s: %+v", c.what, reply)
		}
	}
}

func TestTabsAndTheBackButton(t *testing.T) {
	b := start(t, nil)
	var tabs []string
	for _, page := range []string{"/a", "/b", "/c"} {
		tabs = append(tabs, b.atProvider(b.open(page)))
	}
	b.arrives(b.open(tabs[1]), "/b")
	b.arrives(b.open(tabs[0]), "/a")
	b.arrives(b.open(tabs[1]), "/b")
	if sessions := b.app.service.Store.List((*session.Record).OfUser); len(b.cookies) != 2 || len(sessions) != 1 || b.provider.Counts().Reused > 0 {
		t.Errorf("%d sessions, the cookies %v, and %+v", len(sessions), b.cookies, b.provider.Counts())
	}
	b.open("/oauth2/logout")
	b.fails(b.open(tabs[1]), "used already")

	// Two tabs open at once, before there is a cookie.
	clear(b.cookies)
	first, second := b.request("GET", "/a", ""), b.request("GET", "/b", "")
	back := b.atProvider(b.send(first))
	b.send(second)
	b.arrives(b.open(b.atProvider(b.open(back))), "/a")
}

func TestALogInThatCannotSucceedEndsOnAPage(t *testing.T) {
	b := start(t, nil)
	back := b.atProvider(b.open("/orders"))
	b.fails(b.open("/oauth2/callback?code=x&state=y"), "no log-in")
	b.fails(b.open(back+"&error=access_denied&error_description=Not+a+member"), "Not a member")
	b.fails(b.open(strings.Replace(back, "iss=http", "iss=ftp", 1)), "names the issuer")
	b.fails(b.open(strings.Replace(back, "iss=", "x=", 1)), "names the issuer")
	late := b.app.service.Store.Seal(t.Context(), statePurpose+"shop", Attempt{To: "/orders", Until: time.Now().Unix() - 1})
	b.fails(b.open("/oauth2/callback?state="+late), "too long ago")
	for _, callback := range []string{"/oauth2/callback?state=" + late, back + "&error=access_denied"} {
		if reply := b.open(callback); reply.Kind != Failed {
			t.Errorf("%s: %+v, want the kind that has status 400", callback, reply)
		}
	}

	clear(b.cookies)
	reply := b.open(back)
	if b.fails(reply, "Allow cookies"); reply.URL != "/oauth2/login?return_to=%2Forders" {
		t.Errorf("it tries again at %s", reply.URL)
	}
	// A browser that never keeps the right cookie goes round once.
	b.cookies["__Host-sluice-login-shop"] = BrowserKey("")
	again := b.atProvider(b.open(back))
	b.cookies["__Host-sluice-login-shop"] = BrowserKey("")
	b.fails(b.open(again), "Allow cookies")

	for why, s := range map[string]providertest.Settings{
		"another log-in": {Claims: map[string]any{"nonce": "other"}},
		"another client": {Claims: map[string]any{"azp": "other", "aud": []string{"web", "other"}}},
		"opaque":         {Opaque: true},
		"503":            {Down: true},
	} {
		s.TTL = time.Hour
		b.provider.Change(func(now *providertest.Settings) { *now = s })
		reply := b.logIn("/orders")
		b.fails(reply, why)
		if s.Down && reply.Kind != Unavailable {
			t.Errorf("%+v, want the kind that has status 503", reply)
		}
	}
	b = start(t, func(_ *conf.Login, s *providertest.Settings) {
		s.Metadata = map[string]any{"issuer": "https://other.example/"}
	})
	b.fails(b.open("/orders"), `names the issuer "https://other.example/"`)
}

func TestALogInLeadsBackToTheSameHost(t *testing.T) {
	b := start(t, nil)
	long := "/search?q=" + strings.Repeat("x", 2500)
	for to, want := range map[string]string{
		"/orders?a=b%20c#top": "/orders?a=b%20c#top", "https://shop.example/orders": "/orders", long: long, long + long: "/search",
		`/a#b\c?d`: `/a#b\c?d`, "/a?b#" + long + long: "/a?b", "/oauth2/logout#top": "/",
		"https://shop.example.other.example/": "/", "https://shop.example//other.example": "/", "//other.example": "/",
		`/\other.example`: "/", "/\t/other.example": "/", "javascript:1": "/", "": "/", "/a/../oauth2/logout": "/",
	} {
		delete(b.cookies, "__Host-sluice-session-shop")
		if b.arrives(b.logIn("/oauth2/login?return_to="+url.QueryEscape(to)), want); len(b.cookies) != 2 {
			t.Errorf("%d cookies are left", len(b.cookies))
		}
	}
	// What browsers make of a text, after the WHATWG's URL parser.
	asBrowsers := strings.NewReplacer("\t", "", "\n", "", "\r", "", `\`, "/")
	pieces, random := []string{"/", "/", `\`, "\t", "\n", " ", ".", "?", "#", "@", ":", "x", "%2f"}, rand.New(rand.NewPCG(3, 4))
	for range 5000 {
		var to string
		for range random.IntN(6) {
			to += pieces[random.IntN(len(pieces))]
		}
		if got := asBrowsers.Replace(localPath(to)); got[0] != '/' || strings.HasPrefix(got, "//") {
			t.Fatalf("%q leads to %q", to, got)
		}
	}
}

func TestOrganizationsOfAuth0(t *testing.T) {
	b := start(t, func(_ *conf.Login, s *providertest.Settings) {
		s.Metadata = map[string]any{"mfa_challenge_endpoint": "x"}
	})
	reply := b.open("/?invitation=inv1&organization=org_a&organization_name=a")
	if !strings.Contains(reply.URL, "invitation=inv1") || !strings.Contains(reply.URL, "audience=https") {
		t.Errorf("the provider gets %s", reply.URL)
	}
	changed := *reply
	changed.URL = strings.Replace(reply.URL, "organization=org_a", "organization=org_b", 1)
	b.fails(b.open(b.atProvider(&changed)), "not for the organization")
	b.arrives(b.open(b.atProvider(reply)), "/")

	atDomain := b.request("GET", "/oauth2/login?organization=org_b", "")
	atDomain.Tenant = "org_c"
	if to := b.send(atDomain).URL; !strings.Contains(to, "organization=org_c") {
		t.Errorf("a tenant's domain logs in at %s", to)
	}
	back := b.atProvider(b.open("/oauth2/login?organization=org_b"))
	b.arrives(b.open(back), "/")
	b.arrives(b.open(back), "/")
	sessions := b.app.service.Store.List((*session.Record).OfUser)
	if g, _ := b.grant(0); g.Identity.Tenant != "org_b" || len(sessions) != 1 || b.provider.Counts().Reused > 0 {
		t.Errorf("%+v in one of %d sessions", g.Identity, len(sessions))
	}
}

func TestWhichTokenNamesTheCallerAndGoesToServices(t *testing.T) {
	for _, c := range []struct{ audience, send, want string }{
		{"", "access", "Bearer opaque-"}, {providertest.ClientID, "id", "Bearer eyJ"}, {"", "none", ""},
	} {
		b := start(t, func(l *conf.Login, s *providertest.Settings) {
			l.Audience, l.SendToken, l.TenantClaim, s.Opaque = c.audience, c.send, "email", true
		})
		b.arrives(b.logIn("/"), "/")
		g, _ := b.grant(0)
		if sent := strings.Join(g.Authorization, ""); g.Identity.Tenant != "ada@acme.example" || !strings.HasPrefix(sent, c.want) || c.want == "" && sent != "" {
			t.Errorf("%+v: %+v, %q", c, g.Identity, sent)
		}
		if to := b.open("/oauth2/logout").URL; strings.Contains(to, "id_token_hint") == (c.send == "id") {
			t.Errorf("%+v: the log-out leads to %s", c, to)
		}
	}
}

func TestTokensAreRenewedOnceAndOnlyARefusalEndsTheSession(t *testing.T) {
	b := start(t, nil)
	b.arrives(b.logIn("/"), "/")
	first, _ := b.grant(0)
	if g, _ := b.grant(56 * time.Minute); g != first {
		t.Error("a request with a valid token waits for the renewal")
	}
	<-first.renewed
	second, _ := b.grant(0)
	if second.Authorization[0] == first.Authorization[0] || b.provider.Counts().Refreshed != 1 {
		t.Errorf("after the renewal ahead of time: %+v", b.provider.Counts())
	}
	x, _ := b.app.find(b.request("GET", "/", ""), time.Now())

	b.expire()
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			if g, err := b.grant(0); g == nil || g.Authorization[0] == second.Authorization[0] {
				t.Errorf("no new token: %v", err)
			}
		})
	}
	if all.Wait(); b.provider.Counts() != (providertest.Counts{Refreshed: 2}) {
		t.Errorf("after 20 requests at once: %+v", b.provider.Counts())
	}

	// Neither an outage nor a token that cannot be used loses the refresh token.
	for _, s := range []providertest.Settings{{Down: true}, {Opaque: true, TTL: time.Hour}} {
		b.provider.Change(func(now *providertest.Settings) { *now = s })
		b.expire()
		if _, err := b.grant(0); !errors.Is(err, ErrNotRenewed) {
			t.Errorf("%+v: %v", s, err)
		}
	}
	b.provider.Change(func(s *providertest.Settings) { s.Opaque = false })
	if g, err := b.grant(retryDelay); g == nil || b.provider.Counts().Reused > 0 {
		t.Errorf("after the outage: %v, %+v", err, b.provider.Counts())
	}

	b.provider.Change(func(s *providertest.Settings) { s.Revoked = true })
	b.expire()
	if g, err := b.grant(0); g != nil || err != nil || !x.Record().Ended {
		t.Errorf("after a refusal: %+v, %v", g, err)
	}
}

func TestWithoutARefreshTokenTheSessionEndsWithItsToken(t *testing.T) {
	b := start(t, func(_ *conf.Login, s *providertest.Settings) { s.NoRefresh = true })
	var log strings.Builder
	b.app.service.Log = slog.New(slog.NewTextHandler(&log, nil))
	b.arrives(b.logIn("/"), "/")
	if g, err := b.grant(time.Hour); g != nil || err != nil {
		t.Errorf("%+v, %v", g, err)
	}
	b.another().logIn("/")
	if strings.Count(log.String(), "gives no refresh token") != 1 {
		t.Errorf("want one warning in %s", &log)
	}

	b = start(t, func(l *conf.Login, s *providertest.Settings) {
		l.SendToken = "none"
		s.NoRefresh = true
	})
	b.arrives(b.logIn("/"), "/")
	if g, err := b.grant(90 * time.Minute); g == nil {
		t.Errorf("a session whose token no service gets has ended with it: %v", err)
	}
}

func TestOnlyThePersonLogsOut(t *testing.T) {
	b := start(t, nil)
	b.arrives(b.logIn("/"), "/")
	for what, change := range map[string]func(*Request){
		"a link on another site": func(r *Request) { r.Foreign = true },
		"an image":               func(r *Request) { r.Header.Set("Accept", "image/avif,*/*") },
		"a prefetch":             func(r *Request) { r.Header.Set("Sec-Purpose", "prefetch") },
	} {
		r := b.request("GET", "/oauth2/logout", "")
		if change(r); b.send(r).Kind == Redirect || !b.loggedIn() {
			t.Fatalf("%s logs out", what)
		}
	}
	r := b.request("POST", "/oauth2/logout", "")
	r.Page = false
	next := b.send(r).JSON.(map[string]string)["url"]
	if _, g, _ := b.app.Identify(r, time.Now()); g != nil || strings.Contains(next, "eyJ") || b.provider.Counts().Revoked != 1 {
		t.Errorf("a script's log-out leads to %s, and leaves %+v, %+v", next, g, b.provider.Counts())
	}
}

func TestTheProviderEndsSessions(t *testing.T) {
	b := start(t, nil)
	b.arrives(b.logIn("/"), "/")
	idToken := b.content().ID
	sid, form := auth.UnverifiedClaims(idToken)["sid"], b.provider.LogoutToken
	for _, c := range []struct {
		what, form string
		want       Kind
		ends       bool
	}{
		{"an ID token", "logout_token=" + idToken, Malformed, false},
		{"a changed token", form(map[string]any{"sub": "ada"}) + "AA", Malformed, false},
		{"for another client", form(map[string]any{"sub": "ada", "aud": "other"}), Malformed, false},
		{"with a nonce", form(map[string]any{"sub": "ada", "nonce": "n"}), Malformed, false},
		{"of nobody", form(map[string]any{"sub": nil}), Malformed, false},
		{"of another person", form(map[string]any{"sub": "bob"}), Data, false},
		{"of another session", form(map[string]any{"sub": "ada", "sid": "other"}), Data, false},
		{"from before the log-in", form(map[string]any{"sub": "ada", "iat": time.Now().Unix() - 120}), Data, false},
		{"of the session", form(map[string]any{"sub": nil, "sid": sid}), Data, true},
		{"of the person, without exp", form(map[string]any{"sub": "ada", "exp": nil, "iat": time.Now().Unix() + 60}), Data, true},
	} {
		if reply := b.send(b.request("POST", "/oauth2/backchannel-logout", c.form)); reply.Kind != c.want || b.loggedIn() == c.ends {
			t.Errorf("%s: %+v, logged in: %v", c.what, reply, b.loggedIn())
		}
		if c.ends {
			b.arrives(b.logIn("/"), "/")
		}
	}
}

func TestTLSIsNoticedBehindAnUndeclaredProxy(t *testing.T) {
	for host, want := range map[string]bool{"shop.example": true, "localhost:8080": false, "[::1]:8080": false, "a.localhost": false} {
		r := &Request{Request: httptest.NewRequest("GET", "/", nil), Scheme: "http", Host: host}
		r.Header.Set("Cookie", "name=from a sibling domain")
		if r.secure() {
			t.Errorf("%s is secure without a sign of it", host)
		}
		if r.Header.Set("Sec-Fetch-Site", "none"); r.secure() != want || (r.cookie("name") == "") != want {
			t.Errorf("%s: secure is %v, the cookie %q", host, r.secure(), r.cookie("name"))
		}
	}
}

// BenchmarkIdentify compares a session's cookie with its access token from the cache of verified tokens.
func BenchmarkIdentify(b *testing.B) {
	one := start(b, nil)
	one.arrives(one.logIn("/"), "/")
	r, now := one.request("GET", "/", ""), time.Now()
	access := one.content().Access
	issuers := []conf.Issuer{{Issuer: one.provider.URL(), Audience: "https://api"}}
	tokens, err := auth.Compile(conf.Auth{Issuers: issuers, CacheTokens: 100}, one.keys, auth.Options{})
	if err != nil {
		b.Fatal(err)
	}
	for name, identify := range map[string]func() bool{
		"session": func() bool { _, g, _ := one.app.Identify(r, now); return g != nil },
		"token":   func() bool { id, _ := tokens.Verify(access, now); return id != nil },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if !identify() {
					b.Fatal("refused")
				}
			}
		})
	}
}
