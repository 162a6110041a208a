package translate

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/node/kube/object"
)

// httpRoute returns a route of the base's Gateway. Rules that name no backend get one.
func httpRoute(name string, rules ...string) string {
	for i, rule := range rules {
		if !strings.Contains(rule, "backendRefs") {
			rule += ", backendRefs: [{name: a, port: 80}]"
		}
		rules[i] = "{" + strings.TrimPrefix(rule, ", ") + "}"
	}
	return fmt.Sprintf("HTTPRoute %s: {parentRefs: [{name: edge, namespace: app}], rules: [%s]}", name, strings.Join(rules, ", "))
}

// The order is that of HTTPRouteRule.Matches in the specification.
func TestMatchesHaveThePrecedenceOfTheSpecification(t *testing.T) {
	c := newCluster(t, httpRoute("app/old",
		"name: any",
		"name: prefix, matches: [{path: {type: PathPrefix, value: /v1/}}]",
		"name: query, matches: [{path: {value: /v1}, queryParams: [{name: q, value: a b}]}]",
		"name: header, matches: [{path: {value: /v1}, headers: [{name: x-one, value: '*'}, {name: X-ONE, value: ignored}]}]",
		"name: method, matches: [{path: {value: /v1}, method: GET}]",
		"name: exact, matches: [{path: {type: Exact, value: /v1/me}}]",
		"name: regexp, matches: [{path: {type: RegularExpression, value: '^/v1/items/[0-9]+'}}]",
		"name: either, matches: [{path: {type: RegularExpression, value: '/x/a|/y/b'}}]",
		"name: star, matches: [{path: {type: Exact, value: /*}}]",
	), httpRoute("app/a-younger", "name: prefix, matches: [{path: {value: /v1}}]"))
	c.wantRoute("old/any", "PUT h/v1x")
	c.wantRoute("old/prefix", "PUT h/v1")
	c.wantRoute("old/prefix", "HEAD h/v1/x")
	c.wantRoute("old/query", "PUT h/v1?z=1&q=a+b&q=c")
	c.wantRoute("old/prefix", "PUT h/v1?q=c&q=a+b")
	c.wantRoute("old/header", "PUT h/v1?q=a+b", "X-One", "*")
	c.wantRoute("old/prefix", "PUT h/v1", "X-One", "other")
	c.wantRoute("old/method", "GET h/v1?q=a+b", "X-One", "*")
	c.wantRoute("old/exact", "GET h/v1/me")
	c.wantRoute("old/method", "GET h/v1/me/")
	c.wantRoute("old/regexp", "GET h/v1/items/7")
	c.wantRoute("old/method", "GET h/v1/items/7/parts")
	c.wantRoute("old/either", "GET h/y/b")
	c.wantRoute("old/star", "GET h/*")
	c.wantStatus("HTTPRoute app/a-younger", "")
}

func TestAnotherMethodIsNotFound(t *testing.T) {
	newCluster(t, httpRoute("app/r", "matches: [{method: POST}]")).wantRoute("", "GET h/")
}

func TestCallsOfGRPCMatchByServiceAndMethod(t *testing.T) {
	c := newCluster(t, `GRPCRoute app/g: {parentRefs: [{name: edge}], rules: [
		{name: method, matches: [{method: {method: Get}}], backendRefs: [{name: a, port: 80}]},
		{name: service, matches: [{method: {service: pkg.Shop}}]},
		{name: both, matches: [{method: {service: pkg.Shop, method: Buy}}]},
		{name: regexp, matches: [{method: {type: RegularExpression, service: '^pkg\.v[0-9]$'}}]}]}`)
	for path, want := range map[string]string{
		"/pkg.Shop/Buy": "g/both", "/pkg.Shop/Get": "g/service", "/pkg.Bank/Get": "g/method", "/pkg.v2/Put": "g/regexp", "/pkg.Bank/Put": "",
	} {
		c.wantRoute(want, "POST h"+path)
	}
	if s := c.Objects.Services[c.route("POST h/x/Get").Service]; s.Protocol != "h2c" {
		t.Errorf("the backend has the protocol %q, want h2c", s.Protocol)
	}
}

func TestAFaultStaysWithItsRule(t *testing.T) {
	const partly = "PartiallyInvalid=True/UnsupportedValue"
	for rule, want := range map[string]string{
		"backendRefs: [{name: missing, port: 80}]":                                        "ResolvedRefs=False/BackendNotFound",
		"backendRefs: [{name: a, port: 99}]":                                              "ResolvedRefs=False/BackendNotFound",
		"backendRefs: [{name: a, kind: Bucket}]":                                          "ResolvedRefs=False/InvalidKind",
		"backendRefs: [{name: outside, port: 80}]":                                        "ResolvedRefs=False/InvalidKind",
		"backendRefs: [{name: a, namespace: other, port: 80}]":                            "ResolvedRefs=False/RefNotPermitted",
		"backendRefs: [{name: a, port: 80, weight: 0}]":                                   "",
		"filters: [{type: ExternalAuth}]":                                                 partly,
		"filters: [{type: ExtensionRef}]":                                                 "ResolvedRefs=False/InvalidKind " + partly,
		"filters: [{requestHeaderModifier: {set: [{name: content-length, value: '1'}]}}]": partly,
		`filters: [{responseHeaderModifier: {add: [{name: a, value: "b\r\nc: d"}]}}]`:     partly,
		"filters: [{urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: /%zz}}}]": partly,
	} {
		c := newCluster(t, "Service app/outside: {type: ExternalName, ports: [{port: 80}]}\nService other/a: {ports: [{port: 80}]}",
			httpRoute("app/r", "", "matches: [{path: {value: /bad}}], "+rule))
		c.wantStatus("HTTPRoute app/r", want)
		if bad, good := c.route("GET h/bad"), c.route("GET h/"); bad.GatewayRule.Unusable == "" || bad.Service != "" || good.Service != "a.app.svc:80" {
			t.Errorf("with %s: the rule is %+v, and the other one has the service %q", rule, bad.GatewayRule, good.Service)
		}
	}
}

func TestARouteWithoutAValidMatchIsNotAccepted(t *testing.T) {
	for _, match := range []string{
		"path: {type: RegularExpression, value: 'a)|(b'}", "path: {value: /" + strings.Repeat("x", 300) + "}",
	} {
		c := newCluster(t, httpRoute("app/bad", "matches: [{"+match+"}]"), httpRoute("app/good", ""))
		c.wantStatus("HTTPRoute app/bad", "Accepted=False/UnsupportedValue")
		c.wantRoute("good/0", "GET h/a")
	}
}

func TestAGrantOpensOnlyWhatItNames(t *testing.T) {
	for grant, want := range map[string]string{
		"kind: HTTPRoute, namespace: team}], to: [{kind: Service":          "",
		"kind: HTTPRoute, namespace: team}], to: [{kind: Service, name: a": "",
		"kind: HTTPRoute, namespace: team}], to: [{kind: Service, name: b": "ResolvedRefs=False/RefNotPermitted",
		"kind: HTTPRoute, namespace: team}], to: [{kind: Secret":           "ResolvedRefs=False/RefNotPermitted",
		"kind: GRPCRoute, namespace: team}], to: [{kind: Service":          "ResolvedRefs=False/RefNotPermitted",
		"kind: HTTPRoute, namespace: else}], to: [{kind: Service":          "ResolvedRefs=False/RefNotPermitted",
	} {
		newCluster(t, "ReferenceGrant app/g: {from: [{group: gateway.networking.k8s.io, "+grant+"}]}",
			httpRoute("team/r", "backendRefs: [{name: a, namespace: app, port: 80}]")).wantStatus("HTTPRoute team/r", want)
	}
}

func TestFiltersOfABackendFollowThoseOfItsRule(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", `filters: [{requestHeaderModifier: {set: [{name: a, value: "{x}"}, {name: b, value: rule}]}}],
		backendRefs: [{name: a, port: 80, weight: 3, filters: [{requestHeaderModifier: {remove: [B]}}]}, {name: b, port: 80}, {name: gone, port: 80}]`))
	var got []string
	for _, b := range c.route("GET h/").GatewayRule.Backends {
		got = append(got, fmt.Sprint(b.Weight, " ", b.Route.Service, " ", b.Route.Request.Headers.Set, b.Route.GatewayRule.Unusable != ""))
	}
	want := []string{"3 a.app.svc:80 map[A:{{x}] false", "1 b.app.svc:80 map[A:{{x} B:rule] false", "1  map[A:{{x} B:rule] true"}
	if !slices.Equal(got, want) {
		t.Errorf("backends: %q, want %q", got, want)
	}
}

func TestUpstreamsAreThePodsThatAreReady(t *testing.T) {
	slice := func(name, family, endpoints string) string {
		return fmt.Sprintf(`EndpointSlice app/%s: {metadata: {labels: {kubernetes.io/service-name: a}}, addressType: %s,
			ports: [{name: other, port: 1}, {name: web, port: 8000}], endpoints: [%s]}`, name, family, endpoints)
	}
	const stopping = "{addresses: [10.0.0.3], conditions: {ready: false, serving: true, terminating: true}}"
	c := newCluster(t, httpRoute("app/r", ""))
	before := c.Result
	for _, step := range []struct{ change, want string }{
		{slice("six", "IPv6", "{addresses: ['fd00::1']}"), "[fd00::1]"},
		{slice("one", "IPv4", "{addresses: [10.0.0.1]}, {addresses: [10.0.0.2], conditions: {ready: false}}, "+stopping), "10.0.0.1"},
		{slice("two", "IPv4", "{addresses: [10.0.0.4]}, {addresses: [10.0.0.1]}"), "10.0.0.1 10.0.0.4"},
		{"EndpointSlice app/six:\nEndpointSlice app/two:\n" + slice("one", "IPv4", stopping), "10.0.0.3"},
		{"EndpointSlice app/one:", ""},
	} {
		c.apply(step.change)
		var want []conf.Upstream
		for host := range strings.FieldsSeq(step.want) {
			want = append(want, conf.Upstream{URL: "http://" + host + ":8000", Weight: 1})
		}
		if got := before.Upstreams(keyOf("Service app/a"))["a.app.svc:80"]; !slices.Equal(got, want) {
			t.Errorf("after %s: %v, want %v", step.change, got, want)
		}
	}
}

func TestStatusLeavesOtherControllersAlone(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", ""))
	route := func() *object.Route { return c.store.Get(keyOf("HTTPRoute app/r")).(*object.Route) }
	since := route().Status.Parents[0].Conditions[0].LastTransitionTime
	route().Status.Parents = append(route().Status.Parents, object.ParentStatus{ParentRef: &object.Ref{Group: new(""), Name: "mesh"}, ControllerName: "other"})
	route().Generation = 2
	c.apply("Service app/a:")
	if own := route().Status.Parents[0].Conditions; own[0].LastTransitionTime != since || own[1].LastTransitionTime == since || own[0].ObservedGeneration != 2 {
		t.Errorf("conditions %+v: want generation 2, and a new time only for ResolvedRefs", own)
	}
	c.apply("Gateway app/edge:")
	if left := route().Status.Parents; len(left) != 1 || left[0].ControllerName != "other" || left[0].ParentRef.Group == nil {
		t.Errorf("without its Gateway, the route has %+v; want the other controller's entry as it was", left)
	}
}

func TestTriesFitIntoTheTimeOfARule(t *testing.T) {
	r := newCluster(t, httpRoute("app/r", "timeouts: {backendRequest: 2m}, retry: {attempts: 2, codes: [429]}")).route("GET h/")
	if r.Retry.Attempts != 3 || !slices.Contains(r.Retry.On, "429") || r.GatewayRule.TryTimeout.Std() != 2*time.Minute || r.Timeout.Std() < 6*time.Minute {
		t.Errorf("retry %+v, %v for each try and %v in all; want three tries of 2m", r.Retry, r.GatewayRule.TryTimeout, r.Timeout)
	}
}

// large returns a cluster with routes that each have a Service with one pod.
func large(b *testing.B, routes int) *cluster {
	var objects []string
	for i := range routes {
		objects = append(objects, fmt.Sprintf(`Service app/s%d: {ports: [{port: 80}]}
EndpointSlice app/s%[1]d: {metadata: {labels: {kubernetes.io/service-name: s%[1]d}}, ports: [{port: 80}], endpoints: [{addresses: [10.0.0.1]}]}`, i),
			httpRoute(fmt.Sprint("app/r", i), fmt.Sprintf("matches: [{path: {value: /r%d}}], backendRefs: [{name: s%[1]d, port: 80}]", i)))
	}
	return newCluster(b, objects...)
}

func BenchmarkChange(b *testing.B) {
	for _, routes := range []int{50, 5000} {
		c := large(b, routes)
		b.Run(fmt.Sprint("route/", routes), func(b *testing.B) {
			for b.Loop() {
				c.tr.Translate(c.store, nil, c.file, nil)
			}
		})
		b.Run(fmt.Sprint("endpoint/", routes), func(b *testing.B) {
			key := keyOf("Service app/s7")
			for b.Loop() {
				c.Upstreams(key)
			}
		})
	}
}
