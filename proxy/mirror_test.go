package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
)

// copied is a request that a mirror got.
type copied struct {
	*http.Request
	body string
}

// mirrorFixture starts a gateway whose service sends the body back, with a mirror at url.
func mirrorFixture(t *testing.T, url, settings string) *fixture {
	t.Helper()
	return newFixture(t, http.HandlerFunc(sendBack), fmt.Sprintf(`  shadow: {upstreams: [%q]}
routes:
  - {path: /api/*, strip: /api, service: app, auth: optional, cost: 0, mirror: [{service: shadow%s}]}
`, url, settings))
}

func recordingMirror(t *testing.T) (string, <-chan copied) {
	got := make(chan copied, 100)
	url, _ := counting(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got <- copied{r, string(body)}
		w.Header().Set("X-Mirror", "1")
		w.WriteHeader(http.StatusTeapot)
	})
	return url, got
}

// mirrorResults returns the counts that are not 0, after all requests and copies have ended.
func (f *fixture) mirrorResults() string {
	f.lines()
	f.forwarding.AwaitMirrors()
	if n := f.memory.Stats().UsedBytes; n != 0 {
		f.t.Errorf("%d bytes are still reserved for copies", n)
	}
	var text strings.Builder
	f.deps.Metrics.WriteTo(&text)
	var results []string
	for line := range strings.Lines(text.String()) {
		rest, ok := strings.CutPrefix(strings.TrimSpace(line), `sluice_mirror_requests_total{service="shadow",result="`)
		if ok && !strings.HasSuffix(rest, " 0") {
			results = append(results, strings.Replace(rest, `"}`, "", 1))
		}
	}
	return strings.Join(results, ", ")
}

func TestAMirrorGetsWhatTheServiceGets(t *testing.T) {
	url, got := recordingMirror(t)
	g := mirrorFixture(t, url, "")
	token := g.token(issuer.Claims{Tenant: "acme"})
	large := strings.Repeat("0123456789", 30<<10)
	for _, c := range []struct {
		want string
		body io.Reader
	}{
		{"", nil}, {"small", strings.NewReader("small")}, {large, strings.NewReader(large)},
		{"chunked", io.MultiReader(strings.NewReader("chunked"))},
	} {
		a := g.do("POST", "/api/items?a=%20", c.body, "Authorization: "+token, "X-Own: 1", "X-Auth-Permissions: forged", "Host: api.test")
		if a.StatusCode != 200 || a.body != c.want || a.Header.Get("X-Mirror") != "" {
			t.Fatalf("the client got %d, %d bytes, %v", a.StatusCode, len(a.body), a.Header)
		}
		r := <-got
		if h := r.Header; r.Method != "POST" || r.RequestURI != "/items?a=%20" || r.Host != "api.test" || r.body != c.want ||
			h.Get("X-Own") != "1" || h.Get("X-Tenant-Id") != "acme" || h.Get("X-Auth-Permissions") != "" ||
			h.Get("X-Request-Id") != a.Header.Get("X-Request-Id") {
			t.Errorf("the mirror got %s %s%s with %d bytes and %v", r.Method, r.Host, r.RequestURI, len(r.body), h)
		}
	}
	g.get("/api/x", "Authorization: Bearer wrong")
	if results := g.mirrorResults(); results != "answered 4" {
		t.Errorf("results: %s", results)
	}
}

func TestWhatIsCopied(t *testing.T) {
	for settings, want := range map[string]string{
		", max_body: 5B":              "answered 2",
		", max_body: 4B":              "too_large 2",
		", max_body: 4B, body: false": "answered 2",
		", sample: 0%":                "",
	} {
		url, got := recordingMirror(t)
		g := mirrorFixture(t, url, settings)
		for _, body := range []io.Reader{strings.NewReader("12345"), io.MultiReader(strings.NewReader("12345"))} {
			if a := g.do("PUT", "/api/x", body); a.body != "12345" {
				t.Errorf("%s: the client got %d %s", settings, a.StatusCode, a.body)
			}
		}
		if results := g.mirrorResults(); results != want {
			t.Errorf("%s: %s, want %s", settings, results, want)
		} else if strings.Contains(settings, "body: false") && (<-got).body != "" {
			t.Errorf("%s: the copy has a body", settings)
		}
	}
}

func TestNoClientNoticesABadMirror(t *testing.T) {
	release := make(chan struct{})
	hangs, _ := counting(t, func(http.ResponseWriter, *http.Request) { <-release })
	breaks, _ := counting(t, hangUp)
	for _, c := range []struct{ url, settings, want string }{
		{refusing(t), "", "failed 10"},
		{breaks, "", "failed 10"},
		{hangs, ", concurrent: 3", "answered 3, busy 7"},
	} {
		g := mirrorFixture(t, c.url, c.settings)
		for range 10 {
			if a := g.do("POST", "/api/x", strings.NewReader("body")); a.StatusCode != 200 || a.body != "body" {
				t.Errorf("the client got %d %s", a.StatusCode, a.body)
			}
		}
		if c.url == hangs {
			g.lines()
			close(release)
		}
		if results := g.mirrorResults(); results != c.want {
			t.Errorf("%s, want %s", results, c.want)
		}
	}
}

func TestCopiesNeedBoundedMemory(t *testing.T) {
	url, _ := recordingMirror(t)
	g := mirrorFixture(t, url, "")
	release := g.occupyMemory(g.memory.Stats().SizeBytes)
	body := strings.Repeat("x", 2000)
	if a := g.do("POST", "/api/x", strings.NewReader(body)); a.body != body {
		t.Errorf("the client got %d", a.StatusCode)
	}
	g.lines()
	release()
	if results := g.mirrorResults(); results != "busy 1" {
		t.Error(results)
	}
}

func TestAPartOfABodyIsNotCopied(t *testing.T) {
	url, _ := recordingMirror(t)
	g := mirrorFixture(t, url, "")
	g.apply(strings.Replace(g.text, "cost: 0", "max_body: 4B", 1))
	if a := g.do("POST", "/api/x", io.MultiReader(strings.NewReader("12345"))); a.StatusCode != 413 {
		t.Errorf("the client got %d", a.StatusCode)
	}
	if results := g.mirrorResults(); results != "incomplete 1" {
		t.Error(results)
	}
}
