package caller

import (
	"cmp"
	"net/http"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/proxy/reject"
	"sluice/tenant/login"
)

func TestOtherSitesMayOnlyReadWithASession(t *testing.T) {
	s := newSite(t)
	cookie := s.logIn("/oauth2")
	const ada, foreign = "acme standard ada", "Origin: https://other.example"
	for _, c := range []struct{ request, field, second, want string }{
		{"/shop", "Connection: Authorization", "", ada},
		{"/shop", foreign, "", ada},
		{"HEAD /shop", foreign, "", ada},
		{"OPTIONS /shop", foreign, "", ada},
		{"/shop", foreign, "Upgrade: websocket", "forbidden origin"},
		{"POST /shop", foreign, "", "forbidden origin"},
		{"POST /shop", "Origin: https://eu.partner.example", "", "forbidden origin"},
		{"POST /shop", "Origin: https://app.example", "", ada},
		{"POST /shop", "Origin: https://api.example", "", ada},
		{"POST /shop", "Origin: null", "Sec-Fetch-Site: same-origin", ada},
		{"/shop", bearer(s.token(issuer.Claims{Subject: "bob"})), "", "bob"},
		{"/orders", "", "", "forbidden missing_scope"},
		{"/items/1", "", "", "missing"},
		{"/wiki", "", "", "missing"},
	} {
		x := s.open(c.request, cookie, c.field, c.second)
		if got := s.outcome(x); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
		if c.want == ada && !x.IsVerified() {
			t.Errorf("%+v: the session does not count as verified", c)
		}
		h := x.head.HTTP.Header
		hasToken := strings.HasPrefix(h.Get("Authorization"), "Bearer eyJ") && h.Get("Connection") == ""
		if h["Cookie"] != nil || (c.want == ada && (!hasToken || !x.HasSession())) {
			t.Errorf("%+v: the service gets %v, want the session's token and no cookie", c, h)
		}
	}
}

func TestARequestMayBeForgedIfTheBrowserHasAddedItsCredential(t *testing.T) {
	s := newSite(t)
	cookie, token := s.logIn("/oauth2"), bearer(s.token(issuer.Claims{Subject: "bob"}))
	for _, c := range []struct {
		credential, page string
		want             bool
	}{
		{cookie, "Origin: https://other.example", true},
		{cookie, "Sec-Fetch-Site: cross-site", true},
		{cookie, "Sec-Fetch-Site: same-origin", false},
		{cookie, "Origin: https://app.example", false},
		{token, "Origin: https://other.example", false},
	} {
		x := s.open("/shop", c.credential, c.page)
		if outcome := s.outcome(x); x.MayBeForged(x.route) != c.want {
			t.Errorf("%.20s with %s (%s): got %v, want %v", c.credential, c.page, outcome, !c.want, c.want)
		}
	}
}

func TestARequestMayBeForgedIfAPageCanWriteItsCredential(t *testing.T) {
	s := newSite(t)
	offer := func(token string) string { return "Sec-WebSocket-Protocol: bearer, " + token }
	for token, want := range map[string]bool{
		"x":                                    true,
		s.token(issuer.Claims{Subject: "bob"}): true, // its 403 would count for the tenant at the visitor's address
		s.token(issuer.Claims{Tenant: "acme"}): false,
	} {
		for origin, isOther := range map[string]bool{"https://other.example": true, "https://app.example": false} {
			for place, x := range map[string]*Identification{
				"query": s.open("/events?access_token="+token, "Origin: "+origin),
				"subprotocol": s.open("/items", "Origin: "+origin, "Connection: Upgrade", "Upgrade: websocket",
					offer(token)),
			} {
				outcome := s.outcome(x)
				if got := x.MayBeForged(x.route); got != (want && isOther) {
					t.Errorf("%.20s in the %s from %s (%s): got %v", token, place, origin, outcome, got)
				}
			}
		}
	}
}

func TestARequestMayBeForgedIfOnlyItsRefererHasAKey(t *testing.T) {
	s := newSite(t)
	s.rules.keyPrefix = "slc"
	key := "slc_live_" + strings.Repeat("a", 50)
	for field, want := range map[string]bool{"Referer: https://other.example/": true, "Authorization: Bearer ": false} {
		x := s.open("/none", "Sec-Fetch-Site: cross-site", field+key)
		x.StripCredentials()
		if got := x.MayBeForged(nil); !x.HadCredential() || got != want {
			t.Errorf("%s: has a credential: %v; may be forged: %v", field, x.HadCredential(), got)
		}
	}
}

func TestASessionCountsOnlyForTheRoutesOfItsApplication(t *testing.T) {
	s := newSite(t)
	shop, wiki := s.logIn("/oauth2"), s.logIn("/wiki-login")
	for other, want := range map[string]string{
		"orders": "acme standard ada", "open": "acme standard ada",
		"wiki": "unauthenticated malformed", "items": "unauthenticated malformed",
	} {
		x := s.open("/shop", shop)
		x.Authenticate()
		if got := outcomeOf(x, s.decide(x, s.route(other))); got != want {
			t.Errorf("a path that also reads as the route %s: %s, want %s", other, got, want)
		}
	}
	// At /home, the tenant of the shop's session selects a route of the wiki.
	x := s.open("/home", shop)
	x.Authenticate()
	route := s.route("wiki-of-acme")
	if !x.HasSessionOfOtherLogin(route) || x.HasSessionOfOtherLogin(s.route("vip")) {
		t.Error("the shop's session is taken for one of the wiki")
	}
	if x.SwitchLogin(route) || x.Tenant != "" || x.OfferLogin(-1).URL != "/wiki-login/login" {
		t.Errorf("the tenant is %q with %+v, want a log-in at the wiki", x.Tenant, x.OfferLogin(-1))
	}
	x = s.open("/home", shop, wiki)
	if !x.SwitchLogin(route) || s.outcome(x) != "acme standard ada" || x.Login.App != route.Login {
		t.Errorf("with both sessions, the caller is %+v", x.Caller)
	}
}

func TestSelfServiceTakesASessionFromOtherSitesOnlyForItsPage(t *testing.T) {
	s := newSite(t)
	cookie := s.logIn("/oauth2")
	for _, c := range []struct{ page, destination, want string }{
		{"/shop", "document", "acme standard ada"},
		{"/shop", "iframe", "forbidden origin"},
		{"/account", "document", "forbidden origin"},
	} {
		s.route("shop").selfServicePath = c.page
		x := s.open("/shop", cookie, "Sec-Fetch-Site: cross-site", "Sec-Fetch-Dest: "+c.destination)
		if got := s.outcome(x); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestARequestWithoutACredentialIsToldWhatToDo(t *testing.T) {
	s := newSite(t)
	for _, c := range []struct{ request, field, link, detail string }{
		{"/items/1", "Accept: text/html", "", ""},
		{"/items/1", "Authorization: dpop abc", "", "does not verify DPoP"},
		{"/items/1", "Authorization: Basic YTpi", "", "the word Bearer"},
		{"/items/1?access_token=abc", "", "", "token in the address"},
		{"/shop", "", "/oauth2/login", ""},
		{"/shop", "Sec-Fetch-Site: same-origin", "/oauth2/login", "login_url"},
		{"/wiki", "User-Agent: Mozilla/5.0", "/wiki-login/login", "login_url"},
		{"POST /shop", "Accept: text/html", "/oauth2/login", "not logged in"},
		{"/home", "", "/oauth2/login", ""},
	} {
		x := s.open(c.request, c.field)
		s.outcome(x)
		var offered *reject.Rejection
		selected, _ := x.match.Select(x.Proven())
		if reply := x.OfferLogin(selected); reply != nil {
			offered = RejectionOf(reply, nil)
		}
		rej := x.ExplainMissing(offered)
		rightDetail := strings.Contains(rej.Detail, c.detail) && (rej.Detail == "") == (c.detail == "")
		challenges := rej.Code.Status == 401 && rej.Challenge == `Bearer realm="sluice"`
		if !challenges || rej.Link.URL != c.link || !rightDetail {
			t.Errorf("%+v: %+v", c, rej)
		}
	}
}

func TestAPageWithoutASessionLeadsToTheProvider(t *testing.T) {
	s := newSite(t)
	for _, assumed := range []*conf.TestCaller{nil, {}} {
		x := s.open("/shop", "Accept: text/html")
		x.Assume(assumed)
		s.outcome(x)
		reply := x.OfferLogin(-1)
		if reply.Kind != login.Redirect || strings.HasPrefix(reply.URL, s.provider.URL()) != (assumed == nil) {
			t.Errorf("as the dry run's caller %v: %+v", assumed, reply)
		}
	}
	if s.open("/shop").MatchLogin(s.router) {
		t.Error("a page is taken for an endpoint of the log-in")
	}
}

func TestAFailedLoginHasItsErrorCode(t *testing.T) {
	for _, c := range []struct {
		reply       login.Reply
		code, allow string
		retry       time.Duration
	}{
		{reply: login.Reply{Kind: login.Failed}, code: "login-failed"},
		{reply: login.Reply{Kind: login.Unavailable}, code: "auth-unavailable", retry: 5 * time.Second},
		{reply: login.Reply{Kind: login.Unavailable, Retry: time.Minute}, code: "auth-unavailable", retry: time.Minute},
		{reply: login.Reply{Kind: login.CrossSite}, code: "forbidden"},
		{reply: login.Reply{Kind: login.Malformed}, code: "bad-request"},
		{reply: login.Reply{Kind: login.WrongMethod, Detail: "POST"}, code: "method-not-allowed", allow: "POST"},
	} {
		h := http.Header{}
		rej := RejectionOf(&c.reply, h)
		if rej.Code.Word != c.code || rej.Retry != c.retry || h.Get("Allow") != c.allow {
			t.Errorf("%+v: %s after %v with %v", c, rej.Code.Word, rej.Retry, h)
		}
	}
}

func TestARejectedPersonIsOfferedALogout(t *testing.T) {
	s := newSite(t)
	cookie := s.logIn("/oauth2")
	const why = "Why did this happen?"
	for _, c := range []struct {
		cookie            string
		status            int
		link, explanation string
		want              string
	}{
		{cookie, 403, "", "/explain", "Log out"},
		{cookie, 429, "", "", "Log out"},
		{cookie, 429, "", "/explain", why},
		{cookie, 500, "", "", "none"},
		{cookie, 403, "Try again", "/explain", "Try again"},
		{"", 403, "", "/explain", why},
		{"", 403, "", "", "none"},
	} {
		x := s.open("/shop", c.cookie)
		s.outcome(x)
		rej := &reject.Rejection{Code: &reject.Code{Status: c.status}, Link: reject.Link{URL: c.link, Text: c.link}}
		if got := cmp.Or(x.NextStep(rej, c.explanation).Text, "none"); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
