package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"sluice/node/admin/configapi"
	"sluice/node/admin/liveapi"
	"sluice/telemetry/series"
	"sluice/tenant/store"
	"sluice/waf/bans"
)

func TestAnExceptionLastsAsLongAsItsBans(t *testing.T) {
	s, _ := newServer(t, new(bool))
	ban := func(target, lasts, except string) {
		t.Helper()
		expect(t, send(t, s, "POST", "/api/v1/bans", asOperator, fmt.Sprintf(`{"target":%q,"for":%q,"reason":"x","except":[%s]}`, target, lasts, except)), 201)
	}
	unban := func(target string) {
		t.Helper()
		expect(t, ask(t, s, "DELETE", "/api/v1/bans/"+url.PathEscape(target), asOperator), 204)
	}
	want := func(when, want string) {
		t.Helper()
		var got []string
		for _, e := range s.bans.Bans.Entries(bans.Allowed) {
			got = append(got, fmt.Sprint(e.Value, " ", time.Until(e.Until).Round(time.Hour).Hours()))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: allowed for hours: %q, want %q", when, got, want)
		}
	}
	expect(t, send(t, s, "POST", "/api/v1/allowances", asOperator, `{"target":"tenant=office","for":"48h","reason":"ours"}`), 201)
	ban("192.0.2.0/24", "6h", `"tenant=acme","tenant=office"`)
	want("with the ban", "acme 6, office 48")
	ban("192.0.2.0/24", "168h", "")
	want("the ban is extended", "acme 168, office 48")
	ban("path=/login and agent=curl", "2h", `"tenant=acme"`)
	expect(t, send(t, s, "POST", "/api/v1/allowances", asOperator, `{"target":"tenant=globex","ban":"192.0.2.0/24","reason":"x"}`), 201)
	want("a second ban, and a later exception", "acme 168, globex 168, office 48")
	unban("192.0.2.0/24")
	want("one ban is left", "acme 2, office 48")
	unban("agent=curl and path=/login")
	want("none is left", "office 48")
	for path, body := range map[string]string{
		"#/except/1": `{"target":"192.0.2.0/24","for":"1h","reason":"x","except":["tenant=acme","path=/a"]}`,
		"#/ban":      `{"target":"tenant=acme","ban":"192.0.2.0/24","reason":"x"}`,
	} {
		to := map[bool]string{true: "/api/v1/allowances", false: "/api/v1/bans"}[path == "#/ban"]
		if got := faults(t, send(t, s, "POST", to, asOperator, body)); got != path {
			t.Errorf("%s: faults at %s", body, got)
		}
	}
	want("after refused calls", "office 48")
}

func TestTenantsChangeTogetherOrNotAtAll(t *testing.T) {
	s, _ := newServer(t, new(bool))
	change := func(as, items string, status int) {
		t.Helper()
		expect(t, send(t, s, "POST", "/api/v1/tenants:change", as, `{"items":[`+items+`]}`), status)
	}
	change(asOperator, `{"id":"a","tenant":{"name":"A"}},{"id":"b","tenant":{"tier":"premium"}}`, 204)
	a, err := s.deps.Store.Get(t.Context(), store.KindTenant, "a")
	if err != nil {
		t.Fatal(err)
	}
	deleteA := fmt.Sprintf(`{"id":"a","revision":%d,"delete":true}`, a.Revision)
	change(asOperator, deleteA, 403)
	change(asAdmin, deleteA+`,{"id":"c","tenant":{}},{"id":"b","tenant":{}}`, 412) // b exists
	change(asAdmin, `{"id":"c","tenant":{}},{"id":"d","tenant":{"tier":"nosuch"}}`, 422)
	change(asAdmin, `{"id":"a"}`, 422)
	expect(t, ask(t, s, "GET", "/api/v1/tenants/a", asAdmin), 200)
	expect(t, ask(t, s, "GET", "/api/v1/tenants/c", asAdmin), 404)
	change(asAdmin, deleteA+`,{"id":"c","tenant":{}}`, 204)
	expect(t, ask(t, s, "GET", "/api/v1/tenants/a", asAdmin), 404)
	entries, err := s.deps.Store.Audit(t.Context(), 0, 10, store.Filter{Kind: store.KindTenant})
	if err != nil || len(entries) != 4 || entries[1].ID != "a" || !strings.Contains(string(entries[1].Before), `"A"`) {
		t.Errorf("the audit log has %+v, %v; want an entry for each of four changes", entries, err)
	}
}

func TestARaiseOnARouteKeepsTheRestOfItsLimit(t *testing.T) {
	s, _ := newServer(t, new(bool))
	const path = "/api/v1/tenants/acme"
	expect(t, send(t, s, "PUT", path, asOperator, `{"routes":{"export":{"requests":100,"per":"1m","burst":{"rate":"50/s"}}}}`), 201)
	raise := func(route string) string {
		return `{"route":"` + route + `","limit":{"requests":200},"for":"7d","reason":"x"}`
	}
	var got store.Tenant
	err := json.Unmarshal(send(t, s, "POST", path+"/raise", asOperator, raise("export")).Body.Bytes(), &got)
	if l := got.RouteRaises["export"].Limit; err != nil || got.Raise != nil || l.Requests != 200 || l.Per.Std() != time.Minute || l.Burst == nil {
		t.Errorf("%+v, %v", got, err)
	}
	if at := faults(t, send(t, s, "POST", path+"/raise", asOperator, raise("exprt"))); at != "#/route" {
		t.Errorf("an unknown route: faults at %s", at)
	}
	dry := send(t, s, "PATCH", path+"?dry_run=true", asOperator, `{"route_raises":{"export":null}}`)
	if dry.Code != 200 || strings.Contains(dry.Body.String(), "route_raises") {
		t.Errorf("a dry run that ends the raise: %d %s; want 200 without the raise", dry.Code, dry.Body)
	}
	w := send(t, s, "PATCH", path, asOperator, `{"route_raises":{"export":null}}`)
	stored, _ := s.deps.Store.Get(t.Context(), store.KindTenant, "acme")
	kept, err := store.Parse[store.Tenant](stored)
	if until := kept.RouteRaises["export"].Until; strings.Contains(w.Body.String(), "route_raises") || until.IsZero() || until.After(time.Now()) {
		t.Errorf("after its end, the response is %s and the store has %s, %v", w.Body, stored.Body, err)
	}
}

// twoServices has the traffic of a service with an OpenAPI document, and of one without.
type twoServices struct {
	noTraffic
	configapi.Routing
}

func (twoServices) Routes() []configapi.Route {
	return []configapi.Route{{Name: "shop", Service: "shop"}, {Name: "login", Service: "accounts"}}
}

func (twoServices) Which(*configapi.RouteQuery) configapi.RouteMatch { return configapi.RouteMatch{} }

func (twoServices) Window(_ context.Context, d, skip time.Duration, _ liveapi.Scope) liveapi.Window {
	r := &series.Report{Covered: d - skip.Round(time.Minute), Series: map[series.Key]*series.Point{}}
	for i, k := range []series.Key{
		{Kind: series.Route, Name: "none"}, {Kind: series.Route, Name: "login"}, {Kind: series.Route, Name: "shop"},
		{Kind: series.TenantRoute, Name: series.Joined("acme", "shop")}, {Kind: series.TenantRoute, Name: "other"},
		{Kind: series.Operation, Name: series.Joined("shop", "GET /search")}, {Kind: series.Tenant, Name: "acme"},
	} {
		p := new(series.Point)
		p.Classes[series.Class2xx], p.Latency[series.Index(time.Millisecond<<i)] = 1, 1
		r.Series[k] = p
	}
	return liveapi.Window{Report: r}
}

func TestEndpointsAreOperationsOrElseRoutes(t *testing.T) {
	s, _ := newServer(t, new(bool))
	s.live.Source, s.live.Routing = twoServices{}, twoServices{}
	for query, want := range map[string]string{
		"window=1h":        "3600: GET /search; login",
		"service=accounts": "60: login",
		"route=shop":       "60: GET /search; acme shop; shop",
		"window=1h&tenant=acme&until=" + time.Now().Add(-20*time.Minute).UTC().Format(time.RFC3339): "2400: acme shop",
	} {
		var response struct {
			Seconds float64
			Items   []liveapi.EndpointTraffic
		}
		err := json.Unmarshal(ask(t, s, "GET", "/api/v1/live/endpoints?"+query, asOperator).Body.Bytes(), &response)
		var names []string
		for _, e := range response.Items {
			names = append(names, strings.TrimSpace(e.Tenant+" "+e.Route+e.Operation))
		}
		if got := fmt.Sprint(response.Seconds, ": ", strings.Join(names, "; ")); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", query, got, err, want)
		}
	}
}
