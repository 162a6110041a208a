package admin

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"sluice/conf"
)

func TestTheOperatorsAddressComesOnlyFromTrustedProxies(t *testing.T) {
	s, _ := newServer(t, new(bool))
	s.doc.Admin.TrustedProxies = []conf.Prefix{{Prefix: netip.MustParsePrefix("10.0.0.0/8")}}
	for _, c := range []struct{ peer, forwarded, want string }{
		{"192.0.2.1", "203.0.113.7", "192.0.2.1"},
		{"10.0.0.1", "", "10.0.0.1"},
		{"10.0.0.1", "198.51.100.1, 203.0.113.7", "203.0.113.7"},
		{"10.0.0.1", "198.51.100.1\n203.0.113.7:4711, 10.0.0.2", "203.0.113.7"},
		{"10.0.0.1", "[2001:db8::1]:4711", "2001:db8::1"},
		{"10.0.0.1", "198.51.100.1, unknown", "10.0.0.1"},
	} {
		r := httptest.NewRequest("POST", "/api/v1/config:reload", nil)
		r.RemoteAddr, r.Header["X-Forwarded-For"] = c.peer+":1234", strings.Split(c.forwarded, "\n")
		if got := s.addressOf(r); got.String() != c.want {
			t.Errorf("%q from %s: got %s, want %s", c.forwarded, c.peer, got, c.want)
		}
	}
	from := func(address, bearer string) int {
		r := httptest.NewRequest("GET", "/api/v1/status", nil)
		r.RemoteAddr = "10.0.0.1:1234"
		r.Header = http.Header{"X-Forwarded-For": {address}, "Authorization": {"Bearer " + bearer}}
		return do(t, s, r).Code
	}
	for range 2 * loginBurst {
		from("203.0.113.7", "wrong")
	}
	if guesser, other := from("203.0.113.7", token), from("203.0.113.8", token); guesser != 429 || other != 200 {
		t.Errorf("behind one proxy, the guesser gets %d and another operator %d", guesser, other)
	}
}

func TestOtherMachinesNeedTLSButForMonitoring(t *testing.T) {
	s, _ := newServer(t, new(bool))
	s.deps.TLS = true
	for _, c := range []struct {
		peer, url string
		want      int
	}{
		{"10.0.0.2", "http://10.0.0.1/api/v1/status", 421}, {"10.0.0.2", "http://10.0.0.1/ui/", 421},
		{"10.0.0.2", "https://10.0.0.1/api/v1/status", 200},
		{"10.0.0.2", "http://10.0.0.1/readyz", 200}, {"10.0.0.2", "http://10.0.0.1/metrics", 200},
		{"10.0.0.1", "http://10.0.0.1/api/v1/status", 200}, {"127.0.0.1", "http://localhost/api/v1/status", 200},
	} {
		local := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)})
		r, w := httptest.NewRequestWithContext(local, "GET", c.url, nil), httptest.NewRecorder()
		r.RemoteAddr = c.peer + ":1234"
		r.Header = http.Header{"X-Forwarded-For": {"127.0.0.1"}, "Authorization": {"Bearer " + token}}
		if s.ServeHTTP(w, r); w.Code != c.want {
			t.Errorf("%s from %s: got %d, want %d", c.url, c.peer, w.Code, c.want)
		}
	}
}

func TestForeignPagesAndInvalidLinksAreAudited(t *testing.T) {
	s, _ := newServer(t, new(bool))
	log, b := s.deps.Audit.(*journal), newBrowser(t, s)
	expect(t, b.call("POST", "/api/v1/session", `{"link": "not-a-link"}`), 401)
	if e := log.last(t); e.Operator != "unknown" || e.Status != 401 || !strings.Contains(e.Reason, "link") {
		t.Errorf("an invalid link: %+v", e)
	}
	expect(t, b.call("POST", "/api/v1/session", `{"token": "oidc-admin"}`), 200)
	foreign := func() {
		expect(t, b.call("DELETE", "/api/v1/tenants/acme?reason=planted", "",
			"Origin", "https://other.example", "Sec-Fetch-Site", "same-site"), 403)
	}
	foreign()
	if e := log.last(t); e.Operator != "the admin" || e.Status != 403 || !strings.HasPrefix(e.Action, "DELETE ") ||
		e.Reason != "rejected: it came from a page of https://other.example" {
		t.Errorf("a change from another page: %+v", e)
	}
	for range 5 * loginBurst {
		foreign()
	}
	if n := len(log.entries); n > 3*loginBurst {
		t.Errorf("one address made %d entries", n)
	}
}
