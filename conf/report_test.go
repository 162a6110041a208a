package conf

import (
	"fmt"
	"slices"
	"testing"
)

func TestMuchAdviceNeitherBecomesAWarningNorHidesOne(t *testing.T) {
	routes := "/*, max_body: 1MiB"
	for i := range 2 * maxProblems {
		routes += fmt.Sprintf(" | /p%d", i)
	}
	for last, want := range map[string]int{"/z, authorizer: opa": 0, "/z, authorizer: opa, tenants: [acme]": 1} {
		_, problems := Parse("sluice.yaml", []byte(fileWithRoutes(routes+" | "+last)), nil)
		if len(problems) != maxProblems+1+want {
			t.Errorf("%s: got %d problems, want %d", last, len(problems), maxProblems+1+want)
		}
		others := slices.DeleteFunc(problems, func(p Problem) bool { return p.Advisory })
		if len(others) != want {
			t.Errorf("%s: got %v, want %d that fail the check for production", last, others, want)
		}
	}
}
