package commands

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

// initialConfig returns what init writes, for a service or without one, as a template with free ports.
func initialConfig(t *testing.T, service ...string) string {
	t.Helper()
	text, said, code := cli.Run(t, append([]string{"init", "--config", "-"}, service...)...)
	if code != 0 {
		t.Fatalf("exit %d: %s", code, said)
	}
	config := strings.Replace(text, "127.0.0.1:8080", "{{.Listen}}", 1)
	return config + "\nadmin: {address: \"{{.Admin}}\"}\nnode: {data_dir: \"{{.Dir}}/data\"}\n"
}

func awaitMetricLine(t *testing.T, g *testkit.Gateway, begin string) {
	t.Helper()
	admin := testkit.NewClient(t, g.AdminURL)
	testkit.Await(t, "the metric "+begin, func() bool {
		return strings.Contains(string(admin.Get("/metrics").Body), "\n"+begin)
	})
}

// TestAfterInitEverythingWorksAsBefore compares a FastAPI application with the gateway that init makes for it.
func TestAfterInitEverythingWorksAsBefore(t *testing.T) {
	t.Parallel()
	app := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test", "testdata"), "pages:app")
	g := testkit.StartGateway(t, initialConfig(t, app.URL), nil)
	awaitMetricLine(t, g, `sluice_openapi_operations{service="FastAPI"} 3`)
	direct, through := app.Client(t), g.Client(t)
	for range 101 {
		through.Get("/health").Want(http.StatusOK)
	}
	for _, path := range []string{"/docs", "/redoc", "/openapi.json", "/health/", "/item/", "/item", "/absent"} {
		if want, got := direct.Get(path).Status, through.Get(path).Status; got != want {
			t.Errorf("%s: got %d, and %d without the gateway", path, got, want)
		}
	}
	socket := through.Stream(t.Context(), http.MethodGet, "/chat", testkit.Header("Connection", "Upgrade"),
		testkit.Header("Upgrade", "websocket"), testkit.Header("Sec-WebSocket-Version", "13"),
		testkit.Header("Sec-WebSocket-Key", "AAAAAAAAAAAAAAAAAAAAAA=="))
	defer socket.Body.Close()
	if socket.StatusCode != http.StatusSwitchingProtocols {
		t.Errorf("the WebSocket gets %d", socket.StatusCode)
	}
	g.Stop() // writes the last lines of the logs
	if log, _ := os.ReadFile(filepath.Join(g.Dir, "data/security.log")); strings.Contains(string(log), "validation") {
		t.Errorf("paths that the document lacks are reported: %s", log)
	}
}

// No limit counts a health check, so its body would be free work for the firewall.
func TestAfterInitAHealthCheckTakesNoBody(t *testing.T) {
	t.Parallel()
	service := testkit.StartFastAPI(t).URL
	plain := strings.ReplaceAll(initialConfig(t), "http://127.0.0.1:8000", service)
	for _, config := range []string{plain, initialConfig(t, service)} {
		client := testkit.StartGateway(t, config, nil).Client(t)
		client.Get("/health").Want(http.StatusOK)
		client.Get("/health", testkit.JSON([]int{1})).Want(http.StatusRequestEntityTooLarge)
	}
}

// TestAfterInitAServiceIsReachedBelowItsPrefix covers the ways in which a document comes to have /api in its servers.
func TestAfterInitAServiceIsReachedBelowItsPrefix(t *testing.T) {
	t.Parallel()
	rootPath := []string{"--root-path", "/api"}
	for _, c := range []struct {
		app      string
		flags    []string
		document string
		paths    string
		closed   string // second paths to the same handlers
	}{
		{app: "plain", flags: rootPath, paths: "/api/items /api/health /api/docs /api/openapi.json", closed: "/items /health"},
		{app: "plain", flags: []string{"--root-path", "/api/"}, paths: "/api/items", closed: "/items"},
		{app: "without_docs", flags: rootPath, paths: "/api/items", closed: "/items"},
		{app: "without_redirects", flags: rootPath, paths: "/api/items", closed: "/items"},
		{app: "with_root_path", paths: "/api/items /api/openapi.json /items"},
		{app: "mounted", document: "/api/openapi.json", paths: "/api/items /api/docs /health"},
		{app: "mounted", flags: []string{"--root-path", "/v1"}, document: "/api/openapi.json", paths: "/v1/api/items"},
		{app: "document_outside", paths: "/api/items /openapi.json"},
	} {
		t.Run(c.app, func(t *testing.T) {
			app := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test/testdata"), "prefixes:"+c.app, c.flags...)
			client := testkit.StartGateway(t, initialConfig(t, app.URL+c.document), nil).Client(t)
			for path := range strings.FieldsSeq(c.closed) {
				client.Get(path).Want(http.StatusNotFound)
			}
			for path := range strings.FieldsSeq(c.paths) {
				client.Get(path).Want(http.StatusOK)
			}
		})
	}
}

// TestAfterInitWithAnIssuerOnlyTenantsReachTheService covers the same prefixes, with the comments as settings.
func TestAfterInitWithAnIssuerOnlyTenantsReachTheService(t *testing.T) {
	t.Parallel()
	provider := issuertest.Start(t, issuer.Options{})
	token := testkit.Bearer(issuertest.Token(t, provider, issuer.Claims{Tenant: "acme"}))
	for _, c := range []struct {
		app, rootPath, document string
		root                    string // for clients
	}{
		{app: "with_upload"},
		{app: "with_upload", rootPath: "/api", root: "/api"},
		{app: "with_root_path", root: "/api"},
		{app: "with_unlisted_root_path", root: "/api"},
		{app: "with_servers", root: "/api"},
		{app: "mounted", rootPath: "/v1", document: "/api/openapi.json", root: "/v1/api"},
		{app: "document_outside", root: "/api"},
	} {
		t.Run(c.app, func(t *testing.T) {
			app := testkit.StartASGI(t, filepath.Join(testkit.Root(t), "test/testdata"), "prefixes:"+c.app,
				"--root-path", c.rootPath)
			dir := t.TempDir()
			said, code := cli.Combined(t, "init", app.URL+c.document, "--config", filepath.Join(dir, "sluice.yaml"),
				"--issuer", provider.URL(), "--audience", provider.Audience())
			if code != 0 || strings.Contains(said, "Warning") {
				t.Fatalf("exit %d: %s", code, said)
			}
			api := string(must.Get(os.ReadFile(filepath.Join(dir, "api.yaml"))))
			config := regexp.MustCompile(`# (burst|capacity|validate):`).ReplaceAllString(api, "$1:") +
				"listeners: [{address: \"{{.Listen}}\"}]\nadmin: {address: \"{{.Admin}}\"}\nnode: {data_dir: \"{{.Dir}}/data\"}\n"
			g := testkit.StartGateway(t, config, nil)
			client := g.Client(t)
			client.Get(c.root + "/items").Want(http.StatusUnauthorized)
			client.Get(c.root+"/items", token).Want(http.StatusOK)
			client.Get(c.root+"/admin/undocumented", token).Want(http.StatusForbidden)
			if c.root != "" {
				client.Get("/items", token).Want(http.StatusNotFound)
			}
			if c.app == "with_upload" {
				awaitMetricLine(t, g, `sluice_openapi_operations{service="api"} 3`)
				client.Get(c.root + "/health").Want(http.StatusOK)
				form := testkit.Body("multipart/form-data; boundary=b", []byte("--b\r\nContent-Disposition: form-data; "+
					"name=\"file\"; filename=\"a.txt\"\r\n\r\n"+strings.Repeat("a", 3<<20)+"\r\n--b--\r\n"))
				client.Post(c.root+"/files/", token, form).Want(http.StatusOK)
			}
		})
	}
}

func TestAfterInitTheGatewayStartsWithoutItsServiceAndEnforcesNothing(t *testing.T) {
	t.Parallel()
	app := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(testkit.StartFastAPI(t).URL)))
	var down atomic.Bool
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			panic(http.ErrAbortHandler)
		}
		app.ServeHTTP(w, r)
	}))
	t.Cleanup(service.Close)
	config := initialConfig(t, service.URL)
	if !strings.Contains(config, "errors: fastapi") {
		t.Errorf("init has not recognised FastAPI:\n%s", config)
	}

	down.Store(true)
	g := testkit.StartGateway(t, config+"alerts: {interval: 100ms, rules: {degraded: \"> 0\"}}\n", nil)
	awaitMetricLine(t, g, `sluice_openapi_failing{service="Items"} 1`)
	awaitMetricLine(t, g, `sluice_openapi_operations{service="Items"} 0`)
	for command, want := range map[string]string{"status": "there is no OpenAPI document", "alert list": "degraded"} {
		testkit.Await(t, "sluice "+command+" has "+want, func() bool {
			out, _ := cli.Combined(t, append(strings.Fields(command), "-c", g.Config)...)
			return strings.Contains(out, want)
		})
	}

	down.Store(false)
	awaitMetricLine(t, g, `sluice_openapi_failing{service="Items"} 0`)
	r := g.Client(t).Get("/download?size=large").Want(http.StatusUnprocessableEntity)
	if strings.Contains(string(r.Body), "request_id") {
		t.Errorf("the gateway has rejected an invalid request, in place of the service: %s", r.Body)
	}
	awaitMetricLine(t, g, `sluice_validation_requests_total{`)
}

func TestInitSaysThatItsQuotaIsSmall(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	document := filepath.Join(dir, "openapi.yaml")
	if err := os.WriteFile(document, []byte("openapi: 3.1.0\npaths: {/a: {get: {}}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	command := []string{"init", "--force", "-c", filepath.Join(dir, "sluice.yaml")}
	note := []string{"100 requests an hour", "limits.anonymous"}
	cli.Says(t, 0, note, command...)
	cli.Says(t, 0, note, append(command, document)...)
}
