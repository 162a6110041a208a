package telemetry

import (
	"io/fs"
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
	// Reading the folder also tells Go's cache of results that the test depends on each file in it.
	tests, err := fs.Glob(os.DirFS(dir), "*_test.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"check", "rules", "rules.yaml"}, append([]string{"test", "rules"}, tests...)} {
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
