package translate

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func policy(name, target, settings string) string {
	return fmt.Sprintf("RoutePolicy %s: {targetRefs: [{group: gateway.networking.k8s.io, %s}], %s}", name, target, settings)
}

const onGateway, onRoute = "kind: Gateway, name: edge", "kind: HTTPRoute, name: r"

func TestWithoutAPolicyARouteIsOpenAndFree(t *testing.T) {
	for _, policies := range [][]string{nil, {policy("app/p", onRoute, "timeout: 5s")}, {policy("else/p", onRoute, "auth: required")}} {
		r := newCluster(t, append(policies, httpRoute("app/r", ""))...).route("GET h/")
		if r.Auth != "none" || r.Cost.Each != 0 || len(r.Rewrites) != 0 {
			t.Errorf("with %q: auth %s, cost %v, rewrite_response %v", policies, r.Auth, r.Cost, r.Rewrites)
		}
	}
}

func TestTheMostSpecificPolicySetsEachKey(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", "", "name: public, matches: [{path: {value: /public}}], timeouts: {request: 1s}"),
		policy("app/gateway", onGateway, "require: [read], timeout: 9s, max_body: 1KiB, waf: {mode: false}"),
		policy("app/route", onRoute, "timeout: 5s, limit: {requests: 10, per: 1m}"),
		policy("app/late", onRoute, "timeout: 7s, cost: 3"),
		policy("app/rule", onRoute+", sectionName: public", "auth: none"),
		policy("app/typo", onRoute+", sectionName: pubic", "auth: none"))
	if r := c.route("GET h/"); r.Auth != "required" || !slices.Equal(r.Require, []string{"read"}) || r.Timeout.Std() != 5*time.Second ||
		r.MaxBody != 1024 || r.Limit.Requests != 10 || r.Cost.Each != 3 || r.WAF.Mode != "off" {
		t.Errorf("the first rule: %+v", r)
	}
	if r := c.route("GET h/public"); r.Auth != "none" || r.Require != nil || r.Timeout.Std() != time.Second || r.MaxBody != 1024 {
		t.Errorf("the public rule: %+v", r)
	}
	c.wantStatus("RoutePolicy app/gateway", "Programmed=True/PartiallyProgrammed")
	c.wantStatus("RoutePolicy app/late", "Accepted=False/Conflicted")
	c.wantStatus("RoutePolicy app/typo", "Accepted=False/TargetNotFound")
}

func TestPermissionsOfARouteNeedACredentialOnAnOpenGateway(t *testing.T) {
	r := newCluster(t, httpRoute("app/r", ""), policy("app/g", onGateway, "auth: none"), policy("app/r", onRoute, "require: [admin]")).route("GET h/")
	if r.Auth != "required" || r.GatewayRule.Unusable != "" {
		t.Errorf("auth is %s, and the rule %+v", r.Auth, r.GatewayRule)
	}
}

func TestAPolicyMayDemandHTTPS(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", ""), policy("app/p", onRoute, "https_only: true"))
	c.wantStatus("RoutePolicy app/p", "")
	if r := c.route("GET h/"); !r.HTTPSOnly || r.Auth != "none" || r.Service == "" {
		t.Errorf("the route: %+v", r)
	}
}

func TestAnInvalidPolicyClosesARouteOnlyIfItMayHaveProtectedIt(t *testing.T) {
	for settings, closed := range map[string]bool{
		"timeout: soon":                                      false,
		"limit: {requests: 0}":                               false,
		"auth: required, timeout: soon":                      true,
		"allow: '1 +'":                                       true,
		"allow: tenant == 'a'":                               true,
		"https_only: true, timeout: soon":                    true,
		"authorizer: missing":                                true,
		"limit: {requests: 1, per: day, time_zone: Nowhere}": false,
		"cost: {from: bytes}":                                false,
		"tiers: [no-such-tier]":                              true,
		"ip: {deny: [nonsense]}":                             true,
		"respond: {file: sluice.yaml}":                       true,
	} {
		c := newCluster(t, httpRoute("app/r", ""), policy("app/p", onRoute, settings))
		c.wantStatus("RoutePolicy app/p", "Accepted=False/Invalid")
		if r := c.route("GET h/"); closed != (r.GatewayRule.Unusable != "") || closed != (r.Service == "") {
			t.Errorf("with %s the route has the service %q; want it closed: %t", settings, r.Service, closed)
		}
	}
}

func TestAPolicyReadsNoVariableAndNoFile(t *testing.T) {
	t.Setenv("PRIVATE", "value")
	want := []string{"${PRIVATE}", "${file:policy_test.go}", "$${PRIVATE}"}
	c := newCluster(t, httpRoute("app/r", ""), policy("app/p", onRoute, fmt.Sprintf("require: [%q, %q, %q]", want[0], want[1], want[2])))
	if got := c.route("GET h/").Require; !slices.Equal(got, want) {
		t.Errorf("require: %.60q, want %q", got, want)
	}
}
