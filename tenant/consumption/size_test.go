package consumption

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"net/url"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// The platform whose usage is measured: each request is that of any tenant on any route.
const (
	manyTenants    = 100_000
	manyRoutes     = 20
	requestsPerSec = 10_000
)

// cpu returns the processor time of this process in which f runs.
func cpu(t *testing.T, f func()) time.Duration {
	used := func() time.Duration {
		var u syscall.Rusage
		check(t, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := used()
	f()
	return (used() - before).Round(time.Millisecond)
}

func liveMiB() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}

// rowsMB returns the size of the table usage_rows with its index.
func rowsMB(t *testing.T, database string) float64 {
	driver, text := "pgx", "SELECT pg_total_relation_size('usage_rows')"
	if file, ok := strings.CutPrefix(database, "sqlite://"); ok {
		driver, database, text = "sqlite", file, "SELECT SUM(pgsize) FROM dbstat WHERE name LIKE '%usage_rows%'"
	}
	db, err := sql.Open(driver, database)
	check(t, err)
	defer db.Close()
	var size float64
	check(t, db.QueryRowContext(t.Context(), text).Scan(&size))
	return size / 1e6
}

func TestHundredThousandTenantsOnTwentyRoutes(t *testing.T) {
	long.Only(t, "large")
	tenants, routes := make([]string, manyTenants), make([]string, manyRoutes)
	for i := range tenants {
		tenants[i] = fmt.Sprintf("org_%016x", rand.Uint64())
	}
	for i := range routes {
		routes[i] = fmt.Sprintf("/api/v1/%08x/*", rand.Uint32())
	}
	now := time.Date(2026, 11, 2, 12, 0, 0, 0, time.UTC)
	count := func(m *Meter, tenant, route int, n int64) {
		m.o.Counter.Add(&usage.Cell{
			Names: usage.Names{Tenant: tenants[tenant], Route: routes[route], Endpoint: routes[route]}, Start: now.Unix(),
			Counts: usage.Counts{Requests: n, BytesIn: n * 300, BytesOut: n * 2000}, Cost: usage.Amount{Whole: n},
		})
	}
	for name, database := range map[string]string{"SQLite": sqliteURL(t), "PostgreSQL": pgtest.Database(t)} {
		m, before := newProcess(t, database, "gw-1", t.TempDir()), liveMiB()
		write := func() {
			m.collect(now, store.WriterRunning)
			check(t, m.write(t.Context(), now))
		}
		fold := func() { check(t, m.store.FoldUsage(t.Context(), time.UTC)) }
		for tenant := range tenants { // most of an hour, in which each tenant has used each route
			for route := range routes {
				count(m, tenant, route, 16)
			}
			if (tenant+1)%(requestsPerSec*intervalSec/manyRoutes) == 0 {
				write()
			}
		}
		fold()
		t.Logf("%s: an hour and its day take %.0f MB", name, rowsMB(t, database))

		var writing time.Duration
		for range int(foldInterval.Seconds()) / intervalSec {
			for range requestsPerSec * intervalSec {
				count(m, rand.IntN(manyTenants), rand.IntN(manyRoutes), 1)
			}
			writing += cpu(t, write)
		}
		t.Logf("%s: the counter holds %.0f MiB", name, liveMiB()-before)
		t.Logf("%s: five minutes take %v to write and %v to fold; the rows then take %.0f MB",
			name, writing, cpu(t, fold), rowsMB(t, database))

		for _, given := range []url.Values{{"tenant": {tenants[0]}, "by": {"route"}}, {"by": {"tenant"}}} {
			q, err := usage.ParseQuery(given, time.UTC, now)
			check(t, err)
			var r *usage.Report
			took := cpu(t, func() {
				tally, err := m.store.Usage(t.Context(), q, now)
				check(t, err)
				r = tally.Report()
			})
			t.Logf("%s: a day by %s takes %v for %d rows", name, q.By[0], took, len(r.Rows))
			if want := int64(16*manyTenants*manyRoutes + 300*requestsPerSec); q.Tenant == "" && r.Total.Requests != want {
				t.Errorf("%d requests, want %d", r.Total.Requests, want)
			}
		}
	}
}
