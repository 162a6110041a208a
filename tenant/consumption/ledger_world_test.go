package consumption

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"sluice/conf"
	"sluice/internal/clock"
	"sluice/internal/must"
	"sluice/telemetry"
	"sluice/telemetry/usage"
	"sluice/tenant/consumption/billing"
	"sluice/tenant/store"
)

// world is three nodes with one database, their clients, operators and billing systems, in simulated time. The first
// node keeps its disk and reaches the database: a restore is repaired only while one such node is left.
type world struct {
	*testing.T
	random   *rand.Rand
	zone     *time.Location
	now      time.Time
	database string
	memory   driver.Connector // of the database; nil: it is PostgreSQL
	policies *store.Store     // of operators
	vendors  *vendors
	history  []string

	nodes     [3]*simulatedNode
	exports   map[string]conf.UsageExport // that nodes get with their next reload
	tenants   map[string]tenantState
	sales     []*sale
	deletions []deletion // that the database has
	backup    *backup
	serial    int             // of the last customer or name
	unclear   map[string]bool // tenants of which it is open which of their customers pays for what
	weather   func() int      // the fault of a vendor's next request
}

// archivedFor is how long nodes keep usage to repair a restore, as the manual says.
const archivedFor = 7 * 24 * time.Hour

// tenantState is what operators have set.
type tenantState struct {
	billingID string
	exists    bool // as an object
	deleted   bool // it sends no requests
}

// simulatedNode is a machine and its process.
type simulatedNode struct {
	name    string
	dir     string
	onDisk  []*sale
	counted []*sale       // only in memory
	skew    time.Duration // of its clock
	cutOff  bool          // from the database

	meter   *Meter
	config  *conf.Document
	exports []*billing.Export
	dead    context.Context // ends when the process is killed
	kill    context.CancelFunc
}

func (w *world) logf(format string, args ...any) {
	w.history = append(w.history, w.now.UTC().Format(time.DateTime)+" "+fmt.Sprintf(format, args...))
}

func (w *world) pass(d time.Duration) { w.now = w.now.Add(d) }

// newDisk returns an empty data directory. It is in memory where the system has that, because nodes sync each batch.
func (w *world) newDisk() string {
	dir, err := os.MkdirTemp("/dev/shm", "sluice-ledger-")
	if err != nil {
		return w.TempDir()
	}
	w.Cleanup(func() { check(w.T, os.RemoveAll(dir)) })
	return dir
}

// start gives a node a new process.
func (w *world) start(n *simulatedNode) {
	const day = conf.Duration(24 * time.Hour)
	doc := &conf.Document{
		Store: new(conf.Store), Usage: conf.Usage{TimeZone: w.zone.String(), KeepHours: 90 * day, KeepDays: 762 * day},
	}
	others := func() []clock.Reading { return []clock.Reading{{Time: w.now}, {Time: w.now}} }
	m := must.Get(New(Options{
		Member: alone{}, Counter: usage.NewCounter(1, func() int { return 0 }), URL: w.database,
		Config: func() *conf.Document { return doc }, Node: conf.Node{Name: n.name, DataDir: n.dir},
		Health: new(telemetry.Health), Log: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return w.now.Add(n.skew) }, Clock: clock.New(others),
		Pools: &store.Pools{Simulated: w.memory},
	}))
	n.meter, n.config, n.counted = m, doc, nil
	n.dead, n.kill = context.WithCancel(w.Context())
	m.billing.Transport = w.vendors
	m.billing.Journal = clusterJournal{journal{m}, w, n.dead}
	m.share = func(ctx context.Context, r *journalRecord) {
		for _, other := range w.nodes {
			if other != n && !other.cutOff {
				other.meter.serveRecord(ctx, r)
			}
		}
	}
	w.reload(n)
	w.collect(n)
}

// clusterJournal stands in for the messages between nodes, and does nothing once its process is dead.
type clusterJournal struct {
	journal
	w    *world
	dead context.Context
}

func (j clusterJournal) Append(ctx context.Context, record []byte) {
	if j.dead.Err() == nil {
		j.journal.Append(ctx, record)
	}
}

func (j clusterJournal) Flush(context.Context) {
	for _, n := range j.w.nodes {
		j.w.write(n)
	}
}

// reload gives a node the present exports.
func (w *world) reload(n *simulatedNode) {
	n.config.Usage.Exports = maps.Clone(w.exports)
	n.exports = nil
	for _, name := range slices.Sorted(maps.Keys(w.exports)) {
		n.exports = append(n.exports, billing.NewExport(n.meter.billing, name, n.config.Usage.Exports))
	}
}

// serve lets a node serve a request of a tenant, unless that is deleted.
func (w *world) serve(n *simulatedNode, tenant string) {
	if w.tenants[tenant].deleted {
		return
	}
	s := &sale{
		tenant: tenant, node: n.name, customer: w.tenants[tenant].billingID, time: w.now, amounts: map[string]int64{},
	}
	if tenant == ownIDTenant {
		s.customer = tenant
	}
	cell := usage.Cell{
		Names: usage.Names{Tenant: tenant, Route: fmt.Sprint("route-", w.random.IntN(2))},
		Start: w.now.Add(n.skew).Unix(), Counts: usage.Counts{Requests: 1},
	}
	count := func(cellUnit, unit string, nanos int64) {
		cell.Unit = cellUnit
		cell.Cost = usage.Amount{Whole: nanos / one, Nanos: nanos % one}
		n.meter.o.Counter.Add(&cell)
		cell.Counts = usage.Counts{}
		if unit != "" {
			s.amounts[unit] = nanos
			s.amounts[servedUnit] = one
		}
	}
	switch kind := w.random.IntN(20); {
	case kind < 2:
		cell.Refused = 1
		count("", "", 0)
	case kind < 5: // the service fails, or the client gives up
		cell.Errors = 1
		count("", "", 0)
		count(usage.Detail{Kind: usage.DetailUnbilled}.CellUnit(), "", 5*one)
	case kind < 10: // a language model, beside the fixed cost
		dollars := 1 + w.random.Int64N(3*one)
		if w.random.IntN(8) == 0 {
			dollars += 12_345_678 * one
		}
		count("USD", "USD", dollars)
		count("", "units", one)
		count(usage.Detail{Kind: usage.DetailOutput, Model: "large"}.CellUnit(), "", 70*one)
	case kind < 12: // beyond the plan
		count("", "units", 5*one)
		count(usage.ReserveUnit(usage.Overage, "monthly", ""), "overage of monthly", 5*one)
	default:
		count("", "units", one)
	}
	n.counted = append(n.counted, s)
	w.sales = append(w.sales, s)
}

func (w *world) collect(n *simulatedNode) {
	n.meter.collect(w.now.Add(n.skew), store.WriterRunning)
	n.onDisk = append(n.onDisk, n.counted...)
	n.counted = nil
}

// write does what a node does every 5 seconds.
func (w *world) write(n *simulatedNode) {
	w.collect(n)
	if n.cutOff {
		return
	}
	check(w.T, errors.Join(n.meter.write(w.Context(), w.now.Add(n.skew)), n.meter.writeOrphans(w.Context())))
	for _, s := range n.onDisk {
		if s.firstStored.IsZero() {
			s.firstStored = w.now
		}
		if w.now.Sub(s.firstStored) <= archivedFor {
			s.stored = true
		}
		s.expired = !s.stored
	}
}

// work lets the nodes write, and run their exports, in any order.
func (w *world) work() {
	for _, i := range w.random.Perm(len(w.nodes)) {
		n := w.nodes[i]
		if w.random.IntN(2) == 0 {
			w.write(n)
		}
		for _, e := range n.exports {
			if n.cutOff || n.dead.Err() != nil {
				break
			}
			_ = e.Step(n.dead) // vendors fail; the judge looks at what follows from that
		}
		if n.dead.Err() != nil {
			n.meter.kill()
			w.start(n)
		}
		w.write(n)
	}
}

// setTenant stores a tenant, or deletes it.
func (w *world) setTenant(tenant string, state tenantState) {
	change := store.TenantChange{ID: tenant}
	if state.exists {
		change.Body = must.JSON(map[string]string{"billing_id": state.billingID, "tier": fmt.Sprint("plan-", w.serial)})
	}
	must.Get(w.policies.ChangeTenants(w.Context(), store.Entry{Time: w.now}, []store.TenantChange{change}))
	if was := w.vendors.subscriptions[w.tenants[tenant].billingID]; was != nil && !w.unclear[tenant] &&
		w.tenants[tenant].billingID != state.billingID {
		was.until = w.now
	}
	w.tenants[tenant] = state
	w.pass(time.Second)
}

// newCustomer gives a tenant another billing id. A first one also pays for what the tenant has used until now.
func (w *world) newCustomer(tenant string) {
	w.serial++
	id := fmt.Sprintf("cus_%s_%d", tenant, w.serial)
	w.logf("%s gets the billing id %s", tenant, id)
	s := &subscription{from: w.now}
	if was := w.tenants[tenant].billingID; was == "" || w.unclear[tenant] {
		s.from = time.Time{}
	}
	for _, sold := range w.sales {
		if sold.tenant == tenant && sold.customer == "" {
			sold.customer = id
		}
	}
	w.vendors.subscriptions[id] = s
	w.setTenant(tenant, tenantState{billingID: id, exists: true})
}

// makeUnclear lets all customers of a tenant take all its events.
func (w *world) makeUnclear(tenant string) {
	w.unclear[tenant] = true
	for id, s := range w.vendors.subscriptions {
		if tenantOf(id) == tenant {
			*s = subscription{}
		}
	}
}

// backup has the rows of all tables, and what the simulation knew at its time.
type backup struct {
	time      time.Time
	rows      map[string][][]any
	tenants   map[string]tenantState
	deletions []deletion
	stored    map[*sale]bool
}

func (w *world) openSQL() (db *sql.DB, tables []string) {
	list := "SELECT tablename FROM pg_tables WHERE schemaname = current_schema()"
	if w.memory != nil {
		list = "SELECT name FROM sqlite_master WHERE type = 'table'"
		db = sql.OpenDB(w.memory)
	} else {
		db = must.Get(sql.Open("pgx", w.database))
	}
	for _, row := range w.rowsOf(db, list) {
		tables = append(tables, row[0].(string))
	}
	return db, tables
}

func (w *world) rowsOf(db *sql.DB, query string) (all [][]any) {
	rows := must.Get(db.QueryContext(w.Context(), query))
	defer rows.Close()
	for rows.Next() {
		values := make([]any, len(must.Get(rows.Columns())))
		into := make([]any, len(values))
		for i := range values {
			into[i] = &values[i]
		}
		check(w.T, rows.Scan(into...))
		all = append(all, values)
	}
	check(w.T, rows.Err())
	return all
}

func (w *world) takeBackup() {
	w.logf("a backup is made")
	db, tables := w.openSQL()
	defer db.Close()
	w.backup = &backup{time: w.now, rows: map[string][][]any{}, tenants: maps.Clone(w.tenants), stored: map[*sale]bool{}}
	w.backup.deletions = slices.Clone(w.deletions)
	for _, table := range tables {
		w.backup.rows[table] = w.rowsOf(db, "SELECT * FROM "+table)
	}
	for _, s := range w.sales {
		w.backup.stored[s] = s.stored
	}
}

// restore restores the last backup while the nodes run, if it is not older than what they keep.
func (w *world) restore() {
	if w.backup == nil || w.now.Sub(w.backup.time) >= archivedFor {
		return
	}
	w.logf("the backup of %s is restored", w.backup.time.UTC().Format(time.DateTime))
	db, tables := w.openSQL()
	defer db.Close()
	tx := must.Get(db.BeginTx(w.Context(), nil))
	for _, table := range tables {
		must.Get(tx.ExecContext(w.Context(), "DELETE FROM "+table))
		for _, row := range w.backup.rows[table] {
			marks := make([]string, len(row))
			for i := range marks {
				marks[i] = fmt.Sprint("$", i+1)
			}
			must.Get(tx.ExecContext(w.Context(), "INSERT INTO "+table+" VALUES ("+strings.Join(marks, ",")+")", row...))
		}
	}
	check(w.T, tx.Commit())
	for _, tenant := range ledgerTenants {
		if w.tenants[tenant] != w.backup.tenants[tenant] {
			w.makeUnclear(tenant)
		}
	}
	w.tenants = maps.Clone(w.backup.tenants)
	w.deletions = slices.Clone(w.backup.deletions)
	for _, s := range w.sales {
		s.stored = w.backup.stored[s]
	}
}

// asJSON gives the judge a result as a client of the API gets it.
func asJSON[T any](value any) *T {
	result := new(T)
	must.Do(json.Unmarshal(must.JSON(value), result))
	return result
}
