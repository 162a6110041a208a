package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sluice/internal/must"
)

// licenses returns the licence texts of the packages that are in the bundle.
func licenses(metafile string) ([]byte, error) {
	var meta struct{ Inputs map[string]struct{} }
	if err := json.Unmarshal([]byte(metafile), &meta); err != nil {
		return nil, err
	}
	var packages []string
	for path := range meta.Inputs {
		_, below, ok := strings.Cut(path, "node_modules/")
		if !ok {
			continue
		}
		parts := strings.SplitN(below, "/", 3)
		name := parts[0]
		if strings.HasPrefix(name, "@") {
			name += "/" + parts[1]
		}
		packages = append(packages, name)
	}
	slices.Sort(packages)
	var text bytes.Buffer
	for _, name := range slices.Compact(packages) {
		found := must.Get(filepath.Glob(filepath.Join("node_modules", name, "LICEN[SC]E*")))
		if len(found) == 0 {
			return nil, fmt.Errorf("the package %s has no licence text", name)
		}
		licence, err := os.ReadFile(found[0])
		if err != nil {
			return nil, err
		}
		fmt.Fprintf(&text, "%s\n\n%s\n\n", name, bytes.TrimSpace(licence))
	}
	return text.Bytes(), nil
}
