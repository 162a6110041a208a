package telemetry

import (
	"bytes"
	"os/exec"
	"testing"
	"time"

	"sluice/internal/testkit/long"
)

// TestPromtoolAcceptsAScrape passes a scrape with every kind of sample to promtool, Prometheus's own parser
// and linter (Debian package prometheus). It must have no remark.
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
	if out, err := check.CombinedOutput(); err != nil || len(out) > 0 {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
