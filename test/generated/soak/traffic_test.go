package soak

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/loadtest/compare/day"
	"sluice/loadtest/compare/load"
	"sluice/loadtest/compare/responder"
	"sluice/test/internal/production"
)

// openAPI describes the day's requests, so that the nodes validate them and count usage by endpoint.
const openAPI = `{"openapi": "3.1.0", "info": {"title": "Shop", "version": "1"}, "paths": {
  "/api/items/{id}": {"get": {"parameters": [
    {"name": "id", "in": "path", "required": true, "schema": {"type": "string"}},
    {"name": "page", "in": "query", "schema": {"type": "integer"}},
    {"name": "q", "in": "query", "schema": {"type": "string"}}]}},
  "/api/orders": {"post": {"requestBody": {"required": true, "content": {"application/json": {"schema":
    {"type": "object", "required": ["id", "email", "lines"], "properties": {"lines": {"type": "array"}}}}}}}}}}`

func startService(t *testing.T) (url string) {
	address := testkit.FreeAddr(t)
	service, err := responder.Listen(address, map[string][]byte{
		"/health":       []byte("{}"),
		"/openapi.json": []byte(openAPI),
		day.Route:       []byte(`{"text":"` + strings.Repeat("item ", 200) + `"}`),
	})
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := service.Run(t.Context()); t.Context().Err() == nil {
			t.Errorf("the service has stopped: %v", err)
		}
	})
	t.Cleanup(serving.Wait)
	return "http://" + address
}

// customers are the day's tenants. One goroutine may plan while another plays.
type customers struct {
	t       *testing.T
	example *production.Example
	day     *day.Day

	served   map[string]int // by tenant
	statuses day.Statuses
}

func newCustomers(t *testing.T, e *production.Example) *customers {
	return &customers{t: t, example: e, day: day.New(1, 1), served: map[string]int{}, statuses: day.Statuses{}}
}

// plan returns the requests of the next round.
func (c *customers) plan() day.Plan {
	sign := func(tenant *day.Tenant, ttl time.Duration) (string, error) {
		return c.example.Issuer.Token(issuer.Claims{
			Tenant: tenant.Name, Subject: "auth0|" + tenant.Name, TTL: ttl,
			Extra: map[string]any{"https://acme.example/tier": tenant.Tier.Name},
		})
	}
	renewal := day.Renewal{Every: 5 * time.Minute, Ahead: 2 * (roundLength + testkit.Timeout), Sign: sign}
	if err := c.day.Renew(time.Now(), renewal); err != nil {
		c.t.Fatal(err)
	}
	return c.day.Next(roundLength)
}

// play sends a plan through HAProxy on new connections, and judges the responses.
func (c *customers) play(plan day.Plan) {
	balancer := []string{c.example.Values["PUBLIC_ADDRESS"]}
	player, err := load.NewPlayer(load.Pools{Addresses: slices.Repeat(balancer, day.Nodes), Conns: 32, HTTP2: true})
	if err != nil {
		c.t.Error(err)
		return
	}
	defer player.Close()
	// The player does not keep to a connection's limit of streams, so even a whole pool stays below it.
	pace := load.Pace{InFlight: 96, Patience: testkit.Timeout}
	outcomes, err := player.Play(c.t.Context(), time.Now(), plan.Requests, pace)
	if err != nil {
		c.t.Error(err)
		return
	}
	c.judge(plan, outcomes)
}

func (c *customers) judge(plan day.Plan, outcomes []load.Outcome) {
	for i, outcome := range outcomes {
		c.statuses[outcome.Status]++
		if outcome.Status == http.StatusOK {
			c.served[plan.Tenants[i].Name]++
		}
	}
	wrong := day.Statuses{}
	for i, outcome := range outcomes {
		tenant := plan.Tenants[i]
		spent := outcome.Status == http.StatusTooManyRequests && c.served[tenant.Name] >= tenant.Tier.PerHour
		if outcome.Status == http.StatusOK || spent {
			continue
		}
		if wrong[outcome.Status]++; wrong[outcome.Status] == 1 {
			c.explain(tenant.Name, outcome.Status)
		}
	}
	if len(wrong) > 0 {
		c.t.Errorf("wrong responses in this round, by status: %v", wrong)
	}
}

// explain logs what the access log says about a tenant's responses with a status.
func (c *customers) explain(tenant string, status int) {
	search := []string{"logs", "--tenant", tenant, "--status", strconv.Itoa(status), "--since", "10m", "-o", "json"}
	lines, _ := c.example.Cmd(c.example.Nodes[0], search...).CombinedOutput() // a failure prints its reason
	c.t.Logf("%s got %d, and has been served %d times: %.2000s", tenant, status, c.served[tenant], lines)
}
