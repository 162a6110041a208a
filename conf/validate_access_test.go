package conf

import (
	"fmt"
	"strings"
	"testing"
)

// problemPaths returns the paths of the problems of a file with two services and some further text.
func problemPaths(t *testing.T, text string) string {
	t.Helper()
	_, problems := Parse("sluice.yaml", []byte(`
auth: {issuers: [{issuer: "https://id.example/", audience: api}]}
services: {a: {upstreams: ["http://a"]}, b: {upstreams: ["http://b"]}}
`+text), nil)
	var paths []string
	for _, p := range problems {
		if p.Path == "services.b" { // most files do not use it
			continue
		}
		paths = append(paths, p.Path)
		if p.Severity == SeverityError {
			paths = append(paths, "error")
		}
	}
	return strings.Join(paths, " ")
}

func TestLargeRegularExpressionsAreRefused(t *testing.T) {
	const routes = "routes: [{path: /*, service: a, request: {path: {match: '%s', to: /}}}]\n"
	for _, c := range []struct{ text, want string }{
		{fmt.Sprintf(routes, "/.{1,999}"), ""},
		{fmt.Sprintf(routes, strings.Repeat(".{1,999}", 51)), "routes[0].request.path.match error"},
		{fmt.Sprintf(routes, strings.Repeat("a", 64<<10+1)), "routes[0].request.path.match error"},
		{fmt.Sprintf(routes, "/") + `logs: {redact: {patterns: {p: '\pL{999}\pL{999}'}}}`, "logs.redact.patterns.p error"},
	} {
		if got := problemPaths(t, c.text); got != c.want {
			t.Errorf("%.80s: problems at %q, want %q", c.text, got, c.want)
		}
	}
}
