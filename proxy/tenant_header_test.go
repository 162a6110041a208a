package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/issuer"
)

func TestNoClientSendsXTenantIDUnderAnyNameOfTheTenantHeader(t *testing.T) {
	const forged = "X-Tenant-ID: forged\r\nX_Tenant_ID: forged\r\nx.tenant.id: forged\r\n"
	for _, name := range []string{"X-Tenant-ID", "X-Org-ID"} {
		arrived := make(chan string, 3)
		record := func(_ http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			arrived <- fmt.Sprint("tenant=", r.Header.Get(name), r.Header, r.Trailer)
		}
		other, _ := counting(t, record)
		g := newFixture(t, http.HandlerFunc(record), fmt.Sprintf(`  other: {upstreams: [%q]}
authorizers: {sso: {service: other, send_headers: ["*"]}}
routes:
  - path: /*
    service: app
    authorizer: sso
    allow: '!("x-tenant-id" in request.headers)'
    mirror: [{service: other}]
`, other))
		g.apply(strings.Replace(g.text, "tenant_header: {", "tenant_header: {name: "+name+", ", 1))
		response := g.exchange("POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n" +
			"Authorization: " + g.token(issuer.Claims{Tenant: "acme"}) + "\r\n" + forged +
			"Trailer: X-Tenant-ID, X_Tenant_ID, x.tenant.id\r\n\r\n1\r\na\r\n0\r\n" + forged + "\r\n")
		if !strings.HasPrefix(response, "HTTP/1.1 200") {
			t.Fatalf("with %s: %s", name, response)
		}
		for _, receiver := range []string{"authorizer", "service", "mirror"} {
			if got := <-arrived; strings.Contains(got, "forged") || !strings.HasPrefix(got, "tenant=acme") {
				t.Errorf("with %s, the %s gets %s; want only the tenant acme", name, receiver, got)
			}
		}
	}
}

func TestOperatorsMaySetXTenantIDBesideARenamedTenantHeader(t *testing.T) {
	g := newAsking(t, "", "")
	renamed := strings.Replace(g.text, "tenant_header: {", "tenant_header: {name: X-Org-ID, ", 1) + `
  - {path: /set, service: app, authorizer: "", request: {headers: {set: {X-Tenant-ID: "{tenant}"}}}}
  - {path: /fixed, service: app, authorizer: "", set_headers: {X-Tenant-ID: shop}}
`
	check := func(path, want string) {
		t.Helper()
		h := g.get(path, "Authorization: "+g.token(issuer.Claims{Tenant: "acme"}), "X-Tenant-ID: forged",
			"X-Answer: X-Tenant-ID=7").seen(t)
		if got := strings.Join(h["X-Tenant-Id"], ", "); got != want {
			t.Errorf("%s: the service gets X-Tenant-ID %q, want %q", path, got, want)
		}
	}
	g.apply(renamed)
	check("/set", "acme")
	check("/fixed", "shop")
	check("/asked", "")
	g.apply(strings.Replace(renamed, "service: decider, ", "service: decider, copy_headers: [X-Tenant-ID]", 1))
	check("/asked", "7")
}
