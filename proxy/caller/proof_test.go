package caller

import (
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// The expected values of this file are those of "When a stream ends" in docs/guides/browsers.md, and of "The end of a
// session" in docs/guides/login.md.

// stream returns the proof of a request that passes.
func (s *site) stream(request, field string) *Proof {
	s.t.Helper()
	x := s.open(request, field)
	x.Authenticate()
	if rej := s.decide(x, nil); rej != nil {
		s.t.Fatalf("%s is rejected: %+v", request, rej)
	}
	return new(x.Proof())
}

func TestAStreamEndsWithItsSession(t *testing.T) {
	for _, c := range []struct {
		name  string
		event func(s *site, cookie string)
		later time.Duration
		want  Lapse
	}{
		{"nothing", func(*site, string) {}, 0, Valid},
		{"a logout", func(s *site, cookie string) { s.serve("POST /oauth2/logout", cookie) }, 0, SessionEnded},
		{"max_age", func(*site, string) {}, 24 * time.Hour, SessionEnded},
		{"a suspension", func(s *site, _ string) {
			s.setTenant("acme", store.Tenant{Suspended: "unpaid"})
		}, 0, TenantSuspended},
	} {
		s := newSite(t)
		cookie := s.logIn("/oauth2")
		p := s.stream("/shop", cookie)
		p.OutliveToken()
		c.event(s, cookie)
		now := time.Now().Add(c.later)
		got, until := s.rules.Review(p, now)
		if got != c.want || p.FirstReview().After(now) {
			t.Errorf("after %s: lapse %d, want %d; first review at %v, want at once",
				c.name, got, c.want, p.FirstReview())
		}
		if got == Valid && (!until.After(now) || until.Sub(now) >= 2*time.Hour) {
			t.Errorf("the next review is in %v, want one that keeps the session from its idle_timeout", until.Sub(now))
		}
	}
}

func TestAStreamEndsWithItsTokenAfterTheLeeway(t *testing.T) {
	expires := time.Now().Add(time.Hour).Truncate(time.Second)
	end := expires.Add(30 * time.Second)
	for _, c := range []struct {
		setting string
		mcpCall bool
		at      time.Time
		want    Lapse
	}{
		{"end", false, end.Add(-1), Valid},
		{"end", false, end, TokenExpired},
		{"keep", false, end, Valid},
		{"end", true, end, Valid},
	} {
		s := newSite(t, func(doc *conf.Document) { doc.Auth.ExpiredStreams = c.setting })
		token := s.token(issuer.Claims{Tenant: "acme", Extra: map[string]any{"exp": expires.Unix()}})
		p := s.stream("/items/1", bearer(token))
		if !p.FirstReview().Equal(end) {
			t.Errorf("the first review is at %v, want %v", p.FirstReview(), end)
		}
		if c.mcpCall {
			p.OutliveToken()
		}
		if got, _ := s.rules.Review(p, c.at); got != c.want {
			t.Errorf("%+v: lapse %d", c, got)
		}
		if got, _ := s.rules.Review(s.stream("/optional", ""), c.at); got != Valid {
			t.Errorf("%+v: an anonymous stream has the lapse %d", c, got)
		}
	}
}

func TestAStreamEndsWhenItsKeyWouldBeRejected(t *testing.T) {
	s := newSite(t)
	now, both := time.Now(), []string{"read", "write"}
	expires, overlap := now.Add(2*time.Hour), now.Add(time.Hour)
	old := auth.HashKey(siteKey)
	rotated := store.Key{Permissions: both, Rotated: &store.Rotated{Hash: old[:], Until: overlap}}
	longOverlap := store.Key{Permissions: both, Rotated: &store.Rotated{Hash: old[:], Until: expires.Add(1)}}
	newText := auth.NewKey("slc", siteKeyID)
	for name, c := range map[string]struct {
		key   store.Key
		text  string
		at    time.Time
		until time.Time // zero: the stream ends
	}{
		"unchanged":            {store.Key{Permissions: both}, siteKey, now, expires},
		"expired":              {key: store.Key{Permissions: both, Expires: expires}, at: expires},
		"a permission less":    {key: store.Key{Permissions: both[:1]}, at: now},
		"for other routes":     {key: store.Key{Permissions: both, Routes: []string{"items"}}, at: now},
		"during the overlap":   {rotated, newText, now, overlap},
		"expires before that":  {longOverlap, newText, now, expires},
		"after the overlap":    {key: rotated, text: newText, at: overlap},
		"it has the new value": {rotated, siteKey, overlap, expires},
	} {
		p := s.stream("/admin", bearer(s.setKey(store.Key{Permissions: both, Expires: expires}, "")))
		p.OutliveToken()
		s.setKey(c.key, c.text)
		got, until := s.rules.Review(p, c.at)
		if (c.until.IsZero() && got != KeyInvalid) || (!c.until.IsZero() && (got != Valid || !until.Equal(c.until))) {
			t.Errorf("%s: lapse %d until %v, want valid until %v", name, got, until, c.until)
		}
	}
}

func TestAStreamEndsWhenTheIssuerWithdrawsItsKey(t *testing.T) {
	s := newSite(t)
	old := s.stream("/items/1", bearer(s.token(issuer.Claims{})))
	if err := s.provider.Rotate(); err != nil {
		t.Fatal(err)
	}
	s.provider.Retire()
	renewed := s.stream("/items/1", bearer(s.token(issuer.Claims{}))) // its unknown key refreshes the key set
	for p, want := range map[*Proof]Lapse{old: SigningKeyWithdrawn, renewed: Valid} {
		if got, _ := s.rules.Review(p, time.Now()); got != want {
			t.Errorf("lapse %d, want %d", got, want)
		}
	}
}
