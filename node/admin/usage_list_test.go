package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/node/admin/liveapi"
	"sluice/node/admin/tenantref"
	"sluice/node/admin/usageapi"
	"sluice/telemetry/series"
	"sluice/tenant/store"
)

// fewTenants are some tenants, one with a name that browsers and spreadsheets could interpret.
type fewTenants struct{}

var seenAt = time.Date(2027, 1, 15, 8, 0, 0, 0, time.UTC)

func (fewTenants) Uses(context.Context) (*usageapi.TenantUsages, error) {
	return &usageapi.TenantUsages{At: seenAt, Nodes: []string{"gw-1"}, Missing: []string{"gw-2"}, Tenants: []usageapi.TenantUsage{
		{
			Tenant: "acme", Name: "<b>Acme</b>", Configured: true, Tier: "gold",
			Limit: 100, Per: "1h", Used: 90, UsedRatio: .9, Refused: 3, LastSeen: seenAt,
		},
		{Tenant: "beta", Configured: true, Tier: "gold", Limit: 100, Per: "1h", Suspended: "unpaid"},
		{
			Tenant: "gamma", Tier: "standard", TokenTier: "platinum",
			Limit: 10, Per: "1h", Used: 9, UsedRatio: .9, LastSeen: seenAt.Add(time.Minute),
		},
		{
			Tenant: "zeta", Configured: true, Tier: "standard",
			Limit: 50, Per: "month", Used: 5, UsedRatio: .1, LastSeen: seenAt, RaisedUntil: seenAt.Add(time.Hour),
		},
	}}, nil
}

func (f fewTenants) Known(s tenantref.Search) []tenantref.KnownTenant {
	matches := s.Matcher()
	return slices.DeleteFunc(f.all(), func(t tenantref.KnownTenant) bool {
		return !matches(tenantref.WordOf(t.ID), tenantref.WordOf(t.Name+t.TokenName))
	})
}

func (fewTenants) all() []tenantref.KnownTenant {
	return []tenantref.KnownTenant{
		{ID: "acme", Name: "<b>Acme</b>"}, {ID: "beta"}, {ID: "gamma"}, {ID: "zeta"},
		{ID: "org_Gx3n", TokenName: "initrode"}, {ID: "org_7Yq1", TokenName: "twin"}, {ID: "org_8Zr2", TokenName: "twin"},
		{ID: "globex"}, {ID: "office"}, {ID: "customer-17"}, {ID: "team-a"},
	}
}

func (f fewTenants) KnownHere(id string) bool {
	return slices.ContainsFunc(f.all(), func(t tenantref.KnownTenant) bool { return t.ID == id })
}

func (fewTenants) KnownInCluster(_ context.Context, id string) bool { return id == "gamna" }

func (fewTenants) Facts(string, string) tenantref.Facts {
	return tenantref.Facts{Tier: "standard", TierSource: "default"}
}

func (fewTenants) History(_ context.Context, tenant string, _ time.Duration, byNode bool) liveapi.TenantHistory {
	p := new(series.Point)
	p.Classes[series.Class2xx], p.Classes[series.Class5xx], p.Limited = 7, 1, 2
	name := map[bool]string{true: "gw-1", false: "/items/*"}[byNode]
	steps := liveapi.History{Starts: []int64{seenAt.Unix()}, Points: []*series.Point{p}}
	h := liveapi.TenantHistory{Series: map[string]liveapi.History{name: steps}, Nodes: []string{"gw-1"}}
	if tenant == "nobody" {
		h.Series = nil
	}
	return h
}

// usesOf returns the tenants of a page, in its order, with the page's cursor and total.
func usesOf(t *testing.T, s *fixture, query string) (tenants, next string, total int) {
	t.Helper()
	w := ask(t, s, "GET", "/api/v1/usage"+query, "Bearer oidc-viewer")
	var got struct {
		Total int
		Items []usageapi.TenantUsage
		Next  string
	}
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != 200 {
		t.Fatalf("%s: %d %s", query, w.Code, w.Body)
	}
	names := make([]string, len(got.Items))
	for i, one := range got.Items {
		names[i] = one.Tenant
	}
	return strings.Join(names, " "), got.Next, got.Total
}

func TestTenantsAreListedByTheirUse(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for query, want := range map[string]string{
		"":                                   "acme beta gamma zeta",
		"?sort=-tenant":                      "zeta gamma beta acme",
		"?sort=-used_ratio":                  "acme gamma zeta beta",
		"?sort=used_ratio":                   "beta zeta acme gamma",
		"?sort=-last_seen":                   "gamma acme zeta beta",
		"?sort=-refused&above=0.8":           "acme gamma",
		"?above=0.9":                         "",
		"?tenant=zeta":                       "zeta",
		"?q=ACM":                             "acme",
		"?q=%3Cb%3E":                         "acme",
		"?tier=gold&suspended=false":         "acme",
		"?suspended=true":                    "beta",
		"?configured=false":                  "gamma",
		"?raised=true":                       "zeta",
		"?configured=true&sort=-limit&q=eta": "beta zeta",
	} {
		got, next, total := usesOf(t, s, query)
		if got != want || next != "" || total != len(strings.Fields(want)) {
			t.Errorf("%s: %q, %d in all, want %q", query, got, total, want)
		}
	}
	for _, order := range []string{"tenant", "-tenant", "used_ratio", "-used_ratio", "-last_seen"} {
		all, _, _ := usesOf(t, s, "?sort="+order)
		var pages []string
		for after := ""; ; {
			page, next, total := usesOf(t, s, "?limit=1&sort="+order+"&after="+after)
			pages = append(pages, page)
			if after = next; next == "" || total != 4 || len(pages) > 4 {
				break
			}
		}
		if got := strings.Join(pages, " "); got != all {
			t.Errorf("by %s page by page %q, want %q", order, got, all)
		}
	}
	for _, wrong := range []string{
		"above=much", "above=-1", "sort=colour", "after=x", "configured=perhaps", "colour=red",
	} {
		w := ask(t, s, "GET", "/api/v1/usage?"+wrong, "Bearer "+token)
		if w.Code != 422 || !strings.Contains(w.Body.String(), `"parameter"`) {
			t.Errorf("%s: %d %s", wrong, w.Code, w.Body)
		}
	}
}

func TestATenantHasAHistory(t *testing.T) {
	s, _ := newServer(t, new(bool))
	for query, want := range map[string]string{
		"acme/history": `"by":"route","step_seconds":600,"nodes":["gw-1"],"missing":[],"items":[{"name":"/items/*",` +
			`"requests":8,"steps":[{"time":"2027-01-15T08:00:00Z","requests":8,"errors":1,"limited":2`,
		"acme/history?by=node":        `"items":[{"name":"gw-1"`,
		"acme/history?window=5m":      `"step_seconds":10`,
		"nobody/history":              `"items":[]`,
		"acme/history?by=colour":      `"parameter":"by"`,
		"acme/history?window=week":    `"parameter":"window"`,
		"no%22body/history?window=1h": `"parameter":"id"`,
	} {
		w := ask(t, s, "GET", "/api/v1/tenants/"+query, "Bearer oidc-viewer")
		if got := compact(t, w); !strings.Contains(got, want) {
			t.Errorf("%s: %d %s", query, w.Code, got)
		}
	}
}

// BenchmarkUses measures a page of 100,000 tenants when the list is in memory.
func BenchmarkUses(b *testing.B) {
	all := &usageapi.TenantUsages{Tenants: make([]usageapi.TenantUsage, 100_000)}
	for i := range all.Tenants {
		all.Tenants[i] = usageapi.TenantUsage{
			Tenant: fmt.Sprintf("tenant-%06d", i), Name: "Company of the year",
			UsedRatio: float64(i*7919%100_000) / 100_000,
		}
	}
	s := newFixture(b, must.Get(store.Open(store.Options{})))
	s.usage.Uses = func(context.Context) (*usageapi.TenantUsages, error) { return all, nil }
	for _, query := range []string{"?sort=-used_ratio", "?sort=-used_ratio&above=0.8", "?q=99999", "?q=nobody"} {
		b.Run(query, func(b *testing.B) {
			for b.Loop() {
				r := httptest.NewRequest("GET", "http://127.0.0.1/api/v1/usage"+query, nil)
				r.Header.Set("Authorization", "Bearer "+token)
				w := httptest.NewRecorder()
				if s.ServeHTTP(w, r); w.Code != 200 {
					b.Fatal(w.Code, w.Body)
				}
			}
		})
	}
}
