package translate

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/node/kube/object"
)

// admits reports whether the address lists of a route let an address pass.
func admits(r *conf.Route, address string) bool {
	has := func(p conf.Prefix) bool { return p.Contains(netip.MustParseAddr(address)) }
	return !slices.ContainsFunc(r.IP.Deny, has) || slices.ContainsFunc(r.IP.Allow, has)
}

// withPolicies returns a cluster with the route app/r, and a policy each for its Gateway and itself.
func withPolicies(t *testing.T, ofGateway, ofRoute string) *cluster {
	return newCluster(t, httpRoute("app/r", ""), policy("app/g", onGateway, ofGateway), policy("app/r", onRoute, ofRoute))
}

func TestARouteCanNarrowAnOverrideButNotWidenIt(t *testing.T) {
	addresses := []string{"10.1.0.1", "10.2.0.1", "192.0.2.1", "2001:db8::1"}
	for _, c := range []struct{ gateway, route, want string }{
		{"defaults: {ip: {allow: [10.0.0.0/8]}}", "timeout: 1s", "10.1.0.1 10.2.0.1"},
		{"defaults: {ip: {allow: [10.0.0.0/8]}}", "ip: {allow: [192.0.2.0/24]}", "192.0.2.1"},
		{"overrides: {ip: {allow: [10.0.0.0/8]}}", "ip: {allow: [0.0.0.0/0]}", "10.1.0.1 10.2.0.1"},
		{"overrides: {ip: {allow: [10.0.0.0/8]}}", "ip: {}", "10.1.0.1 10.2.0.1"},
		{"overrides: {ip: {allow: [10.0.0.0/8]}}", "overrides: {ip: {deny: [10.2.0.0/16]}}", "10.1.0.1"},
		{"overrides: {ip: {allow: [10.0.0.0/8]}}", "ip: {allow: [192.0.2.0/24]}", ""},
		{"overrides: {ip: {deny: [10.2.0.0/16]}}", "ip: {allow: [10.0.0.0/8]}", "10.1.0.1"},
	} {
		r := withPolicies(t, c.gateway, c.route).route("GET h/")
		got := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return !admits(r, a) })
		if strings.Join(got, " ") != c.want || r.GatewayRule.Unusable != "" {
			t.Errorf("%s and %s admit %v (%s), want %s", c.gateway, c.route, got, r.GatewayRule.Unusable, c.want)
		}
	}
}

func TestCallersMustPassOverridesAndDefaults(t *testing.T) {
	for _, c := range []struct{ gateway, route, want string }{
		{"overrides: {auth: required}", "auth: none", "required [] []"},
		{"overrides: {require: [a]}", "auth: none", "required [a] []"},
		{"overrides: {require: [a]}", "require: [b]", "required [a b] []"},
		{"overrides: {auth: none}", "tenants: [x]", "required [] [x]"},
		{"auth: optional", "tenants: [x]", "required [] [x]"},
		{"overrides: {tenants: [x, y]}", "tenants: [y, z]", "required [] [y]"},
		{"overrides: {tenants: [x]}", "tenants: []", "required [] [x]"},
		{"overrides: {tenants: [x]}", "tenants: [z]", "closed"},
		{"overrides: {auth: sometimes}", "auth: none", "closed"},
		{"overrides: {defaults: {}}", "auth: none", "closed"},
		{"overrides: [auth]", "auth: none", "closed"},
		{"auth: none, defaults: {auth: required}", "timeout: 1s", "closed"},
	} {
		r := withPolicies(t, c.gateway, c.route).route("GET h/")
		got := fmt.Sprint(r.Auth, " ", r.Require, " ", r.Tenants)
		if r.GatewayRule.Unusable != "" {
			got = "closed"
		}
		if got != c.want {
			t.Errorf("%s and %s: %s, want %s", c.gateway, c.route, got, c.want)
		}
	}
	r := withPolicies(t, `overrides: {allow: 'request.method == "GET" // only'}`, `allow: 'true || true'`).route("GET h/")
	if want := "(true || true\n) && (request.method == \"GET\" // only\n)"; r.Allow != want {
		t.Errorf("the rule is %q (%s), want %q", r.Allow, r.GatewayRule.Unusable, want)
	}
}

func TestNothingOfARouteUndoesAnOverride(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", `timeouts: {request: 1h}, retry: {attempts: 9}, filters: [
		{cors: {allowOrigins: ["*"]}},
		{requestHeaderModifier: {set: [{name: x_zone, value: own}, {name: other, value: own}], remove: [x-zone]}},
		{responseHeaderModifier: {set: [{name: access-control-allow-origin, value: "*"}]}}]`),
		policy("app/g", onGateway, `overrides: {timeout: 2s, retry: {attempts: 1}, cors: {origins: []},
			set_headers: {X-Zone: public}, waf: {mode: block}, limit: {requests: 5}}`),
		policy("app/r", onRoute, "overrides: {waf: {mode: detect}}, limit: {requests: 500}"),
		policy("app/cost", onRoute, "cost: 0"))
	r := c.route("GET h/")
	got := fmt.Sprintln(r.Timeout.Std(), r.Retry.Attempts, r.CORS.Origins, r.Request.Headers.Set, r.Request.Headers.Remove,
		r.Response.Headers.Set, r.WAF.Mode, r.Limit.Requests, r.LimitCost().Each)
	if want := fmt.Sprintln(2*time.Second, "1 [] map[Other:own] [] map[] block 5 1"); got != want {
		t.Errorf("the route has %swant %s", got, want)
	}
	c.wantStatus("RoutePolicy app/g", "")
	c.wantStatus("RoutePolicy app/r", "Programmed=False/Overridden")
}

func TestAFreeRouteOptsOutOfOnlyAWiderPolicysLimit(t *testing.T) {
	for _, test := range []struct {
		gateway, route string
		want           int64
	}{
		{"defaults: {limit: {requests: 5}}", "cost: 0", 0},
		{"defaults: {limit: {requests: 5}}", "cost: 0, limit: {requests: 7}", 1},
		{"defaults: {cost: 0}", "limit: {requests: 7}", 1},
		{"defaults: {cost: 0, limit: {requests: 5}}", "timeout: 1s", 1},
	} {
		c := newCluster(t, httpRoute("app/r", "timeouts: {request: 1h}"),
			policy("app/g", onGateway, test.gateway), policy("app/r", onRoute, test.route))
		if got := c.route("GET h/").LimitCost().Each; got != test.want {
			t.Errorf("%+v: the limit counts %d", test, got)
		}
	}
}

func (c *cluster) policyMessages(name string) (text string) {
	for _, x := range c.store.Get(keyOf("RoutePolicy " + name)).(*object.RoutePolicy).Ancestors[0].Conditions {
		text += x.Message
	}
	return text
}

func TestAPolicySaysWhatHasNoEffect(t *testing.T) {
	c := withPolicies(t, "ip: {allow: [10.0.0.0/8]}, timeout: 1s", "ip: {allow: [10.0.0.0/8], deny: [192.0.2.1]}")
	c.wantStatus("RoutePolicy app/g", "Programmed=True/PartiallyProgrammed")
	for name, want := range map[string]string{
		"app/g": "on the rule app/r/0, ip is replaced by RoutePolicy app/r", "app/r": "ip.allow: it makes no exception",
	} {
		if got := c.policyMessages(name); !strings.Contains(got, want) {
			t.Errorf("%s says %q, want %q", name, got, want)
		}
	}
}

func TestTenantsOfAPolicyDoNotChooseTheRule(t *testing.T) {
	c := newCluster(t, httpRoute("app/old", ""), httpRoute("app/r", "", "matches: [{path: {value: /admin}}]"),
		policy("app/p", onRoute, "tenants: [acme]"))
	c.wantRoute("old/0", "GET h/")
	c.wantRoute("r/1", "GET h/admin")
}

func TestChangesThatWaitOnlyClose(t *testing.T) {
	key := keyOf("RoutePolicy app/r")
	for change, want := range map[string]string{
		policy("app/r", onRoute, "tenants: [a]"):    "[a]",
		policy("app/r", onRoute, "tenants: [a, c]"): "[a]",
		policy("app/r", onRoute, "auth: none"):      "[a b]",
		"RoutePolicy app/r:":                        "[a b]",
	} {
		c := withPolicies(t, "timeout: 1s", "tenants: [a, b]")
		stored := c.store.Get(key)
		c.apply(change)
		waiting := map[object.Key]object.Object{key: c.store.Get(key)}
		c.store.Put(key, stored)
		c.Result = c.tr.Translate(c.store, waiting, c.file, nil)
		if got := fmt.Sprint(c.route("GET h/").Tenants); got != want {
			t.Errorf("while %s waits, the tenants are %s, want %s", change, got, want)
		}
	}
}

func TestOnlyListedNamespacesChargeDomains(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", ""), httpRoute("lab/r", "matches: [{path: {value: /lab}}]"))
	c.file = conftest.Document(t, "kubernetes: {pods: {app: sluice}, charge_domains: [app]}")
	c.tr = New(c.file.Kubernetes, "system", 1<<30)
	c.settle()
	if own, other := c.route("GET h/").Visitors, c.route("GET h/lab").Visitors; own != "tenant" || other != "" {
		t.Errorf("the rules have the visitors %q and %q; want only the first to charge domains", own, other)
	}
}

func TestAShadowLimitReplacesNoEnforcedOne(t *testing.T) {
	for _, enforced := range []string{"limit: {requests: 9}", "overrides: {limit: {requests: 9}}"} {
		for _, shadow := range []string{"limit: {requests: 1, mode: shadow}", "overrides: {limit: {requests: 1, mode: shadow}}"} {
			for _, pair := range [][2]string{{enforced, shadow}, {shadow, enforced}} {
				if l := withPolicies(t, pair[0], pair[1]).route("GET h/").EnforcedLimit(); l == nil || l.Requests != 9 {
					t.Errorf("%q enforce %+v, want 9 requests", pair, l)
				}
			}
			if withPolicies(t, shadow, "timeout: 1s").route("GET h/").ShadowLimit() == nil {
				t.Errorf("%s alone gives no shadow limit", shadow)
			}
		}
	}
}
