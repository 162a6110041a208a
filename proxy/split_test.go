package proxy

import (
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/issuer"
	"sluice/proxy/upstream"
)

// splitFixture has a route whose service says "old", and others that say "new" and "newer".
func splitFixture(t *testing.T, route string) *fixture {
	t.Helper()
	says := func(name string) string {
		url, _ := counting(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, name) })
		return url
	}
	return newFixture(t, http.HandlerFunc(seen), fmt.Sprintf(`
  old: {upstreams: [%q]}
  new: {upstreams: [%q]}
  newer: {upstreams: [%q]}
routes:
  - {path: /*, service: old, auth: optional, cost: 0, %s}
`, says("old"), says("new"), says("newer"), route))
}

func tenants(n int) (list []string) {
	for i := range n {
		list = append(list, fmt.Sprintf("org_%d", i))
	}
	return list
}

// chosen returns the service that the gateway names for each tenant.
func (f *fixture) chosen(list []string) map[string]string {
	out := map[string]string{}
	dry := f.DryRun()
	for _, tenant := range list {
		out[tenant] = dry.Predict(&DryRequest{Method: "GET", Path: "/x", Caller: conf.TestCaller{Tenant: tenant}}).Service
	}
	return out
}

func TestALargerShareOnlyAddsTenants(t *testing.T) {
	const count = 4000
	list := tenants(count)
	var before map[string]string
	for _, percent := range []int{0, 1, 10, 20, 50, 100} {
		now := splitFixture(t, fmt.Sprintf("split: [{service: new, weight: %d%%}]", percent)).chosen(list)
		n := 0
		for tenant, service := range now {
			if service == "new" {
				n++
			} else if before[tenant] == "new" {
				t.Errorf("%d %%: %s went back to %s", percent, tenant, service)
			}
		}
		want := float64(count*percent) / 100
		if math.Abs(float64(n)-want) > 4*math.Sqrt(want) {
			t.Errorf("%d %%: %d tenants of %d", percent, n, count)
		}
		before = now
	}
}

func TestEachServiceGetsItsShare(t *testing.T) {
	list := tenants(4000)
	count := map[string]int{}
	for _, service := range splitFixture(t, "split: [{service: new, weight: 60%}, {service: newer, weight: 30%}]").chosen(list) {
		count[service]++
	}
	for service, want := range map[string]int{"new": 2400, "newer": 1200, "old": 400} {
		if d := count[service] - want; d < -150 || d > 150 {
			t.Errorf("%s has %d tenants, want about %d", service, count[service], want)
		}
	}
}

func TestWhoIsSplit(t *testing.T) {
	g := splitFixture(t, `service_for: {tenants: {pinned: old}}, split: [{service: new, weight: 100%}, {service: newer, headers: {X-Canary: "1"}}]`)
	as := func(tenant string) string {
		return "Authorization: " + g.token(issuer.Claims{Tenant: tenant})
	}
	for _, c := range []struct{ tenant, header, want, why string }{
		{"acme", "", "new", "split[0] has 100% of the callers"},
		{"acme", "X-Canary: 1", "newer", "split[1] names a header"},
		{"acme", "X-Canary: 0", "new", "split[0]"},
		{"pinned", "X-Canary: 1", "old", "service_for names the tenant"},
	} {
		q := &DryRequest{Method: "GET", Path: "/x", Caller: conf.TestCaller{Tenant: c.tenant}, Header: http.Header{}}
		header := []string{as(c.tenant)}
		if name, value, ok := strings.Cut(c.header, ": "); ok {
			q.Header.Set(name, value)
			header = append(header, c.header)
		}
		if a := g.get("/x", header...); a.body != c.want || a.Header["Set-Cookie"] != nil {
			t.Errorf("%+v: answered by %s, cookies %v", c, a.body, a.Header["Set-Cookie"])
		}
		if found := g.DryRun().Predict(q); found.Service != c.want || !strings.HasPrefix(found.ServiceReason, c.why) {
			t.Errorf("%+v: explained by %+v", c, found)
		}
	}
}

func TestOnlyCallersOfASplitLeaveADrainedService(t *testing.T) {
	g := splitFixture(t, `service_for: {tenants: {pinned: new}}, split: [{service: new, weight: 50%}, {service: newer, weight: 25%}]`)
	list := append(tenants(200), "pinned")
	before := g.chosen(list)
	g.deps.Upstreams.Drain([]upstream.EndpointName{{Service: "new", URL: g.live().doc.Services["new"].Upstreams[0].URL}})
	for tenant, got := range g.chosen(list) {
		want := before[tenant]
		if want == "new" && tenant != "pinned" {
			want = "old"
		}
		a := g.get("/x", "Authorization: "+g.token(issuer.Claims{Tenant: tenant}))
		if got != want || a.body != want {
			t.Errorf("%s of %s is served by %s and explained with %s, want %s", tenant, before[tenant], a.body, got, want)
		}
	}
	g.deps.Upstreams.Drain(nil)
	if after := g.chosen(list); !maps.Equal(after, before) {
		t.Errorf("after the drain: %v, want %v", after, before)
	}
}

// A browser without a credential keeps its service by a cookie. A client without cookies gets one or the other.
func TestAnonymousBrowsersStay(t *testing.T) {
	g := splitFixture(t, "split: [{service: new, weight: 50%}]")
	seen := map[string]bool{}
	for range 20 {
		first := g.get("/x")
		seen[first.body] = true
		cookies := first.Cookies()
		if len(cookies) != 1 || cookies[0].Name != "sluice-split" || !cookies[0].HttpOnly {
			t.Fatalf("cookies %v", cookies)
		}
		for range 3 {
			again := g.get("/x", "Cookie: a=b; "+cookies[0].Name+"="+cookies[0].Value)
			if again.body != first.body || len(again.Cookies()) != 0 {
				t.Fatalf("first %s, then %s with cookies %v", first.body, again.body, again.Cookies())
			}
		}
	}
	if len(seen) != 2 {
		t.Errorf("twenty browsers got only %v", seen)
	}
}
