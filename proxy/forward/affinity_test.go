package forward

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/conf"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/rewrite"
	"sluice/proxy/upstream"
)

// All nodes, and all generations of a node, must choose the same upstream for a client.
func TestAffinityIsTheSameEverywhere(t *testing.T) {
	hashed := &Service{affinity: compileAffinity("app", &conf.Service{Balance: "hash"})}
	r := &rewrite.Request{Source: rewrite.Source{Caller: &caller.Caller{Tenant: "acme"}, Head: new(inbound.Head)}}
	if got := hashed.Hash(r); got != 0xbb189bfb846fec0c {
		t.Errorf("tenant: %#x", got)
	}
	r.Caller.Tenant, r.Head.Origin.Client = "", netip.MustParseAddr("192.0.2.1")
	if got := hashed.Hash(r); got != 0xde3cbbe5a2240bf0 {
		t.Errorf("address: %#x", got)
	}
}

// namedReplica starts a replica that answers with its name and sets a cookie of its own.
func namedReplica(t *testing.T, name string) *httptest.Server {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Set-Cookie", "session=of-the-service")
		w.Header().Set("X-After", "kept")
		io.WriteString(w, name)
	}))
	t.Cleanup(s.Close)
	return s
}

func TestTheAttributesOfAStickyCookie(t *testing.T) {
	up := namedReplica(t, "a").URL
	for settings, want := range map[string]string{
		"{}": "Path=/; HttpOnly; SameSite=Lax",
		"{for: 1h, path: /shop, domain: .example.com, http_only: false, same_site: strict}": "Path=/shop; Domain=example.com; Max-Age=3600; SameSite=Strict",
		"{same_site: none}": "Path=/; HttpOnly; Secure; SameSite=None",
		"{secure: true}":    "Path=/; HttpOnly; Secure; SameSite=Lax",
	} {
		line := forwardFixture(t, fmt.Sprintf("{upstreams: [%q], sticky: %s}", up, settings)).get("/").Header["Set-Cookie"][1]
		if _, got, _ := strings.Cut(line, "; "); got != want || !strings.HasPrefix(line, "sluice-") {
			t.Errorf("%s: %s, want %s", settings, line, want)
		}
	}
}

func TestRequestsWithTheSameKeyMeetAtOneEndpoint(t *testing.T) {
	urls := fmt.Sprintf("[%q, %q, %q]", namedReplica(t, "a").URL, namedReplica(t, "b").URL, namedReplica(t, "c").URL)
	// {key} must decide, and {other} must not.
	for on, c := range map[string]struct{ target, header string }{
		"header:x-user":                {"/{other}", "X-User: {key}"},
		"cookie:sid":                   {"/{other}", "Cookie: a={other}; sid={key}"},
		"query:user":                   {"/{other}?a={other}&user={key}", "A: b"},
		"path":                         {"/{key}?a={other}", "A: b"},
		"uri":                          {"/x?a={key}", "A: {other}"},
		"host":                         {"/{other}", "Host: {key}.test"},
		`["cookie:sid", "header:X-A"]`: {"/{other}", "X-A: {key}"},
	} {
		g := forwardFixture(t, "{upstreams: "+urls+", balance: hash, hash_on: "+on+"}")
		used := map[string]bool{}
		for key := range 24 {
			var got [2]string
			for other := range got {
				r := strings.NewReplacer("{key}", fmt.Sprint("k", key), "{other}", fmt.Sprint("o", other))
				got[other] = g.get(r.Replace(c.target), r.Replace(c.header)).body
			}
			if used[got[0]] = true; got[0] != got[1] {
				t.Errorf("hash_on %s: one key went to %v", on, got)
			}
		}
		if len(used) < 2 {
			t.Errorf("hash_on %s: all keys went to %v", on, used)
		}
	}
}

func TestABackupServesOnlyWhenNoOtherCan(t *testing.T) {
	for _, more := range []string{"", ", breaker: {}", ", eject: {}", ", balance: hash", ", sticky: {}"} {
		a, b := namedReplica(t, "primary"), namedReplica(t, "primary")
		g := forwardFixture(t, fmt.Sprintf("{upstreams: [{url: %q, backup: true}, %q, %q]%s}",
			namedReplica(t, "backup").URL, a.URL, b.URL, more))
		expect := func(when, want string) {
			t.Helper()
			for range 10 {
				if got := g.get("/"); got.body != want {
					t.Fatalf("%q, %s: %d %s, want %s", more, when, got.StatusCode, got.body, want)
				}
			}
		}
		expect("at first", "primary")
		g.upstreams.Drain([]upstream.EndpointName{{Service: "other", URL: a.URL}, {Service: "other", URL: b.URL}})
		expect("both drained", "backup")
		g.upstreams.Drain(nil)
		a.Close()
		expect("one left", "primary")
		b.Close()
		expect("none left", "backup")
	}
}

func TestABackupTakesOverFromUpstreamsThatAnswerBadly(t *testing.T) {
	var asked atomic.Int64
	failing := func() string {
		url, _ := counting(t, func(w http.ResponseWriter, _ *http.Request) { asked.Add(1); w.WriteHeader(503) })
		return url
	}
	g := forwardFixture(t, fmt.Sprintf("{upstreams: [%q, %q, {url: %q, backup: true}], eject: {errors: 2}, retry: {attempts: 3, on: [503]}}",
		failing(), failing(), namedReplica(t, "backup").URL))
	g.earnRetries()
	for range 6 {
		if a := g.get("/"); a.body != "backup" {
			t.Fatalf("%d %s", a.StatusCode, a.body)
		}
	}
	if n := asked.Load(); n != 4 {
		t.Errorf("the two others got %d requests, want two each before they are ejected", n)
	}
}
