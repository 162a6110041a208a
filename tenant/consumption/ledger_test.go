package consumption

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf"
	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/internal/testkit/race"
	"sluice/telemetry/usage"
	"sluice/tenant/consumption/billing"
	"sluice/tenant/store"
)

var ledgerPostgres = flag.Bool("postgres", false, "play the months on PostgreSQL instead of SQLite")

// ownIDTenant never gets a billing id. Lago knows it by its own id, and Stripe not at all.
const ownIDTenant = "umbrella"

var ledgerTenants = []string{"acme", "globex", "initech", ownIDTenant}

// The ledger test plays generated months, and checks for every tenant, unit and day:
//
//	served = in the report = billed, exactly once
//
// or that a note of the report, the list of what waits and an alert say what is missing. make long SUITE=ledger plays
// many.
//
// It kills, copies and cuts off nodes, sets clocks wrong, restores backups, and changes tenants, tiers and exports. One
// node always keeps its disk, and backups are younger than 7 days. It begins at the counter, without proxy, limits or
// network: TestUsageIsChargedReportedAndBilledAlike and TestCustomersPayForWhatWasServed in test/e2e cover those.
//
// It computes in one goroutine, so the race detector would only make it ten times as slow.
func TestTheLedgerOfGeneratedMonths(t *testing.T) {
	long.Test(t)
	race.Skip(t)
	gcPercent := debug.SetGCPercent(400) // the heap is small, and nearly all of it is garbage
	t.Cleanup(func() { debug.SetGCPercent(gcPercent) })
	seeds := long.SharedSeeds(long.Plan{First: 1, Count: 1, Share: 0.7})
	var players sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		players.Go(func() {
			for seed := range seeds {
				if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { play(t, seed, (*world).month) }) {
					t.Log(long.Repeat(t, seed))
				}
			}
		})
	}
	players.Wait()
}

// play lets a story happen in a new world, and judges the result.
func play(t *testing.T, seed uint64, story func(*world)) {
	run := func(t *testing.T) {
		w := newWorld(t, seed)
		began := w.now
		story(w)
		w.settle()
		if faults := w.judge(began); len(faults) > 0 {
			t.Errorf("%s\n\nafter:\n%s", strings.Join(faults, "\n"), strings.Join(w.history, "\n"))
		}
	}
	if *ledgerPostgres {
		run(t)
		return
	}
	synctest.Test(t, run) // pauses take no time
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{
		T: t, random: rand.New(rand.NewPCG(seed, 0)), database: "sqlite://memory",
		tenants: map[string]tenantState{}, unclear: map[string]bool{}, weather: fairWeather,
	}
	if *ledgerPostgres {
		w.database = pgtest.Database(t)
	} else {
		w.memory = newMemoryDatabase(t)
	}
	pools := &store.Pools{Simulated: w.memory}
	w.policies = must.Get(store.Open(store.Options{URL: w.database, Pools: pools, Timeout: callTimeout}))
	w.zone = must.Get(conf.TimeZone(pick(w, []string{"UTC", "Europe/Berlin", "America/New_York"})))
	w.now = time.Date(2026, time.Month(1+w.random.IntN(12)), 1, 0, 0, 0, 0, w.zone)
	w.vendors = &vendors{
		now: func() time.Time { return w.now }, fault: func() int { return w.weather() },
		subscriptions: map[string]*subscription{ownIDTenant: {}}, seen: map[string]time.Time{},
	}
	every := conf.Duration(pick(w, []time.Duration{time.Hour, time.Hour, 10 * time.Minute, 10 * time.Second}))
	export := func(kind, event, value, unit string) conf.UsageExport {
		return conf.UsageExport{
			Type: kind, URL: "http://" + kind + ".test", Token: "key",
			Event: event, Value: value, Unit: unit, Every: every,
		}
	}
	w.exports = map[string]conf.UsageExport{
		stripeRequests: export("stripe", "requests", "served", ""),
		stripeDollars:  export("stripe", "dollars", "cost", "USD"),
		lagoMeter:      export("lago", "usage", "served", ""),
		openMeter:      export("openmeter", "usage", "served", ""),
	}
	for i := range w.nodes {
		w.nodes[i] = &simulatedNode{name: fmt.Sprint("gw-", i), dir: w.newDisk()}
		w.start(w.nodes[i])
	}
	t.Cleanup(func() {
		for _, n := range w.nodes {
			n.meter.kill()
		}
		w.policies.Close()
	})
	w.newCustomer("acme")
	w.newCustomer("globex")
	w.work()
	return w
}

func fairWeather() int { return 0 }

func pick[T any](w *world, of []T) T { return of[w.random.IntN(len(of))] }

func (w *world) anyNode() *simulatedNode { return pick(w, w.nodes[:]) }

// lesserNode returns a node that may lose its disk or the database.
func (w *world) lesserNode() *simulatedNode { return pick(w, w.nodes[1:]) }

func (w *world) payingTenant() string { return pick(w, ledgerTenants[:3]) }

// traffic has the nodes serve some requests within 5 seconds.
func (w *world) traffic() {
	for range 4 {
		for range w.random.IntN(3) {
			w.serve(w.anyNode(), pick(w, ledgerTenants))
		}
		w.pass(time.Second)
	}
}

// byOperator begins a change of a tenant, after its last requests have been collected.
func (w *world) byOperator() (tenant string) {
	tenant = w.payingTenant()
	w.serve(w.anyNode(), tenant)
	for _, n := range w.nodes {
		w.collect(n)
	}
	return tenant
}

// once makes f happen during the next request to a vendor, which takes it.
func (w *world) once(f func()) {
	w.weather = func() int {
		w.weather = fairWeather
		f()
		return 0
	}
}

// incidents are what happens in a month beside traffic.
var incidents = []func(w *world){
	func(w *world) { w.newCustomer(w.byOperator()) },
	func(w *world) {
		if tenant := w.byOperator(); w.tenants[tenant].billingID != "" && !w.tenants[tenant].deleted {
			w.delete(tenant)
		}
	},
	func(w *world) {
		tenant := w.byOperator()
		w.logf("%s gets another plan, or comes back without a billing id", tenant)
		w.serial++
		w.setTenant(tenant, tenantState{billingID: w.tenants[tenant].billingID, exists: true})
	},
	func(w *world) { w.mistype(w.byOperator()) },
	func(w *world) {
		was := pick(w, slices.Sorted(maps.Keys(w.exports)))
		meter, _, _ := strings.Cut(was, "/")
		w.serial++
		name := fmt.Sprint(meter, "/", w.serial)
		export := w.exports[was]
		export.By = pick(w, [][]string{nil, {"route"}})
		w.logf("the export %s is renamed to %s, by %v, first on one node", was, name, export.By)
		delete(w.exports, was)
		w.exports[name] = export
		w.reload(w.anyNode())
	},
	func(w *world) {
		n := w.anyNode()
		w.logf("%s is killed", n.name)
		w.write(n)
		w.traffic()
		n.meter.kill()
		w.start(n)
	},
	func(w *world) {
		n := w.anyNode()
		w.logf("%s is upgraded", n.name)
		old := *n
		w.start(n)
		w.serve(&old, "acme") // it drains
		old.meter.collect(w.now.Add(n.skew), store.WriterEnded)
		n.onDisk = append(n.onDisk, old.counted...)
		if !n.cutOff {
			old.meter.finish()
			w.write(n)
		}
		old.meter.kill()
	},
	func(w *world) { w.replace(w.lesserNode()) },
	func(w *world) { w.replaceByCopy(w.lesserNode(), w.anyNode()) },
	func(w *world) {
		n := w.lesserNode()
		n.cutOff = !n.cutOff
		w.logf("%s is cut off from the database: %v", n.name, n.cutOff)
	},
	func(w *world) {
		n := w.anyNode()
		w.write(n)
		n.skew = pick(w, []time.Duration{3 * 366 * 24 * time.Hour, 24 * time.Hour, -24 * time.Hour})
		w.logf("the clock of %s is wrong by %v", n.name, n.skew)
		w.serve(n, "acme")
		w.work()
		w.upkeep(n)
		n.skew = 0
	},
	func(w *world) { w.takeBackup() },
	func(w *world) { w.restore() },
	func(w *world) {
		w.takeBackup()
		w.scene(func(*world) {})
		w.restore()
	},
	func(w *world) {
		w.logf("the next request to a vendor meets a restore")
		w.once(w.restore)
	},
	func(w *world) {
		w.logf("the next request to a vendor meets the kill of all nodes")
		w.once(func() {
			for _, n := range w.nodes {
				n.kill()
			}
		})
	},
	func(w *world) {
		faults := pick(w, [][]int{
			{loseResponse}, {0, loseResponse}, {http.StatusServiceUnavailable},
			{0, 0, http.StatusTooManyRequests, http.StatusInternalServerError, loseResponse},
		})
		w.logf("vendors fail with %v", faults)
		random := rand.New(rand.NewPCG(w.random.Uint64(), 0))
		w.weather = func() int { return faults[random.IntN(len(faults))] }
	},
	func(w *world) { w.sendNow(w.nodes[0]) },
}

func (w *world) delete(tenant string) {
	w.logf("%s is deleted", tenant)
	w.deletions = append(w.deletions, deletion{tenant, w.tenants[tenant].billingID, w.now})
	w.setTenant(tenant, tenantState{deleted: true})
}

func (w *world) mistype(tenant string) {
	w.logf("%s gets a billing id with a typing error", tenant)
	w.makeUnclear(tenant)
	w.setTenant(tenant, tenantState{billingID: refusedCustomer, exists: true})
}

func (w *world) replace(n *simulatedNode) {
	w.logf("%s is replaced with its disk", n.name)
	w.startOn(n, w.newDisk(), nil)
}

func (w *world) replaceByCopy(n, original *simulatedNode) {
	w.logf("%s is replaced by a copy of the disk of %s", n.name, original.name)
	w.collect(original)
	dir := w.newDisk()
	check(w.T, os.CopyFS(dir, os.DirFS(original.dir)))
	w.startOn(n, dir, slices.Clone(original.onDisk))
}

// startOn moves a node to a new machine with a data directory.
func (w *world) startOn(n *simulatedNode, dir string, onDisk []*sale) {
	n.meter.kill()
	n.dir, n.onDisk, n.cutOff = dir, onDisk, false
	w.start(n)
	w.write(n)
}

func (w *world) sendNow(n *simulatedNode) {
	w.logf("an operator has all usage sent now")
	n.meter.billing.Journal.Flush(w.Context())
	must.Get(n.meter.makeAllDue(w.Context(), usage.SendRequest{}))
}

func (w *world) upkeep(n *simulatedNode) {
	if !n.cutOff {
		check(w.T, n.meter.upkeep(w.Context(), w.now.Add(n.skew)))
	}
	n.meter.archive.prune(n.meter.now())
}

// scene is an incident between some requests, and the time after it.
func (w *world) scene(incident func(*world)) {
	w.traffic()
	incident(w)
	w.traffic()
	w.work()
	w.pass(pick(w, []time.Duration{time.Second, 70 * time.Second, 20 * time.Minute, 65 * time.Minute}))
	w.work()
	if w.random.IntN(3) > 0 {
		w.weather = fairWeather
	}
	w.reload(w.anyNode())
	w.upkeep(w.anyNode())
}

// month spreads generated scenes over a month.
func (w *world) month() {
	end := w.now.AddDate(0, 1, 0)
	var order []int // each incident happens once before any happens again
	for left := long.Size(len(incidents), 60); left > 0; left-- {
		if len(order) == 0 {
			order = w.random.Perm(len(incidents))
		}
		w.scene(incidents[order[0]])
		order = order[1:]
		if pause := end.Sub(w.now) / time.Duration(left); pause > 0 && w.random.IntN(2) == 0 {
			pause = time.Duration(w.random.Int64N(4 * int64(pause)))
			w.pass(min(pause, 4*24*time.Hour, end.Sub(w.now)).Truncate(time.Second))
			w.work()
		}
	}
}

// settle ends all faults, and has the operator do what the alerts ask for.
func (w *world) settle() {
	w.weather = fairWeather
	for _, n := range w.nodes {
		n.cutOff = false
		w.reload(n)
		w.write(n)
	}
	for _, tenant := range ledgerTenants[:3] {
		if state := w.tenants[tenant]; state.billingID == "" || state.billingID == refusedCustomer {
			w.newCustomer(tenant)
		}
	}
	for range 2 {
		w.pass(time.Hour + 3*time.Minute)
		w.work()
	}
}

// judge returns what is wrong with the time since began.
func (w *world) judge(began time.Time) []string {
	m := w.nodes[0].meter
	j := &judge{sales: w.sales, deletions: w.deletions, zone: w.zone, report: func(query string) *judgedReport {
		return asJSON[judgedReport](must.Get(m.Report(w.Context(), must.Get(url.ParseQuery(query)))))
	}}
	cuts := []time.Time{began, w.now}
	j.checkReports(cuts)
	for range 3 {
		cuts = append(cuts, pick(w, w.sales).time.Add(time.Duration(w.random.IntN(600))*time.Second))
	}
	slices.SortFunc(cuts, time.Time.Compare)
	j.checkReports(slices.CompactFunc(cuts, time.Time.Equal))
	j.checkNotes()

	waiting := *asJSON[[]judgedWaiting](must.Get(m.Waiting(w.Context(), "")))
	problems := must.Get(billing.Problems(w.Context(), m.billing))
	for name := range w.exports {
		meter, _, _ := strings.Cut(name, "/")
		own := slices.DeleteFunc(slices.Clone(waiting), func(one judgedWaiting) bool { return one.Export != name })
		j.checkBills(meter, w.vendors.charges, own)
	}
	j.checkCustomers(w.vendors.charges, w.unclear)
	for _, one := range waiting {
		alerts := slices.ContainsFunc(problems, func(p billing.Problem) bool {
			return p.Export == one.Export && p.Reason == one.Reason
		})
		if !j.mayWait(one) || !alerts {
			j.faultf("this waits at the end: %+v; alerts: %v", one, problems)
		}
	}
	w.Logf("%d requests, %d charges, %d rows wait", len(w.sales), len(w.vendors.charges), len(waiting))
	return j.faults
}
