package proxy

import (
	"net/http"
	"testing"
	"time"

	"sluice/conf"
)

func TestTheTimeoutsOfARuleExtendHowLongAStreamMayBeSilent(t *testing.T) {
	const hour, second = conf.Duration(time.Hour), conf.Duration(time.Second)
	g := newFixture(t, http.HandlerFunc(seen), "")
	for name, c := range map[string]struct {
		route conf.Route
		want  time.Duration
	}{
		"no timeouts":       {conf.Route{Rule: new(conf.Rule)}, time.Minute},
		"a short one":       {conf.Route{Timeout: second, Rule: new(conf.Rule)}, time.Minute},
		"request":           {conf.Route{Timeout: hour, Rule: new(conf.Rule)}, time.Hour},
		"backendRequest":    {conf.Route{Timeout: 3 * hour, Rule: &conf.Rule{TryTimeout: hour}}, time.Hour},
		"a route of a file": {conf.Route{Timeout: hour}, time.Minute},
	} {
		c.route.Name, c.route.Path = "stream", "/stream"
		c.route.Service, c.route.Auth = "app", "none"
		revision, problems := g.Compile(g.Document().With(&conf.Objects{Routes: []conf.Route{c.route}}))
		if revision == nil {
			t.Fatal(problems)
		}
		g.Apply(revision)
		routes := g.live().routes
		req := &request{route: routes[len(routes)-1]}
		req.service = req.route.service
		req.setResponseTimeout()
		if got := req.out.Timeouts.Idle; got != c.want {
			t.Errorf("%s: idle timeout %v, want %v", name, got, c.want)
		}
	}
}
