package translate

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// The GatewayClass and the manual claim what the report of make conformance has, and nothing else.
func TestOnlyPassedFeaturesAreClaimed(t *testing.T) {
	type level struct {
		Result      string
		Supported   []string `yaml:"supportedFeatures"`
		Unsupported []string `yaml:"unsupportedFeatures"`
	}
	var report struct {
		Profiles []struct {
			Name           string
			Core, Extended level
		}
	}
	text, err := os.ReadFile("../../../test/external/conformance/report.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &report)
	}
	if err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile("../../../docs/internals/measurements.md")
	if err != nil {
		t.Fatal(err)
	}
	// The report lists neither the core nor GRPCRouteNamedRouteRule, whose test runs, but is in no profile.
	passed := []string{"Gateway", "GRPCRoute", "HTTPRoute", "ReferenceGrant", "GRPCRouteNamedRouteRule"}
	for _, p := range report.Profiles {
		if p.Core.Result != "success" || p.Extended.Result != "success" {
			t.Errorf("%s: the core has the result %q, and the extensions %q", p.Name, p.Core.Result, p.Extended.Result)
		}
		passed = append(passed, p.Extended.Supported...)
		var claims []string
		for _, name := range p.Extended.Unsupported {
			claims = append(claims, "`"+name+"` is not supported")
		}
		if p.Name == "GATEWAY-HTTP" {
			n := len(p.Extended.Supported)
			claims = append(claims, fmt.Sprintf("%d of the %d extended HTTP features", n, n+len(p.Extended.Unsupported)))
		}
		for _, claim := range claims {
			if !strings.Contains(strings.ReplaceAll(string(manual), "\n", " "), claim) {
				t.Errorf("the manual lacks %q", claim)
			}
		}
	}
	slices.Sort(passed)
	if passed = slices.Compact(passed); !slices.Equal(features, passed) {
		t.Errorf("run make conformance, and copy its report: the GatewayClass claims\n%v, and the report has\n%v", features, passed)
	}
}
