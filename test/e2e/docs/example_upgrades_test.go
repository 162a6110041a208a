package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"sluice/internal/testkit"
)

// TestTheUpgradesExample runs examples/upgrades as described in its README.
func TestTheUpgradesExample(t *testing.T) {
	t.Parallel()
	dir := testkit.Example(t, "upgrades", "try", "sluice.yaml")
	try := testkit.Start(t, testkit.Command{
		Path: filepath.Join(dir, "try"), Dir: dir, Env: []string{"SLUICE=" + testkit.Sluice(t), "PORT=" + strconv.Itoa(testkit.FreePorts(t, 3))},
	})
	if code := try.Wait(testkit.Timeout); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	want := regexp.MustCompile(`== a new binary\nupgraded: .* serves as generation 2, .*\nexit 0\n` +
		`== one that does not start\n.*upgrade failed: .*exit status 3\n.*goes on\nexit 1\n` +
		`== a configuration with an error\n(?s:.*)did you mean "services"(?s:.*)Nothing was changed.*\nexit 1\n` +
		`== the client\n150 answers of 200\n850 left of 1000\ndone`)
	if !want.MatchString(try.Output()) {
		t.Errorf("it printed\n%s", try.Output())
	}
	if _, err := os.Stat(filepath.Join(dir, "data/sluice.pid")); !os.IsNotExist(err) {
		t.Errorf("a gateway still runs: %v", err)
	}
}
