package preview

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/conf/conftest"
	"sluice/internal/must"
	"sluice/internal/testkit/pgtest"
	"sluice/telemetry/usage"
	"sluice/tenant/plan"
	"sluice/tenant/store"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Main(m)) }

var now = november(30, 23)

func november(day, hour int) time.Time { return time.Date(2026, 11, day, hour, 0, 0, 0, time.UTC) }

// database is a real store with usage.
type database struct {
	store   *store.Store
	zone    *time.Location
	batches int64
}

func (d *database) HasAllNodes() bool { return true }

func (d *database) ReadHistory(ctx context.Context, since time.Time, w store.Weigh, f func(*store.UsageHistory)) error {
	return d.store.ReadUsageHistory(ctx, since, d.zone, w, f)
}

func sqliteURL(t *testing.T) string { return "sqlite://" + filepath.Join(t.TempDir(), "sluice.db") }

func open(t *testing.T, url string) *database {
	s := must.Get(store.Open(store.Options{URL: url, Timeout: 5 * time.Minute}))
	t.Cleanup(func() { s.Close() })
	return &database{store: s, zone: time.UTC}
}

func (d *database) queue(t *testing.T, cells ...usage.Cell) {
	d.batches++
	batch := &store.UsageBatch{Writer: "w", Number: d.batches, Cells: cells, State: store.WriterEnded}
	must.Do(d.store.AddUsage(t.Context(), batch))
}

func (d *database) add(t *testing.T, cells ...usage.Cell) {
	d.queue(t, cells...)
	must.Do(d.store.FoldUsage(t.Context(), d.zone))
}

func cost(tenant string, at time.Time, route, unit string, amount float64) usage.Cell {
	names := usage.Names{Tenant: tenant, Route: route, Unit: unit}
	return usage.Cell{Names: names, Start: at.Unix(), Counts: usage.Counts{Requests: 1}, Cost: usage.AmountOf(amount)}
}

func served(tenant string, at time.Time, amount float64) usage.Cell {
	return cost(tenant, at, "rest", "", amount)
}

const configuration = `
listeners: [{address: ":0"}]
auth: {api_keys: {}}
services: {api: {upstreams: ["http://127.0.0.1:9"]}}
routes:
  - {name: chat, path: /chat, service: api, cost: {from: usage, unit: USD, price: 10, per: 1_000_000}}
  - {name: search, path: /search, service: api, cost: %s}
  - {name: aside, path: /aside, service: api, cost: {from: "header:X-Cost", unit: points, quota: false}}
  - {name: rest, path: /*, service: api}
tiers:
  standard: {limits: [{requests: 1000, per: 1s}, {name: new, %s}]}
  premium: {limits: [{requests: 5000}, {name: ai, budget: 9, unit: USD, per: day}, {name: p, budget: 9, unit: points, per: day}]}
limits: {default_tier: standard}
`

// queryOf returns the query for a limit of the tier standard. Some tenants have the settings that their ids say.
func queryOf(t *testing.T, limit, costOfSearch string) *Query {
	doc := conftest.Document(t, fmt.Sprintf(configuration, cmp.Or(costOfSearch, "2"), limit))
	catalog := plan.NewCatalog(doc, 0)
	later := now.Add(time.Hour)
	settings := map[string]store.Tenant{
		"own":       {Limits: map[string]store.Amounts{"new": {Requests: 900}}},
		"raised":    {LimitRaises: map[string]store.Raise{"new": {Limit: store.Limit{Requests: 900}, Until: later}}},
		"elsewhere": {Routes: store.RouteLimits{"search": {Requests: 900}}},
		"17th":      {BillingDay: 17},
	}
	credit := store.Credit{Booking: store.Booking{Limit: "new", Amount: 900, Until: later}}
	accounts := map[string]store.Object{"prepaid": {Body: must.JSON(store.Account{Credits: []store.Credit{credit}})}}
	return &Query{
		Tier: catalog.Tier("standard"), Limit: "new", Routes: doc.Routes, Now: now, Deadline: time.Now().Add(time.Hour),
		Deletions: map[string][]time.Time{"deleted": {november(20, 0)}},
		PlanOf: func(id string) plan.Input {
			own := must.Get(plan.NewTenant(new(settings[id]), 0, accounts[id], store.Object{}, now))
			return plan.Input{Catalog: catalog, ID: id, Tier: catalog.Tier(id), Tenant: &own, Now: now}
		},
	}
}

// wantResult compares the hits, each as tenant:windows:peak, and looks for sentences.
func wantResult(t *testing.T, d *database, q *Query, hits string, sentences ...string) {
	t.Helper()
	r := must.Get(Run(t.Context(), q, d))
	var got []string
	for _, hit := range append(r.Items, r.Spared...) {
		got = append(got, fmt.Sprintf("%s:%d:%v", hit.Tenant, hit.Windows, hit.Peak)+hit.SparedBy)
	}
	if strings.Join(got, " ") != hits {
		t.Errorf("got the hits %q, want %q", got, hits)
	}
	text := r.Summary + " " + strings.Join(r.Notes, " ")
	for _, want := range sentences {
		if !strings.Contains(text, want) {
			t.Errorf("got %q, want %q in it", text, want)
		}
	}
}

const hourly = "requests: 300, per: 1h"

func TestALimitHitsOnlyWhomItApplies(t *testing.T) {
	noon := november(10, 12)
	unbilled := usage.Detail{Kind: usage.DetailUnbilled}.CellUnit()
	points := []usage.Cell{
		cost("a", noon, "search", "points", 400), cost("a", noon, "aside", "points", 1000),
		cost("a", noon, "aside", usage.Detail{Kind: usage.DetailFixed, Unit: "points"}.CellUnit(), 1),
		cost("a", noon, "rest", "points", 20),
	}
	const inPoints = `{from: "header:X-Cost", unit: points}`
	for name, c := range map[string]struct {
		limit, costOfSearch string
		cells               []usage.Cell
		hits, says          string
	}{
		"hours above the limit": {
			limit: hourly, hits: "b:1:500 a:2:400",
			says: "In the last 21 days, 300 an hour would have hit at least 2 tenants, in 2 hours.",
			cells: []usage.Cell{
				served("a", noon, 301), served("a", november(10, 13), 400), served("b", noon, 500),
				served("c", noon, 300), served("c", november(10, 13), 300), served("old", november(-5, 0), 999),
			},
		},
		"other terms": {
			limit: hourly, hits: "elsewhere:1:400 prepaid:1:400credits raised:1:400a raise",
			says: "at least 1 tenant, in 1 hour. It would hit 2 further tenants when raises and credits end.",
			cells: []usage.Cell{
				served("own", noon, 400), served("raised", noon, 400), served("prepaid", noon, 400), served("", noon, 400),
				served("premium", noon, 400), served("deleted", noon, 400), served("elsewhere", noon, 400),
			},
		},
		"refunds, free requests and other units": {
			limit: hourly, says: "shows no tenant",
			cells: []usage.Cell{
				served("a", noon, 300), cost("a", noon, "rest", unbilled, 50), cost("a", noon, "chat", "USD", 50),
				served("a", noon, 0), cost("a", noon, "rest", usage.ReserveUnit(usage.Overage, "new", ""), 50),
			},
		},
		"overage": {
			limit: hourly + ", overage: 100", hits: "b:1:401", says: "exceeds its overage",
			cells: []usage.Cell{served("a", noon, 400), served("b", noon, 401)},
		},
		"routes": {
			limit: hourly + ", routes: [search]", hits: "b:1:305",
			cells: []usage.Cell{served("a", noon, 400), cost("b", noon, "search", "", 305)},
		},
		"money": {
			limit: "budget: 0.3, unit: USD, per: month", hits: "b:1:0.3001", says: "0.3 USD a month",
			cells: []usage.Cell{
				cost("a", noon, "chat", "USD", 0.1), cost("a", november(11, 0), "chat", "USD", 0.2),
				cost("b", november(-28, 0), "chat", "USD", 0.3001),
			},
		},
		"a quota in points":  {limit: hourly, costOfSearch: inPoints, cells: points, hits: "a:1:421"},
		"a budget in points": {limit: "budget: 9, unit: points, per: day", costOfSearch: inPoints, cells: points, hits: "a:1:1400"},
		"billing days": {
			limit: "requests: 300, per: month", hits: "a:1:400",
			cells: []usage.Cell{
				served("a", noon, 200), served("a", november(17, 0), 200),
				served("17th", noon, 200), served("17th", november(17, 0), 200),
			},
		},
		"days of another zone": {
			limit: "requests: 300, per: day, time_zone: Europe/Berlin", hits: "b:1:400",
			cells: []usage.Cell{
				served("a", noon, 200), served("a", november(10, 23), 200),
				served("b", november(10, 23), 200), served("b", november(11, 9), 200),
			},
		},
		"a minute":  {limit: "requests: 5, per: 1m", cells: []usage.Cell{served("a", noon, 9)}, says: "kept by the hour"},
		"each user": {limit: hourly + ", by: subject", cells: []usage.Cell{served("a", noon, 400)}, says: "for each user"},
		"in shadow": {limit: hourly + ", mode: shadow", cells: []usage.Cell{served("a", noon, 400)}, hits: "a:1:400"},
		"no usage":  {limit: hourly, says: "cannot tell"},
	} {
		t.Run(name, func(t *testing.T) {
			d := open(t, sqliteURL(t))
			d.add(t, c.cells...)
			wantResult(t, d, queryOf(t, c.limit, c.costOfSearch), c.hits, c.says)
		})
	}
}

func TestAResultNamesTheUsageThatItLacks(t *testing.T) {
	for name, url := range map[string]func(*testing.T) string{"SQLite": sqliteURL, "PostgreSQL": postgresURL} {
		t.Run(name, func(t *testing.T) {
			d := open(t, url(t))
			d.add(t, served("a", november(10, 1), 500), served("a", november(10, 2), 1), served("b", november(30, 1), 200))
			d.queue(t, served("b", november(30, 1), 200), served("b", november(30, 2), 1))
			q := queryOf(t, hourly, "")
			wantResult(t, d, q, "a:1:500 b:1:400")

			must.Do(d.store.PruneUsage(t.Context(), november(20, 0).Unix(), 0, 0))
			wantResult(t, d, q, "b:1:400", "usage.keep_hours", "1 other tenant may have been hit")

			var crowd []usage.Cell
			for i := range batchDays {
				id := fmt.Sprint(i)
				crowd = append(crowd, served(id, november(30, 1), 300), served(id, november(30, 2), 1))
			}
			d.queue(t, crowd...)
			q.Deadline = time.Time{}
			wantResult(t, d, q, "b:1:400", "In the last day,", "no time to read earlier days", "busiest days")
		})
	}
}

func TestUsageCannotTellAboveTheEnforcedLimit(t *testing.T) {
	d := open(t, sqliteURL(t))
	d.add(t, served("a", november(10, 1), 200))
	for enforced, says := range map[string]string{
		"requests: 200, per: 1h": "cannot tell", hourly: "cannot tell", "requests: 301, per: 1h": "shows no tenant",
		"requests: 150, per: 30m": "cannot tell", "requests: 151, per: 30m": "shows no tenant",
		hourly + ", overage: 1": "shows no tenant", hourly + ", mode: shadow": "shows no tenant",
	} {
		q := queryOf(t, hourly, "")
		q.Enforced = queryOf(t, enforced, "").Tier
		wantResult(t, d, q, "", says)
	}
}

func postgresURL(t *testing.T) string { return pgtest.Database(t) }
