package preview

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/internal/must"
	"sluice/internal/testkit/long"
	"sluice/telemetry/usage"
)

// Each tenant uses five routes in every hour of 30 days. The n-th largest sends 3,000/n requests an hour, and at least
// five.
func TestThreeThousandTenantsWithAMonthOfUsage(t *testing.T) {
	long.Only(t, "large")
	for name, url := range map[string]string{"SQLite": sqliteURL(t), "PostgreSQL": postgresURL(t)} {
		d := open(t, url)
		for hour := range 24 {
			var cells []usage.Cell
			for n := 1; n <= 3000; n++ {
				for _, route := range []string{"items", "orders", "reports", "search", "users"} {
					cells = append(cells, cost(fmt.Sprintf("org_%016d", n), november(1, hour), route, "", float64(max(1, 600/n))))
				}
			}
			d.queue(t, cells...)
		}
		d.add(t)
		repeatFirstDay(t, url)
		for limit, want := range map[string]int{
			"requests: 300, per: 1h": 9, "requests: 4, per: 1h": 3000, "requests: 216000, per: month": 9,
		} {
			q := queryOf(t, limit, "")
			began := time.Now()
			q.Deadline = began.Add(ReadTime)
			r := must.Get(Run(t.Context(), q, d))
			t.Logf("%s: %v: %s %q", name, time.Since(began), r.Summary, r.Notes)
			isComplete := len(r.Notes) == 1
			if r.Total == 0 || r.Total > want || (isComplete && r.Total < want) {
				t.Errorf("%s: %s hits %d tenants, want %d", name, limit, r.Total, want)
			}
		}
	}
}

// repeatFirstDay copies the rows of the 1st to the rest of the month, which is much faster than folding them.
func repeatFirstDay(t *testing.T, url string) {
	driver := "pgx"
	url, isFile := strings.CutPrefix(url, "sqlite://")
	if isFile {
		driver = "sqlite"
	}
	db := must.Get(sql.Open(driver, url))
	defer db.Close()
	for day := 1; day < 30; day++ {
		for _, text := range []string{
			"INSERT INTO usage_hours SELECT start + $1, day + $1 FROM usage_hours WHERE start < $2",
			"INSERT INTO usage_rows SELECT span, start + $1, tenant, cells FROM usage_rows WHERE span IN ('d', 'h') AND start < $2",
		} {
			must.Get(db.ExecContext(t.Context(), text, day*24*usage.Hour, november(2, 0).Unix()))
		}
	}
	if !isFile {
		must.Get(db.ExecContext(t.Context(), "VACUUM ANALYZE usage_rows")) // as autovacuum has done after a month
	}
}
