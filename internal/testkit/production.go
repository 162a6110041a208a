package testkit

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"go.yaml.in/yaml/v3"
)

// ProductionSettings returns the two files of examples/production as one document. Variables stay as they are written.
func ProductionSettings(t testing.TB) map[string]any {
	t.Helper()
	read := func(name string) (settings map[string]any) {
		text, err := os.ReadFile(filepath.Join(Root(t), "examples/production", name))
		if err == nil {
			err = yaml.Unmarshal(text, &settings)
		}
		if err != nil {
			t.Fatal(err)
		}
		return settings
	}
	settings := read("sluice.yaml")
	delete(settings, "include")
	for name, section := range read("api.yaml") {
		if shared, ok := settings[name].(map[string]any); ok {
			maps.Copy(shared, section.(map[string]any))
		} else {
			settings[name] = section
		}
	}
	return settings
}
