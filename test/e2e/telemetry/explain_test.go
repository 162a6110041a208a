package telemetry

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	trace "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
)

const explainConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
logs: {access: {file: "{{.Dir}}/access.log"}}
limits: {anonymous: {requests: 3, per: 1h}}
waf: {mode: block}
traces: {otlp: "{{.Collector}}", sample: 100%, headers: {X-Key: canary-of-the-collector}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {name: works, path: /works, service: app, auth: none}
`

// collector receives spans over OTLP.
type collector struct {
	*httptest.Server
	mu    sync.Mutex
	spans map[string][]*trace.Span // by trace id, in hexadecimal
	key   string
}

func startCollector(t *testing.T) *collector {
	c := &collector{spans: map[string][]*trace.Span{}}
	c.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		var data trace.TracesData
		if err != nil || r.URL.Path != "/v1/traces" || proto.Unmarshal(body, &data) != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.key = r.Header.Get("X-Key")
		for _, of := range data.ResourceSpans {
			for _, scope := range of.ScopeSpans {
				for _, s := range scope.Spans {
					id := hex.EncodeToString(s.TraceId)
					c.spans[id] = append(c.spans[id], s)
				}
			}
		}
	}))
	t.Cleanup(c.Close)
	return c
}

// TestARequestIsExplainedAndTraced asks a real node by the command why it answered as it did, and checks the spans
// that a collector received.
func TestARequestIsExplainedAndTraced(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	spans := startCollector(t)
	g := testkit.StartGateway(t, explainConfig, map[string]any{"Upstream": app.URL, "Collector": spans.URL})
	client := testkit.NewClient(t, g.URL)
	const traceID = "0af7651916cd43dd8448eb211c80319c"
	client.Get("/works?q=%27+OR+1%3D1--+%3Cscript%3Ealert(1)%3C/script%3E", testkit.Header("X-Request-ID", "attack"))
	client.Get("/works", testkit.Header("X-Request-ID", "served"), testkit.Header("Traceparent", "00-"+traceID+"-b7ad6b7169203331-01")).Want(200)
	for range 2 {
		client.Get("/works").Want(200)
	}
	client.Get("/works", testkit.Header("X-Request-ID", "over")).Want(429)

	for id, want := range map[string][]string{
		"served": {"works", "app", "anonymous", "admits", "2 of 3 left\n", "try 1", app.URL, "200", "the memory of node gw-1"},
		"over":   {"rejects", "0 of 3 left", "429", "quota-exceeded"},
		"attack": {"firewall", "block", "rule 9", "403"},
	} {
		testkit.Eventually(t, testkit.Timeout, func() error {
			out, stderr, code := cli.Run(t, "explain", "-c", g.Config, id)
			for _, w := range want {
				if code != 0 || !strings.Contains(out, w) {
					return fmt.Errorf("%s: exit %d, lacks %q: %s %s", id, code, w, out, stderr)
				}
			}
			return nil
		})
	}
	if out, _, _ := cli.Run(t, "explain", "-c", g.Config, "served"); strings.Contains(out, "green") {
		t.Errorf("the zone is shown without --verbose:\n%s", out)
	}
	cli.Says(t, 0, []string{"2 of 3 left (green)", "zone green"}, "explain", "-c", g.Config, "served", "--verbose")
	if _, stderr, code := cli.Run(t, "explain", "-c", g.Config, "nobody"); code != 1 || !strings.Contains(stderr, "nobody") {
		t.Errorf("exit %d: %s", code, stderr)
	}
	out, _, _ := cli.Run(t, "explain", "-c", g.Config, "-o", "json", "over")
	var x struct {
		Request struct{ Zone string }
		Limits  []struct {
			Refused bool
			Zone    string
		}
	}
	if err := json.Unmarshal([]byte(out), &x); err != nil || len(x.Limits) != 1 || !x.Limits[0].Refused || x.Limits[0].Zone != "red" || x.Request.Zone != "red" {
		t.Errorf("%v: %s", err, out)
	}

	testkit.Eventually(t, testkit.Timeout, func() error {
		spans.mu.Lock()
		defer spans.mu.Unlock()
		names := ""
		for _, s := range spans.spans[traceID] {
			names += s.Name + " "
			if s.Name == "GET works" && hex.EncodeToString(s.ParentSpanId) != "b7ad6b7169203331" {
				return fmt.Errorf("the parent is %x", s.ParentSpanId)
			}
		}
		for _, want := range []string{"GET works ", "auth ", "waf ", "limit ", "upstream "} {
			if !strings.Contains(names, want) {
				return fmt.Errorf("lacks %s: %s", want, names)
			}
		}
		if len(spans.spans) != 5 || spans.key != "canary-of-the-collector" {
			return fmt.Errorf("%d traces, key %q", len(spans.spans), spans.key)
		}
		return nil
	})

	// No request fails when the collector is down.
	spans.CloseClientConnections()
	spans.Close()
	for range 50 {
		client.Get("/healthz").Want(200)
	}

	// After a restart, the explanation comes from the log.
	g.Stop()
	later := testkit.StartGateway(t, strings.Replace(explainConfig, "{{.Dir}}/access.log", "{{.Log}}", 1), map[string]any{
		"Upstream": app.URL, "Collector": spans.URL, "Log": filepath.Join(g.Dir, "access.log"),
	})
	if out, stderr, code := cli.Run(t, "explain", "-c", later.Config, "served"); code != 0 || !strings.Contains(out, "the log of node gw-1") || !strings.Contains(out, app.URL) {
		t.Errorf("exit %d: %s %s", code, out, stderr)
	}
}

// TestAnyNodeExplains asks one node about a request that another node served, and again when that node is down.
func TestAnyNodeExplains(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	nodes := testkit.StartCluster(t, testkit.ClusterOptions{
		Nodes: 2, Config: topConfig, Vars: map[string]any{"Upstream": app.URL},
	}).Nodes
	testkit.NewClient(t, nodes[1].URL).Get("/works", testkit.Header("X-Request-ID", "elsewhere")).Want(200)
	explained := func(code int, wants ...string) {
		t.Helper()
		testkit.Eventually(t, testkit.Timeout, func() error {
			out, stderr, got := cli.Run(t, "explain", "-c", nodes[0].Config, "elsewhere")
			for _, want := range wants {
				if got != code || !strings.Contains(out+stderr, want) {
					return fmt.Errorf("exit %d, lacks %q: %s %s", got, want, out, stderr)
				}
			}
			return nil
		})
	}
	explained(0, "route works", "try 1", app.URL, "the memory of node gw-2")
	nodes[1].Kill()
	explained(1, "elsewhere")
}
