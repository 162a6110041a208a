package telemetry

import (
	"bytes"
	"errors"
	"os/exec"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// TestPromtoolAcceptsAScrape passes a scrape with every kind of sample to promtool, Prometheus's own parser
// and linter (Debian package prometheus). The library's families have no help, and some of their names end in
// _count. The linter may report that, but nothing about the metrics of sluice.
func TestPromtoolAcceptsAScrape(t *testing.T) {
	long.Needs(t, "promtool")
	m := NewMetrics(MetricsOptions{Version: "1.2.3"})
	m.Observe(&Observation{
		Route: m.Route(`/a/{id}/"b\`+"\n\xff", "s"), Service: m.Service(`{,="}`), Listener: m.Listener("[::]:80"), Tenant: m.Tenant(`ten"ant\`),
		Method: "GET", Status: 200, Duration: time.Second, Upstream: time.Second, BytesOut: 1 << 40,
	})
	m.Limit("p").Decided(LimitAdmit, ZoneGreen)
	m.Service("s").Retried()
	m.AuthFailed(AuthJWT, "expired")
	m.Collect(func(emit Emit) {
		for _, f := range families { // everything that can be emitted
			if f.Type != typeHistogram {
				emit(f.Name, 1.5e9, f.Labels...)
			}
		}
	})
	var scrape bytes.Buffer
	if _, err := m.WriteTo(&scrape); err != nil {
		t.Fatal(err)
	}

	check := exec.Command("promtool", "check", "metrics")
	check.Stdin = bytes.NewReader(scrape.Bytes())
	out, err := check.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() != promtoolLint) {
		t.Fatalf("promtool: %v\n%s", err, out)
	}
	for line := range strings.Lines(string(out)) {
		if !strings.HasPrefix(line, "go_") && !strings.HasPrefix(line, "process_") {
			t.Errorf("promtool: %s", line)
		}
	}
}

// promtoolLint is promtool's exit code when the metrics are readable but the linter reports something.
const promtoolLint = 3
