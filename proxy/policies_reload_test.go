package proxy

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/must"
	"sluice/internal/testkit/race"
	"sluice/tenant/auth"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

// After each change of the policies or the configuration, a gateway that has kept what it could must be like one that
// starts with the same.
func TestKeptPoliciesEqualThoseCompiledFromScratch(t *testing.T) {
	race.Skip(t) // it computes in one goroutine
	for seed := range uint64(4) {
		g := newFixture(t, http.HandlerFunc(seen), keyRoutes)
		w := &policyWorld{
			rng: rand.New(rand.NewPCG(seed, 0)), head: strings.TrimSuffix(g.text, keyRoutes), began: time.Now(),
			objects: map[policyID]store.Object{}, keys: map[string]string{},
		}
		g.deps.LimitsRevision = func(*conf.Document) uint64 { return w.limitsRevision }
		var doc *conf.Document
		for step := range 120 {
			if step == 0 || w.rng.IntN(4) == 0 {
				doc = conftest.Document(t, w.configuration())
				applyDocument(t, g.Gateway, doc)
			} else {
				g.UsePolicies([]store.Object{w.change(), w.change()}, false)
			}
			scratch := New(g.deps)
			scratch.UsePolicies(slices.Collect(maps.Values(w.objects)), true)
			applyDocument(t, scratch, doc)
			got, want := w.observe(g.Gateway), w.observe(scratch)
			for what := range want {
				if !reflect.DeepEqual(got[what], want[what]) {
					t.Fatalf("seed %d, step %d, %s:\n got %s\nwant %s", seed, step, what, must.JSON(got[what]), must.JSON(want[what]))
				}
			}
		}
	}
}

func applyDocument(t *testing.T, g *Gateway, doc *conf.Document) {
	t.Helper()
	revision, problems := g.Compile(doc)
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	g.Apply(revision)
}

// policyWorld makes random configurations and policies.
type policyWorld struct {
	rng            *rand.Rand
	head           string // of each configuration
	began          time.Time
	changes        int64
	limitsRevision uint64
	objects        map[policyID]store.Object
	keys           map[string]string // the text of each id
}

var (
	worldTenants = []string{"acme", "globex", "initech", "broken"}
	worldTiers   = []string{"", "standard", "premium", "gold"}
)

func (w *policyWorld) oneOf(choices ...string) string { return choices[w.rng.IntN(len(choices))] }

// tick returns the time of the next change, in Unix milliseconds.
func (w *policyWorld) tick() int64 {
	w.changes++
	return w.began.Add(-time.Hour).UnixMilli() + w.changes
}

func (w *policyWorld) configuration() string {
	w.limitsRevision = uint64(w.tick())
	head := strings.Replace(w.head, "platform:admin", w.oneOf("platform:admin", "platform:admin", "root"), 1)
	return head + fmt.Sprintf(`
waf: {mode: "off"}
tiers: {standard: %s, gold: {requests: 70}%s}
limits: {default_tier: %s}
routes:
  - {path: /api/*, service: app}
  - {name: export, path: /export, service: app%s}
`,
		w.oneOf("{requests: 10}", "{requests: 20, per: month}", "{requests: 10, concurrent: 2}"),
		w.oneOf("", ", premium: {requests: 50}"), w.oneOf("standard", "gold"),
		w.oneOf("", ", limit: {requests: 4}", ", limit: {requests: 6, per: 1m}"))
}

// change changes or deletes an object. Those that cannot be used have never been usable, so none has a previous one.
func (w *policyWorld) change() store.Object {
	until := w.began.Add(time.Hour).Format(time.RFC3339)
	o := store.Object{ID: w.oneOf(worldTenants...), UpdatedMS: w.tick(), Revision: w.changes}
	o.Kind = w.oneOf(store.KindTenant, store.KindTenant, store.KindKey, store.KindTier, store.KindAccount)
	var body string
	switch o.Kind {
	case store.KindTenant:
		body = fmt.Sprintf(`{"tier":%q,"clients":[%q],%s}`, w.oneOf(worldTiers...), w.oneOf("robot", "cron"), w.oneOf(
			`"name":"N"`, `"suspended":"unpaid"`, `"limit":{"requests":33}`, `"routes":{"export":{"requests":8}}`,
			`"billing_day":15`, `"raise":{"limit":{"requests":500},"until":"`+until+`"}`))
	case store.KindKey:
		tenant := o.ID
		o.ID = (tenant + "000000000000")[:12]
		w.keys[o.ID] = auth.NewKey("slc", o.ID)
		hash := auth.HashKey(w.keys[o.ID])
		body = fmt.Sprintf(`{"tenant":%q,"hash":%s,"permissions":[%q]%s}`, tenant, must.JSON(hash[:]),
			w.oneOf("read", "root", "platform:admin"), w.oneOf("", `,"limit":{"requests":3}`))
	case store.KindTier:
		o.ID = w.oneOf("standard", "premium", "broken")
		body = w.oneOf(`{"requests":90}`, `{"requests":900,"per":"month"}`)
	case store.KindAccount:
		o.ID = w.oneOf("acme", "globex")
		body = `{"credits":[{"id":"c","limit":"tenant","amount":` + w.oneOf("5", "7") + `,"until":"` + until + `"}]}`
	}
	if strings.HasPrefix(o.ID, "broken") {
		body = "[]"
	}
	if w.rng.IntN(5) > 0 || (o.Kind == store.KindTenant && o.ID == "broken") { // its deletion would be usable
		o.Body = json.RawMessage(body)
	}
	w.objects[policyID{o.Kind, o.ID}] = o
	return o
}

// observe returns all that requests and operators see of the policies, by name.
func (w *policyWorld) observe(g *Gateway) map[string]any {
	snap := g.live()
	seen := map[string]any{
		"tiers": snap.callers.Tiers, "tenants by tier": snap.callers.SetTiers, "keys": snap.callers.Keys.Len(),
		"overridden tiers": slices.Sorted(slices.Values(snap.limits.OverriddenTiers)),
		"faults":           fmt.Sprint(g.PolicyTrouble()),
	}
	for _, client := range []string{"robot", "cron"} {
		seen["client "+client] = slices.Sorted(slices.Values(g.TenantsOfClient(client)))
	}
	for _, tenant := range worldTenants {
		seen["suspension of "+tenant] = snap.callers.Suspension(tenant)
		for _, tier := range worldTiers {
			var limits []plan.Limit
			var counts []any
			for _, b := range g.Buckets(tenant, tier) {
				limits = append(limits, *b.Limit)
				counts = append(counts, b.Key, b.Tier, b.Size)
			}
			seen[fmt.Sprintf("limits of %s with a token for %q", tenant, tier)] = []any{limits, counts}
		}
	}
	for id, text := range w.keys {
		limit, _ := snap.limits.Keys.Get(id)
		seen["key "+id] = nil
		if key, err := snap.callers.Keys.Check("slc", text, netip.Addr{}, w.began); err == nil {
			seen["key "+id] = []any{key.Identity, limit}
		}
	}
	return seen
}
