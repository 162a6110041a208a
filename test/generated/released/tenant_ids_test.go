package released

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/releases"
)

func TestANewIDThatLooksLikeAMistakeWarnsAScriptAndAsksAPerson(t *testing.T) {
	t.Parallel()
	s := startScripted(t, testkit.Sluice(t), releases.V04)
	exists := func(id string) bool { return s.call("GET", "tenants/"+id, "").Status == http.StatusOK }
	testkit.Await(t, "the node knows its tenants", func() bool {
		return strings.Contains(string(s.call("GET", "usage", "").Body), "initech")
	})
	file := filepath.Join(t.TempDir(), "policies.yaml")
	if err := os.WriteFile(file, []byte("tenants: {globex: {notes: new}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		line, answer string // without an answer, a script runs the line
		id, says     string
		creates      bool
	}{
		{"tenant set globex --notes new", "n", "globex", "the name of org_1", false},
		{"tenant set globex --notes new", "y", "globex", "[y/N]", true},
		{"tenant set initec --notes new", "", "initec", "resembles the tenant initech", true},
		{"tenant set globex --notes new --create", "n", "globex", "", true},
		{"tenant set hooli --notes new", "n", "hooli", "", true},
		{"config apply -f " + file, "n", "globex", "the name of org_1", false},
		{"config apply -f " + file, "y", "globex", "[y/N]", true},
		{"config apply -f " + file, "", "globex", "the name of org_1", true},
		{"config apply --create -f " + file, "n", "globex", "", true},
		{"config apply --create --prune -f " + file, "", "globex", "globex is not a known id, but the name of the tenant org_1", false},
	} {
		cmd := exec.Command(s.binary, append(strings.Fields(c.line), "-c", s.Config)...)
		if c.answer != "" {
			cmd = cli.InTerminal(t, cmd.Args...)
			cmd.Stdin = strings.NewReader(c.answer + "\n")
		}
		out, err := cmd.CombinedOutput()
		silent := !strings.Contains(string(out), "warning")
		if (err == nil) != c.creates || exists(c.id) != c.creates || !strings.Contains(string(out), c.says) ||
			(c.says == "" && !silent) {
			t.Errorf("%s, answer %q: %v, %s\nwant %q, and a new tenant: %t", c.line, c.answer, err, out, c.says, c.creates)
		}
		if other := s.call("GET", "tenants/org_1", "").Want(http.StatusOK); strings.Contains(string(other.Body), "new") {
			t.Fatalf("%s has changed the other tenant: %s", c.line, other.Body)
		}
		s.call("DELETE", "tenants/"+c.id, "")
		testkit.Await(t, "the node has forgotten "+c.id, func() bool {
			return !strings.Contains(string(s.call("GET", "usage", "").Body), `"`+c.id+`"`)
		})
	}
}
