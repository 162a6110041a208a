package translate

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
)

func TestAYoungerGRPCRouteGetsOnlyCalls(t *testing.T) {
	const parent = "parentRefs: [{name: edge, namespace: app}]"
	for _, c := range []struct{ site, calls, matches, want string }{
		{"app/site: {hostnames: [h.test]", "app", "", "calls/0"},
		{"app/site: {hostnames: [h.test]", "lab", "", "site/0"},
		{"app/site: {hostnames: ['*.test']", "lab", "", "calls/0"},
		{"app/site: {hostnames: []", "lab", "", "calls/0"},
		{"app/site: {hostnames: [h.test]", "lab", "{method: {service: cart}}", "calls/0"},
		{"app/site: {hostnames: [h.test]", "app", "{method: {type: RegularExpression, service: '.*'}}", "calls/0"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			cl := newCluster(t, "HTTPRoute "+c.site+", "+parent+", rules: [{}]}",
				fmt.Sprintf("GRPCRoute %s/calls: {hostnames: [h.test], %s, rules: [{matches: [%s]}]}", c.calls, parent, c.matches))
			cl.wantRoute("site/0", "GET h.test/cart/Get")
			cl.wantRoute(c.want, "POST h.test/cart/Get", "Content-Type", "application/grpc+proto")
			cl.wantRoute(c.want, "POST h.test/cart/Get", "Connect-Protocol-Version", "1")
		})
	}
}

func TestABrokenListenerKeepsItsHost(t *testing.T) {
	for _, broken := range []string{"protocol: HTTPS, tls: {certificateRefs: [{name: missing}]}", "protocol: TLS", "protocol: HTTP"} {
		c := newCluster(t, secret("app/wide", "*.test"), `
Gateway app/edge: {gatewayClassName: sluice, allowedListeners: {namespaces: {from: All}},
  listeners: [{name: wide, port: 443, protocol: HTTPS, hostname: "*.test", tls: {certificateRefs: [{name: wide}]}}]}
ListenerSet pay/own: {parentRef: {name: edge, namespace: app}, listeners: [{name: l, port: 443, hostname: pay.test, `+broken+`}]}`,
			httpRoute("app/r", ""))
		c.wantRoute("r/0", "GET shop.test/")
		c.wantRoute("", "GET pay.test/")
		config := c.Objects.Listeners[0].Gateway.TLS
		if _, err := config.GetCertificate(&tls.ClientHelloInfo{ServerName: "pay.test"}); err == nil {
			t.Errorf("with %s, the host gets the certificate of the wider listener", broken)
		}
	}
}

func TestABackendThatAsksForTLSGetsNoClearText(t *testing.T) {
	const misnamed = `BackendTLSPolicy app/p: {targetRefs: [{kind: Service, name: a, sectionName: wbe}],
		validation: {hostname: a.test, wellKnownCACertificates: System}}`
	for _, change := range []string{
		"Service app/a: {ports: [{port: 80, appProtocol: HTTPS}]}",
		"Service app/a: {ports: [{port: 80, appProtocol: kubernetes.io/wss}]}",
		misnamed,
	} {
		c := newCluster(t, httpRoute("app/r", ""), change)
		if r := c.route("GET h/"); r.Service != "" || r.GatewayRule.Unusable == "" {
			t.Errorf("with %s, the route has the service %q", change, r.Service)
		}
		if change == misnamed {
			c.wantStatus("BackendTLSPolicy app/p", "Accepted=False/TargetNotFound")
		} else {
			c.wantStatus("HTTPRoute app/r", "ResolvedRefs=False/UnsupportedProtocol")
		}
	}
}

func TestEndpointsDoNotLeadIntoTheGatewaysOwnPod(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", ""))
	for endpoint, want := range map[string]int{
		"IPv4 10.0.0.1": 1, "IPv6 fd00::1": 1, "FQDN 10.0.0.1": 0, "FQDN 127.0.0.1": 0, "IPv4 127.0.0.2": 0,
		"IPv4 0.0.0.0": 0, "IPv4 169.254.0.1": 0, "IPv6 ::1": 0, "IPv6 ::ffff:127.0.0.1": 0, "IPv6 fe80::1": 0,
	} {
		family, address, _ := strings.Cut(endpoint, " ")
		c.apply(fmt.Sprintf(`EndpointSlice app/a: {metadata: {labels: {kubernetes.io/service-name: a}}, addressType: %s,
			ports: [{name: web, port: 8000}], endpoints: [{addresses: [%q]}]}`, family, address))
		if got := c.Objects.Services["a.app.svc:80"].Upstreams; len(got) != want {
			t.Errorf("%s gives the upstreams %v, want %d", endpoint, got, want)
		}
	}
}

func TestAProtectedRuleWithAnInvalidMatchStaysClosed(t *testing.T) {
	for _, match := range []string{
		"path: {type: RegularExpression, value: '/admin/(?!public).*'}",
		"path: {value: /admin}, headers: [{name: a, type: RegularExpression, value: '('}]",
		"path: {value: /admin}, headers: [{name: host, type: RegularExpression, value: '('}]",
	} {
		c := newCluster(t, httpRoute("app/r", "", "name: admin, matches: [{"+match+"}]"),
			policy("app/p", onRoute+", sectionName: admin", "auth: required"))
		c.wantRoute("r/0", "GET h/shop")
		if r := c.route("GET h/admin/users", "A", "b"); r.GatewayRule.Unusable == "" {
			t.Errorf("with %s, the request goes to %s", match, r.Name)
		}
	}
}
