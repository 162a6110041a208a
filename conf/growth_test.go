package conf

import (
	"fmt"
	"strings"
	"testing"

	"sluice/internal/testkit/growth"
)

// routeShapes are files that load. Each has a route for every number in place of #, and then some further routes.
var routeShapes = []struct{ name, each, further string }{
	{"tenants", "/*, tenants: [t#]", "/*"},
	{"tenants with the same rule", "/*, tenants: [t#], require: [a]", "/*, require: [a]"},
	{"tenants with their own rules", "/*, tenants: [t#], require: [p#]", "/*, require: [a]"},
	{"tenants with and without rules", "/*, tenants: [t#] | /*, tenants: [u#], require: [p#]", "/*"},
	{"tenants with their own limits", "/a, name: r#, tenants: [t#], limit: {requests: 1#, per: 1m}", "/a | /*"},
	{"tenants that read", "/a, methods: [GET], tenants: [t#], require: [a] | /a, tenants: [t#], require: [b]", "/b"},
	{"rejected tenants", "/*, tenants: [t#], respond: {status: 403}", "/*"},
	{"headers", "/*, headers: {V: v#}, require: [p#]", "/*, require: [a]"},
	{"headers of one tenant", "/*, tenants: [t], headers: {V: v#}, require: [p#]", "/b, require: [a]"},
	{"methods", "/a, methods: [M#], require: [p#]", "/*, require: [a]"},
	{"hosts", "/*, host: h#.test, require: [a] | /admin/*, host: h#.test, require: [b]", "/*, require: [a]"},
	{"hosts of tenants", "/*, host: [h#.test, '*.h#.test'], tenants: [t#]", "/b, service: b"},
	{"wildcards of tenants", "/*, host: '*.h#.test', tenants: [t#]", "/b, service: b"},
	{"hosts with a prefix", "/v1/*, host: h#.test, strip: /v1, require: [a] | /*, host: h#.test, require: [a]",
		"/b, service: b"},
	{"paths", "/p#/*, require: [p#] | /p#/x, respond: {status: 404}", "/*, require: [a]"},
	{"paths of tenants", "/p#/*, tenants: [t#], require: [a]", "/*"},
	{"prefixes with the same rule", "/p#/*, strip: /p#, require: [a]", "/b, require: [a]"},
	{"prefixes with their own rules", "/p#/*, strip: /p#, require: [p#]", "/b, service: b"},
	{"hosts and paths", "/*, host: h#.test, require: [a] | /p#, require: [a]", "/*, require: [a]"},
	{"hosts with services, and paths", "/*, host: h#.test, service: s#, require: [a] | /p#, require: [a]", "/b"},
	{"tenants with services", "/*, tenants: [t#], service: s#", "/*"},
	{"tenants and paths", "/*, tenants: [t#], require: [a] | /p#, require: [a]", "/*, require: [a]"},
	{"tenants and open paths", "/*, tenants: [t#], require: [a] | /p#, auth: none", "/*, require: [a]"},
	{"tenants and hidden paths", "/*, tenants: [t#] | /p#, respond: {status: 404}", "/*"},
	{"tenants and headers", "/*, tenants: [t#], require: [a] | /*, headers: {V: v#}, require: [a]", "/*, require: [a]"},
}

// numbered returns routes for [fileWithRoutes], count times, with a number in place of #.
func numbered(routes string, count int) string {
	var all []string
	for i := range count {
		all = append(all, strings.ReplaceAll(routes, "#", fmt.Sprint(i)))
	}
	return strings.Join(all, " | ")
}

func TestGrowthWithRoutesThatOverlap(t *testing.T) {
	growth.Check(t, growth.Sizes{Of: "routes", Quick: 100, Full: 1000}, func(t *testing.T, g *growth.Run) {
		var candidates int64
		testHookCandidate = func() { candidates++ }
		t.Cleanup(func() { testHookCandidate = func() {} })
		g.Count("candidates", func() int64 { return candidates })
		for _, shape := range routeShapes {
			text := fileWithRoutes(numbered(shape.each, g.Size) + " | " + shape.further)
			if strings.Contains(shape.each, "service: s#") {
				services := strings.ReplaceAll(numbered(`s#: {upstreams: ["http://s#"]}`, g.Size), " |", ",")
				text = strings.Replace(text, "services: {", "services: {"+services+", ", 1)
			}
			var d *Document
			var problems Problems
			g.Line(shape.name, growth.Linear, func() { d, problems = Parse("sluice.yaml", []byte(text), nil) })
			if d == nil {
				t.Fatalf("%s: %.500v", shape.name, problems.Err())
			}
		}
	})
}
