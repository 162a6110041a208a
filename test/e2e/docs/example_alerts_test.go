package docs

import (
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"sluice/internal/testkit"
)

// TestTheAlertsExample runs examples/alerts as described in its README.
func TestTheAlertsExample(t *testing.T) {
	t.Parallel()
	dir := testkit.Example(t, "alerts", "try", "sluice.yaml", "receiver.py")
	try := testkit.Start(t, testkit.Command{
		Path: filepath.Join(dir, "try"), Dir: dir, Env: []string{"SLUICE=" + testkit.Sluice(t), "PORT=" + strconv.Itoa(testkit.FreePorts(t, 4))},
	})
	if code := try.Wait(testkit.Timeout); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	want := regexp.MustCompile(`(?s)ops +sent\n.*error_rate +page +firing .*5xx\n.*notifications\nresolved test info - .*\nfiring error_rate page - .*\nresolved error_rate page - over: `)
	if !want.MatchString(try.Output()) {
		t.Errorf("it printed\n%s", try.Output())
	}
}
