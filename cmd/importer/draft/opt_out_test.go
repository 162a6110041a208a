package draft_test

import (
	"net/netip"
	"strings"
	"testing"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

func TestARouteOptsOutUnlessItsProtectionWasLost(t *testing.T) {
	d := new(draft.Draft)
	service := d.Service("app", conf.Service{Upstreams: []conf.Upstream{{URL: "http://127.0.0.1:8000"}}})
	for _, path := range []string{"/*", "/open/*", "/lost/*"} {
		d.Routes = append(d.Routes, &draft.Route{Value: conf.Route{Path: path, Service: service, Auth: "none"}})
	}
	d.Routes[0].Value.HTTPSOnly = true
	d.Routes[0].Value.Limit = &conf.RouteLimit{Limit: conf.Limit{Requests: 10}}
	d.Routes[2].Warn(draft.Source{}, "sluice has no such limit")

	text := made(t, d, nil)
	wants(t, text, "- {path: /open/*, service: app, auth: none, https_only: false, limit: none}")
	wants(t, text, "- {path: /lost/*, service: app, auth: none, https_only: false}")
	_, problems := conf.LoadText("sluice.yaml", []byte(text), nil)
	if len(problems) != 1 || !strings.Contains(problems[0].Error(), "routes[2]: takes requests") || problems.Err() != nil {
		t.Errorf("got %v, want one warning about the last route in\n%s", problems, text)
	}
}

func TestARouteThatOpensAnotherInTheSourceStaysInForce(t *testing.T) {
	office := conf.IPLists{Allow: []conf.Prefix{{Prefix: netip.MustParsePrefix("10.0.0.0/8")}}}
	guarded := conf.Route{Path: "/admin/*", Methods: []string{"GET"}, Auth: "required", IP: office}
	for _, open := range []conf.Route{
		{Path: "/admin/status", Auth: "none"},
		{Path: "/*", Auth: "none"},
		{Path: "/*", Hosts: conf.Hosts{"a.test"}, Auth: "none"},
		{Path: "/v2/*", Strip: "/v2", Auth: "none"},
	} {
		d := new(draft.Draft)
		d.Settings.Auth.APIKeys = new(conf.APIKeys)
		service := d.Service("app", conf.Service{Upstreams: []conf.Upstream{{URL: "http://127.0.0.1:8000"}}})
		guarded.Service, open.Service = service, service
		d.Routes = []*draft.Route{{Value: guarded}, {Value: open}}
		text := made(t, d, nil)
		doc, problems := conf.LoadText("sluice.yaml", []byte(text), nil)
		if doc == nil || len(doc.Routes) != 2 || doc.Routes[0].Service != service || doc.Routes[1].Service != service {
			t.Errorf("got %v, want both routes in\n%s", problems, text)
		}
	}
}
