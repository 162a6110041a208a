package docs

import (
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

// TestTheValidationExample runs examples/validation as described in its README.
func TestTheValidationExample(t *testing.T) {
	t.Parallel()
	dir := testkit.Example(t, "validation", "try", "sluice.yaml", "openapi.yaml")
	try := testkit.Start(t, testkit.Command{
		Path: filepath.Join(dir, "try"), Dir: dir, Env: []string{"SLUICE=" + testkit.Sluice(t), "PORT=" + strconv.Itoa(testkit.FreePorts(t, 3))},
	})
	if code := try.Wait(testkit.Timeout); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	const want = `== report
200 a list
200 too long a list
200 an item
200 a wrong item
200 no number
200 another path
200 another method
report: extra_forbidden in body #/admin
report: maximum in query limit
report: type in path id
report: undocumented in method
report: undocumented in path
== enforce
200 a list
422 too long a list
200 an item
422 a wrong item
422 no number
404 another path
405 another method
== errors for the caller
#/admin is not a member that is known here
#/name must have at least 1 character
#/price must be a number
== limits without a document
415 a form
414 a long target
400 a deep body
done
`
	if !strings.Contains(try.Output(), want) {
		t.Errorf("it printed\n%s", try.Output())
	}
}
