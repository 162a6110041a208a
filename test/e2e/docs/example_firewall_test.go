package docs

import (
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"sluice/internal/testkit"
)

// TestTheFirewallExample runs examples/firewall as described in its README, with the commands that test a request and
// exclude a rule.
func TestTheFirewallExample(t *testing.T) {
	t.Parallel()
	dir := testkit.Example(t, "firewall", "try", "sluice.yaml")
	try := testkit.Start(t, testkit.Command{
		Path: filepath.Join(dir, "try"), Dir: dir, Env: []string{"SLUICE=" + testkit.Sluice(t), "PORT=" + strconv.Itoa(testkit.FreePorts(t, 3))},
	})
	if code := try.Wait(testkit.Timeout); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	want := regexp.MustCompile(`200 a search\n200 a name\n403 SQL injection\n403 cross-site scripting\n403 path traversal\n403 MongoDB operator\n` +
		`== a request that is not sent\nthe request is rejected: route notes, mode block, score \d+ of 5\n\nRULE +FAMILY +SEVERITY +WHERE +WHAT\n(?:.*\n)*942100 +sqli +critical +ARGS:json.note +SQL Injection(?:.*\n)*exit 1\n` +
		`== an answer that tells too much\n\{.*response-withheld.*\}\n+in the response +block, score \d+ *\n +rule \d+ RESPONSE_BODY aaa.*\n` +
		`== a forum about SQL\n403 before\nNAME.*\nattack-sqli-notes-json-note .*\n200 after\n403 in another argument\n403 on another route\ndone`)
	if !want.MatchString(try.Output()) {
		t.Errorf("it printed\n%s", try.Output())
	}
}
