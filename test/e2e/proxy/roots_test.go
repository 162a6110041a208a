package proxy

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const rootsConfig = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
limits: {anonymous: {requests: 1000000}}
services: {app: {upstreams: ["{{.Upstream}}"], openapi: auto}}
routes:
`

func TestARouteThatExposesTheHandlersBelowARootIsReported(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"openapi": "3.1.0", "servers": [{"url": "/api"}], "paths": {"/items": {"get": {}}}}`)
	}))
	t.Cleanup(service.Close)
	const config = rootsConfig + "  - {path: /api/*, service: app}\n  - {service: app, auth: none, "
	const warning = "may expose the handlers"
	vars := map[string]any{"Upstream": service.URL}
	g := testkit.StartGateway(t, config+"path: /*}", vars)
	warns := func(command string) bool {
		out, _ := cli.Combined(t, command, "-c", g.Config)
		return strings.Contains(out, warning)
	}
	g.WaitOutput(warning, testkit.Timeout)
	testkit.Await(t, "the warning", func() bool { return warns("status") && warns("reload") })
	for _, remedy := range []string{"path: /*, require: []}", "path: /docs/*}"} {
		g.WriteConfig(t, config+remedy, vars)
		testkit.Await(t, "its end with "+remedy, func() bool { return !warns("reload") && !warns("status") })
	}
}

// serviceWithPaths starts a service that has and documents two paths. It returns rootsConfig's variables.
func serviceWithPaths(t *testing.T, first, second string) map[string]any {
	mux := http.NewServeMux()
	mux.HandleFunc("/openapi.json", func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"openapi": "3.1.0", "paths": {"`+first+`": {"get": {}}, "`+second+`": {"get": {}}}}`)
	})
	mux.HandleFunc(first, func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc(second, func(http.ResponseWriter, *http.Request) {})
	service := httptest.NewServer(mux)
	t.Cleanup(service.Close)
	return map[string]any{"Upstream": service.URL}
}

func TestARouterThatIsIncludedWithAndWithoutThePrefixStaysGuarded(t *testing.T) {
	t.Parallel()
	g := testkit.StartGateway(t, rootsConfig+`
  - {path: /api/*, service: app, strip: /api, auth: none}
  - {path: /api/admin/*, service: app, strip: /api, require: [admin]}
`, serviceWithPaths(t, "/admin/users", "/api/admin/users"))
	g.WaitOutput("probably the same handlers", testkit.Timeout)
	if out, _ := cli.Combined(t, "reload", "-c", g.Config); strings.Contains(out, "path: /api/api") {
		t.Errorf("the reload suggests a route past the rules: %s", out)
	}
	g.Client(t).Get("/api/api/admin/users").Want(401)
}

func TestTheWarningOfARepeatedPrefixHasTheRouteThatEndsIt(t *testing.T) {
	t.Parallel()
	const route = "  - {path: /orders/*, service: app, strip: /orders, auth: none"
	const byPath = route + `, allow: 'request.path.startsWith("/orders/orders")'}`
	const warning = "is also judged as"
	vars := serviceWithPaths(t, "/orders/{id}", "/health")
	g := testkit.StartGateway(t, rootsConfig+byPath, vars)
	run := func(words ...string) string {
		out, _ := cli.Combined(t, append(words, "-c", g.Config)...)
		return out
	}
	g.WaitOutput(warning, testkit.Timeout)
	client := g.Client(t)
	id := client.Get("/orders/orders/7").Want(403).Header.Get("X-Request-Id")
	testkit.Await(t, "the other path in explain", func() bool {
		return strings.Contains(run("explain", id), "also judged as /orders/7,")
	})
	if out := run("status") + run("check"); strings.Contains(out, warning) {
		t.Errorf("the warning is not only in the log and the reload: %s", out)
	}
	for routes, warns := range map[string]bool{
		byPath: true,
		route + "}\n  - {path: '/orders/{id}', respond: {status: 404}}":   true,
		strings.Replace(route, "/orders/*", "'/orders/{a}/{b}'", 1) + "}": true,
		route + "}": false,
		route + `, allow: 'request.method == "GET"'}`: false,
	} {
		g.WriteConfig(t, rootsConfig+routes, vars)
		out := run("reload")
		if warns {
			_, rest, found := strings.Cut(out, "handlers of their own, add `")
			if !found {
				t.Fatalf("%s: no route is suggested: %s", routes, out)
			}
			line, _, _ := strings.Cut(rest, "`")
			g.WriteConfig(t, rootsConfig+routes+"\n  - "+line, vars)
			out = run("reload")
		}
		if strings.Contains(out, warning) {
			t.Errorf("%s: got a needless warning: %s", routes, out)
		}
		client.Get("/orders/orders/7").Want(200)
	}
}
