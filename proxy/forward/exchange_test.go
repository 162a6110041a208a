package forward

import (
	"testing"
	"time"

	"sluice/conf"
	"sluice/proxy/body"
	"sluice/proxy/inbound"
	"sluice/proxy/rewrite"
	"sluice/proxy/upstream"
)

func TestTheTimeoutsOfARuleExtendHowLongAStreamMayBeSilent(t *testing.T) {
	const hour, second = conf.Duration(time.Hour), conf.Duration(time.Second)
	for name, c := range map[string]struct {
		route conf.Route
		want  time.Duration
	}{
		"no timeouts":       {conf.Route{GatewayRule: new(conf.GatewayRule)}, time.Minute},
		"a short one":       {conf.Route{Timeout: second, GatewayRule: new(conf.GatewayRule)}, time.Minute},
		"request":           {conf.Route{Timeout: hour, GatewayRule: new(conf.GatewayRule)}, time.Hour},
		"backendRequest":    {conf.Route{Timeout: 3 * hour, GatewayRule: &conf.GatewayRule{TryTimeout: hour}}, time.Hour},
		"a route of a file": {conf.Route{Timeout: hour}, time.Minute},
	} {
		node, x := new(Node), new(Exchange)
		svc := &Service{timeouts: upstream.Timeouts{Idle: time.Minute}}
		client := Client{Head: new(inbound.Head), Body: new(body.Request), Request: new(rewrite.Request)}
		x.Open(node, node.CompileRoute(&c.route, nil), svc, client)
		x.setResponseTimeout(0)
		if got := x.out.Timeouts.Idle; got != c.want {
			t.Errorf("%s: idle timeout %v, want %v", name, got, c.want)
		}
	}
}
