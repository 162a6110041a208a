package acme

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path"
	"testing"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/tls/acmedns"
)

func TestADomainBehindACDNIsNotGivenUp(t *testing.T) {
	entries, err := replicated.Open(replicated.Options{})
	if err != nil {
		t.Fatal(err)
	}
	l := &leader{Manager: newFakeCA(t, 90*day).manager(Options{Entries: entries})}
	l.lookUpDNS = func(_ context.Context, n *name) (acmedns.Finding, error) {
		if n.proxied {
			return acmedns.Finding{Verdict: acmedns.Right}, nil
		}
		return acmedns.Finding{Verdict: acmedns.Elsewhere, Front: []netip.Addr{netip.MustParseAddr("127.0.0.3")}}, nil
	}
	passes := func(w http.ResponseWriter, r *http.Request) {
		if proof, ok := l.HTTPChallengeResponse(path.Base(r.URL.Path)); ok && r.Host == "api.acme.test" {
			io.WriteString(w, proof)
		}
	}
	upgrades := func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "https://"+r.Host+r.URL.Path, http.StatusMovedPermanently)
	}
	echoes := func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, path.Base(r.URL.Path)) }
	for what, c := range map[string]struct {
		plain, secure http.HandlerFunc
		givenUp       bool
	}{
		"a CDN":                       {passes, http.NotFound, false},
		"a CDN that redirects to TLS": {upgrades, passes, false},
		"another server":              {echoes, http.NotFound, true},
	} {
		plain, secure := httptest.NewServer(c.plain), httptest.NewTLSServer(c.secure)
		at := map[string]net.Addr{"127.0.0.3:80": plain.Listener.Addr(), "127.0.0.3:443": secure.Listener.Addr()}
		l.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, at[address].String())
		}
		now := time.Now()
		v := &name{domain: "api.acme.test", tenant: "acme", setup: &setup{ACME: conf.ACME{GiveUp: conf.Duration(day)}}}
		for _, after := range []time.Duration{0, day, 2 * day, 4 * day} {
			l.checkDNS(t.Context(), v, now.Add(after))
		}
		if w := v.state.DNS; w.GivenUp.IsZero() == c.givenUp || w.BehindProxy == c.givenUp {
			t.Errorf("%s: the state is %+v, want given up: %v", what, w, c.givenUp)
		}
		plain.Close()
		secure.Close()
	}
}
