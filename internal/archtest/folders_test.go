package archtest

import (
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// floors are the top folders whose code is in the binary, from the highest to the lowest. A folder imports only those
// after it, so there is no cycle between them.
var floors = []string{"cmd", "node", "proxy", "tls", "tenant", "limiter", "waf", "cluster", "telemetry", "conf", "internal"}

// otherFolders are the top folders that have no part of the binary.
var otherFolders = []string{"deploy", "docs", "examples", "loadtest", "test"}

func TestTheTopLevelHasOnlyTheKnownFolders(t *testing.T) {
	found := map[string]bool{}
	for _, file := range tracked(t, ":!.*") {
		if folder, _, isBelow := strings.Cut(file, "/"); isBelow {
			found[folder] = true
		}
	}
	got, want := slices.Sorted(maps.Keys(found)), slices.Sorted(slices.Values(slices.Concat(floors, otherFolders)))
	if !slices.Equal(got, want) {
		t.Errorf("the top folders are %v, want %v: put a new package below one of them", got, want)
	}
}

func TestTopFoldersHaveNoCycle(t *testing.T) {
	imports := importsOf(t, `{{join .Imports " "}}`, "-deps", "sluice/cmd/sluice")
	for from, targets := range imports {
		floor := slices.Index(floors, topFolder(from))
		if floor < 0 {
			t.Errorf("%s is in the binary, but its folder is not one of %v", from, floors)
			continue
		}
		for _, to := range targets {
			if !slices.Contains(floors[floor:], topFolder(to)) {
				t.Errorf("%s imports %s, but a folder may import only those after it in %v", from, to, floors)
			}
		}
	}
}

func TestInternalHasOnlySharedPackages(t *testing.T) {
	const withTests = `{{join .Imports " "}} {{join .TestImports " "}} {{join .XTestImports " "}}`
	users := map[string]map[string]bool{} // the top folders that import a package of internal
	for from, targets := range importsOf(t, withTests, "sluice/...") {
		for _, to := range targets {
			if topFolder(to) != "internal" || forTests.MatchString(to+"/") {
				continue
			}
			if users[to] == nil {
				users[to] = map[string]bool{}
			}
			users[to][topFolder(from)] = true
		}
	}
	for pkg, folders := range users {
		if len(folders) == 1 && !folders["internal"] {
			t.Errorf("only %v uses %s: move it there", slices.Collect(maps.Keys(folders)), pkg)
		}
	}
}

// importsOf returns our packages that go list selects with the arguments, each with our packages that the template
// prints for it.
func importsOf(t *testing.T, template string, args ...string) map[string][]string {
	t.Helper()
	list := exec.Command("go", append([]string{"list", "-pgo=off", "-f", "{{.ImportPath}} " + template}, args...)...)
	out, err := list.Output()
	if err != nil {
		t.Fatalf("%v: %v", list, err)
	}
	imports := map[string][]string{}
	for line := range strings.Lines(string(out)) {
		words := strings.Fields(line)
		if isOurs(words[0]) {
			imports[words[0]] = slices.DeleteFunc(words[1:], func(p string) bool { return !isOurs(p) })
		}
	}
	if len(imports) < 100 {
		t.Fatalf("saw %d packages; the list is not complete", len(imports))
	}
	return imports
}

// topFolder returns "proxy" for "sluice/proxy/wire/h1".
func topFolder(pkg string) string {
	folder, _, _ := strings.Cut(strings.TrimPrefix(pkg, "sluice/"), "/")
	return folder
}
