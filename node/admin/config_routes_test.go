package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/node/admin/api"
	"sluice/node/admin/configapi"
	"sluice/tenant/store"
)

// oneRoute is a gateway with one route to a service with two endpoints.
type oneRoute struct {
	drains api.Temporary[configapi.Drain]
}

func (*oneRoute) Routes() []configapi.Route {
	return []configapi.Route{{
		Name: "/items/*", Location: "sluice.yaml:7", Path: "/items/*", Service: "items", Auth: "required",
		Cost: 1, TimeoutMS: 30_000, Firewall: "detect",
		Limit: &configapi.RouteLimit{Limit: store.Limit{Requests: 10}, By: "tenant"}, RequestChanges: []string{"path"}, ResponseChanges: []string{"body", "status"}, Compress: true,
	}, {
		Name: "/old", Location: "sluice.yaml:8", Path: "/old", Auth: "none", Firewall: "detect",
		Answer: &configapi.DirectResponse{Kind: "redirect", Status: 307, To: "/items"},
	}}
}

func (*oneRoute) Which(q *configapi.RouteQuery) configapi.RouteMatch {
	v := configapi.RouteVerdict{Route: "/items/*", Location: "sluice.yaml:7", Misses: []string{}}
	if q.Path == "/items/7" {
		return configapi.RouteMatch{Path: q.Path, Tier: q.Tier, Route: v.Route, Service: "items", Items: []configapi.RouteVerdict{v}}
	}
	if q.Path == "/old" {
		return configapi.RouteMatch{Path: q.Path, Route: "/old", Answer: &configapi.DirectResponse{Kind: "redirect", Status: 307, To: "/items"}, Items: []configapi.RouteVerdict{}}
	}
	v.Misses = []string{"path"}
	said := q.Host + " " + q.Method + " " + strings.Join(q.Header["X-A"], "|")
	return configapi.RouteMatch{Path: q.Path, Status: 404, Reason: said, Items: []configapi.RouteVerdict{v}}
}

func (o *oneRoute) Services(context.Context) (all []configapi.Service, nodes, missing []string) {
	s := configapi.Service{Name: "items", Location: "sluice.yaml:3", Balance: "least_request", Routes: []string{"/items/*"}}
	for _, url := range []string{"http://a", "http://b"} {
		e := configapi.Endpoint{URL: url, Weight: 1, Nodes: []configapi.EndpointSeen{{Node: "gw-1", State: "healthy"}}}
		for _, d := range o.drains.List() {
			if d.Endpoint == url {
				e.Drain = &d
			}
		}
		s.Endpoints = append(s.Endpoints, e)
	}
	return []configapi.Service{s}, []string{"gw-1"}, nil
}

func TestRoutesAndWhichWouldServe(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for path, want := range map[string]string{
		"routes":             `"items":[{"name":"/items/*","place":"sluice.yaml:7"`,
		"services":           `"endpoints":[{"url":"http://a"`,
		"config?format=json": `{"node":{"name":"gw-1"}}`,
		"config?format=xml":  `"parameter":"format"`,
		"routes/match?url=/items/7&tier=gold": `"tier":"gold","route":"/items/*","service":"items","items":[{"route":"/items/*",` +
			`"place":"sluice.yaml:7","misses":[]}]`,
		"routes/match?url=/old":                  `"route":"/old","answer":{"kind":"redirect","status":307,"to":"/items"},"items":[]`,
		"routes/match?url=api.example.com/x%20y": `"path":"/x%20y","status":404,"reason":"api.example.com GET "`,
		"routes/match?url=https%3A%2F%2Fapi.example.com%3A8443&method=POST&header=x-a:%201&header=X-A:2": `"path":"/","status":404,"reason":"api.example.com:8443 POST 1|2"`,
		"routes/match": `"parameter":"url"`,
		"routes/match?url=/x&tenant=a%20b&header=nothing": `"parameter":"tenant"`,
		"routes/match?url=/x&method=A%20B":                `"parameter":"method"`,
	} {
		w := ask(t, s, "GET", "/api/v1/"+path, "Bearer oidc-viewer")
		if got := compact(t, w); !strings.Contains(got, want) {
			t.Errorf("%s: %d %s, want %s", path, w.Code, got, want)
		}
	}
}

func TestEndpointsAreDrainedAndUndrained(t *testing.T) {
	s, _ := newServer(t, new(bool))
	audit, _ := s.deps.Audit.(*journal)
	post := func(body, want string, status int) {
		t.Helper()
		w := send(t, s, "POST", "/api/v1/drains", "Bearer oidc-operator", body)
		if got := compact(t, w); w.Code != status || !strings.Contains(got, want) {
			t.Errorf("%s: %d %s, want %d with %s", body, w.Code, got, status, want)
		}
	}
	post(`{"service":"itms","endpoint":"http://a","reason":"x"}`, `items`, 422)
	post(`{"service":"items","endpoint":"http://c","reason":"x","for":"1y"}`, `#/endpoint`, 422)
	post(`{"service":"items","endpoint":"http://a","reason":" "}`, `#/reason`, 422)
	post(`{"service":"items","endpoint":"http://a","reason":"a new disk"}`,
		`"endpoint":"http://a","reason":"a new disk","by":"the operator"`, 201)
	if e := audit.last(t); e.Kind != "drain" || e.ID != "items http://a" || e.Reason != "a new disk" || e.After == nil {
		t.Errorf("the audit says %+v", e)
	}
	post(`{"service":"items","endpoint":"http://a","reason":"for an hour","for":"1h"}`, `"until":"2`, 201)
	post(`{"service":"items","endpoint":"http://b","reason":"the other one"}`, `the last endpoint`, 409)
	if got := compact(t, ask(t, s, "GET", "/api/v1/drains", "Bearer oidc-viewer")); !strings.Contains(got, `"id":"cdwq3vmfwh"`) {
		t.Errorf("%s", got)
	}
	if w := ask(t, s, "DELETE", "/api/v1/drains/cdwq3vmfwh?reason=done", "Bearer oidc-operator"); w.Code != 204 {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if e := audit.last(t); e.ID != "items http://a" || e.Reason != "done" || e.Before == nil || e.After != nil {
		t.Errorf("the audit says %+v", e)
	}
	if w := ask(t, s, "DELETE", "/api/v1/drains/cdwq3vmfwh", "Bearer oidc-operator"); w.Code != 404 {
		t.Errorf("again: %d", w.Code)
	}
}

// compact returns the response's JSON without spaces, or "" for an empty response.
func compact(t *testing.T, w *httptest.ResponseRecorder) string {
	t.Helper()
	var b bytes.Buffer
	if err := json.Compact(&b, w.Body.Bytes()); err != nil {
		t.Errorf("%v: %s", err, w.Body)
	}
	return b.String()
}

// Operators must see every setting by which a route turns callers away.
func TestTheRouteViewHasEverySettingThatRejectsCallers(t *testing.T) {
	shown := map[string]bool{}
	for f := range reflect.TypeFor[configapi.Route]().Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		shown[name] = true
	}
	otherNames := map[string]string{"allow": "rule", "ip": "deny"}
	for _, key := range conf.RouteKeys(conf.Access | conf.Transport) {
		if !shown[cmp.Or(otherNames[key], key)] {
			t.Errorf("Route has no field for the setting %s", key)
		}
	}
}
