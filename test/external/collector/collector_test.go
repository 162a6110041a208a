package collector

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/gateways"
)

const baseConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: "/api/*", service: app, auth: none, cost: 0}]
`

const outputsConfig = `
traces: {otlp: "http://{{.Collector}}", protocol: "{{.Protocol}}"}
logs: {outputs: {otlp: {type: otlp, url: "http://{{.Collector}}", protocol: "{{.Protocol}}"}}}
`

const clientSpan = "00f067aa0ba902b7"

func TestTheCollectorGetsAllLogsAndSpansDespiteAnOutage(t *testing.T) {
	program := filepath.Join(t.TempDir(), "collector")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", program, ".")
	build.Dir = filepath.Join(testkit.Root(t), "test", "testdata", "collector")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the collector: %v\n%s", err, out)
	}
	for receiver, protocol := range map[string]string{"http": "http/protobuf", "grpc": "grpc"} {
		for source, logSink := range map[string]string{"file": "access:otlp", "environment": "access:OTEL"} {
			t.Run(receiver+"/"+source, func(t *testing.T) {
				t.Parallel()
				address := testkit.FreeAddr(t)
				r := &rig{t: t, file: filepath.Join(t.TempDir(), "received"), began: time.Now().Truncate(time.Second)}
				must.Do(os.WriteFile(r.file, nil, 0o600))
				r.gateway = startGateway(t, source, protocol, address)
				r.logSink = logSink
				r.play(testkit.Command{Path: program, Args: []string{receiver, address, r.file}})
			})
		}
	}
}

// startGateway starts a node that has the collector from its file or, with gzip, from the environment.
func startGateway(t *testing.T, source, protocol, address string) *testkit.Gateway {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/500" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(app.Close)
	vars := map[string]any{"Upstream": app.URL, "Collector": address, "Protocol": protocol}
	if source == "file" {
		return testkit.StartGateway(t, baseConfig+outputsConfig, vars)
	}
	return testkit.StartGatewayWith(t, testkit.Command{Path: testkit.Sluice(t), Env: []string{
		"OTEL_EXPORTER_OTLP_ENDPOINT=http://" + address, "OTEL_EXPORTER_OTLP_PROTOCOL=" + protocol,
		"OTEL_EXPORTER_OTLP_COMPRESSION=gzip", "OTEL_LOGS_EXPORTER=otlp",
	}}, baseConfig, vars)
}

// rig is a gateway, and the requests that it has served.
type rig struct {
	t        *testing.T
	gateway  *testkit.Gateway
	file     string // which the collector writes
	logSink  string // the label of the access log's output in metrics
	began    time.Time
	statuses []int
}

func (r *rig) play(command testkit.Command) {
	collector := testkit.Start(r.t, command)
	collector.WaitOutput("ready", testkit.Timeout)
	r.send()
	r.awaitDelivery()

	collector.Kill()
	beforeOutage := len(r.statuses)
	r.send()
	r.awaitMetric("sluice_log_output_up", 0)

	testkit.Start(r.t, command).WaitOutput("ready", testkit.Timeout)
	r.awaitDelivery() // no new request is needed to get the waiting ones out
	r.send()
	r.awaitDelivery()
	r.awaitMetric("sluice_log_output_up", 1)
	r.awaitMetric("sluice_log_dropped_total", 0)
	r.wantNoDuplicates(beforeOutage) // earlier ones may come twice, if the collector died before it confirmed them
}

// wantNoDuplicates checks that the collector has each item once, for the requests from first on.
func (r *rig) wantNoDuplicates(first int) {
	r.t.Helper()
	counts := map[string]int{}
	testkit.Eventually(r.t, testkit.Timeout, func() error {
		items, err := r.received()
		for _, it := range items {
			counts[it.Kind+it.TraceID]++
		}
		return err
	})
	for i := first; i < len(r.statuses); i++ {
		for _, kind := range []string{"Log", "Server", "Client"} {
			if n := counts[kind+traceID(i)]; n != 1 {
				r.t.Fatalf("request %d: the collector has %d items of kind %s, want 1", i, n, kind)
			}
		}
	}
}

func traceID(request int) string { return fmt.Sprintf("4bf92f3577b34da6%016x", request) }

// send sends sampled requests, of which the first fails. Their User-Agent is not UTF-8, which protobuf requires.
func (r *rig) send() {
	client := r.gateway.Client(r.t)
	for i := range 100 {
		status := http.StatusOK
		if i == 0 {
			status = http.StatusInternalServerError
		}
		parent := testkit.Header("Traceparent", "00-"+traceID(len(r.statuses))+"-"+clientSpan+"-01")
		client.Get(fmt.Sprint("/api/", status), parent, testkit.Header("User-Agent", "caf\xe9")).Want(status)
		r.statuses = append(r.statuses, status)
	}
}

func (r *rig) awaitMetric(name string, want float64) {
	r.t.Helper()
	for _, sink := range []string{r.logSink, "traces:otlp"} {
		series := fmt.Sprintf("%s{sink=%q}", name, sink)
		testkit.Await(r.t, fmt.Sprint(series, " is ", want), func() bool {
			return gateways.Metric(r.t, r.gateway, series) == want
		})
	}
}

// item is a log record or a span, as test/testdata/collector writes it.
type item struct {
	Kind, Text, Level         string
	TraceID, SpanID, ParentID string
	Time                      time.Time
	Resource, Attributes      map[string]any
}

// received returns what the collector has written. It fails while a line is still being written.
func (r *rig) received() (items []item, _ error) {
	for line := range bytes.Lines(must.Get(os.ReadFile(r.file))) {
		var it item
		if err := json.Unmarshal(line, &it); err != nil {
			return nil, err
		}
		items = append(items, it)
	}
	return items, nil
}

// awaitDelivery waits until the collector has the access line and the spans of every request.
func (r *rig) awaitDelivery() {
	r.t.Helper()
	testkit.Eventually(r.t, testkit.Timeout, func() error {
		items, err := r.received()
		if err != nil {
			return err
		}
		got := map[string]item{}
		for _, it := range items {
			got[it.Kind+it.TraceID] = it
		}
		for i, status := range r.statuses {
			id := traceID(i)
			if err := r.judge(status, got["Log"+id], got["Server"+id], got["Client"+id]); err != nil {
				return fmt.Errorf("request %d: %w", i, err)
			}
		}
		return nil
	})
}

func (r *rig) judge(status int, record, server, upstream item) error {
	for name, it := range map[string]item{"record": record, "server span": server, "upstream span": upstream} {
		ofNode := it.Resource["service.name"] == "sluice" && it.Resource["service.instance.id"] == "gw-1"
		if !ofNode || it.Time.Before(r.began) || it.Time.After(time.Now()) {
			return fmt.Errorf("the %s is missing, or has a wrong resource or time: %+v", name, it)
		}
	}
	failed := status == http.StatusInternalServerError
	for _, c := range []struct {
		name      string
		got, want any
	}{
		{"the record's status", record.Attributes["status"], float64(status)},
		{"the record is an error", record.Level == "Error", failed},
		{"the record's body has the path", strings.Contains(record.Text, fmt.Sprint("/api/", status)), true},
		{"the record's span", record.SpanID, server.SpanID},
		{"the server span's name", server.Text, "GET /api/*"},
		{"the server span's parent", server.ParentID, clientSpan},
		{"the server span's status", server.Attributes["http.response.status_code"], float64(status)},
		{"the server span is an error", server.Level == "Error", failed},
		{"the upstream span's parent", upstream.ParentID, server.SpanID},
	} {
		if c.got != c.want {
			return fmt.Errorf("%s: got %v, want %v", c.name, c.got, c.want)
		}
	}
	return nil
}
