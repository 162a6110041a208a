package proxy

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/waf/bans"
)

func newLongPathFixture(t *testing.T) *fixture {
	return newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }), `
routes:
  - {path: /*, service: app, auth: optional, cost: 0}
  - {path: /short, service: app, auth: none, cost: 0, accept: {url: 100B}}
waf: {mode: "off", detector: {mode: enforce}}
`, "trusted_proxies: [127.0.0.1]")
}

func pathOfLength(length int, end string) string { return "/" + strings.Repeat("a", length) + end }

func TestThe414ForManyReadingsCountsAsMalformedAndThatOfARouteDoesNot(t *testing.T) {
	for target, want := range map[string]int{
		pathOfLength(8<<10, mixedPath):       http.StatusForbidden,
		"/short?" + strings.Repeat("a", 200): http.StatusOK,
	} {
		g := newLongPathFixture(t)
		for attempt := range 30 {
			if got, _ := g.sendPath(target, fromOffice); got != http.StatusRequestURITooLong {
				t.Fatalf("%.20s: attempt %d gets %d, want 414", target, attempt, got)
			}
			g.awaitVerdicts()
		}
		if got, _ := g.sendPath("/", fromOffice); got != want {
			t.Errorf("after 30 times %.20s, the address gets %d, want %d", target, got, want)
		}
	}
}

func TestABanSparesNoPathThatIsExpensiveToRead(t *testing.T) {
	g := newLongPathFixture(t)
	put(t, g.deps.Bans, bans.Detected, bans.Block, office)
	token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "ann"})
	check := func(name, path, from string, want int) {
		t.Helper()
		if got, _ := g.sendPath(path, from, token); got != want {
			t.Errorf("%s: status %d, want %d", name, got, want)
		}
	}
	expensive := pathOfLength(4<<10, mixedPath)
	check("a long path with one reading", pathOfLength(30<<10, "%20"), fromOffice, http.StatusOK)
	check("the name of an object", pathOfLength(2<<10, "%2Fb;v=1"), fromOffice, http.StatusOK)
	check("many readings", expensive, fromOffice, http.StatusForbidden)
	check("from another address", expensive, "X-Forwarded-For: 203.0.113.8", http.StatusOK)
	put(t, g.deps.Bans, bans.Allowed, bans.Block, "tenant=acme")
	check("with a ban exception", expensive, fromOffice, http.StatusOK)
}
