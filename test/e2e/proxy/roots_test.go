package proxy

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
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

func TestARepeatedPrefixIsJudgedUntilTheServiceShowsThatItIsNoRoot(t *testing.T) {
	t.Parallel()
	var documented atomic.Bool
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/openapi.json" && documented.Load():
			io.WriteString(w, `{"openapi": "3.1.0", "paths": {"/orders/{id}": {"get": {}}}}`)
		case r.URL.Path != "/orders/7":
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(service.Close)
	g := testkit.StartGateway(t, rootsConfig+`
  - {path: /orders/*, service: app, strip: /orders, auth: none, allow: 'request.path.startsWith("/orders/orders")'}
`, map[string]any{"Upstream": service.URL})
	client := g.Client(t)
	id := client.Get("/orders/orders/7").Want(403).Header.Get("X-Request-Id")
	testkit.Await(t, "the other path in explain", func() bool {
		out, _ := cli.Combined(t, "explain", id, "-c", g.Config)
		return strings.Contains(out, "also judged as /orders/7,")
	})
	documented.Store(true)
	testkit.Await(t, "the listed path", func() bool { return client.Get("/orders/orders/7").Status == 200 })
	client.Get("/orders/orders/7/unlisted").Want(403)
}
