package translate

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"sluice/conf/conftest"
	"sluice/node/kube/object"
)

// This file has requirements of the Gateway API v1.6 that its conformance suite does not test.

// wantSaid checks that the status of an object has some texts.
func (c *cluster) wantSaid(name string, texts ...string) {
	c.t.Helper()
	whole, _ := json.Marshal(c.store.Get(keyOf(name)))
	_, status, _ := strings.Cut(string(whole), `"status":`)
	for _, text := range texts {
		if !strings.Contains(status, text) {
			c.t.Errorf("the status of %s lacks %q: %s", name, text, status)
		}
	}
}

func gatewayWith(listeners ...string) string {
	return "Gateway app/edge: {gatewayClassName: sluice, listeners: [{" + strings.Join(listeners, "}, {") + "}]}"
}

// The hostnames are those of ListenerConditionOverlappingTLSConfig.
func TestListenersWithOverlappingTLSSayIt(t *testing.T) {
	https := func(name, host, certificate string, port int) string {
		return fmt.Sprintf("name: %s, port: %d, protocol: HTTPS, hostname: %q, tls: {certificateRefs: [{name: %s}]}",
			name, port, host, certificate)
	}
	c := newCluster(t, secret("app/com", "foo.example.com"), secret("app/org", "foo.example.org"),
		secret("app/bar", "bar.example.com"), secret("app/wide", "*.example.com"), secret("app/deep", "a.b.example.com"))
	a, b := https("a", "foo.example.com", "com", 443), https("b", "foo.example.org", "org", 443)
	const both = "a.OverlappingTLSConfig=True/%s c.OverlappingTLSConfig=True/%[1]s"
	for third, want := range map[string]string{
		https("c", "*.example.com", "bar", 443):    fmt.Sprintf(both, "OverlappingHostnames"),
		https("c", "*.example.com", "wide", 443):   fmt.Sprintf(both, "OverlappingCertificates"),
		https("c", "bar.example.com", "wide", 443): fmt.Sprintf(both, "OverlappingCertificates"),
		https("c", "bar.example.com", "com", 443):  fmt.Sprintf(both, "OverlappingCertificates"),
		https("c", "bar.example.com", "bar", 443):  "",
		https("c", "*.example.com", "wide", 8443):  "",
	} {
		c.apply(gatewayWith(a, b, third))
		c.wantStatus("Gateway app/edge", want)
	}
	c.apply(gatewayWith(https("a", "a.b.example.com", "deep", 443), https("c", "bar.example.com", "wide", 443)))
	c.wantStatus("Gateway app/edge", "") // the wildcard of a certificate stands for one label
}

func TestNoneOfTwoEqualListenersWins(t *testing.T) {
	const same = ", port: 80, protocol: HTTP, hostname: a.test"
	c := newCluster(t, gatewayWith("name: one"+same, "name: two"+same, "name: good, port: 80, protocol: HTTP"),
		httpRoute("app/r", ""))
	c.wantRoute("", "GET a.test/")
	c.wantRoute("r/0", "GET b.test/")
	c.wantSaid("Gateway app/edge", "listener one: ", "listener two: ", "Accepted: good")
}

func TestTheFirstOfEquivalentHeadersCounts(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", `filters: [{requestHeaderModifier: {
		set: [{name: a, value: first}, {name: A, value: second}], add: [{name: B, value: first}, {name: b, value: second}]}}]`))
	h := c.route("GET h/").Request.Headers
	if h.Set["A"] != "first" || h.Append["B"] != "first" {
		t.Errorf("it sets %v and adds %v; want the first values", h.Set, h.Append)
	}
}

func TestConditionsOfOtherProgramsKeepTheirPlaces(t *testing.T) {
	have := []object.Condition{{Type: "Healthy"}, {Type: "Programmed"}, {Type: "x.io/A"}, {Type: "PartiallyInvalid"}}
	s := stamper{generation: 2}
	var got []string
	for _, c := range s.conditions([]object.Condition{{Type: "Accepted"}, {Type: "Programmed"}}, have) {
		got = append(got, fmt.Sprint(c.Type, c.ObservedGeneration))
	}
	if want := "Healthy0 Programmed2 x.io/A0 Accepted2"; strings.Join(got, " ") != want {
		t.Errorf("%v, want %s", got, want)
	}
}

func TestAStatusNamesTheTrueCause(t *testing.T) {
	const route, gateway = "HTTPRoute app/r", "Gateway app/edge"
	const unsupported = "filters: [{type: ExternalAuth}]"
	withCA := func(ref string) string {
		return "BackendTLSPolicy app/p: {targetRefs: [{kind: Service, name: a}], validation: {hostname: a.test, " +
			"caCertificateRefs: [{" + ref + ", name: ca}]}}"
	}
	noCertificate := gatewayWith("name: l, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: lost}]}")
	for _, x := range []struct{ change, of, want string }{
		{httpRoute("app/r", "backendRefs: [{group: x.io, kind: Bucket, name: a}]"), route, "Bucket.x.io"},
		{httpRoute("app/r", "", "name: one, "+unsupported, "name: two, "+unsupported), route, "Dropped Rule one, two"},
		{httpRoute("app/r", "retry: {attempts: 20}"), route, "at most 9"},
		{policy("app/p", onRoute, "auth: sometimes"), route, "sometimes"},
		{gatewayWith("name: l, port: 80, protocol: TCP"), route, "the protocol TCP"},
		{gatewayWith("name: l, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: Selector}}"), route, "from Selector"},
		{gatewayWith("name: l, port: 80, protocol: HTTP, allowedRoutes: {kinds: [{kind: X}]}"), route, "the kind HTTPRoute"},
		{noCertificate, route, "no Secret app/lost"},
		{noCertificate, gateway, "no listener is valid: listener l: there is no Secret app/lost"},
		{noCertificate, gateway, "ListenersNotResolved"},
		{"GatewayClass sluice: {controllerName: sluice.dev/gateway-controller, parametersRef: {name: x}}", gateway, "GatewayClass sluice"},
		{withCA("kind: ConfigMap"), route, "because of BackendTLSPolicy app/p: there is no ConfigMap app/ca"},
		{withCA("kind: ConfigMap") + "\nConfigMap app/ca: {data: {}}", "BackendTLSPolicy app/p", "has no key ca.crt"},
		{withCA("kind: Secret"), "BackendTLSPolicy app/p", "sluice reads no others"},
		{"ListenerSet app/s: {parentRef: {name: edge}, listeners: []}\n" +
			"HTTPRoute app/r: {parentRefs: [{kind: ListenerSet, name: s}]}", route, "allowedListeners"},
		{policy("app/old", onRoute, "auth: none") + "\n" + policy("app/p", onRoute, "require: [a]"), "RoutePolicy app/p", "Conflicted"},
		{policy("app/p", onRoute, "auth: optional"), "RoutePolicy app/p", "limits.anonymous"},
	} {
		newCluster(t, httpRoute("app/r", ""), x.change).wantSaid(x.of, x.want)
	}
}

func TestEachParentOfARouteHasItsOwnOutcome(t *testing.T) {
	c := newCluster(t, httpRoute("app/site", ""), policy("app/p", "kind: Gateway, name: closed", "auth: sometimes"), `
Gateway app/free: {gatewayClassName: sluice, listeners: [{name: l, port: 80, protocol: HTTP}]}
Gateway app/closed: {gatewayClassName: sluice, listeners: [{name: l, port: 80, protocol: HTTP}]}
GRPCRoute app/calls: {parentRefs: [{name: edge}, {name: free}, {name: closed}], rules: [{backendRefs: [{name: a, port: 80}]}]}`)
	onlyCalls := map[string]bool{}
	for _, r := range c.Objects.Routes {
		if r.GatewayRule.GRPC {
			onlyCalls[r.GatewayRule.Scopes[0]] = r.GatewayRule.OnlyCalls
		}
	}
	want := map[string]bool{"Gateway app/edge/http": true, "Gateway app/free/l": false, "Gateway app/closed/l": false}
	if !maps.Equal(onlyCalls, want) {
		t.Errorf("restricted to calls: %v, want %v", onlyCalls, want)
	}
	c.wantStatus("GRPCRoute app/calls", "Accepted=False/UnsupportedValue") // at one of the three
}

func TestALimitSwitchesOnNoQuota(t *testing.T) {
	r := newCluster(t, httpRoute("app/r", ""), policy("app/p", onRoute, "limit: {requests: 6000, by: address}")).route("GET h/")
	if quota, limit := r.QuotaCost().Each, r.LimitCost().Each; quota != 0 || limit != 1 {
		t.Errorf("a request costs %d under quotas and %d under the limit, want 0 and 1", quota, limit)
	}
}

func TestTheServiceOfAGatewayHasTheSettingsOfTheFile(t *testing.T) {
	c := newCluster(t)
	c.file = conftest.Document(t, `kubernetes: {pods: {app: sluice}, service: {load_balancer_class: example.com/inner,
  load_balancer_source_ranges: [192.0.2.0/24, "2001:db8::1"], ip_family_policy: PreferDualStack}}`)
	c.tr = New(c.file.Kubernetes, "system", 128<<20)
	c.settle()
	for key, o := range c.store.In(object.Services, "system") {
		s := &o.(*object.Service).Spec
		got := fmt.Sprint(s.LoadBalancerClass, s.LoadBalancerSourceRanges, s.IPFamilyPolicy)
		if want := "example.com/inner[192.0.2.0/24 2001:db8::1/128]PreferDualStack"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
		s.LoadBalancerSourceRanges = nil
		for w := range c.tr.Translate(c.store, nil, c.file, nil).Writes(time.Now()) {
			if w.Key == key {
				return
			}
		}
	}
	t.Error("source ranges that somebody has removed are not written again")
}
