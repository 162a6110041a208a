package proxy

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit/long"

	"github.com/maxmind/mmdbwriter/mmdbtype"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/geofile"
	"sluice/waf/bans"
)

// textLog keeps lines as they were written.
type textLog struct {
	mu  sync.Mutex
	all strings.Builder
}

func (l *textLog) Write(line []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all.Write(append(line, '\n'))
}

func (l *textLog) WritePriority(line []byte) { l.Write(line) }

func (l *textLog) text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.String()
}

// The detector bans clients that fail again and again, whether the gateway or the service refuses them. Clients on
// an allowlist and trusted proxies do not count.
func TestAttackersAreBannedByThePipeline(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/public/login":
			w.WriteHeader(http.StatusUnauthorized)
		case "/public/nothing":
			w.WriteHeader(http.StatusNotFound)
		}
	}), apiRoutes+`
waf: {ip: {allow: [192.0.2.0/24]}, detector: {mode: enforce, brute_force: {count: 5}, scanning: {count: 8}, throttled: {count: 3}}}
limits: {anonymous: {requests: 40, per: 1h}}
`, "trusted_proxies: [127.0.0.1]")
	from := func(a string) string { return "X-Forwarded-For: " + a }
	banned := func(a string) bool {
		at, _ := bans.ParseTarget(a)
		return g.deps.Bans.Find(bans.Detected, at) != nil
	}
	again := func(n int, f func(i int)) {
		for i := range n {
			f(i)
		}
	}
	bad := "Authorization: Bearer a.b.c"
	ann := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "auth0|ann"})

	again(5, func(i int) { g.get("/api/x", from("203.0.113.1"), fmt.Sprint(bad, i)) })
	// The detector sees a request after its response was sent, so the client may be faster.
	testkit.Await(t, "five wrong tokens", func() bool { return banned("203.0.113.1") })
	if a := g.get("/public/x", from("203.0.113.1")); a.StatusCode != 403 {
		t.Errorf("after five wrong tokens: %d", a.StatusCode)
	}
	again(5, func(int) { g.do("POST", "/public/login", nil, from("203.0.113.2")) })
	testkit.Await(t, "log-ins that fail at the service", func() bool { return banned("203.0.113.2") })
	again(20, func(int) { g.get("/api/x", from("203.0.113.3")) })
	if banned("203.0.113.3") {
		t.Error("a client that requests one path without a credential is banned")
	}
	// Different paths are counted by their hashes, of which two may be the same.
	again(12, func(i int) { g.get(fmt.Sprint("/wp-admin/", i, ".php"), from("203.0.113.4")) })
	testkit.Await(t, "a scan of paths without a route", func() bool { return banned("203.0.113.4") })
	again(43, func(int) { g.get("/public/x", from("203.0.113.5")) })
	testkit.Await(t, "going on beyond the limit", func() bool { return banned("203.0.113.5") })
	if a := g.get("/public/x", from("203.0.113.5")); a.StatusCode != 429 || a.problem(t).Type == "" || !strings.Contains(a.body, "abnormal-usage") {
		t.Errorf("a client that goes on beyond the limit: %d %s", a.StatusCode, a.body)
	}

	// These are allowed by the file, by an operator, or because they are only a proxy.
	again(9, func(i int) { g.get("/api/x", from("192.0.2.7"), fmt.Sprint(bad, i)) })
	if banned("192.0.2.7") {
		t.Error("an allowed address is banned")
	}
	again(9, func(i int) { g.get("/api/x", fmt.Sprint(bad, i)) })
	if banned("127.0.0.1") {
		t.Error("a trusted proxy is banned")
	}
	put(t, g.deps.Bans, bans.Allowed, bans.Block, "subject=auth0|ann")
	again(12, func(i int) { g.get(fmt.Sprint("/nowhere/", i), from("203.0.113.6"), ann) })
	again(20, func(i int) { g.get(fmt.Sprint("/api/x", i), from("203.0.113.6"), ann) })
	// It tried twelve paths without a route, where credentials are not checked.
	testkit.Await(t, "a scan by a client that is allowed elsewhere", func() bool { return banned("203.0.113.6") })
	if got := g.deps.Bans.Entries(bans.Detected); len(got) != 5 {
		t.Errorf("%d bans, want the four above and 203.0.113.6", len(got))
	}

	// The security log has all of it.
	text := g.events.text()
	for _, want := range []string{
		`"kind":"detector","action":"block","rule":"brute_force","target":"203.0.113.1"`, `"rule":"scanning","target":"203.0.113.4"`,
		`"kind":"ban","action":"block","target":"203.0.113.1"`, `"kind":"ban","action":"challenge","target":"203.0.113.5"`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no event has %s in\n%s", want, text)
		}
	}
}

// Input that is not HTTP counts, too, although it has no route, no path and no stage. So does a path that cannot
// be parsed.
func TestClientsThatSendNoHTTPAreBanned(t *testing.T) {
	for name, request := range map[string]string{
		"TLS": "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n", "two lengths": "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\na",
		"a path": "GET /public/%zz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n",
	} {
		for _, allow := range []string{"192.0.2.0/24", "127.0.0.0/8"} {
			g := newFixture(t, http.HandlerFunc(seen), apiRoutes+`
waf: {ip: {allow: [`+allow+`]}, detector: {mode: enforce, malformed: {count: 5}}}
`)
			for range 5 {
				if got := rawRequest(t, g, request); !strings.HasPrefix(got, "HTTP/1.1 400 ") {
					t.Errorf("%s: %q", name, got)
				}
			}
			want := map[bool]string{true: "HTTP/1.1 200 ", false: "HTTP/1.1 403 "}[allow == "127.0.0.0/8"]
			testkit.Eventually(t, testkit.Timeout, func() error { // the detector sees it after its response was sent
				if got := rawRequest(t, g, "GET /public/x HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"); !strings.HasPrefix(got, want) {
					return fmt.Errorf("%s, allowed %s: %q", name, allow, got)
				}
				return nil
			})
		}
	}
}

// rawRequest sends bytes and returns what comes until the connection ends.
func rawRequest(t *testing.T, g *fixture, request string) string {
	t.Helper()
	c, err := net.Dial("tcp", strings.TrimPrefix(g.server.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := io.WriteString(c, request); err != nil {
		t.Fatal(err)
	}
	c.SetReadDeadline(time.Now().Add(testkit.Timeout))
	answer, _ := io.ReadAll(c)
	return string(answer)
}

// geoFile returns a GeoIP database: 203.0.113.0/24 is in KP, 198.51.100.0/24 in DE, 192.0.2.0/24 in FR.
func geoFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "geo.mmdb")
	in := func(code string, asn uint32) mmdbtype.DataType {
		return mmdbtype.Map{"country": mmdbtype.Map{"iso_code": mmdbtype.String(code)}, "autonomous_system_number": mmdbtype.Uint32(asn)}
	}
	if err := geofile.Write(file, map[string]mmdbtype.DataType{
		"203.0.113.0/24": in("KP", 64496), "198.51.100.0/24": in("DE", 64497), "192.0.2.0/24": in("FR", 64498),
	}); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestCountriesAndASNsAreRefused(t *testing.T) {
	file := geoFile(t)
	g := newFixture(t, http.HandlerFunc(seen), apiRoutes, "trusted_proxies: [127.0.0.1]")
	status := func(from string) int { return g.get("/public/x", "X-Forwarded-For: "+from).StatusCode }
	for _, c := range []struct {
		geo  string
		want [4]int // KP, DE, FR, unknown
	}{
		{"", [4]int{200, 200, 200, 200}},
		{"deny: [KP, FR]", [4]int{403, 200, 403, 200}},
		{"deny_asn: [64497]", [4]int{200, 403, 200, 200}},
		{"allow: [DE]", [4]int{403, 200, 403, 403}},
	} {
		g.recompile(t, func(text string) string {
			return text + fmt.Sprintf("waf: {geo: {database: %q, %s}}\n", file, c.geo)
		})
		if got := [4]int{status("203.0.113.7"), status("198.51.100.7"), status("192.0.2.7"), status("8.8.8.8")}; got != c.want {
			t.Errorf("%s: got %v, want %v", c.geo, got, c.want)
		}
	}
	// Bans by country or network need no GeoIP rules in the file.
	g.recompile(t, func(text string) string { return text + fmt.Sprintf("waf: {geo: {database: %q}}\n", file) })
	for target, from := range map[string]string{"country=KP": "203.0.113.7", "asn=64497": "198.51.100.7"} {
		at := put(t, g.deps.Bans, bans.Banned, bans.Block, target)
		if got := [2]int{status(from), status("192.0.2.7")}; got != [2]int{403, 200} {
			t.Errorf("%s: %v", target, got)
		}
		if _, err := g.deps.Bans.Remove(bans.Banned, at); err != nil {
			t.Fatal(err)
		}
		if got := status(from); got != 200 {
			t.Errorf("%s ended: %d", target, got)
		}
	}
}

// A long WebSocket or event stream does not count as a slow request.
func TestStreamsAreServedWhenTheyBegin(t *testing.T) {
	long.Test(t)
	for name, how := range map[string][2]string{"WebSocket": {"websocket", ""}, "events": {"", "text/event-stream"}} {
		g := newFixture(t, http.HandlerFunc(lasting), apiRoutes)
		token := "Authorization: " + g.token(issuer.Claims{Tenant: "acme", Subject: "auth0|ann"})
		began, lasts := time.Now(), 300*time.Millisecond
		g.open(how[0], how[1], token)
		time.Sleep(lasts)
		g.Streams().EndAll()
		count, sum := 0, 0.0
		testkit.Await(t, "the stream is counted", func() bool {
			var text strings.Builder
			if _, err := g.deps.Metrics.WriteTo(&text); err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(text.String()) {
				fmt.Sscanf(line, `sluice_request_seconds_count{route="/api/*"} %d`, &count)
				fmt.Sscanf(line, `sluice_request_seconds_sum{route="/api/*"} %g`, &sum)
			}
			return count == 1
		})
		if most := time.Since(began) - lasts; sum > most.Seconds() {
			t.Errorf("%s: counted as %.3f s, want at most %v: it lasted %v after its head", name, sum, most, lasts)
		}
	}
}
