package ui

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/internal/must"
)

// relativeImport matches the imports and re-exports of the UI's own modules, including those of types only.
var relativeImport = regexp.MustCompile(`\b(?:from|import)[ (]"(\.[^"]*)"`)

func TestTheSourcesHaveNoImportCycle(t *testing.T) {
	imports := importsOfModules(t)
	checked := map[string]bool{}
	var visit func(module string, importers []string)
	visit = func(module string, importers []string) {
		if at := slices.Index(importers, module); at >= 0 {
			t.Errorf("import cycle: %s → %s", strings.Join(importers[at:], " → "), module)
			return
		}
		if checked[module] {
			return
		}
		checked[module] = true
		for _, imported := range imports[module] {
			visit(imported, append(slices.Clip(importers), module))
		}
	}
	for _, module := range slices.Sorted(maps.Keys(imports)) {
		visit(module, nil)
	}
}

// importsOfModules returns the files that each TypeScript file in src imports.
func importsOfModules(t *testing.T) map[string][]string {
	sources := os.DirFS("src")
	imports := map[string][]string{}
	must.Do(fs.WalkDir(sources, ".", func(file string, _ fs.DirEntry, err error) error {
		if ext := path.Ext(file); ext != ".ts" && ext != ".tsx" {
			return err
		}
		for _, match := range relativeImport.FindAllSubmatch(must.Get(fs.ReadFile(sources, file)), -1) {
			name := path.Join(path.Dir(file), string(match[1]))
			candidates := []string{name + ".ts", name + ".tsx", name + "/index.ts", name + "/index.tsx", name}
			at := slices.IndexFunc(candidates, func(candidate string) bool {
				_, err := fs.Stat(sources, candidate)
				return err == nil
			})
			if at < 0 {
				t.Fatalf("%s imports %s, which is not there", file, match[1])
			}
			imports[file] = append(imports[file], candidates[at])
		}
		return nil
	}))
	if len(imports) < 20 {
		t.Fatalf("only %d files import others", len(imports))
	}
	return imports
}
