package telemetry

import (
	"os"
	"os/exec"
	"testing"

	"sluice/internal/testkit/long"
)

// TestPrometheusRules checks and tests the shipped rules with promtool, and checks that every metric in them
// exists.
func TestPrometheusRules(t *testing.T) {
	long.Needs(t, "promtool")
	const dir = "../deploy/prometheus"
	for _, args := range [][]string{{"check", "rules", "rules.yaml"}, {"test", "rules", "rules_test.yaml", "traffic_test.yaml", "health_checks_test.yaml"}} {
		promtool := exec.Command("promtool", args...)
		promtool.Dir = dir
		if out, err := promtool.CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, out)
		}
	}
	text, err := os.ReadFile(dir + "/rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	names := metricName.FindAllString(string(text), -1)
	if len(names) < 12 {
		t.Fatalf("found %d names of metrics in the rules", len(names))
	}
	for _, name := range names {
		if _, ok := familyOfSample(name); !ok {
			t.Errorf("there is no metric %s", name)
		}
	}
}
