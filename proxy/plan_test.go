package proxy

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

const planRoutes = `
routes:
  - {name: chat, path: /chat, service: app, cost: {from: header:X-Cost, unit: USD, hold: "0.01", quota: false}}
  - {name: rows, path: /rows, service: app, cost: {from: header:X-Cost, unit: USD, decimals: 2, quota: false}}
  - {name: export, path: /export, service: app, limit: {requests: 2, per: 300d}}
  - {name: five, path: /five, service: app, cost: 5}
  - {name: rest, path: /*, service: app}
`

// customer is the tenant acme at a gateway whose default tier has a list of limits.
type customer struct {
	*fixture
	credential string
	revision   int64
	counted    []usage.Cell
}

func newCustomer(t *testing.T, limits, more string) *customer {
	t.Helper()
	g := newFixture(t, http.HandlerFunc(declaring), "tiers:\n  standard: {limits: ["+limits+"]}\n"+more+planRoutes)
	return &customer{fixture: g, credential: "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})}
}

// call sends a request, and waits until it is settled and counted.
func (c *customer) call(path string) answer {
	c.t.Helper()
	a := c.get(path, c.credential)
	testkit.Await(c.t, "the request has ended", func() bool { return c.serving.Load() == 0 })
	return a
}

// expect sends a request for each status.
func (c *customer) expect(path string, statuses ...int) (last answer) {
	c.t.Helper()
	for i, want := range statuses {
		last = c.call(path)
		if last.StatusCode != want {
			c.t.Fatalf("request %d to %s: %d %s, want %d", i+1, path, last.StatusCode, last.body, want)
		}
	}
	return last
}

func (c *customer) use(kind string, body any) {
	c.revision++
	c.UsePolicies([]store.Object{object(c.t, kind, "acme", c.revision, body)}, false)
}

// has checks what is used of each bucket, in steps.
func (c *customer) has(want string) {
	c.t.Helper()
	var got []string
	for _, b := range c.Buckets("acme", "") {
		if used := b.Used(c.deps.Limiter.Usage(b.Rule, b.Key).Used); used > 0 {
			got = append(got, fmt.Sprintf("%s %d/%d", b.Name, used, b.Size))
		}
	}
	if strings.Join(got, ", ") != want {
		c.t.Errorf("used: %s\nwant: %s", strings.Join(got, ", "), want)
	}
}

// invoice returns what usage reports have of a reserve.
func (c *customer) invoice(kind, limit, unit string) string {
	c.counted = append(c.counted, c.deps.Usage.Collect()...)
	var cells []usage.Cell
	for _, cell := range c.counted {
		if cell.Unit == usage.ReserveUnit(kind, limit, unit) {
			cells = append(cells, usage.Cell{Cost: cell.Cost})
		}
	}
	return usage.Merge(append(cells, usage.Cell{}))[0].Cost.String()
}

func booking(id, limit string, amount float64, unit string, lasts time.Duration) store.Booking {
	return store.Booking{ID: id, Limit: limit, Amount: amount, Unit: unit, At: time.Unix(1e9, 0), Until: time.Now().Add(lasts)}
}

func hasText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in: %s", part, text)
		}
	}
}

// Package quota tests plans. This checks that accounts and usage are connected with them.
func TestAnAccountReachesRequestsAndTheInvoice(t *testing.T) {
	c := newCustomer(t, "{requests: 100}, {name: plan, requests: 5, per: 30d, overage: 6}", "")
	c.use(store.KindAccount, store.Account{Credits: []store.Credit{
		{Booking: booking("over", "plan", 9, "", -time.Second)},
		{Booking: booking("dollars", "plan", 9, "USD", time.Hour)},
		{Booking: booking("first", "plan", 1, "", time.Hour)},
		{Booking: booking("second", "plan", 2, "", 2*time.Hour)},
	}})
	for _, want := range []string{`"plan";r=4`, `"plan";r=3`, `"plan";r=2`, `"plan";r=1`, `"plan";r=0`,
		`"plan-credits";r=0;t=259`, `"plan-credits";r=1`, `"plan-credits";r=0`, `"plan-overage";r=5`} {
		hasText(t, c.expect("/", 200).Header.Get("RateLimit"), want)
	}
	a := c.expect("/five", 200, 429)
	hasText(t, a.body, `"violated-policies":["plan"]`, "5 requests per 30d plus credits and overage")
	c.has("tenant 14/100, plan 5/5, plan-credits 1/1, plan-credits 2/2, plan-overage 6/6")
	if credits, overage := c.invoice(usage.Credits, "plan", ""), c.invoice(usage.Overage, "plan", ""); credits != "3" || overage != "6" {
		t.Errorf("the invoice has %s of credits and %s of overage, want 3 and 6", credits, overage)
	}
}

func TestASpentBudgetAdmitsCallsThatCostNothing(t *testing.T) {
	model := func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && !strings.HasSuffix(r.URL.Path, "_tokens") {
			fmt.Fprintf(w, `{"model":%q,"usage":{"prompt_tokens":9,"completion_tokens":1}}`, r.URL.Query().Get("uses"))
		}
	}
	g := newFixture(t, http.HandlerFunc(model), `routes:
  - {path: /*, service: app, limit: {budget: 10, per: 30d, cost: {from: usage, prices: {large: {input: 1, output: 1}, "tiny*": {input: 0}}}}}
`)
	g.apply(strings.Replace(g.text, "upstreams:", "capacity: 5, upstreams:", 1))
	acme := "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})
	for i, c := range []struct {
		method, path, model, header string
		want                        int
	}{
		{"POST", "/v1/messages?uses=large", "large", "", 200},
		{"POST", "/v1/messages?uses=large", "large", "", 429},
		{"GET", "/v1/models", "", "", 200},
		{"DELETE", "/v1/responses/1", "", "", 200},
		{"GET", "/v1/realtime", "", "Upgrade: websocket", 429},
		{"POST", "/v1/messages/count_tokens", "large", "", 200},
		{"POST", "/v1/messages?uses=tiny", "tiny", "", 200},
		{"POST", "/v1/messages?uses=large", "tiny", "", 200}, // the service falls back to a model with a price
		{"POST", "/v1/messages?uses=large", "tiny", "", 429},
		{"GET", "/v1/models", "", "", 200},
	} {
		headers := []string{acme, "Content-Type: application/json"}
		if c.header != "" {
			headers = append(headers, c.header, "Connection: upgrade")
		}
		body := ""
		if c.model != "" {
			body = `{"model":"` + c.model + `"}`
		}
		if a := g.do(c.method, c.path, strings.NewReader(body), headers...); a.StatusCode != c.want {
			t.Errorf("request %d, %s %s: %d %s, want %d", i+1, c.method, c.path, a.StatusCode, a.body, c.want)
		}
		testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
	}
	g.spent("acme", "", 20)
}

func TestAnOutageTakesNothingFromAPlanButHangingUpDoes(t *testing.T) {
	ctx, leave := context.WithCancel(t.Context())
	g := newFixture(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/error":
			w.WriteHeader(http.StatusInternalServerError)
		case "/reset":
			panic(http.ErrAbortHandler)
		case "/left":
			leave()
			<-r.Context().Done()
		}
	}), "tiers:\n  standard: {limits: [{requests: 100}, {name: plan, requests: 5, per: month, overage: 1}]}\n"+planRoutes)
	c := &customer{fixture: g, credential: "Authorization: " + g.token(issuer.Claims{Tenant: "acme"})}
	hasText(t, c.expect("/error", 500, 500).Header.Get("RateLimit"), `"tenant";r=98;`, `"plan";r=5;`)
	c.expect("/five", 200)
	hasText(t, c.expect("/reset", 502).Header.Get("RateLimit"), `"plan-overage";r=1;`)
	c.has("tenant 8/100, plan 5/5")

	r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, g.server.URL+"/left", nil))
	r.Header.Set("Authorization", g.token(issuer.Claims{Tenant: "acme"}))
	if resp, err := http.DefaultTransport.RoundTrip(r); err == nil {
		resp.Body.Close()
		t.Fatal("the client that left got a response")
	}
	testkit.Await(t, "the request has ended", func() bool { return g.serving.Load() == 0 })
	c.expect("/", 429)
	if got := c.invoice(usage.Overage, "plan", ""); got != "1" {
		t.Errorf("overage %s, want 1 for the request whose client left", got)
	}
}
