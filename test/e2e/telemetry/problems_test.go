package telemetry

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
	"sluice/test/internal/cli"
)

const idleValidationConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
waf: {mode: off}
services: {shop: {upstreams: ["{{.Upstream}}"], openapi: {url: auto, validate: enforce}}}
routes: [{path: /*, service: shop, auth: none}]
alerts: {rules: {degraded: "> 0"}}
`

func TestIdleProtectionShowsInStatusTheUIAndAnAlert(t *testing.T) {
	t.Parallel()
	var documented atomic.Bool
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !documented.Load() {
			http.NotFound(w, r)
			return
		}
		w.Write([]byte(`{"openapi":"3.1.0","paths":{"/a":{"get":{}}}}`))
	}))
	t.Cleanup(shop.Close)
	g := testkit.StartGateway(t, idleValidationConfig, map[string]any{"Upstream": shop.URL})
	says := func(text string, args ...string) bool {
		out, _ := cli.Combined(t, append(args, "-c", g.Config)...)
		return strings.Contains(out, text)
	}
	g.Client(t).Get("/a").Want(404)
	testkit.Await(t, "the reason in status", func() bool { return says("answers with status 404", "status") })
	testkit.Await(t, "the alert", func() bool { return says("the component validation reports a problem", "alert", "list") })
	link, _ := cli.Combined(t, "ui", "-c", g.Config)
	browser.Open(t, strings.TrimSpace(link)).Sees("validation on gw-1", "requests are not validated")

	documented.Store(true)
	testkit.Await(t, "the end of the problem", func() bool { return !says("validation", "status") })
}
