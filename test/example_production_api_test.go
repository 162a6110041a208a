//go:build integration

package test

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

// This file has the checks of TestTheProductionExample that are about serving customers. Each has its own tenants.

const appOrigin = "https://app.acme.example"

func newItem(name string) testkit.Option {
	return testkit.JSON(map[string]any{"name": name, "price": 1})
}

// wantHeaders checks fields of a response, given as names and values.
func (p *production) wantHeaders(r *testkit.Response, fields ...string) {
	p.t.Helper()
	for i := 0; i < len(fields); i += 2 {
		if got := r.Header.Get(fields[i]); got != fields[i+1] {
			p.t.Errorf("the response %d has %s: %q, want %q", r.Status, fields[i], got, fields[i+1])
		}
	}
}

// awaitOutput repeats a command on the first node until its output matches the pattern, and returns that output.
func (p *production) awaitOutput(pattern string, args ...string) (out string) {
	p.t.Helper()
	testkit.Eventually(p.t, testkit.Timeout, func() error {
		out = p.command(p.nodes[0], args...)
		if !regexp.MustCompile(pattern).MatchString(out) {
			return fmt.Errorf("%q prints no %s:\n%s", args, pattern, out)
		}
		return nil
	})
	return out
}

// awaitStatus waits until a request gets a status from every node.
func (p *production) awaitStatus(from string, status int, path string, options ...testkit.Option) {
	p.t.Helper()
	for i, client := range p.direct(from) {
		what := fmt.Sprintf("gw-%d responds to %s with %d", i+1, path, status)
		testkit.Await(p.t, what, func() bool { return client.Get(path, options...).Status == status })
	}
}

func (p *production) checkTLS() {
	public := p.values["PUBLIC_ADDRESS"]
	if r := p.client(productionClient, public, withHTTP2).Get("/health").Want(http.StatusOK); r.Proto != "HTTP/2.0" {
		p.t.Errorf("a client that offers HTTP/2 gets %s", r.Proto)
	}
	old := p.client(productionClient, public, func(t *http.Transport) {
		t.TLSClientConfig.MinVersion = tls.VersionTLS10
		t.TLSClientConfig.MaxVersion = tls.VersionTLS11
	})
	if _, err := old.Try(http.MethodGet, "/health"); err == nil || !strings.Contains(err.Error(), "protocol version") {
		p.t.Errorf("a client of TLS 1.1 gets %v", err)
	}
}

func (p *production) checkRoutingByTenant() {
	client := p.balanced(productionClient)
	for tenant, dedicatedFor := range map[string]string{"initech": productionClient, "hooli": ""} {
		forged := testkit.Header("X-Tenant-ID", "initech")
		r := client.Post("/items", p.as(tenant), forged, newItem("bolt")).Want(http.StatusCreated)
		var item struct{ Tenant string }
		r.JSON(&item)
		if item.Tenant != tenant {
			p.t.Errorf("the service takes %s for %s", tenant, item.Tenant)
		}
		p.wantHeaders(r, "Dedicated-For", dedicatedFor)
		p.wantHeaders(client.Get("/items/export", p.as(tenant)).Want(http.StatusOK), "Dedicated-For", dedicatedFor)
	}
}

func (p *production) checkTransformation() {
	client, who := p.balanced(productionClient), p.as("oldtimer")
	for _, name := range []string{"bolt", "nut"} {
		client.Post("/v1/items", who, newItem(name)).Want(http.StatusCreated)
	}
	var items []struct{ Name string }
	client.Get("/v1/items?count=1", who).Want(http.StatusOK).JSON(&items)
	if len(items) != 1 || items[0].Name != "bolt" {
		p.t.Errorf("count=1 has not become limit=1: %+v", items)
	}
}

func (p *production) checkValidation() {
	r := p.balanced(productionClient).Post("/items", p.as("sloppy"), newItem("")).Want(http.StatusUnprocessableEntity)
	var body struct{ Detail []struct{ Type string } }
	r.JSON(&body)
	if len(body.Detail) != 1 || body.Detail[0].Type != "minLength" { // Pydantic has another word
		p.t.Errorf("the gateway has not rejected the request in FastAPI's form: %s", r.Body)
	}
}

func (p *production) checkCORS() {
	client := p.balanced(productionClient)
	const allowed = "Access-Control-Allow-Origin"
	for origin, want := range map[string]string{appOrigin: appOrigin, "https://other.example": ""} {
		from := testkit.Header("Origin", origin)
		announced := testkit.Header("Access-Control-Request-Method", "POST")
		p.wantHeaders(client.Do(http.MethodOptions, "/items", from, announced), allowed, want)
		p.wantHeaders(client.Get("/items", from, p.as("browser")).Want(http.StatusOK), allowed, want)
		p.wantHeaders(client.Get("/items", from).Want(http.StatusUnauthorized), allowed, want)
	}
}

// createKey returns the id and the header of a new API key that every node accepts.
func (p *production) createKey(tenant, from string) (id string, header testkit.Option) {
	p.t.Helper()
	out := p.command(p.nodes[0], "key", "create", "--tenant", tenant, "--create", "--name", "app", "-o", "json")
	var key struct{ ID, Key string }
	if err := json.NewDecoder(strings.NewReader(out[strings.Index(out, "{"):])).Decode(&key); err != nil {
		p.t.Fatalf("%v in %s", err, out)
	}
	for _, n := range p.nodes[1:] { // a request before that would count as a guess
		testkit.Await(p.t, n.name+" has the key", func() bool {
			return strings.Contains(p.command(n, "key", "list", "--tenant", tenant), key.ID)
		})
	}
	header = testkit.Header("X-API-Key", key.Key)
	p.awaitStatus(from, http.StatusOK, "/items", header)
	return key.ID, header
}

func (p *production) checkAPIKeys() {
	const partner = "127.0.0.10"
	id, key := p.createKey("partner", partner)
	if r := p.balanced(partner).Post("/items", key, newItem("bolt")); !bytes.Contains(r.Body, []byte(`"partner"`)) {
		p.t.Errorf("the key's request gets %d: %s", r.Status, r.Body)
	}
	p.command(p.nodes[1], "key", "delete", id, "--reason", "it has leaked")
	p.awaitStatus(partner, http.StatusUnauthorized, "/items", key)
}

func (p *production) checkTiers() {
	client := p.balanced(productionClient)
	for tier, limit := range map[string]int{"standard": 1000, "premium": 5000, "enterprise": 10000} {
		claims := issuer.Claims{Tenant: tier + "-customer", Extra: map[string]any{"https://acme.example/tier": tier}}
		r := client.Get("/items", testkit.Bearer(token(p.t, p.issuer, claims))).Want(http.StatusOK)
		p.wantHeaders(r, "X-RateLimit-Limit", fmt.Sprint(limit), "X-RateLimit-Remaining", fmt.Sprint(limit-1))
		if r.Header.Get("X-RateLimit-Reset") == "" {
			p.t.Errorf("%s has no time of the reset: %v", tier, r.Header)
		}
	}
}

// useUp sends as many requests as a limit admits, and one that it must reject.
func (p *production) useUp(client *testkit.Client, limit int, path string, options ...testkit.Option) {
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

// Callers without a tenant have the fallback limit, which each node counts for itself. A super admin has no limit.
func (p *production) checkFallbackLimitAndExemption() {
	client := p.client("127.0.0.11", p.values["PUBLIC_ADDRESS"], nil) // one connection stays with one node
	p.useUp(client, 100, "/public/info")
	client.Get("/health").Want(http.StatusOK)

	root := issuer.Claims{Subject: "auth0|root", Permissions: []string{"platform:admin"}}
	withoutTenant := testkit.Bearer(token(p.t, p.issuer, root))
	for range 101 {
		client.Post("/upload", withoutTenant).Want(http.StatusOK)
	}
	root.Tenant = "platform"
	withTenant := testkit.Bearer(token(p.t, p.issuer, root))
	for range 11 {
		client.Get("/items/export", withTenant).Want(http.StatusOK)
	}
}

func (p *production) checkBypass() {
	client, who := p.balanced(productionClient), p.as("exporter")
	p.useUp(client, 10, "/items/export", who)
	out := p.command(p.nodes[0], "tenant", "bypass", "create", "--tenant", "exporter", "--create", "--for", "30m",
		"--reason", "incident 7", "-o", "json")
	p.awaitStatus(productionClient, http.StatusOK, "/items/export", who)
	id := regexp.MustCompile(`"id": *"(\w+)"`).FindStringSubmatch(out)[1]
	p.command(p.nodes[0], "tenant", "bypass", "delete", id)
	p.awaitStatus(productionClient, http.StatusTooManyRequests, "/items/export", who)
}

func (p *production) checkUsageByEndpoint() {
	client, who := p.balanced(productionClient), p.as("counted")
	for _, path := range []string{"/items/999998", "/items/999999", "/items/export"} {
		client.Get(path, who)
	}
	// The report begins before this month, which may have just begun.
	report := []string{"usage", "--tenant", "counted", "--by", "endpoint", "--from", "2020-01-01"}
	p.awaitOutput(`GET /items/\{item_id\} +2 `, report...)
	p.awaitOutput(`GET /items/export +1 `, report...)
}

func (p *production) checkLogs() {
	p.command(p.nodes[0], "logs", "capture", "create", "notes", "--tenant", "private", "--create", "--for", "15m",
		"--reason", "ticket 7")
	text := token(p.t, p.issuer, issuer.Claims{Tenant: "private"})
	const email, card, password = "annika@acme.example", "4111 1111 1111 1111", "correct horse battery"
	body := testkit.JSON(map[string]any{"name": "bolt", "price": 1, "note": email + " " + card, "password": password})
	client := p.direct(productionClient)[0]
	client.Post("/items", testkit.Bearer(text), body).Want(http.StatusCreated)
	client.Get("/items/"+email, testkit.Bearer(text)).Want(http.StatusUnprocessableEntity)

	logs := p.awaitOutput(`(?s)"operation":"POST /items".*"status":422`, "logs", "--tenant", "private", "-o", "json")
	logs += p.awaitOutput(`bolt.*redacted:card`, "logs", "payload", "--tenant", "private", "-o", "json")
	logs += p.read(p.nodes[0].dir, "data/access.log") + p.read(p.nodes[0].dir, "data/payload.log")
	for _, secret := range []string{email, card, password, text} {
		if strings.Contains(logs, secret) {
			p.t.Errorf("the logs have %s", secret)
		}
	}
}

func (p *production) checkMetrics() {
	p.direct(productionClient)[2].Get("/items/export", p.as("exporter")).Want(http.StatusTooManyRequests)
	p.direct(productionClient)[2].Get("/items", p.as("measured")).Want(http.StatusOK)
	p.awaitMetrics(p.nodes[2],
		`sluice_requests_total\{.*route="/items/\*".*\} [1-9]`,
		`sluice_request_seconds_bucket\{.*\} [1-9]`,
		`sluice_limit_decisions_total\{.*result="refuse".*\} [1-9]`,
		`sluice_operation_requests_total\{.*operation="GET /items".*\} [1-9]`)
}
