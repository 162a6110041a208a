package docs

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/expect"
	"sluice/test/internal/gateways"
)

// startOwnLogin runs an api.yaml with the sluice.yaml of "Use your own login", before a service that signs its own
// tokens. Only the addresses differ from the guide.
func startOwnLogin(t *testing.T, api string) (*testkit.Gateway, *testkit.Client) {
	t.Helper()
	gateway := gateways.GuideBlocks(t, "authorization.md", "Use your own login")[2]
	gateway = strings.Replace(gateway, "127.0.0.1:8080", "{{.Listen}}", 1) +
		`admin: {address: "{{.Admin}}"}` + "\n" + `node: {data_dir: "{{.Dir}}/data"}`
	g := testkit.NewCluster(t, testkit.ClusterOptions{Config: gateway}).Nodes[0]
	api = strings.Replace(api, "http://127.0.0.1:8000", gateways.StartOwnLoginService(t).URL, 1)
	must.Do(os.WriteFile(filepath.Join(g.Dir, "api.yaml"), []byte(api), 0o600))
	g.Start()
	out, code := cli.Combined(t, "check", g.Config)
	if code != 0 || strings.Contains(out, "warning") || strings.Contains(out, "advice") {
		t.Errorf("check exits with %d, and should have nothing to say: %s", code, out)
	}
	return g, g.Client(t)
}

// wantNoHandler checks that strangers reach none of the service's closed handlers, by any of these spellings.
func wantNoHandler(t *testing.T, client *testkit.Client) {
	t.Helper()
	forged := []testkit.Option{testkit.Header("X-Tenant-ID", "acme"), testkit.Header("X-Auth-Subject", "ada")}
	for _, request := range []string{
		"GET /api/v1/private", "GET /health", "GET /api/v1/openapi.json", "GET /docs", "GET /assets-report", "POST /",
		"POST /assets/app.js", "GET /api/v1/users/signup", "GET /assets/../api/v1/private",
		"GET /assets/%2e%2e/api/v1/private", "GET /assets/..%2fapi/v1/private",
	} {
		method, path, _ := strings.Cut(request, " ")
		for _, options := range [][]testkit.Option{forged, append(forged, testkit.Bearer("forged"))} {
			got := client.Do(method, path, options...)
			if got.Status != http.StatusUnauthorized && got.Status != http.StatusBadRequest {
				t.Errorf("%s: got %d %s, want 401 or 400", request, got.Status, got.Body)
			}
		}
	}
}

func TestTheOwnLoginOfTheGuideGivesQuotasAndOpensOnlyTheLogin(t *testing.T) {
	t.Parallel()
	blocks := gateways.GuideBlocks(t, "authorization.md", "Use your own login")
	example := must.Get(os.ReadFile(filepath.Join(testkit.Root(t), "examples/own-login/main.py")))
	expect.Parts(t, string(example), blocks[1])
	g, client := startOwnLogin(t, blocks[0])

	for user, want := range map[string]struct{ tenant, quota, left string }{
		"ada": {"acme", "5000", "4999"}, "bob": {"globex", "1000", "999"},
	} {
		got := client.Get("/api/v1/items", gateways.LogInAs(client, user), testkit.Header("X-Tenant-ID", "initech"))
		expect.Parts(t, string(got.Want(http.StatusOK).Body), want.tenant)
		quota, left := got.Header.Get("X-RateLimit-Limit"), got.Header.Get("X-RateLimit-Remaining")
		if quota != want.quota || left != want.left {
			t.Errorf("%s has %s of %s left, want %+v", user, left, quota, want)
		}
	}
	client.Get("/api/v1/utils/health-check/").Want(http.StatusOK)
	for _, path := range []string{"password-recovery/ada@acme.example", "reset-password/", "users/signup"} {
		client.Post("/api/v1/" + path).Want(http.StatusOK)
	}
	wantNoHandler(t, client)

	token := gateways.LogInAs(client, "ada")
	testkit.Eventually(t, testkit.Timeout, func() error { // the gateway fetches the document in the background
		id := client.Get("/api/v1/items", token).Header.Get("X-Request-ID")
		out, _ := cli.Combined(t, "explain", "-c", g.Config, id)
		return expect.Contains(out, "operation GET /api/v1/items")
	})
}

func TestTheFrontEndOfTheGuideLetsAnOfficeInAndOpensNoHandler(t *testing.T) {
	t.Parallel()
	api := gateways.GuideBlocks(t, "authorization.md", "Use your own login")[0]
	files := gateways.GuideBlocks(t, "limits.md", "Serve a front end")[0]
	files = strings.Replace(files, "&files\n", "&files\n  authorizer: \"\"\n", 1)
	api = strings.Replace(api, "routes:\n", files, 1)
	// Without this limit, the test sees that of the routes.
	api = strings.Replace(api, "limits: {address: {requests: 600,", "limits: {address: {requests: 6000,", 1)
	_, client := startOwnLogin(t, api)

	for range 8 {
		client.Get("/").Want(http.StatusOK)
		for i := range 18 {
			client.Get(fmt.Sprint("/assets/app.js?part=", i)).Want(http.StatusOK)
		}
		gateways.LogInAs(client, "ada")
	}
	wantNoHandler(t, client)
	client.Get("/assets/app.js", testkit.JSON("a body")).Want(http.StatusRequestEntityTooLarge)
	got := client.Do(http.MethodHead, "/assets/app.js").Want(http.StatusOK)
	if limit := got.Header.Get("X-RateLimit-Limit"); limit != "600" {
		t.Errorf("the files have the limit %q, want their own of 600", limit)
	}
}
