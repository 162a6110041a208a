package translate

import "testing"

const serviceA, serviceB = "a.app.svc:80", "b.app.svc:80"

func TestAPolicyConfiguresTheServicesOfItsTarget(t *testing.T) {
	c := newCluster(t, httpRoute("app/r", "name: api", "matches: [{path: {value: /b}}], backendRefs: [{name: b, port: 80}]"),
		httpRoute("app/second", ""),
		policy("app/p", onRoute+", sectionName: api", "capacity: {per_replica: 40}, openapi: {validate: false}"),
		policy("app/late", "kind: HTTPRoute, name: second", "capacity: 5"))
	c.wantStatus("RoutePolicy app/p", "")
	c.wantStatus("RoutePolicy app/late", "Accepted=False/Conflicted")
	a, b := c.Objects.Services[serviceA], c.Objects.Services[serviceB]
	if a.Capacity == nil || a.Capacity.PerReplica != 40 || a.OpenAPI.URL != "/openapi.json" || a.OpenAPI.Validate != "off" {
		t.Errorf("the Service of the rule has %+v and %+v", a.Capacity, a.OpenAPI)
	}
	if b.Capacity != nil || b.OpenAPI != nil {
		t.Errorf("the Service of another rule has %+v and %+v", b.Capacity, b.OpenAPI)
	}
}

func TestAPolicyDoesNotConfigureAServiceOfAnotherNamespace(t *testing.T) {
	const settings = "capacity: 1, openapi: auto"
	c := newCluster(t, "Service else/own: {ports: [{port: 80}]}",
		"ReferenceGrant app/g: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: else}], to: [{group: '', kind: Service}]}",
		httpRoute("else/r", "backendRefs: [{name: a, namespace: app, port: 80}]"),
		httpRoute("else/own", "backendRefs: [{name: own, port: 80}]"),
		policy("else/p", onRoute, settings), policy("app/gateway", onGateway, settings))
	c.wantStatus("RoutePolicy else/p", "Accepted=False/Invalid")
	c.wantStatus("RoutePolicy app/gateway", "Accepted=False/Invalid")
	for _, name := range []string{serviceA, "own.else.svc:80"} {
		if s, ok := c.Objects.Services[name]; !ok || s.Capacity != nil || s.OpenAPI != nil {
			t.Errorf("%s (found: %t) has %+v and %+v", name, ok, s.Capacity, s.OpenAPI)
		}
	}
}

func TestAPolicyNamesNoFileAndNoAddressForItsDocument(t *testing.T) {
	for _, openapi := range []string{
		"{file: /etc/sluice/a.json}", "'http://a.example/a.json'", "'//a.example/a'", "'@a.example/a'", "'.example/a'", "/a/../b",
	} {
		c := newCluster(t, httpRoute("app/r", ""), policy("app/p", onRoute, "openapi: "+openapi))
		c.wantStatus("RoutePolicy app/p", "Accepted=False/Invalid")
		if o := c.Objects.Services[serviceA].OpenAPI; o != nil {
			t.Errorf("openapi: %s gives the Service %+v", openapi, o)
		}
	}
}
