package race

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/test/internal/production"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func TestAClusterHasNoDataRace(t *testing.T) {
	long.Only(t, "race")
	useDetector(t)
	e := production.Start(t)
	e.Command(e.Nodes[0], "tier", "set", "enterprise", "--requests", "1000000", "--reason", "race")
	traffic := startTraffic(t, e)
	after := func(step string) {
		traffic.awaitAll(step)
		wantNoPanic(t, e, step)
	}
	after("the start")

	changePolicies(e)
	e.ReloadWithService("first")
	after("the reload")

	for _, n := range e.Nodes {
		e.Command(n, "reload", "--upgrade")
	}
	after("the upgrades")
	for _, n := range e.Nodes {
		if code := n.Process.Wait(testkit.Timeout); code != 0 {
			t.Errorf("the old process of %s has exited with %d", n.Name, code)
		}
	}
	e.ReloadWithService("second")
	after("the reload of the new processes")

	var stopping sync.WaitGroup
	for _, n := range e.Nodes {
		stopping.Go(n.Process.Stop)
	}
	stopping.Wait()
	wantNoPanic(t, e, "the stop")
}

// panicLine matches a crash, and the log line of a panic from which a node has recovered.
var panicLine = regexp.MustCompile(`.*(\bpanic\b|fatal error:).*`)

// wantNoPanic reads the end of each node's output, which its successor shares.
func wantNoPanic(t *testing.T, e *production.Example, step string) {
	for _, n := range e.Nodes {
		if line := panicLine.FindString(n.Process.Output()); line != "" {
			t.Fatalf("after %s, %s has logged: %s", step, n.Name, line)
		}
	}
}

// useDetector makes the test run the binary with the race detector, and fail with each report when all processes have
// ended. Reports go to files, because the test keeps only the end of a node's output, and no exit code of a successor.
func useDetector(t *testing.T) {
	binary := filepath.Join(testkit.Root(t), "bin/race/sluice")
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		t.Fatalf("%v: run make race-binary", err)
	}
	if !slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Fatalf("%s was built without the race detector", binary)
	}
	reports := t.TempDir()
	t.Setenv(testkit.EnvBinary, binary)
	t.Setenv("GORACE", "atexit_sleep_ms=0 log_path="+filepath.Join(reports, "process"))
	t.Cleanup(func() {
		for _, file := range must.Get(os.ReadDir(reports)) {
			report := must.Get(os.ReadFile(filepath.Join(reports, file.Name())))
			t.Errorf("the race detector reports in %s:\n%s", file.Name(), report)
		}
	})
}

func changePolicies(e *production.Example) {
	key, _ := e.CreateKey("acme")
	for i, command := range []string{
		"key delete " + key,
		"tenant raise acme --requests 2000000 --for 1h",
		"ban create 203.0.113.7 --for 1h",
		"waf rule set incident --route export --mode detect",
	} {
		e.Command(e.Nodes[i%len(e.Nodes)], strings.Fields(command+" --reason race")...)
	}
}
