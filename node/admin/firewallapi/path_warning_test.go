package firewallapi

import (
	"strings"
	"testing"
)

func TestABroadTagWarnsOfTheRoutesThatItOpens(t *testing.T) {
	for route, scope := range map[string]string{"": "all routes", "site": "its route"} {
		got := PathWarning(route, "OWASP_CRS", Exclusion{})
		if !strings.Contains(got, "/.env") || !strings.Contains(got, scope) {
			t.Errorf("route %q: got %q, want a warning of /.env on %s", route, got, scope)
		}
	}
}
