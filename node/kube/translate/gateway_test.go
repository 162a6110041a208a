package translate

import (
	"crypto/tls"
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/conf"
	"sluice/node/kube/object"
)

func (c *cluster) ownServices() []*object.Service {
	return slices.DeleteFunc(object.Sorted[*object.Service](c.store, object.Services), func(s *object.Service) bool { return !c.tr.Owns(s) })
}

func TestEachGatewayHasAServiceAndPortsOfItsOwn(t *testing.T) {
	c := newCluster(t, "Gateway team/edge: {gatewayClassName: sluice, listeners: [{name: http, port: 80, protocol: HTTP}]}",
		"Gateway team/foreign: {gatewayClassName: other, listeners: [{name: http, port: 80, protocol: HTTP}]}")
	c.wantStatus("Gateway team/edge", "")
	c.wantStatus("Gateway team/foreign", "none")
	services := c.ownServices()
	if len(services) != 2 || len(c.Objects.Listeners) != 2 || c.Objects.Listeners[0].Address == c.Objects.Listeners[1].Address {
		t.Fatalf("%d Services and the listeners %+v, want two of each", len(services), c.Objects.Listeners)
	}
	services[1].Spec.Ports[0].TargetPort = services[0].Spec.Ports[0].TargetPort
	if open := c.tr.Translate(c.store, nil, c.file, nil).Objects.Listeners; len(open) != 1 {
		t.Errorf("two Services lead to one port, and there are %d listeners", len(open))
	}
	if c.settle(); len(c.Objects.Listeners) != 2 {
		t.Errorf("the Service was not repaired: %+v", c.Objects.Listeners)
	}
}

func TestAServiceStaysUntilItsGatewayIsGone(t *testing.T) {
	c := newCluster(t)
	for _, step := range []struct {
		change string
		want   int
	}{
		{"Gateway app/edge: {gatewayClassName: sluice, listeners: [{name: l, port: 80, protocol: TCP}]}", 1},
		{"GatewayClass sluice:", 1},
		{"Gateway app/edge:", 0},
	} {
		if c.apply(step.change); len(c.ownServices()) != step.want {
			t.Errorf("after %s there are %d Services, want %d", step.change, len(c.ownServices()), step.want)
		}
	}
}

func TestAPortThatCannotBeOpenedShowsInTheStatus(t *testing.T) {
	c := newCluster(t)
	for w := range c.tr.Translate(c.store, nil, c.file, map[string]string{c.Objects.Listeners[0].Address: "in use"}).Writes(time.Now()) {
		c.decode(w.Key, c.store.Get(w.Key), w.Request.Body)
	}
	c.wantStatus("Gateway app/edge", "Programmed=False/Pending http.Programmed=False/Pending")
}

func TestFaultsOfGateways(t *testing.T) {
	const good = "listeners: [{name: ok, port: 80, protocol: HTTP}"
	for spec, want := range map[string]string{
		good + "], addresses: [{type: IPAddress, value: 192.0.2.1}]":                                             "",
		good + "], addresses: [{type: IPAddress, value: 192.0.2.2}]":                                             "Programmed=False/AddressNotUsable",
		good + "], addresses: [{type: Hostname, value: h}]":                                                      "Accepted=False/UnsupportedAddress Programmed=False/Invalid ok.Programmed=False/Invalid",
		good + ", {name: l, port: 81, protocol: TCP}]":                                                           "Accepted=True/ListenersNotValid l.Accepted=False/UnsupportedProtocol l.Programmed=False/Invalid",
		good + ", {name: l, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: missing}]}}]":             "ResolvedRefs=False/ListenersNotResolved l.Programmed=False/Invalid l.ResolvedRefs=False/InvalidCertificateRef",
		good + ", {name: l, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: s, namespace: other}]}}]": "ResolvedRefs=False/ListenersNotResolved l.Programmed=False/Invalid l.ResolvedRefs=False/RefNotPermitted",
	} {
		newCluster(t, secret("other/s", "h"), "Gateway app/g: {gatewayClassName: sluice, "+spec+"}").wantStatus("Gateway app/g", want)
	}
}

func TestARequestSeesOnlyTheRoutesOfItsListener(t *testing.T) {
	c := newCluster(t, `
Namespace team: {metadata: {labels: {tier: gold}}}
Gateway app/edge: {gatewayClassName: sluice, listeners: [{name: any, port: 80, protocol: HTTP}, {name: below, port: 80, protocol: HTTP, hostname: "*.example.com",
  allowedRoutes: {namespaces: {from: Selector, selector: {matchExpressions: [{key: tier, operator: In, values: [gold]}]}}}}]}
HTTPRoute app/any: {parentRefs: [{name: edge}], rules: [{}]}
HTTPRoute team/shop: {parentRefs: [{name: edge, namespace: app}], hostnames: [shop.example.com, example.org], rules: [{}]}
HTTPRoute team/host: {parentRefs: [{name: edge, namespace: app}], hostnames: [example.com], rules: [{}]}
HTTPRoute team/section: {parentRefs: [{name: edge, namespace: app, sectionName: below, port: 81}], rules: [{}]}
HTTPRoute else/r: {parentRefs: [{name: edge, namespace: app}], rules: [{}]}`)
	c.wantRoute("shop/0", "GET Shop.example.com:80/")
	c.wantRoute("any/0", "GET example.org/")
	c.wantRoute("", "GET a.b.example.com/")
	c.wantStatus("HTTPRoute team/host", "Accepted=False/NoMatchingListenerHostname")
	c.wantStatus("HTTPRoute team/section", "Accepted=False/NoMatchingParent")
	c.wantStatus("HTTPRoute else/r", "Accepted=False/NotAllowedByListeners")
}

func TestAListenerSetCannotTakeTheHostOfAnOlderOne(t *testing.T) {
	set := func(name, host string) string {
		return fmt.Sprintf(`ListenerSet %s: {parentRef: {name: edge, namespace: app},
			listeners: [{name: l, port: 443, protocol: HTTPS, hostname: %s, tls: {certificateRefs: [{name: %[2]s}]}}]}`, name, host)
	}
	c := newCluster(t, "Gateway app/edge: {gatewayClassName: sluice, allowedListeners: {namespaces: {from: Same}}, listeners: [{name: l, port: 80, protocol: HTTP}]}",
		secret("app/a.test", "a.test"), secret("app/b.test", "b.test"),
		set("app/old", "a.test"), set("app/b", "b.test"), set("app/late", "a.test"), set("else/s", "c.test"))
	c.wantStatus("ListenerSet app/old", "")
	c.wantStatus("ListenerSet else/s", "Accepted=False/NotAllowed Programmed=False/NotAllowed")
	c.wantStatus("ListenerSet app/late", "Accepted=False/ListenersNotValid Programmed=False/ListenersNotValid "+
		"l.Accepted=False/HostnameConflict l.Programmed=False/HostnameConflict l.Conflicted=True/HostnameConflict")
	config := c.Objects.Listeners[1].Gateway.TLS
	for name, known := range map[string]bool{"a.test": true, "b.test": true, "c.test": false} {
		if cert, err := config.GetCertificate(&tls.ClientHelloInfo{ServerName: name}); known != (err == nil && cert.Leaf.DNSNames[0] == name) {
			t.Errorf("the certificate for %s: %v; want one: %t", name, err, known)
		}
	}
}

func TestABackendIsNeverReachedWithoutItsTLS(t *testing.T) {
	policy := func(name, target, ca string) string {
		return fmt.Sprintf(`BackendTLSPolicy app/%s: {targetRefs: [{kind: Service, %s}],
			validation: {hostname: %[1]s.test, caCertificateRefs: [{kind: Secret, name: %[3]s}]}}`, name, target, ca)
	}
	c := newCluster(t, secret("app/ca", "ca"),
		policy("whole", "name: a", "ca"), policy("late", "name: a", "ca"), policy("port", "name: a, sectionName: other", "ca"), policy("bad", "name: b", "missing"),
		httpRoute("app/r", "backendRefs: [{name: a, port: 80}, {name: a, port: 81}, {name: b, port: 80}]"))
	for name, want := range map[string]string{"a.app.svc:80": "whole.test", "a.app.svc:81": "port.test"} {
		if got := c.Objects.Services[name].TLS; got == nil || got.ServerName != want || got.Backend == (conf.BackendTLS{}) {
			t.Errorf("%s has %+v, want the CA and the name %s", name, got, want)
		}
	}
	if b := c.route("GET h/").GatewayRule.Backends[2].Route; b.Service != "" || b.GatewayRule.Unusable == "" {
		t.Errorf("with an invalid policy, the backend is %q", b.Service)
	}
	c.wantStatus("BackendTLSPolicy app/port", "")
	c.wantStatus("BackendTLSPolicy app/late", "Accepted=False/Conflicted")
	c.wantStatus("BackendTLSPolicy app/bad", "Accepted=False/NoValidCACertificate ResolvedRefs=False/InvalidCACertificateRef")
}

func TestFeaturesAreSorted(t *testing.T) {
	if !slices.IsSorted(features) {
		t.Error("the specification requires the features to be sorted by name")
	}
}
