package telemetry

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/container"
)

const logsDrillConfig = `
node: {name: gw-1, data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
waf: {mode: off}
admin: {address: "{{.Admin}}"}
traces: {otlp: "http://{{.Collector}}", sample: 100%}
logs:
  access: {file: "{{.Disk}}/access.log"}
  outputs:
    loki: {type: loki, url: "{{.Loki}}", streams: [access], buffer: 64KiB, spill: 0B}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes: [{path: "/*", service: app, auth: none, cost: 0}]
`

// TestLogsThatCannotBeWrittenCostNoRequest fills the disk of the access log while Loki hangs and the collector of
// traces is down, and then ends these faults. No request may fail.
func TestLogsThatCannotBeWrittenCostNoRequest(t *testing.T) {
	t.Parallel()
	var hangs atomic.Bool
	heal := make(chan struct{})
	var loki leakCollector
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hangs.Load() {
			select {
			case <-heal:
			case <-r.Context().Done():
			}
			return
		}
		loki.receive(w, r)
	}))
	t.Cleanup(receiver.Close)
	app := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(app.Close)
	collectorAddr := testkit.FreeAddr(t)
	// Only the gateway's mount namespace has the small disk.
	mountPoint := t.TempDir()
	command := testkit.Command{Path: "unshare", Args: container.Namespaces("--mount", "sh", "-ec",
		`mount -t tmpfs -o size=40m tmpfs "$0"; exec "$@"`, mountPoint, testkit.Sluice(t))}
	g := testkit.StartGatewayWith(t, command, logsDrillConfig,
		map[string]any{"Disk": mountPoint, "Collector": collectorAddr, "Loki": receiver.URL, "Upstream": app.URL})
	disk := fmt.Sprintf("/proc/%d/root%s", g.PID(), mountPoint)
	filler := filepath.Join(disk, "filler")

	agent := strings.Repeat("a long story ", 40)
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 8}}
	t.Cleanup(client.CloseIdleConnections)
	send := func(id string) error {
		r, err := http.NewRequest(http.MethodGet, g.URL+"/"+strings.Repeat("long/", 100), nil)
		if err != nil {
			return err
		}
		r.Header = http.Header{"User-Agent": {agent}}
		if id != "" {
			r.Header.Set("X-Request-Id", id)
		}
		resp, err := client.Do(r)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusOK {
			return fmt.Errorf("%d, %v", resp.StatusCode, err)
		}
		return nil
	}
	traffic := func(what string) {
		t.Helper()
		const workers, each = 4, 3000
		took := make([]time.Duration, workers*each)
		var running sync.WaitGroup
		for w := range workers {
			running.Go(func() {
				for i := range each {
					began := time.Now()
					if err := send(""); err != nil {
						t.Errorf("%s: a request failed: %v", what, err)
						return
					}
					took[w*each+i] = time.Since(began)
				}
			})
		}
		running.Wait()
		slices.Sort(took)
		t.Logf("%s: p50 %v, p99 %v, p99.9 %v, slowest %v", what, took[len(took)/2], took[len(took)*99/100], took[len(took)*999/1000], took[len(took)-1])
		// A request that waited for an output would take its time-out of 10 s.
		if slowest := took[len(took)-1]; slowest > 5*time.Second {
			t.Errorf("%s: the slowest took %v", what, slowest)
		}
	}
	metric := func(name, sink string) float64 {
		t.Helper()
		resp, err := http.Get(g.AdminURL + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(`(?m)^` + name + `\{sink="` + sink + `"\} (\S+)$`).FindSubmatch(text)
		if found == nil {
			return -1
		}
		v, err := strconv.ParseFloat(string(found[1]), 64)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}

	// At first, only the collector is down, which must not matter.
	written := func(id string) func() error {
		return func() error {
			text, err := os.ReadFile(filepath.Join(disk, "access.log"))
			if err == nil && !bytes.Contains(text, []byte(id)) {
				err = fmt.Errorf("%s is not in the log", id)
			}
			return err
		}
	}
	if err := send("in-order"); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, testkit.Timeout, written("in-order"))

	hangs.Store(true)
	if err := os.WriteFile(filler, make([]byte, 40<<20), 0o600); err == nil {
		t.Log("the disk is not quite full")
	}
	traffic("full disk, hanging Loki, no collector")
	for _, sink := range []string{"access", "access:loki", "traces:otlp"} {
		testkit.Eventually(t, testkit.Timeout, func() error {
			if n := metric("sluice_log_dropped_total", sink); n <= 0 {
				return fmt.Errorf("%s: %v dropped", sink, n)
			}
			return nil
		})
		t.Logf("%s: %v lines dropped", sink, metric("sluice_log_dropped_total", sink))
	}

	// The outputs must recover by themselves.
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	hangs.Store(false)
	close(heal)
	l, err := net.Listen("tcp", collectorAddr)
	if err != nil {
		t.Fatal(err)
	}
	var spans leakCollector
	collector := &http.Server{Handler: http.HandlerFunc(spans.receive)}
	go collector.Serve(l) // it ends when it is closed
	t.Cleanup(func() { collector.Close() })
	testkit.Eventually(t, testkit.Timeout, func() error {
		for _, sink := range []string{"access:loki", "traces:otlp"} {
			if up := metric("sluice_log_output_up", sink); up != 1 {
				return fmt.Errorf("%s is not up again: %v", sink, up)
			}
		}
		return nil
	})
	if err := send("in-order-again"); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, testkit.Timeout, written("in-order-again"))
	testkit.Eventually(t, testkit.Timeout, func() error {
		if !bytes.Contains(loki.all(), []byte("in-order-again")) || !bytes.Contains(spans.all(), []byte("in-order-again")) {
			return fmt.Errorf("Loki or the collector does not have the last request")
		}
		return nil
	})
	before := metric("sluice_log_dropped_total", "access")
	traffic("no fault")
	if now := metric("sluice_log_dropped_total", "access"); now < before || metric("sluice_log_output_up", "access:loki") != 1 {
		t.Errorf("%v dropped, then %v", before, now)
	}
	// Only the line that was written when the disk became full may be cut.
	text, err := os.ReadFile(filepath.Join(disk, "access.log"))
	if err != nil {
		t.Fatal(err)
	}
	broken := 0
	for line := range bytes.Lines(text[:bytes.LastIndexByte(text, '\n')+1]) {
		if !bytes.HasPrefix(line, []byte(`{"time":"`)) || !bytes.HasSuffix(line, []byte("}\n")) {
			broken++
		}
	}
	if broken > 1 {
		t.Errorf("%d broken lines", broken)
	}
}
