package translate

import (
	"fmt"
	"strings"
	"testing"

	"sluice/conf/conftest"
	"sluice/node/kube/object"
)

// repeated joins n texts in which %d is their number.
func repeated(n int, format string) string {
	var list []string
	for i := range n {
		list = append(list, strings.ReplaceAll(format, "%d", fmt.Sprint(i)))
	}
	return strings.Join(list, ", ")
}

// limit gives each namespace a size, and all of them totalBytes.
func (c *cluster) limit(size string, totalBytes int64) {
	c.file = conftest.Document(c.t, "kubernetes: {pods: {app: sluice}, namespace_memory: "+size+"}")
	c.tr = New(c.file.Kubernetes, "system", totalBytes)
	c.settle()
}

func TestWhatMultipliesIsRefusedBeforeItIsBuilt(t *testing.T) {
	for name, rule := range map[string]string{
		"one expression": "matches: [{path: {type: RegularExpression, value: '" + strings.Repeat(".{1,999}", 500) + "'}}]",
		"classes":        `matches: [{path: {type: RegularExpression, value: '/\pL{900}'}}]`,
		"expressions":    "matches: [" + repeated(8, "{path: {type: RegularExpression, value: '/%d.{1,999}'}}") + "]",
		"backends": "matches: [" + repeated(64, "{path: {value: /%d}}") + "], " +
			"backendRefs: [" + repeated(16, "{name: a, port: 80}") + "]",
		"segments": "matches: [" + repeated(16, "{path: {value: /%d"+strings.Repeat("/a", 500)+"}}") + "]",
		"filters": "matches: [" + repeated(64, "{path: {value: /%d}}") + "], " +
			"filters: [{requestHeaderModifier: {set: [{name: a, value: " + strings.Repeat("a", 4000) + "}]}}]",
	} {
		c := newCluster(t)
		c.limit("1MiB", 1<<30)
		c.apply(httpRoute("lab/big", rule), httpRoute("app/r", ""))
		c.wantStatus("HTTPRoute lab/big", "Accepted=False/UnsupportedValue")
		c.wantStatus("HTTPRoute app/r", "")
		if n := len(c.Objects.Routes); n != 1 {
			t.Errorf("%s: %d routes were built, want only that of the other namespace", name, n)
		}
	}
}

func TestTheLargestNamespacesLoseRoutesFirst(t *testing.T) {
	c := newCluster(t)
	for i := range 4 {
		c.apply(httpRoute(fmt.Sprint("lab/r", i), "matches: ["+repeated(50, "{path: {value: /%d}}")+"], backendRefs: []"))
	}
	c.apply(httpRoute("app/r", "matches: ["+repeated(50, "{path: {value: /app%d}}")+"]"))
	c.limit("1MiB", 1<<20)
	c.wantStatus("HTTPRoute app/r", "")
	c.wantStatus("HTTPRoute lab/r0", "")
	c.wantStatus("HTTPRoute lab/r3", "Accepted=False/UnsupportedValue")
	if err := c.Trouble(); err == nil || !strings.Contains(err.Error(), "namespace lab") {
		t.Errorf("the trouble is %v, want the namespace lab", err)
	}
}

func TestAProtectedRouteBeyondTheLimitStaysClosed(t *testing.T) {
	big := "matches: [" + repeated(16, "{path: {value: /admin%d}}") + "], backendRefs: [" + repeated(16, "{name: a, port: 80}") + "]"
	c := newCluster(t, httpRoute("app/open", ""), httpRoute("app/r", big), policy("app/p", onRoute, "auth: required"))
	c.limit("1MiB", 1<<30)
	if closed, open := c.route("GET h/admin3"), c.route("GET h/"); closed.GatewayRule.Unusable == "" || open.Service == "" {
		t.Errorf("the routes are %s and %s; want the first closed and the second served", closed.Name, open.Name)
	}
}

func TestAnUnreadPolicyClosesItsNamespace(t *testing.T) {
	for _, name := range []string{"RoutePolicy app/p", "BackendTLSPolicy app/p", "HTTPRoute app/r"} {
		c := newCluster(t, httpRoute("app/open", ""), policy("app/staff", onRoute, "auth: required"))
		key := keyOf(name)
		c.decode(key, key.Kind.New()).Metadata().Unread = "too large"
		c.settle()
		if r := c.route("GET h/"); r.GatewayRule.Unusable == "" {
			t.Errorf("although %s is not read, the route is served", name)
		}
	}
}

func TestLimitsOfPolicies(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", ""), policy("app/p", onRoute, "require: ["+strings.Repeat("a", 256<<10)+"]"))
	c.wantStatus("RoutePolicy app/p", "Accepted=False/Invalid")
	c.apply("RoutePolicy app/p:")
	var policies []string
	for i := range maxPoliciesPerTarget {
		policies = append(policies, policy(fmt.Sprint("app/p", i), onRoute, "timeout: 1s"))
	}
	c.apply(append(policies, policy("app/last", onRoute, "auth: required"))...)
	c.wantStatus("RoutePolicy app/last", "Accepted=False/Invalid")
	if r := c.route("GET h/"); r.GatewayRule.Unusable == "" {
		t.Error("the route is served without its last policy")
	}
}

func TestANamespaceOpensALimitedNumberOfPorts(t *testing.T) {
	listeners := "{gatewayClassName: sluice, listeners: [" + repeated(64, "{name: l%d, port: 1%d, protocol: HTTP}") + "]}"
	var gateways []string
	for i := range 5 {
		gateways = append(gateways, fmt.Sprintf("Gateway lab/g%d: %s", i, listeners))
	}
	c := newCluster(t, append(gateways, "Gateway shop/g: "+listeners)...)
	ports := map[string]int{}
	for _, l := range c.Objects.Listeners {
		ports[l.Gateway.Namespace]++
	}
	if got := fmt.Sprint(ports); got != "map[app:1 lab:256 shop:64]" {
		t.Errorf("ports by namespace: %s", got)
	}
}

func TestANamespaceUsesALimitedNumberOfEndpoints(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", "backendRefs: [{name: a, port: 80}, {name: a, port: 81}]"))
	var endpoints []any
	for i := range maxNamespaceEndpoints - 10 {
		endpoints = append(endpoints, map[string]any{"addresses": []string{fmt.Sprintf("10.0.%d.%d", i/256, i%256)}})
	}
	slice := &object.EndpointSlice{
		Meta:  object.Meta{Labels: map[string]string{"kubernetes.io/service-name": "a"}},
		Ports: []object.ServicePort{{Name: "web", Port: 80}, {Name: "other", Port: 81}},
	}
	c.decode(keyOf("EndpointSlice app/a"), slice, map[string]any{"endpoints": endpoints})
	lists := c.Upstreams(keyOf("Service app/a"))
	if first, second := len(lists["a.app.svc:80"]), len(lists["a.app.svc:81"]); second != 10 || c.Trouble() == nil {
		t.Errorf("%d and %d endpoints, with the trouble %v; want 10 for the second port", first, second, c.Trouble())
	}
}
