package reload

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/proxy"
	"sluice/tenant/store"
)

// withRoutes returns a file whose routes have a service, and these further keys. A | separates the routes.
func withRoutes(routes string) string {
	text := "auth: {api_keys: {}}\ntiers: {standard: {requests: 9}, pro: {requests: 9}}\n" +
		"limits: {default_tier: standard}\nservices: {a: {upstreams: ['http://127.0.0.1:1']}}\nroutes:\n"
	for route := range strings.SplitSeq(routes, "|") {
		if !strings.Contains(route, "redirect") {
			route += ", service: a"
		}
		text += "  - {path: " + route + "}\n"
	}
	return text
}

// database has policies for tests to change.
type database struct {
	lists   []store.AddressList
	rules   []store.SecurityRule
	keys    []store.Key
	tenants []store.Tenant
	tiers   []store.Tier
}

func (d *database) policies() proxy.RoutedPolicies {
	return proxy.RoutedPolicies{
		Lists: slices.Values(d.lists), Rules: slices.Values(d.rules), Keys: slices.Values(d.keys),
		Tenants: slices.Values(d.tenants), Tiers: d.tiers,
	}
}

func TestAChangeNamesThePoliciesThatMissARoute(t *testing.T) {
	api := []string{"/api/*"}
	past := time.Now().Add(-time.Hour)
	db := database{
		lists: []store.AddressList{{Name: "l", Route: "/api/*"}, {Name: "everywhere"}},
		rules: []store.SecurityRule{{Name: "r", Route: "/api/*", Tenant: "acme"}},
		keys: []store.Key{
			{ID: "k", Tenant: "acme", Routes: api}, {ID: "expired", Routes: api, Expires: past}, {ID: "unlimited"},
		},
		tenants: []store.Tenant{
			{ID: "acme", Routes: store.RouteLimits{"/api/*": {}}},
			{ID: "ended", RouteRaises: map[string]store.Raise{"/api/*": {Until: past}}},
		},
		tiers: []store.Tier{{Name: "pro", Limits: []store.TierLimit{{}, {Name: "calls", Routes: api}}}},
	}
	const (
		security = "address lists (l), security rules (r)"
		byPath   = "API keys (k of acme), " + security
		tier     = "tiers' limits (calls of pro)"
		own      = "tenants' own limits (acme)"
		byName   = tier + ", " + own
		all      = byPath + ", " + byName
	)
	for name, c := range map[string]struct {
		before, after string
		want          map[int]string // by the route in after
	}{
		"a narrower route": {"/api/*", "/api/* | /api/x", map[int]string{1: all}},
		"two at once":      {"/api/*", "/api/x/y | /api/x/* | /api/*", map[int]string{0: all, 1: all}},
		"a name":           {"/api/*", "/api/*, name: api", map[int]string{0: byName}},
		"a method":         {"/api/*", "/api/* | /api/*, methods: [POST]", map[int]string{1: byName}},
		"a host":           {"/api/*", "/api/*, host: a.example", map[int]string{0: byName}},
		"a wider path":     {"/api/*", "/*", map[int]string{0: all}},
		"a removal":        {"/api/* | /*", "/*", map[int]string{0: all}},
		"no credential":    {"/api/*", "/api/* | /api/x, auth: none", map[int]string{1: security}},
		"another tenant": {"/api/*", "/api/* | /api/x, tenants: [b], cost: 2",
			map[int]string{1: "address lists (l), " + tier}},
		"another tier": {"/api/*", "/api/* | /api/x, tiers: [standard], cost: 2",
			map[int]string{1: byPath + ", " + own}},
		"the same name":    {"/api/*", "/api/* | /api/*, headers: {X-A: a}", nil},
		"a redirect":       {"/api/*", "/api/* | /api/x, redirect: /y", nil},
		"other paths":      {"/api/*", "/* | /web/* | /api/*", nil},
		"an earlier route": {"/api/* | /api/x/*", "/api/x/y | /api/x/*, timeout: 1s | /api/*", nil},
	} {
		before := conftest.Document(t, withRoutes(c.before))
		after := conftest.Document(t, withRoutes(c.after))
		var got, want []string
		for _, w := range lossesOf(movesBetween(before.Routes, after.Routes), after, db.policies).warnings {
			got = append(got, w.Path+" "+w.Message)
		}
		for i, list := range c.want {
			want = append(want, fmt.Sprintf("routes[%d] takes requests from the route /api/*, but not its %s", i, list))
		}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, want)
		}
	}
}

func TestALossIsShownUntilItIsRepairedOrHasBeenSeen(t *testing.T) {
	db := database{lists: []store.AddressList{{Name: "l", Action: "deny", Route: "/api/*"}}}
	r := New(Options{
		File: filepath.Join(t.TempDir(), "sluice.yaml"), InForce: conftest.Document(t, withRoutes("/api/*")),
		Log: slog.New(slog.DiscardHandler), Policies: db.policies,
		Apply: func(*conf.Document) conf.Problems { return nil },
	})
	saved := func(routes string, want int) {
		t.Helper()
		save(t, r.o.File, withRoutes(routes))
		r.reloadAndRecord(t.Context(), false)
		if got := r.State().Warnings; len(got) != want {
			t.Fatalf("the state has the warnings %v, want %d", got, want)
		}
	}
	reloaded := func(want int) {
		t.Helper()
		if got, _ := r.Reload(t.Context()); len(got.Problems) != want {
			t.Fatalf("a reload has the warnings %v, want %d", got.Problems, want)
		}
	}
	saved("/api/* | /api/x", 1)
	saved("/api/*", 0)
	saved("/api/* | /api/x", 1)
	saved("/api/* | /api/x, mistake: 1", 1)
	saved("/api/x, timeout: 1s | /api/*", 1)
	reloaded(1)
	db.lists = append(db.lists, store.AddressList{Name: "copy", Action: "allow", Route: "/api/x"})
	reloaded(1)
	db.lists[1].Action = "deny"
	reloaded(0)

	saved("/api/* | /b/* | /b/x, require: [b]", 0)
	saved("/api/* | /b/*", 1) // it lets callers in
	saved("/api/* | /b/*, timeout: 1s", 1)
	reloaded(1)
	saved("/api/* | /b/*", 0)

	many := "/api/*"
	for i := range 25 {
		many += fmt.Sprintf("| /api/%d", i)
		db.keys = append(db.keys, store.Key{ID: fmt.Sprint(10 + i), Tenant: "acme", Routes: []string{"/api/*"}})
	}
	saved(many, 20)
	if got := r.State(); got.MoreWarnings != 5 || !strings.Contains(got.Warnings[0].Message, "19 of acme and 15 more") {
		t.Errorf("got %v and %d more, want 10 of 25 keys and 5 more warnings", got.Warnings[0], got.MoreWarnings)
	}
	reloaded(25)
	saved(many+", timeout: 1s", 0)

	many += "| /b/*, max_body: 1KiB"
	for i := range 300 {
		many += fmt.Sprintf("| /b/%d", i)
	}
	saved(many, 20)
	if got := r.State().MoreWarnings; got != 280 {
		t.Errorf("got %d more warnings, want 280", got)
	}
	saved(many+"| /api/last", 20)
	if got := r.State().Warnings[0]; !strings.Contains(got.Message, "address lists") {
		t.Errorf("the first warning is %v, want that about policies", got)
	}
}

func TestPoliciesOfARouteThatIsGoneAreNamed(t *testing.T) {
	db := database{lists: []store.AddressList{{Name: "l", Route: "/api/*"}}}
	for _, c := range []struct {
		before, after string
		want          int
	}{
		{"/api/*", "/v1/*", 1},
		{"/api/*", "/v1/* | /*, redirect: /v1", 1},
		{"/api/*, name: api", "/v1/*, name: api", 1},
		{"/api/*, methods: [GET]", "/api/*, methods: [PUT]", 0},
		{"/api/* | /web/*", "/api/*", 0},
	} {
		before := conftest.Document(t, withRoutes(c.before))
		after := conftest.Document(t, withRoutes(c.after))
		got := lossesOf(movesBetween(before.Routes, after.Routes), after, db.policies)
		if strings.Count(fmt.Sprint(got.warnings), "leaves behind its address lists (l)") != c.want {
			t.Errorf("%+v: got %v", c, got.warnings)
		}
		if undone := lossesOf(got.moves, before, db.policies).warnings; len(undone) > 0 {
			t.Errorf("%+v: with the route back, got %v", c, undone)
		}
	}
}

func TestALossDoesNotShowTheNewRoutesVariables(t *testing.T) {
	db := database{lists: []store.AddressList{{Name: "l", Route: "/api/*"}}}
	before := conftest.Document(t, withRoutes("/api/*"))
	after := conftest.Document(t, withRoutes("/api/* | '/api/${UNSET:-hunter2}'"))
	got := lossesOf(movesBetween(before.Routes, after.Routes), after, db.policies).warnings
	if len(got) != 1 || strings.Contains(got[0].Error(), "hunter2") {
		t.Errorf("got %v, want one warning without the value", got)
	}
}
