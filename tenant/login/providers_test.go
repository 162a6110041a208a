package login

import (
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/internal/issuer/providertest"
	"sluice/tenant/auth"
	"sluice/tenant/login/session"
)

func (b *browser) refuseWith(r *providertest.Refusal) {
	b.provider.Change(func(s *providertest.Settings) { s.Refusal = r })
}

func (b *browser) setClaims(claims map[string]any) {
	b.provider.Change(func(s *providertest.Settings) { s.Claims = claims })
}

// sessions returns the live sessions of all browsers.
func (b *browser) sessions() []*session.Record {
	return b.app.service.Store.List((*session.Record).OfUser)
}

// revokeAll ends all sessions as an operator does.
func (b *browser) revokeAll() { b.app.service.Store.Revoke(b.t.Context(), (*session.Record).OfUser) }

// idle lets the browser's session be idle for too long.
func (b *browser) idle() {
	b.change(func(r *session.Record, _ *content) { r.Idle = time.Nanosecond })
}

// compile returns an application of a service, with the settings of the browser's.
func (b *browser) compile(s *Service, name string) *App {
	app, err := s.Compile(name, conf.Auth{Logins: map[string]conf.Login{"shop": b.app.conf, name: b.app.conf}},
		b.keys, auth.Options{})
	if err != nil {
		b.t.Fatal(err)
	}
	return app
}

func TestTheStatusSaysWhetherASessionEnds(t *testing.T) {
	first := start(t, nil)
	for provider, refusal := range providertest.DeadToken {
		b := first.another()
		b.arrives(b.logIn("/"), "/")
		b.refuseWith(refusal)
		b.expire()
		if g, err := b.grant(0); g != nil || err != nil {
			t.Errorf("a dead token at %s: %+v, %v", provider, g, err)
		}
		b.refuseWith(nil)
	}
	for cause, refusal := range providertest.Failure {
		b := first.another()
		b.arrives(b.logIn("/"), "/")
		b.refuseWith(refusal)
		b.expire()
		if _, err := b.grant(0); !errors.Is(err, ErrNotRenewed) || b.app.Pause(time.Now()) > 0 {
			t.Errorf("%s: %v, and a pause of %v", cause, err, b.app.Pause(time.Now()))
		}
		if b.app.service.Trouble() == nil {
			t.Errorf("%s is not reported", cause)
		}
		b.refuseWith(nil)
		if g, err := b.grant(retryDelay); g == nil {
			t.Errorf("after %s: %v", cause, err)
		}
	}
}

func TestARateLimitPausesAllSessionsAndNodes(t *testing.T) {
	const pause = 10 * time.Minute
	for provider, refusal := range providertest.RateLimited(time.Now().Add(pause)) {
		ada := start(t, nil)
		entries, err := replicated.Open(replicated.Options{})
		if err != nil {
			t.Fatal(err)
		}
		otherNode := &Service{Log: slog.New(slog.DiscardHandler)}
		otherNode.SharePauses(entries)
		ada.app.service.SharePauses(entries)

		browsers := []*browser{ada, ada.another(), ada.another()}
		for _, b := range browsers {
			b.arrives(b.logIn("/"), "/")
			b.expire()
		}
		ada.refuseWith(refusal)
		for _, b := range browsers {
			if _, err := b.grant(0); !errors.Is(err, ErrNotRenewed) {
				t.Errorf("%s: %v", provider, err)
			}
		}
		if ada.app.service.Trouble() == nil {
			t.Errorf("%s: the pause is not reported", provider)
		}
		elsewhere := ada.compile(otherNode, "wiki").Pause(time.Now())
		if got := ada.provider.Counts().Refused; got != 1 || elsewhere < pause/2 {
			t.Errorf("%s: %d requests, and a pause of %v at another node", provider, got, elsewhere)
		}
		if reply := ada.another().logIn("/"); reply.Kind != Unavailable || reply.Retry < pause/2 {
			t.Errorf("%s: a log-in ends with %+v", provider, reply)
		}
		ada.refuseWith(nil)
		for _, b := range browsers {
			if g, err := b.grant(pause + time.Second); g == nil {
				t.Errorf("%s, after the pause: %v", provider, err)
			}
		}
	}
}

func TestASessionThatIsNotRenewedCanBeReplaced(t *testing.T) {
	b := start(t, nil)
	b.arrives(b.logIn("/"), "/")
	b.change(func(_ *session.Record, c *content) { c.schedule = schedule{RenewAt: time.Now().Add(time.Hour)} })
	b.arrives(b.logIn("/oauth2/login?return_to=/orders"), "/orders")
	if got := len(b.sessions()); got != 1 {
		t.Errorf("%d sessions", got)
	}
}

func TestConsentIsAskedForOnlyWhereARefreshTokenIsMissing(t *testing.T) {
	b := start(t, nil)
	b.arrives(b.open(b.atProvider(b.open("/a"))), "/a")

	b.provider.Change(func(s *providertest.Settings) { s.NeedsConsent = true })
	b = b.another()
	b.arrives(b.logIn("/b"), "/b")
	if b.content().Refresh == "" || len(b.sessions()) != 2 {
		t.Errorf("no refresh token, or not one session for each browser: %d", len(b.sessions()))
	}

	b = b.another()
	second := b.open(b.atProvider(b.open("/c")))
	b.arrives(b.open(b.atProvider(second)+"&error=access_denied"), "/c")
}

func TestTheProfileMayBeInUserInfoOnly(t *testing.T) {
	b := start(t, func(_ *conf.Login, s *providertest.Settings) { s.UserInfoOnly = true })
	b.arrives(b.logIn("/"), "/")
	b.expire()
	b.grant(0)
	email := func(b *browser) any { return b.open("/oauth2/session").JSON.(map[string]any)["email"] }
	if name := b.sessions()[0].Name; email(b) != "ada@acme.example" || name != "ada@acme.example" {
		t.Errorf("after a renewal, the page sees %v, and operators %q", email(b), name)
	}

	b = b.another()
	b.setClaims(map[string]any{"sub": "bob"})
	b.arrives(b.logIn("/"), "/")
	if email(b) != nil {
		t.Errorf("the UserInfo of another person gives %v", email(b))
	}
}

func TestSessionExpiryBoundsASession(t *testing.T) {
	b := start(t, nil)
	now := time.Now().Unix()
	renewWith := func(expiry int64) {
		b.setClaims(map[string]any{"session_expiry": expiry})
		b.expire()
		b.grant(0)
	}
	b.setClaims(map[string]any{"session_expiry": now + 600})
	b.arrives(b.logIn("/"), "/")
	for _, c := range [][2]int64{{now + 9000, now + 600}, {now + 300, now + 300}} {
		renewWith(c[0])
		if got := b.sessions()[0].Until.Unix(); got != c[1] {
			t.Errorf("after a renewal with %d, the session lasts until %d, want %d", c[0], got, c[1])
		}
	}
	renewWith(now - 1)
	b.fails(b.logIn("/"), "at your organization has ended")

	b.setClaims(map[string]any{"session_expiry": now * 1000})
	b.arrives(b.logIn("/"), "/")
	if b.app.service.Trouble() == nil {
		t.Error("a time in milliseconds is ignored silently")
	}
}

func TestARefusedPersonCanUseAnotherAccount(t *testing.T) {
	b := start(t, func(l *conf.Login, _ *providertest.Settings) { l.Parameters = map[string]string{"prompt": "consent"} })
	page := b.open(b.atProvider(b.open("/orders")) + "&error=access_denied")
	b.arrives(b.follow(b.open(page.URL), "bob"), "/orders")
	if got := b.sessions()[0].Subject; got != "bob" {
		t.Errorf("%s is logged in", got)
	}

	for what, change := range map[string]func(*conf.Login, *providertest.Settings){
		"the provider's log-out": nil,
		"a local log-out":        func(l *conf.Login, _ *providertest.Settings) { l.Logout = "local" },
		"a provider without one": func(_ *conf.Login, s *providertest.Settings) {
			s.Metadata = map[string]any{"end_session_endpoint": ""}
		},
	} {
		b := start(t, change)
		b.arrives(b.logIn("/"), "/")
		if next := b.open(b.app.WayOut()).URL; strings.HasPrefix(next, b.provider.URL()) {
			b.getAtProvider(next)
		}
		b.arrives(b.follow(b.open("/"), "bob"), "/")
		if got := b.sessions()[0].Subject; got != "bob" {
			t.Errorf("after %s, %s is logged in", what, got)
		}
	}
}

func TestAStolenLaptopDoesNotLogInAgain(t *testing.T) {
	for what, prepare := range map[string]func(*browser){
		"as it is": func(b *browser) { b.revokeAll() },
		"without the gateway's cookies": func(b *browser) {
			b.revokeAll()
			clear(b.cookies)
		},
		"after it was idle": func(b *browser) {
			b.idle()
			b.revokeAll()
		},
		"at another application": func(b *browser) {
			b.revokeAll()
			b.app = b.compile(b.app.service, "wiki")
		},
		"that had logged out here only": func(b *browser) {
			b.open("/oauth2/logout")
			phone := b.another()
			phone.arrives(phone.logIn("/"), "/")
			b.revokeAll()
		},
	} {
		b := start(t, nil)
		b.arrives(b.logIn("/"), "/")
		prepare(b)
		// The provider's clock is not the test's, so the authentication is dated back.
		b.setClaims(map[string]any{"auth_time": time.Now().Unix() - 60})
		if reply := b.follow(b.open("/payroll"), ""); reply != nil || b.loggedIn() {
			t.Errorf("a laptop %s gets %+v without a password", what, reply)
		}
		b.setClaims(nil)
		b.arrives(b.logIn("/payroll"), "/payroll")
	}

	b := start(t, nil)
	b.arrives(b.logIn("/"), "/")
	b.revokeAll()
	again := b.open(b.getAtProvider(b.open("/").URL).Header.Get("Location"))
	again.URL = strings.NewReplacer("prompt=", "a=", "max_age=", "b=").Replace(again.URL)
	if reply := b.follow(again, ""); reply == nil || reply.Kind != Failed || b.loggedIn() {
		t.Errorf("without the parameters that ask for a password: %+v", reply)
	}
}

func TestALogOutNeverEndsOnOktasErrorPage(t *testing.T) {
	for _, c := range []struct {
		what, send string
		prepare    func(*browser)
		atOkta     bool
	}{
		{"a session in use", "access", func(*browser) {}, true},
		{"an idle session", "access", (*browser).idle, true},
		{"an ID token that has expired", "access", func(b *browser) {
			b.provider.Change(func(s *providertest.Settings) { s.TTL = -time.Second })
			b.expire()
			b.grant(0)
			b.provider.Change(func(s *providertest.Settings) { s.TTL = time.Hour })
		}, true},
		{"no session", "access", func(b *browser) { clear(b.cookies) }, false},
		{"an ID token that opens services", "id", func(*browser) {}, false},
	} {
		b := start(t, func(l *conf.Login, _ *providertest.Settings) { l.SendToken = c.send })
		b.provider.AsOkta()
		b.arrives(b.logIn("/"), "/")
		c.prepare(b)
		next := b.open("/oauth2/logout").URL
		atOkta := strings.HasPrefix(next, b.provider.URL())
		if atOkta != c.atOkta || atOkta && b.getAtProvider(next).StatusCode != http.StatusOK {
			t.Errorf("%s: the log-out leads to %s", c.what, next)
		}
		if b.follow(b.open("/"), "") != nil {
			t.Errorf("%s: the next log-in asks nothing", c.what)
		}
	}
}

func TestALogOutEndsTheBrowsersSessionsOnOtherHosts(t *testing.T) {
	for what, claims := range map[string]map[string]any{"with sid": nil, "without sid": {"sid": nil}} {
		laptop := start(t, nil)
		laptop.setClaims(claims)
		phone, otherHost := laptop.another(), laptop.another()
		otherHost.host, otherHost.atIssuer = "reports.example", laptop.atIssuer
		for _, b := range []*browser{laptop, phone, otherHost} {
			b.arrives(b.logIn("/"), "/")
		}
		laptop.open("/oauth2/logout")
		if otherHost.loggedIn() || !phone.loggedIn() {
			t.Errorf("%s: logged in on the other host: %v, on the phone: %v", what, otherHost.loggedIn(), phone.loggedIn())
		}
	}
}

func TestFrontChannelLogOut(t *testing.T) {
	b := start(t, nil)
	phone := b.another()
	phone.arrives(phone.logIn("/"), "/")
	for _, c := range []struct {
		query string
		want  Kind
		ends  bool
	}{
		{"", Malformed, false},
		{"sid=other", Data, false},
		{"sid=SID&iss=https://other.example/", Malformed, false},
		{"sid=SID&iss=" + url.QueryEscape(b.provider.URL()), Data, true},
		{"sid=SID", Data, true}, // as Entra ID sends it: nginxinc/nginx-openid-connect#117
	} {
		b.arrives(b.logIn("/oauth2/login"), "/")
		sid := auth.UnverifiedClaims(b.content().ID)["sid"].(string)
		frame := b.another().request("GET", "/oauth2/frontchannel-logout?"+strings.Replace(c.query, "SID", sid, 1), "")
		frame.Foreign = true
		frame.Header.Set("Sec-Fetch-Dest", "iframe")
		if reply := b.send(frame); reply.Kind != c.want || b.loggedIn() == c.ends || !phone.loggedIn() {
			t.Errorf("%q: %+v; logged in: %v, on the phone: %v", c.query, reply, b.loggedIn(), phone.loggedIn())
		}
	}
}
