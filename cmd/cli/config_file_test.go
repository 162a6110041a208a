package cli

import (
	"slices"
	"testing"
)

func TestConfigurationIsSearchedInOrder(t *testing.T) {
	for _, c := range []struct {
		named, environment string
		there              []string
		want               string
		chosen             bool
	}{
		{"a.yaml", "b.yaml", []string{localConfig, systemConfig}, "a.yaml", false},
		{"", "b.yaml", []string{localConfig, systemConfig}, "b.yaml", true},
		{"", "", []string{localConfig, systemConfig}, localConfig, true},
		{"", "", []string{systemConfig}, systemConfig, true},
		{"", "", []string{localConfig}, localConfig, false},
		{"", "", nil, localConfig, false},
	} {
		path, chosen := chooseConfig(c.named, c.environment, func(p string) bool { return slices.Contains(c.there, p) })
		if path != c.want || chosen != c.chosen {
			t.Errorf("--config %q, $SLUICE_CONFIG %q, files %q: %s, %v; want %s, %v", c.named, c.environment, c.there, path, chosen, c.want, c.chosen)
		}
	}
}
