package proxy

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

const validationConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
auth:
  issuers:
    - {issuer: "{{.Issuer}}", audience: https://api.acme.example, tier_claim: https://sluice.example/tier}
services:
  items: {upstreams: ["{{.Upstream}}"], openapi: {url: auto, validate: enforce}}
routes:
  - {path: /api/*, service: items, strip: /api, accept: {url: 200B, arguments: 5, depth: 4}}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// TestRequestsAreValidatedByFastAPIsDocument: the gateway finds /openapi.json by itself. It refuses the same requests
// as the service, and no others.
func TestRequestsAreValidatedByFastAPIsDocument(t *testing.T) {
	t.Parallel()
	i := issuers.Start(t)
	api := testkit.StartFastAPI(t)
	g := testkit.StartGateway(t, validationConfig, map[string]any{"Issuer": i.URL(), "Upstream": api.URL})
	client := g.Client(t)
	who := testkit.Bearer(issuers.Token(t, i, issuer.Claims{Tenant: "acme"}))
	post := func(path, media, body string) *testkit.Response {
		return client.Do(http.MethodPost, path, who, testkit.Body(media, []byte(body)))
	}
	const undocumented = "/api/docs"
	testkit.Await(t, "the service's document is in force", func() bool {
		return client.Do(http.MethodGet, undocumented, who).Status == http.StatusNotFound
	})
	for _, c := range []struct{ method, path, body string }{
		{"GET", "/items", ""}, {"GET", "/items?limit=10&offset=+5", ""}, {"GET", "/items?limit=501", ""}, {"GET", "/items?limit=x", ""}, {"GET", "/items?limit=0", ""},
		{"GET", "/items?limit=", ""}, {"GET", "/items?limit=9&limit=900", ""}, {"GET", "/items?limit=900&limit=9", ""}, {"GET", "/items?other=%F0", ""}, {"GET", "/items/x", ""},
		{"POST", "/items", `{"name":"a","price":1}`}, {"POST", "/items", `{"name":"","price":1}`}, {"POST", "/items", `{"name":"a"}`}, {"POST", "/items", `{"name":"a","price":-1}`},
		{"POST", "/items", `{"name":"a","price":1,"more":[]}`}, {"POST", "/items", `{"name":"a","price":`}, {"POST", "/items", ``}, {"POST", "/items", `[]`},
		{"POST", "/items", `{"name":"` + strings.Repeat("é", 200) + `","price":1}`}, {"POST", "/items", `{"name":"` + strings.Repeat("é", 201) + `","price":1}`},
	} {
		direct, err := http.NewRequest(c.method, api.URL+c.path, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		direct.Header.Set("X-Tenant-ID", "acme")
		direct.Header.Set("X-Auth-Subject", "ann")
		options := []testkit.Option{who}
		if c.method == http.MethodPost {
			direct.Header.Set("Content-Type", "application/json")
			options = append(options, testkit.Body("application/json", []byte(c.body)))
		}
		service, err := http.DefaultClient.Do(direct)
		if err != nil {
			t.Fatal(err)
		}
		service.Body.Close()
		gateway := client.Do(c.method, "/api"+c.path, options...)
		if strings.Contains(c.path, "%F0") {
			if gateway.Status != http.StatusBadRequest {
				t.Errorf("a query that is not UTF-8: %d", gateway.Status)
			}
			continue
		}
		if (gateway.Status == 422) != (service.StatusCode == 422) || gateway.Status/100 != service.StatusCode/100 {
			t.Errorf("%s %s %.40s: the gateway answers %d, the service %d\n%s", c.method, c.path, c.body, gateway.Status, service.StatusCode, gateway.Body)
		}
	}

	refused := post("/api/items", "application/json", `{"name":"","price":-1}`)
	var p struct {
		Type   string
		Errors []struct {
			Pointer string
			Loc     []any
			Msg     string
		}
	}
	if err := json.Unmarshal(refused.Body, &p); err != nil || refused.Header.Get("Content-Type") != "application/problem+json" || !strings.HasSuffix(p.Type, "/invalid-request") || len(p.Errors) != 2 {
		t.Errorf("%v, %d %s", err, refused.Status, refused.Body)
	}
	if a := post("/api/items", "text/xml", "<a/>"); a.Status != http.StatusUnsupportedMediaType {
		t.Errorf("another type: %d %s", a.Status, a.Body)
	}
	if a := post("/api/items", "application/json", strings.Repeat("[", 9)+strings.Repeat("]", 9)); a.Status != http.StatusBadRequest {
		t.Errorf("a deep body: %d %s", a.Status, a.Body)
	}
	if a := client.Do(http.MethodGet, "/api/items?"+strings.Repeat("x", 200), who); a.Status != http.StatusRequestURITooLong {
		t.Errorf("a long target: %d", a.Status)
	}
	// After a restart without the service, the gateway uses its copy of the document.
	g.Stop() // writes the last lines of the log
	api.Kill()
	log, err := os.ReadFile(filepath.Join(g.Dir, "access.log"))
	if err != nil || !strings.Contains(string(log), `"operation":"POST /items"`) {
		t.Errorf("%v; the access log has no operation: %s", err, log)
	}
	vars := map[string]any{"Issuer": i.URL(), "Upstream": api.URL, "Dir": g.Dir, "Listen": testkit.FreeAddr(t), "Admin": testkit.FreeAddr(t)}
	again := testkit.StartGateway(t, validationConfig, vars)
	client = again.Client(t)
	if a := client.Do(http.MethodGet, "/api/items?limit=0", who); a.Status != http.StatusUnprocessableEntity {
		t.Errorf("after a restart without the service: %d %s", a.Status, a.Body)
	}
	if a := client.Do(http.MethodGet, "/api/items?limit=1", who); a.Status/100 != 5 {
		t.Errorf("a valid request while the service is down: %d %s", a.Status, a.Body)
	}
}

func TestAnUnusableDocumentFileFailsTheCheckAndTheStart(t *testing.T) {
	t.Parallel()
	c := testkit.NewCluster(t, testkit.ClusterOptions{Config: `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
services: {items: {upstreams: ["http://127.0.0.1:1"], openapi: {file: items.json}}}
routes: [{path: /*, service: items, auth: none}]
`})
	g := c.Nodes[0]
	gateways.ReplaceFile(t, filepath.Join(g.Dir, "items.json"), []byte("<html>"))
	const want = "the OpenAPI document cannot be used"
	g.Launch()
	if code := g.Wait(testkit.Timeout); code != 1 || !strings.Contains(g.Output(), want) {
		t.Errorf("the start ends with %d: %s", code, g.Output())
	}
	if out, code := cli.Combined(t, "check", g.Config); code != 1 || !strings.Contains(out, want) {
		t.Errorf("the check ends with %d: %s", code, out)
	}
}
