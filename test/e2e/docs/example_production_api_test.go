package docs

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/production"
)

// This file has the checks of TestTheProductionExample that are about serving customers. Each has its own tenants.

func newItem(name string) testkit.Option {
	return testkit.JSON(map[string]any{"name": name, "price": 1})
}

// wantHeaders checks fields of a response, given as names and values.
func (p *acceptance) wantHeaders(r *testkit.Response, fields ...string) {
	p.t.Helper()
	for i := 0; i < len(fields); i += 2 {
		if got := r.Header.Get(fields[i]); got != fields[i+1] {
			p.t.Errorf("the response %d has %s: %q, want %q", r.Status, fields[i], got, fields[i+1])
		}
	}
}

// awaitOutput repeats a command on the first node until its output matches the pattern, and returns that output.
func (p *acceptance) awaitOutput(pattern string, args ...string) (out string) {
	p.t.Helper()
	testkit.Eventually(p.t, testkit.Timeout, func() error {
		out = p.Command(p.Nodes[0], args...)
		if !regexp.MustCompile(pattern).MatchString(out) {
			return fmt.Errorf("%q prints no %s:\n%s", args, pattern, out)
		}
		return nil
	})
	return out
}

// awaitStatus waits until a request gets a status from every node.
func (p *acceptance) awaitStatus(from string, status int, path string, options ...testkit.Option) {
	p.t.Helper()
	for i, client := range p.Direct(from) {
		what := fmt.Sprintf("gw-%d responds to %s with %d", i+1, path, status)
		testkit.Await(p.t, what, func() bool { return client.Get(path, options...).Status == status })
	}
}

func (p *acceptance) checkTLS() {
	if r := p.Public(productionClient, production.WithHTTP2).Get("/health").Want(http.StatusOK); r.Proto != "HTTP/2.0" {
		p.t.Errorf("a client that offers HTTP/2 gets %s", r.Proto)
	}
	old := p.Public(productionClient, func(t *http.Transport) {
		t.TLSClientConfig.MinVersion = tls.VersionTLS10
		t.TLSClientConfig.MaxVersion = tls.VersionTLS11
	})
	if _, err := old.Try(http.MethodGet, "/health"); err == nil || !strings.Contains(err.Error(), "protocol version") {
		p.t.Errorf("a client of TLS 1.1 gets %v", err)
	}
}

func (p *acceptance) checkRoutingByTenant() {
	client := p.Balanced(productionClient)
	for tenant, dedicatedFor := range map[string]string{production.DedicatedTenant: productionClient, "hooli": ""} {
		forged := testkit.Header("X-Tenant-ID", production.DedicatedTenant)
		r := client.Post("/items", p.As(tenant), forged, newItem("bolt")).Want(http.StatusCreated)
		var item struct{ Tenant string }
		r.JSON(&item)
		if item.Tenant != tenant {
			p.t.Errorf("the service takes %s for %s", tenant, item.Tenant)
		}
		p.wantHeaders(r, "Dedicated-For", dedicatedFor)
		p.wantHeaders(client.Get("/items/export", p.As(tenant)).Want(http.StatusOK), "Dedicated-For", dedicatedFor)
	}
}

func (p *acceptance) checkTransformation() {
	client, who := p.Balanced(productionClient), p.As("oldtimer")
	for _, name := range []string{"bolt", "nut"} {
		client.Post("/v1/items", who, newItem(name)).Want(http.StatusCreated)
	}
	var items []struct{ Name string }
	client.Get("/v1/items?count=1", who).Want(http.StatusOK).JSON(&items)
	if len(items) != 1 || items[0].Name != "bolt" {
		p.t.Errorf("count=1 has not become limit=1: %+v", items)
	}
}

func (p *acceptance) checkValidation() {
	r := p.Balanced(productionClient).Post("/items", p.As("sloppy"), newItem("")).Want(http.StatusUnprocessableEntity)
	var body struct{ Detail []struct{ Type string } }
	r.JSON(&body)
	if len(body.Detail) != 1 || body.Detail[0].Type != "minLength" { // Pydantic has another word
		p.t.Errorf("the gateway has not rejected the request in FastAPI's form: %s", r.Body)
	}
}

func (p *acceptance) checkCORS() {
	client := p.Balanced(productionClient)
	const allowed = "Access-Control-Allow-Origin"
	for origin, want := range map[string]string{production.AppOrigin: production.AppOrigin, "https://other.example": ""} {
		from := testkit.Header("Origin", origin)
		announced := testkit.Header("Access-Control-Request-Method", "POST")
		p.wantHeaders(client.Do(http.MethodOptions, "/items", from, announced), allowed, want)
		p.wantHeaders(client.Get("/items", from, p.As("browser")).Want(http.StatusOK), allowed, want)
		p.wantHeaders(client.Get("/items", from).Want(http.StatusUnauthorized), allowed, want)
	}
}

// createKey returns the id and the header of a new API key that every node accepts.
func (p *acceptance) createKey(tenant, from string) (id string, header testkit.Option) {
	p.t.Helper()
	id, header = p.CreateKey(tenant)
	p.awaitStatus(from, http.StatusOK, "/items", header)
	return id, header
}

func (p *acceptance) checkAPIKeys() {
	const partner = "127.0.0.10"
	id, key := p.createKey("partner", partner)
	if r := p.Balanced(partner).Post("/items", key, newItem("bolt")); !bytes.Contains(r.Body, []byte(`"partner"`)) {
		p.t.Errorf("the key's request gets %d: %s", r.Status, r.Body)
	}
	p.Command(p.Nodes[1], "key", "delete", id, "--reason", "it has leaked")
	p.awaitStatus(partner, http.StatusUnauthorized, "/items", key)
}

func (p *acceptance) checkTiers() {
	client := p.Balanced(productionClient)
	for tier, limit := range map[string]int{"standard": 1000, "premium": 5000, "enterprise": 10000} {
		claims := issuer.Claims{Tenant: tier + "-customer", Extra: map[string]any{"https://acme.example/tier": tier}}
		r := client.Get("/items", testkit.Bearer(p.Token(claims))).Want(http.StatusOK)
		p.wantHeaders(r, "X-RateLimit-Limit", fmt.Sprint(limit), "X-RateLimit-Remaining", fmt.Sprint(limit-1))
		if r.Header.Get("X-RateLimit-Reset") == "" {
			p.t.Errorf("%s has no time of the reset: %v", tier, r.Header)
		}
	}
}

// useUp sends as many requests as a limit admits, and one that it must reject.
func (p *acceptance) useUp(client *testkit.Client, limit int, path string, options ...testkit.Option) {
	p.t.Helper()
	for range limit {
		client.Get(path, options...).Want(http.StatusOK)
	}
	r := client.Get(path, options...).Want(http.StatusTooManyRequests)
	p.wantHeaders(r, "X-RateLimit-Limit", fmt.Sprint(limit), "X-RateLimit-Remaining", "0")
	if r.Header.Get("Retry-After") == "" {
		p.t.Errorf("the rejection has no Retry-After: %v", r.Header)
	}
}

// Callers without a tenant have the fallback limit. A super admin has no limit.
func (p *acceptance) checkFallbackLimitAndExemption() {
	client := p.Public("127.0.0.11", nil) // one connection stays with one node
	p.useUp(client, 100, "/public/info")
	client.Get("/health").Want(http.StatusOK)

	root := issuer.Claims{Subject: "auth0|root", Permissions: []string{"platform:admin"}}
	withoutTenant := testkit.Bearer(p.Token(root))
	for range 101 {
		client.Post("/upload", withoutTenant).Want(http.StatusOK)
	}
	root.Tenant = "platform"
	withTenant := testkit.Bearer(p.Token(root))
	for range 11 {
		client.Get("/items/export", withTenant).Want(http.StatusOK)
	}
}

func (p *acceptance) checkBypass() {
	client, who := p.Balanced(productionClient), p.As("exporter")
	p.useUp(client, 10, "/items/export", who)
	out := p.Command(p.Nodes[0], "tenant", "bypass", "create", "--tenant", "exporter", "--create", "--for", "30m",
		"--reason", "incident 7", "-o", "json")
	p.awaitStatus(productionClient, http.StatusOK, "/items/export", who)
	id := regexp.MustCompile(`"id": *"(\w+)"`).FindStringSubmatch(out)[1]
	p.Command(p.Nodes[0], "tenant", "bypass", "delete", id)
	p.awaitStatus(productionClient, http.StatusTooManyRequests, "/items/export", who)
}

func (p *acceptance) checkUsageByEndpoint() {
	client, who := p.Balanced(productionClient), p.As("counted")
	for _, path := range []string{"/items/999998", "/items/999999", "/items/export"} {
		client.Get(path, who)
	}
	// The report begins before this month, which may have just begun.
	report := []string{"usage", "--tenant", "counted", "--by", "endpoint", "--from", "2020-01-01"}
	p.awaitOutput(`GET /items/\{item_id\} +2 `, report...)
	p.awaitOutput(`GET /items/export +1 `, report...)
}

func (p *acceptance) checkLogs() {
	p.Command(p.Nodes[0], "logs", "capture", "create", "notes", "--tenant", "private", "--create", "--for", "15m",
		"--reason", "ticket 7")
	text := p.Token(issuer.Claims{Tenant: "private"})
	const email, card, password = "annika@acme.example", "4111 1111 1111 1111", "correct horse battery"
	body := testkit.JSON(map[string]any{"name": "bolt", "price": 1, "note": email + " " + card, "password": password})
	client := p.Direct(productionClient)[0]
	client.Post("/items", testkit.Bearer(text), body).Want(http.StatusCreated)
	client.Get("/items/"+email, testkit.Bearer(text)).Want(http.StatusUnprocessableEntity)

	// A line is written after its response, so that of the next request may come first.
	logs := p.awaitOutput(`"operation":"POST /items"`, "logs", "--tenant", "private", "-o", "json")
	logs += p.awaitOutput(`"status":422`, "logs", "--tenant", "private", "-o", "json")
	logs += p.awaitOutput(`bolt.*redacted:card`, "logs", "payload", "--tenant", "private", "-o", "json")
	logs += p.Read(p.Nodes[0].Dir, "data/access.log") + p.Read(p.Nodes[0].Dir, "data/payload.log")
	for _, secret := range []string{email, card, password, text} {
		if strings.Contains(logs, secret) {
			p.t.Errorf("the logs have %s", secret)
		}
	}
}

func (p *acceptance) checkMetrics() {
	p.Direct(productionClient)[2].Get("/items/export", p.As("exporter")).Want(http.StatusTooManyRequests)
	p.Direct(productionClient)[2].Get("/items", p.As("measured")).Want(http.StatusOK)
	p.awaitMetrics(p.Nodes[2],
		`sluice_requests_total\{.*route="/items/\*".*\} [1-9]`,
		`sluice_request_seconds_bucket\{.*\} [1-9]`,
		`sluice_limit_decisions_total\{.*result="refuse".*\} [1-9]`,
		`sluice_operation_requests_total\{.*operation="GET /items".*\} [1-9]`)
}
