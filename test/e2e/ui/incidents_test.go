package ui

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/internal/testkit/midnight"
	"sluice/test/internal/browser"
	"sluice/test/internal/issuers"
)

// oneRouteConfig has a single route for a whole API, as the main guide does.
const oneRouteConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}", trusted_proxies: [127.0.0.1]}]
admin: {address: "{{.Admin}}"}
auth: {issuers: [{issuer: "{{.Issuer}}", audience: ` + issuers.Audience + `}]}
tiers: {premium: {requests: 5000, per: 1h}}
limits: {default_tier: premium}
services: {items: {upstreams: ["{{.Upstream}}"], openapi: auto}}
routes: [{path: /api/*, service: items, strip: /api}]
logs: {access: {file: "{{.Log}}"}}
`

const itemsDocument = `{"openapi": "3.1.0", "info": {"title": "items", "version": "1"}, "paths": {
	"/items/{id}": {"get": {"responses": {}}, "delete": {"responses": {}}},
	"/items/{id}/parts": {"get": {"responses": {}}}}}`

// pastLine returns a line of the access log for a request of acme.
func pastLine(at time.Time, id, fields string) string {
	return fmt.Sprintf(`{"time":%q,"request_id":%q,"client_ip":"192.0.2.1","method":"GET","path":"/api/search",`+
		`"route":"/api/*","operation":"GET /search","tenant":"acme","overhead_ms":1,"bytes_out":2,%s}`+"\n",
		at.UTC().Format("2006-01-02T15:04:05.000Z"), id, fields)
}

// startIncidents starts a gateway whose GET /items/{id} fails for two tenants. In its log, acme had a smaller quota
// yesterday, and a slow search a minute ago.
func startIncidents(t *testing.T) *ui {
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "GET" && r.URL.Path == "/items/7" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprint(w, itemsDocument)
	}))
	t.Cleanup(up.Close)
	past := pastLine(time.Now().AddDate(0, 0, -1), "yesterday-1",
		`"status":429,"origin":"quota-exceeded","duration_ms":1,"tier":"standard","limit":"tenant","limit_size":1000`)
	past += pastLine(time.Now().Add(-time.Minute), "slow-1", `"status":200,"origin":"upstream","duration_ms":28900`)
	log := filepath.Join(t.TempDir(), "access.log")
	if err := os.WriteFile(log, []byte(past), 0o600); err != nil {
		t.Fatal(err)
	}
	u := &ui{issuer: issuers.Start(t)}
	vars := map[string]any{"Upstream": up.URL, "Issuer": u.issuer.URL(), "Log": log}
	u.Gateway = testkit.StartGateway(t, oneRouteConfig, vars)
	u.readToken(t)
	client, admin := u.Client(t), testkit.NewClient(t, u.AdminURL)
	shows := func(path, text string) bool {
		return strings.Contains(string(admin.Get(path, testkit.Bearer(u.token)).Body), text)
	}
	acme := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "acme"}))
	globex := testkit.Bearer(issuers.Token(t, u.issuer, issuer.Claims{Tenant: "globex"}))
	testkit.Await(t, "the document is loaded", func() bool {
		client.Get("/api/items/7/parts", globex)
		return shows("/api/v1/live/endpoints", "/parts")
	})
	for _, tenant := range []testkit.Option{globex, acme} {
		client.Do("DELETE", "/api/items/7", tenant).Want(200)
		client.Get("/api/items/7", tenant).Want(500)
	}
	testkit.Await(t, "the failures are measured and logged", func() bool {
		return shows("/api/v1/live/endpoints", `"5xx": 2`) &&
			shows("/api/v1/logs/access?tenant=acme&status=500", "/items/7") && shows("/api/v1/usage", "acme")
	})
	return u
}

// endpointRows returns the rows of the page's first table of endpoints.
func endpointRows(p *browser.Page) []string {
	return browser.Eval[[]string](p,
		`[...document.querySelector(".routes-operations tbody").rows].map(r => r.innerText.replaceAll(/\s+/g, " "))`)
}

func TestUILeadsToTheCauseOfAnIncident(t *testing.T) {
	t.Parallel()
	midnight.Avoid(t, testkit.LongestTest, time.Local) // the browser's "yesterday" is local
	u := startIncidents(t)
	d := &desk{Page: u.open(t, "/ui/")}
	d.findTheBrokenEndpoint(t)
	d.findATenantsSlowEndpoint(t)
	d.explainYesterdays429(t)

	for i := range 15 {
		u.Client(t).Get(fmt.Sprintf("/backup%d.zip", i), testkit.Header("X-Forwarded-For", "203.0.113.8"))
	}
	d.begin()
	d.click("Security")
	d.Sees("203.0.113.8")
	d.done(t, "a scanner", 1)
}

func (d *desk) findTheBrokenEndpoint(t *testing.T) {
	d.begin()
	d.Sees("DELETE /items/{id}")
	if rows := endpointRows(d.Page); !strings.HasPrefix(rows[0], "GET /items/{id} 2 100") {
		t.Errorf("the endpoints are %q, want the failing one first", rows)
	}
	const inView = `document.querySelector(".routes-operations tbody tr").getBoundingClientRect().bottom < innerHeight`
	for _, size := range []browser.Size{browser.Phone, browser.Desktop} {
		d.Resize(size)
		if !browser.Eval[bool](d.Page, inView) {
			t.Errorf("at %v, the failing endpoint is not on the first screen", size)
		}
	}
	d.Gone("Routes by errors")
	d.Gone("openapi: auto")
	d.Accessible()
	browser.Picture(t, d.Page, "incident-overview")
	d.click("GET /items/{id}")
	d.Sees("/api/items/7", "acme 50", "globex 50")
	if text := d.Text(); strings.Contains(text, "/parts") || strings.Contains(text, "DELETE") {
		t.Errorf("requests to other endpoints are listed:\n%s", text)
	}
	d.done(t, "a broken endpoint, and whom it affects", 1)
	d.Accessible()
	browser.Picture(t, d.Page, "incident-requests")
	d.Click("Remove filter Endpoint GET /items/{id}")
	d.Sees("DELETE")
}

func (d *desk) findATenantsSlowEndpoint(t *testing.T) {
	d.begin()
	d.click("acme", "Traffic")
	d.Sees("GET /search")
	rows := endpointRows(d.Page)
	if len(rows) != 3 || !strings.HasPrefix(rows[1], "GET /search 1 0% 29") {
		t.Errorf("the endpoints are %q, want acme's three, with the search of 29 s after the failing one", rows)
	}
	d.done(t, "a tenant's slow endpoint", 2)
	d.Accessible()
	browser.Picture(t, d.Page, "incident-tenant")
	visit(d.Page, "/ui/requests?tenant=acme&route=/api/*&slower_than=20000") // as the link of the tenant's alert
	d.Sees("GET /search 100")
}

func (d *desk) explainYesterdays429(t *testing.T) {
	const then = "At that time, the limit was 1,000 and the tier was standard."
	d.begin()
	d.click("acme")
	d.Sees("Rate-limited requests yesterday", "1 rejected by the quota", then, "The limit is now 5,000 per hour.")
	d.done(t, "yesterday's 429", 1)
	d.Accessible()
	browser.Picture(t, d.Page, "incident-429")
	d.Choose("Time range", "yesterday")
	d.Click("Traffic")
	d.Sees("Endpoints yesterday", "GET /search")
	d.Gone("No requests")
	visit(d.Page, "/ui/requests/yesterday-1")
	d.Sees(then, "The limit is now 5,000 per hour.")
}

func TestUISaysHowToGetEndpoints(t *testing.T) {
	t.Parallel()
	p := startUI(t).open(t, "/ui/")
	for _, path := range []string{"/ui/", "/ui/tenants/acme?tab=traffic", "/ui/routes?service=items"} {
		visit(p, path)
		p.Sees("No endpoint is known for", "openapi: auto")
	}
}
