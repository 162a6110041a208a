package proxy

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// TestAMeasuredCostThatReachedTheClientStaysCharged lets responses fail after they have begun. The tenant has a monthly
// budget of 2, a credit of 3, and overage.
func TestAMeasuredCostThatReachedTheClientStaysCharged(t *testing.T) {
	const (
		prompt = `{"model":"m","max_tokens":500,"stream":true}` // 44 bytes: 11 tokens
		opened = `data: {"model":"m","choices":[{"delta":{"role":"assistant"}}]}` + "\n\n: ping\n\n"
		text   = `data: {"choices":[{"delta":{"content":"twelve bytes"}}]}` + "\n\n"
		counts = `data: {"usage":{"prompt_tokens":20,"completion_tokens":30}}` + "\n\n"
	)
	for name, c := range map[string]struct {
		from   string
		status int
		body   string
		want   int64
	}{
		"bytes":                    {"bytes", 200, "data: 0123456789\n\n", 18},
		"bytes of a 404":           {"bytes", 404, "data: 0123456789\n\n", 18},
		"bytes of a 500":           {"bytes", 500, "data: 0123456789\n\n", 0},
		"a header":                 {"header:X-Cost", 200, "data: 1\n\n", 40},
		"a header without a body":  {"header:X-Cost", 200, "", 0},
		"a member":                 {"json:rows", 200, `data: {"rows":30}` + "\n\n", 30},
		"a member that is to come": {"json:rows", 200, `data: {"other":30}` + "\n\n", 0},
		"reported tokens":          {"usage", 200, opened + text + counts, 50},
		"generated text":           {"usage", 200, opened + text, 11 + 3},
		"events of plain text":     {"usage", 200, "data: eleven byte\n\n", 11 + 3},
		"prose in another member":  {"usage", 200, `data: {"said":"twelve bytes"}` + "\n\n", 11 + 3},
		"a ping":                   {"usage", 200, `data: {"type":"ping"}` + "\n\n", 0},
		"an error":                 {"usage", 200, `data: {"error":{"message":"the model is overloaded"}}` + "\n\n", 0},
		"a filter's verdict":       {"usage", 200, `data: {"model":"","prompt_filter_results":[{"severity":"safe"}]}` + "\n\n", 0},
		"no text yet":              {"usage", 200, opened, 0},
	} {
		for failure, idle := range map[string]string{"falls quiet": "1s", "breaks": "1m"} {
			t.Run(name+", "+failure, func(t *testing.T) {
				t.Parallel()
				received := make(chan struct{})
				up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					io.Copy(io.Discard, r.Body)
					w.Header().Set("Content-Type", "text/event-stream")
					w.Header().Set("X-Cost", "40")
					w.WriteHeader(c.status)
					io.WriteString(w, c.body)
					w.(http.Flusher).Flush()
					<-received
					if failure == "breaks" {
						panic(http.ErrAbortHandler)
					}
					<-r.Context().Done()
				}))
				g := newFixtureWithout(t, up, `  feed: {upstreams: ["`+up.URL+`"], timeout: {idle: `+idle+`}}
tiers: {standard: {limits: [{requests: 100, per: month}, {name: data, budget: 2, unit: KB, per: month, overage: 1000}]}}
routes: [{path: /*, service: feed, cost: {from: "`+c.from+`", unit: KB, quota: false}}]
`)
				acme := &customer{fixture: g}
				acme.use(store.KindAccount, store.Account{Credits: []store.Credit{{Booking: booking("a", "data", 3, "KB", time.Hour)}}})
				r := must.Get(http.NewRequest(http.MethodPost, g.server.URL, strings.NewReader(prompt)))
				r.Header.Set("Authorization", g.token(issuer.Claims{Tenant: "acme"}))
				resp := must.Get(http.DefaultTransport.RoundTrip(r))
				defer resp.Body.Close()
				close(received)
				if got, err := io.ReadAll(resp.Body); string(got) != c.body || err == nil {
					t.Fatalf("the client has got %q and %v, want the body and an error", got, err)
				}
				testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
				hasEvent := c.body != "" && name != "a ping"
				checkDelivered(acme, c.want, failure == "falls quiet" && c.status < 500 && hasEvent)
			})
		}
	}
}

// checkDelivered checks that limits, invoice and report agree on the measured cost of a request, and on whether its
// fixed cost is charged.
func checkDelivered(c *customer, cost int64, charged bool) {
	c.t.Helper()
	var used []string
	overage, errors := int64(0), int64(1)
	if charged {
		used, errors = []string{"tenant 1/100"}, 0
	}
	if cost > 0 {
		overage = cost - 2 - 3
		used = append(used, fmt.Sprintf("data 2/2, data-credits 3/3, data-overage %d/1000", overage))
	}
	c.has(strings.Join(used, ", "))
	if got := c.invoice(usage.Overage, "data", "KB"); got != fmt.Sprint(overage) {
		c.t.Errorf("the invoice has an overage of %s, want %d", got, overage)
	}
	i := slices.IndexFunc(c.counted, func(cell usage.Cell) bool { return cell.Requests > 0 })
	if got := c.counted[i]; got.Errors != errors || got.Cost != (usage.Amount{Whole: cost}) {
		c.t.Errorf("the report has %d errors and a cost of %v, want %d and %d", got.Errors, got.Cost, errors, cost)
	}
}
