package proxy

import (
	"strings"
	"testing"
)

func TestTheWarningOfClosedPathsHasTheRouteThatOpensThem(t *testing.T) {
	const pages = "\n  - {path: /*, service: app, auth: none, opens: [/old/*, /a/*]}\n  - "
	for _, c := range []struct{ root, routes, closed string }{
		{"/api", "{path: /api/orders/*, service: app}", "/orders/7"},
		{"/api", `{path: "/api/orders/{id}", service: app, tiers: [standard]}
  - {path: "/api/orders/{id}", service: app}`, "/orders/7"},
		{"/api", "{path: /api/metrics, respond: {status: 404}}", "/metrics"},
		{"/api", "{path: /orders/*, service: app}", "/api/orders/7"},
		{"/", "{path: /admin/users/*, service: app}\n  - {path: /admin/old/*, service: app, strip: /admin}", "/users/me"},
		{"/api", "{path: /api/*, service: app}", ""},
		{"/api", "{path: /api/orders/*, service: app, auth: none}", ""},
		{"/api", "{path: /api/*, service: app, strip: /api, auth: none}\n  - {path: /api/a/*, service: app, strip: /api}", ""},
	} {
		g := newFixtureWithRoot(t, c.root, pages+c.routes)
		warnings := (&Revision{g.live()}).ClosedByRoots()
		if c.closed == "" && len(warnings) == 0 {
			continue
		}
		if c.closed == "" || len(warnings) != 1 || !warnings[0].Advisory {
			t.Errorf("%s: got %v, with the closed path %q", c.routes, warnings, c.closed)
			continue
		}
		before, _ := g.sendPath(c.closed)
		line := strings.Split(warnings[0].Hint, "`")[1]
		g = newFixtureWithRoot(t, c.root, pages+c.routes+"\n  - "+line)
		after, _ := g.sendPath(c.closed)
		warnings = append((&Revision{g.live()}).ClosedByRoots(), g.OpenedByRoots(g.live().doc)...)
		if before == 200 || after != 200 || len(warnings) > 0 {
			t.Errorf("%s gets %d, and with %s it gets %d and the warnings %v", c.closed, before, line, after, warnings)
		}
	}
}
