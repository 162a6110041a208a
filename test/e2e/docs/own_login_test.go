package docs

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/expect"
	"sluice/test/internal/gateways"
)

// startOwnLogin runs an api.yaml with the sluice.yaml of "Use your own login", before a service that signs its own
// tokens. Only the addresses differ from the guide, and any further sections of sluice.yaml.
func startOwnLogin(t *testing.T, api string, sections ...string) (*testkit.Gateway, *testkit.Client) {
	t.Helper()
	gateway := gateways.GuideBlocks(t, "authorization.md", "Use your own login")[2]
	gateway = strings.Replace(gateway, "127.0.0.1:8080", "{{.Listen}}", 1) + strings.Join(sections, "") +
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
	// The production guide says to uncomment these three.
	comments := regexp.MustCompile(`# (burst|capacity|validate):`)
	if found := comments.FindAllString(blocks[0], -1); len(found) != 3 {
		t.Errorf("the file has the comments %q, want burst, capacity and validate", found)
	}
	g, client := startOwnLogin(t, comments.ReplaceAllString(blocks[0], "$1:"))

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

// clientAt returns a client of the gateway with another address of the loopback interface.
func clientAt(t *testing.T, g *testkit.Gateway, address string) *testkit.Client {
	client := g.Client(t)
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
	client.HTTP.Transport.(*http.Transport).DialContext = dialer.DialContext
	return client
}

// productionFirewall returns the section waf of the production example.
func productionFirewall(t *testing.T) string {
	return regexp.MustCompile(`(?m)^waf:\n( .*\n)+`).FindString(repositoryFile(t, "examples/production/sluice.yaml"))
}

func TestTheGuideKeepsExpiredSessionsFromBanningAnOffice(t *testing.T) {
	t.Parallel()
	api := gateways.GuideBlocks(t, "authorization.md", "Use your own login")[0]
	counts := gateways.GuideBlocks(t, "authorization.md", "Keep expired sessions from banning an office")[0]
	for name, c := range map[string]struct {
		settings  string
		exception bool
		status    int // of the service, for an expired token
		banned    bool
	}{
		"without a cure":  {status: 401, banned: true},
		"higher counts":   {status: 401, settings: counts},
		"a ban exception": {status: 401, exception: true},
		"403":             {status: 403},
	} {
		t.Run(name, func(t *testing.T) {
			g, customer := startOwnLogin(t, api+c.settings, productionFirewall(t))
			// The route works for somebody, or the detector would take the failures for an outage.
			valid := gateways.LogInAs(customer, "ada")
			customer.Get("/api/v1/items", valid).Want(http.StatusOK)
			const address = "127.0.3.1"
			if c.exception {
				cli.Says(t, 0, nil, "ban", "exception", "create", address, "--for", "1h", "--reason", "office", "-c", g.Config)
			}
			office := clientAt(t, g, address)
			for user := range 60 {
				office.Get("/api/v1/items", gateways.ExpiredToken(user, c.status))
			}
			// Once a later guesser is banned, the detector has also judged the office.
			guesser := clientAt(t, g, "127.0.3.2")
			for guess := range 200 {
				guesser.Get("/api/v1/items", testkit.Bearer(fmt.Sprint("guess-", guess)))
			}
			testkit.Await(t, "the guesser is banned", func() bool {
				return guesser.Get("/api/v1/items", valid).Status == http.StatusForbidden
			})

			if c.banned {
				office.Get("/api/v1/items", valid).Want(http.StatusForbidden)
				return
			}
			office.Get("/api/v1/items", valid).Want(http.StatusOK)
			gateways.LogInAs(office, "bob")
		})
	}
}

func TestTheWebhookOfTheGuideAdmitsItsProviderAndInspectsNothingForStrangers(t *testing.T) {
	t.Parallel()
	api := gateways.GuideBlocks(t, "authorization.md", "Use your own login")[0]
	route := gateways.GuideBlocks(t, "limits.md", "Receive webhooks")[0] + "    authorizer: \"\"\n"
	const addresses = "ip: {allow: [192.0.2.0/24]}"
	expect.Parts(t, repositoryFile(t, "docs/guides/limits.md"), addresses, "`waf: {mode: off}` in place of `ip`")
	attack := testkit.JSON(map[string]string{"q": "' OR 1=1--"})

	for setting, strangerGets := range map[string]int{
		"ip: {allow: [127.0.3.1]}": http.StatusForbidden, "waf: {mode: off}": http.StatusOK,
	} {
		t.Run(setting, func(t *testing.T) {
			edited := strings.Replace(api, "routes:\n", strings.Replace(route, addresses, setting, 1), 1)
			g, stranger := startOwnLogin(t, edited, productionFirewall(t))
			provider := clientAt(t, g, "127.0.3.1")
			for event := range 110 {
				got := provider.Post("/webhooks/stripe", testkit.JSON(map[string]int{"event": event})).Want(http.StatusOK)
				if limit := got.Header.Get("X-RateLimit-Limit"); limit != "600" {
					t.Fatalf("the webhook has the limit %q, want its own of 600", limit)
				}
			}
			gateways.LogInAs(provider, "ada")
			provider.Get("/webhooks/stripe").Want(http.StatusUnauthorized)

			stranger.Post("/webhooks/stripe", testkit.JSON("harmless")).Want(strangerGets)
			findings := func(path string) bool {
				id := stranger.Post(path, attack).Header.Get("X-Request-ID")
				var out string
				testkit.Await(t, "the request is explained", func() bool {
					var code int
					out, code = cli.Combined(t, "explain", "-c", g.Config, id)
					return code == 0
				})
				return strings.Contains(out, "rule 942100")
			}
			if !findings("/api/v1/users/signup") || findings("/webhooks/stripe") {
				t.Error("the firewall should inspect a stranger's body at the sign-up, and not at the webhook")
			}
		})
	}
}
