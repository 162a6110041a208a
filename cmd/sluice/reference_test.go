package main

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the list of commands in docs/reference/cli.md")

func TestTheReferenceListsAllCommands(t *testing.T) {
	const page, heading = "../../docs/reference/cli.md", "\n## Commands\n\n"
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	want.WriteString("| command | what it does |\n| --- | --- |\n")
	for _, cmd := range shownCommands(newRoot()) {
		if !cmd.HasSubCommands() || slices.Contains(withOwnResult, cmd.CommandPath()) {
			use := strings.TrimPrefix(cmd.Parent().CommandPath()+" "+cmd.Use, "sluice ")
			fmt.Fprintf(&want, "| `%s` | %s |\n", strings.ReplaceAll(use, "|", `\|`), cmd.Short)
		}
	}
	before, got, _ := strings.Cut(string(text), heading)
	if *update {
		if err := os.WriteFile(page, []byte(before+heading+want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want.String() {
		t.Errorf("%s is out of date; run go test ./cmd/sluice -run Reference -update", page)
	}
}

// TestTextsUseTheSpellingsOfHelp reads the manual, the examples, the admin UI and the messages of all packages.
func TestTextsUseTheSpellingsOfHelp(t *testing.T) {
	root := newRoot()
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains([]string{".git", "bin", "dist", "node_modules", "testdata"}, d.Name()) {
			return filepath.SkipDir
		}
		isText := slices.Contains([]string{".md", ".go", ".tsx", ".yaml", ".json"}, filepath.Ext(path))
		if !isText || d.Name() == "CHANGELOG.md" || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if other := otherSpelling(root, string(text)); other != "" {
			t.Errorf("%s has %q, which help does not show", path, other)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
