package source

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestFilesOfASourceArchive(t *testing.T) {
	tree := fstest.MapFS{".gitignore": {Data: []byte("/bin/\n/sluice\n*.prof\n__pycache__/\n")}}
	for file := range strings.FieldsSeq(`README.md bin/a.md sluice cpu.prof app/__pycache__/a.pyc
		cmd/sluice/main.go cmd/sluice/main_test.go docs/a.md docs/bin/b.md`) {
		tree[file] = &fstest.MapFile{}
	}
	root := t.TempDir()
	if err := os.CopyFS(root, tree); err != nil {
		t.Fatal(err)
	}
	for patterns, want := range map[string]string{
		"":                 ".gitignore README.md cmd/sluice/main.go cmd/sluice/main_test.go docs/a.md docs/bin/b.md",
		"*.md":             "README.md docs/a.md docs/bin/b.md",
		"docs/*/*.md":      "docs/bin/b.md",
		"*.go :!*_test.go": "cmd/sluice/main.go",
		":!.* :!*.go":      "README.md docs/a.md docs/bin/b.md",
	} {
		if got := Files(t, root, strings.Fields(patterns)...); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%q: got %v, want %s", patterns, got, want)
		}
	}
}
