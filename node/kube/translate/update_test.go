package translate

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/testkit/long"
	"sluice/node/kube/object"
)

// surroundings are the objects that stay while routes and Services change.
const surroundings = `
Gateway app/second: {gatewayClassName: sluice, allowedListeners: {namespaces: {from: All}}, listeners: [
  {name: wide, port: 80, protocol: HTTP, hostname: "*.test", allowedRoutes: {namespaces: {from: All}}},
  {name: chosen, port: 81, protocol: HTTP, allowedRoutes: {namespaces: {from: Selector, selector: {matchLabels: {a: b}}}}}]}
ListenerSet lab/own: {parentRef: {name: second, namespace: app}, listeners: [{name: l, port: 80, protocol: HTTP, hostname: a.test}]}
Namespace lab: {metadata: {labels: {a: b}}}
ReferenceGrant app/lab: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: lab}], to: [{group: "", kind: Service}]}
BackendTLSPolicy app/tls: {targetRefs: [{kind: Service, name: b, sectionName: web}, {kind: Service, name: c}],
  validation: {hostname: b.test, wellKnownCACertificates: System}}
EndpointSlice app/a: {metadata: {labels: {kubernetes.io/service-name: a}}, ports: [{name: web, port: 8000}], endpoints: [{addresses: [10.0.0.1]}]}
RoutePolicy app/wide: {targetRefs: [{kind: Gateway, name: second}], timeout: 3s, overrides: {max_body: 1MiB}}
RoutePolicy app/r0: {targetRefs: [{kind: HTTPRoute, name: r0}, {kind: GRPCRoute, name: r0}], timeout: 5s, max_body: 2MiB}
RoutePolicy lab/r1: {targetRefs: [{kind: HTTPRoute, name: r1, sectionName: first}], auth: required}
RoutePolicy shop/r2: {targetRefs: [{kind: HTTPRoute, name: r2}], capacity: {requests: 5}}
`

type dice struct{ *rand.Rand }

func (d dice) oneOf(texts ...string) string { return texts[d.IntN(len(texts))] }

// change returns the name of a route or a Service, and its new spec in YAML.
func (d dice) change() (name, spec string) {
	namespace := d.oneOf("app", "app", "lab", "shop")
	if d.IntN(4) == 0 {
		return "Service " + namespace + "/" + d.oneOf("a", "b", "c"), d.oneOf("null", "{ports: [{name: web, port: 80}]}",
			"{ports: [{name: other, port: 80, appProtocol: kubernetes.io/h2c}, {name: web, port: 81}]}")
	}
	name = d.oneOf("HTTPRoute ", "HTTPRoute ", "GRPCRoute ") + namespace + "/" + d.oneOf("r0", "r1", "r2")
	if d.IntN(5) == 0 {
		return name, "null"
	}
	const edge, second = "{name: edge, namespace: app}", "{name: second, namespace: app}"
	backend := func() string {
		return fmt.Sprintf("{name: %s, port: %s%s}", d.oneOf("a", "b", "c"), d.oneOf("80", "80", "81"),
			d.oneOf("", "", ", namespace: app"))
	}
	return name, fmt.Sprintf("{parentRefs: [%s], hostnames: %s, rules: [{%sbackendRefs: [%s]}, {%sbackendRefs: [%s, %s]}]}",
		d.oneOf(edge, second, edge+", "+second, "{kind: ListenerSet, name: own, namespace: lab}", "{name: missing}"),
		d.oneOf("null", "[a.test]", "['*.test']", "[a.test, b.test]"),
		d.oneOf("", "name: first, "), backend(),
		d.oneOf("", "timeouts: {request: 1s}, ", "filters: [{type: ExtensionRef}], "), backend(), backend())
}

// follow applies changes to objects as a node does.
func follow(t *testing.T, o *conf.Objects, changes *conf.ObjectChanges) {
	o.Routes = slices.DeleteFunc(o.Routes, func(r conf.Route) bool { return slices.Contains(changes.Sources, r.GatewayRule.Source) })
	for _, r := range o.Routes {
		for _, name := range r.Services() {
			if _, changed := changes.Services[name]; changed {
				t.Errorf("the service %s has changed without its route %s", name, r.Name)
			}
		}
	}
	o.Routes = append(o.Routes, changes.Routes...)
	slices.SortStableFunc(o.Routes, func(a, b conf.Route) int { return a.GatewayRule.CompareAge(b.GatewayRule) })
	maps.Copy(o.Services, changes.Services)
	for _, name := range changes.RemovedServices {
		delete(o.Services, name)
	}
}

// observed returns all that a result shows to its user, besides its objects.
func observed(r *Result) string {
	var lines []string
	for w := range r.Writes(time.Unix(0, 0)) {
		body, _ := json.Marshal(w.Request.Body)
		lines = append(lines, w.Key.String()+" "+string(body))
	}
	for key := range r.backendServices {
		lines = append(lines, fmt.Sprint("uses ", key, r.Upstreams(key)))
	}
	for _, namespace := range []string{"app", "lab", "shop"} {
		lines = append(lines, fmt.Sprint(namespace, " has ", r.budget.used[namespace], r.endpoints[namespace]))
	}
	slices.Sort(lines)
	return fmt.Sprintln(strings.Join(lines, "\n"), r.RouteCount(), r.Trouble())
}

func TestInvariant6_AnUpdateEqualsANewTranslation(t *testing.T) {
	long.Test(t)
	var updates, refusals int
	for seed := range long.Seeds(t, long.Plan{Count: 8, Share: 0.2}) {
		d := dice{rand.New(rand.NewPCG(seed, 0))}
		c := newCluster(t, surroundings)
		if seed%4 == 3 {
			c.file.Kubernetes.NamespaceMemory = 128 << 10 // which some routes exceed
			c.settle()
		}
		other := New(c.file.Kubernetes, "system", c.tr.totalBytes)
		for step := range 50 {
			var keys []object.Key
			for range 1 + d.IntN(3) {
				name, spec := d.change()
				c.put(name + ": " + spec)
				key := keyOf(name)
				if o := c.store.Get(key); o != nil {
					o.Metadata().Created = d.oneOf("1", "2", "3")
				}
				if c.Uses(key) && !slices.Contains(keys, key) {
					keys = append(keys, key)
				}
			}
			update := c.Update(keys)
			if update == nil {
				refusals++
				c.settle()
				continue
			}
			updates++
			follow(t, c.Objects, &update.ObjectChanges)
			want := other.Translate(c.store, nil, c.file, nil)
			if !reflect.DeepEqual(c.Objects.Routes, want.Objects.Routes) || !reflect.DeepEqual(c.Objects.Services, want.Objects.Services) {
				t.Fatalf("seed %d, step %d: after changes of %v, the routes or services differ", seed, step, keys)
			}
			if got, want := observed(c.Result), observed(want); got != want {
				t.Fatalf("seed %d, step %d: after changes of %v:\n%s\nwant\n%s", seed, step, keys, got, want)
			}
			for _, w := range slices.Collect(c.Writes(time.Unix(0, 0))) {
				c.write(w)
			}
		}
	}
	if !long.On() && (updates < refusals || refusals == 0) {
		t.Errorf("%d updates and %d new translations; want some of both, and more updates", updates, refusals)
	}
}

func TestTheStatusOfAGatewayIsWrittenBeforeThatOfRoutes(t *testing.T) {
	c := newCluster(t)
	for i := range 20 {
		c.put(httpRoute(fmt.Sprint("app/r", i), ""))
	}
	writes := slices.Collect(c.tr.Translate(c.store, nil, c.file, nil).Writes(time.Now()))
	if len(writes) != 21 || writes[0].Key.Kind != object.Gateways {
		t.Errorf("%d writes, the first for %s; want 21, the first for the Gateway", len(writes), writes[0].Key)
	}
}
