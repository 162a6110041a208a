package actions

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/test/internal/browser"
)

// action is a row of the table.
type action struct {
	name   string
	source string   // the file with its Form, Action or Ask, below node/admin/ui/src; "" for a further use of one
	calls  []string // what it sends, and then what its undo sends: "PUT /api/v1/tiers/{name}"

	start   func(*testing.T) *world // nil: startWorld with config
	prepare func(*world)            // makes what the action needs
	page    string
	open    func(*world, *browser.Page) // leads to the button, and fills in the form
	submit  string                      // the button
	done    string                      // what the page says afterwards

	// probe sends a real request, and returns its outcome, which the action changes to effect. Without probe, the
	// action must not change the outcome of an ordinary request.
	probe  func(*world) string
	effect string
	// stateless says why the action changes nothing that the API lists.
	stateless string

	// exists is what the form says when it is to create the same again. It is "" if the action creates nothing with a
	// name or a target.
	exists string

	// undo says that Undo is offered. later is another operator's change of the result, which Undo must not destroy.
	undo  bool
	later func(*world)

	// meanwhile is another operator's change of the same object, which the page has not seen. It must survive, unless
	// overrides says why the action applies to the object in any state.
	meanwhile func(*world)
	overrides string
}

var table = slices.Concat(tenantActions, tierActions, keyActions, customerActions, securityActions, operationActions)

// unchanging has the forms and buttons that change nothing, by file, each with what it does.
var unchanging = []map[string][]string{
	tenantOthers, tierOthers, keyOthers, customerOthers, securityOthers, operationOthers, recordOthers,
}

func TestTheTableHasEveryAction(t *testing.T) {
	elements, calls := regexp.MustCompile(`<(Form|Action|Ask)\b`), regexp.MustCompile(`\.(POST|PUT|PATCH|DELETE)\(("[^"]*"|\w+)`)
	listed := map[string]int{}
	known := map[string]bool{ // these two only read
		"POST /api/v1/keys:search": true, "POST /api/v1/tiers/{name}/preview": true,
	}
	known["POST /api/v1/session:approve"] = true // it signs a terminal in
	for _, a := range table {
		listed[a.source]++
		for _, call := range a.calls {
			known[call] = true
		}
	}
	for _, others := range unchanging {
		for file, purposes := range others {
			listed[file] += len(purposes)
		}
	}
	delete(listed, "")
	sources := os.DirFS(filepath.Join(testkit.Root(t), "node/admin/ui/src"))
	err := fs.WalkDir(sources, ".", func(file string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasPrefix(file, "kit/") {
			return err
		}
		text, err := fs.ReadFile(sources, file)
		if n := len(elements.FindAll(text, -1)); n != listed[file] {
			t.Errorf("%s has %d of Form, Action and Ask, but the table has %d for it", file, n, listed[file])
		}
		delete(listed, file)
		for _, m := range calls.FindAllStringSubmatch(string(text), -1) {
			if call := m[1] + " " + strings.Trim(m[2], `"`); !known[call] {
				t.Errorf("%s sends %s, which no action of the table has", file, call)
			}
		}
		return err
	})
	if err != nil || len(listed) > 0 {
		t.Errorf("the table names %v, which do not exist (%v)", slices.Sorted(maps.Keys(listed)), err)
	}
}
