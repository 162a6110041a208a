package proxy

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

// spent waits until a tenant has used so many steps under its last limit.
func (f *fixture) spent(tenant, tier string, want int64) {
	f.t.Helper()
	testkit.Eventually(f.t, testkit.Timeout, func() error {
		all := f.Buckets(tenant, tier)
		if b := all[len(all)-1]; f.deps.Limiter.Usage(b.Rule, b.Key).Used != want {
			return fmt.Errorf("used %d, want %d", f.deps.Limiter.Usage(b.Rule, b.Key).Used, want)
		}
		return nil
	})
}

func declaring(w http.ResponseWriter, r *http.Request) {
	n := r.URL.Query().Get("n")
	w.Header().Set("X-Cost", n)
	w.Header().Set("Trailer", "X-Late")
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"meta":{"rows":%s},"a":1}`, n)
	w.Header().Set("X-Late", n)
}

func TestTheQuotaCountsWhatAnswersSay(t *testing.T) {
	for settings, want := range map[string]int64{
		"cost: {from: header:X-Cost}, response: {headers: {remove: [X-Cost]}}": 37,
		"cost: {from: header:x-late, each: 1}":                                 38,
		"cost: {from: json:meta.rows, price: 2}":                               74,
		"cost: {from: json:meta.rows}, response: {body: {remove: [meta]}}":     37,
		"cost: {from: bytes}": 26,
	} {
		t.Run(settings, func(t *testing.T) {
			g := newFixture(t, http.HandlerFunc(declaring), "routes: [{path: /*, service: app, "+settings+"}]\n")
			if a := g.get("/?n=37", "Authorization: "+g.token(issuer.Claims{Tenant: "acme"})); a.StatusCode != http.StatusOK {
				t.Fatal(a.Status)
			}
			g.spent("acme", "", want)
			if line := g.lines()[0]; line["cost"] != float64(want) || line["amount"] != float64(want) || line["estimated"] != nil {
				t.Errorf("want %d: %v", want, line)
			}
		})
	}
}

func TestABudgetOfMoneyBesideAQuotaOfRequests(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(declaring), `routes:
  - name: rows
    path: /*
    service: app
    limit: {budget: 0.5, per: 1h, tiers: {premium: 20}, cost: {from: header:X-Cost, unit: USD, price: 1.25, per: 1000}}
`)
	acme := g.token(issuer.Claims{Tenant: "acme"})
	a := g.get("/?n=300", "Authorization: "+acme)
	for name, want := range map[string]string{
		"X-RateLimit-Limit": "0.5", "X-RateLimit-Remaining": "0.125", "X-RateLimit-Unit": "USD",
		"RateLimit-Policy": `"tenant";q=1000;w=3600, "route:rows";q=5000;qu="0.0001 USD";w=3600`,
	} {
		if got := a.Header.Get(name); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	g.spent("acme", "", 3750)
	if a := g.get("/?n=300", "Authorization: "+acme); a.StatusCode != http.StatusOK {
		t.Errorf("with 0.125 USD left: %s", a.Status)
	}
	g.spent("acme", "", 7500)
	a = g.get("/?n=1", "Authorization: "+acme)
	if !strings.Contains(a.body, "0.5 USD per hour for each tenant, is used up") ||
		!strings.Contains(a.body, `"limit":0.5,"remaining":0,"unit":"USD"`) || !strings.HasPrefix(a.Header.Get("RateLimit"), `"tenant";r=998;`) {
		t.Errorf("%s with %v", a.body, a.Header)
	}
	a = g.get("/?n=800", "Authorization: "+g.token(issuer.Claims{Tenant: "acme", Tier: "premium"}))
	if got := a.Header.Get("X-RateLimit-Remaining"); got != "18.25" {
		t.Errorf("after the change of tier, %s USD are left, want 18.25", got)
	}
}

func TestShadowModeMeasuresWhatItWouldRefuse(t *testing.T) {
	g := newFixture(t, http.HandlerFunc(declaring), "limits: {mode: shadow}\n"+
		"routes: [{path: /*, service: app, limit: {budget: 100, cost: {from: header:X-Cost}}}]\n")
	acme := g.token(issuer.Claims{Tenant: "acme"})
	for range 2 {
		g.get("/?n=150", "Authorization: "+acme)
		g.spent("acme", "", 150)
	}
	if line := g.lines()[1]; line["limit_result"] != "shadow" || line["amount"] != 150.0 {
		t.Error(line)
	}
	g.spent("acme", "", 150)
}

func TestAStreamPassesAtOnceAndIsSettledHoweverItEnds(t *testing.T) {
	const prompt = `{"model":"m","max_tokens":500,"stream":true}` // 44 bytes
	const first, last = `data: {"choices":[{"delta":{"content":"twelve bytes"}}]}` + "\n\n",
		`data: {"usage":{"prompt_tokens":20,"completion_tokens":80}}` + "\n\n"
	for ending, want := range map[string]int64{"complete": 100, "client leaves": 11 + 3, "service fails": 11 + 3} {
		t.Run(ending, func(t *testing.T) {
			goOn := make(chan struct{})
			var sent bytes.Buffer
			g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if body, _ := io.ReadAll(r.Body); string(body) != prompt {
					t.Errorf("the service got %q", body)
				}
				w.Header().Set("Content-Type", "text/event-stream")
				w.Header().Set("Content-Encoding", "gzip")
				z := gzip.NewWriter(io.MultiWriter(&sent, w))
				io.WriteString(z, first)
				z.Flush()
				w.(http.Flusher).Flush()
				select {
				case <-goOn:
				case <-r.Context().Done():
					return
				}
				if ending == "service fails" {
					panic(http.ErrAbortHandler)
				}
				io.WriteString(z, last)
				z.Close()
			}), "routes: [{path: /*, service: app, limit: {budget: 1000, cost: {from: usage, hold: max_tokens}}}]\n")
			acme := g.token(issuer.Claims{Tenant: "acme"})
			r, _ := http.NewRequest(http.MethodPost, g.server.URL, strings.NewReader(prompt))
			r.Header = http.Header{"Authorization": {acme}, "Accept-Encoding": {"gzip"}, "Content-Type": {"application/json"}}
			resp, err := http.DefaultTransport.RoundTrip(r)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			var got bytes.Buffer
			z, err := gzip.NewReader(io.TeeReader(resp.Body, &got))
			if err != nil {
				t.Fatal(err)
			}
			events := bufio.NewReader(z)
			if line, err := events.ReadString('\n'); line+"\n" != first {
				t.Fatalf("%q, %v", line, err)
			}
			g.spent("acme", "", 544)
			second := g.do(http.MethodPost, "/", strings.NewReader(prompt), "Authorization: "+acme)
			if detail := second.problem(t).Detail; !strings.Contains(detail, "may cost 544 tokens") || second.Header.Get("Retry-After") != "1" {
				t.Errorf("%s, Retry-After %s", detail, second.Header.Get("Retry-After"))
			}
			if ending == "client leaves" {
				resp.Body.Close()
			} else {
				close(goOn)
				io.Copy(io.Discard, events)
			}
			g.spent("acme", "", want)
			g.upstream.Close() // waits for the handler
			if ending == "complete" && !bytes.Equal(got.Bytes(), sent.Bytes()) {
				t.Error("the answer was changed")
			}
		})
	}
}

// Slow clients of responses in Brotli or zstd would hold all memory for decoders, and stall other tenants.
func TestAServiceIsAskedForGzipIfTheCostIsInTheBody(t *testing.T) {
	const all = "gzip, deflate, br, zstd"
	for _, c := range []struct{ settings, accepted, want string }{
		{"cost: {from: usage}", all, "gzip"},
		{"cost: {from: json:rows}", "br, zstd", "identity"},
		{"cost: {from: usage}, request: {headers: {set: {Accept-Encoding: br}}}", all, "br"},
		{"cost: {from: usage}, set_headers: {Accept-Encoding: identity}", all, "identity"},
		{`cost: {from: usage}, set_headers: {Accept-Encoding: ""}`, all, ""},
		{"cost: {from: header:X-Cost}", all, all},
		{"cost: {from: bytes}", all, all},
		{"cost: 2", all, all},
	} {
		g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, r.Header.Get("Accept-Encoding"))
		}), "routes: [{path: /*, service: app, "+c.settings+"}]\n")
		a := g.get("/", "Authorization: "+g.token(issuer.Claims{Tenant: "acme"}), "Accept-Encoding: "+c.accepted)
		if a.body != c.want {
			t.Errorf("%s: the service is asked for %q, want %q", c.settings, a.body, c.want)
		}
	}
}
