package docs

import (
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"sluice/internal/testkit"
)

// TestTheTenantsExample runs examples/tenants as described in its README.
func TestTheTenantsExample(t *testing.T) {
	t.Parallel()
	dir := testkit.Example(t, "tenants", "try", "sluice.yaml", "policies.yaml")
	try := testkit.Start(t, testkit.Command{
		Path: filepath.Join(dir, "try"), Dir: dir, Env: []string{"SLUICE=" + testkit.Sluice(t), "PORT=" + strconv.Itoa(testkit.FreePorts(t, 3))},
	})
	if code := try.Wait(testkit.Timeout); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	want := regexp.MustCompile(`== acme\n(200 of 50000\n){4}== globex\n(200 of 3\n){3}429 of 3\n== initech\n(403 of 1000\n){4}done`)
	if !want.MatchString(try.Output()) {
		t.Errorf("it printed\n%s", try.Output())
	}
}
