package store

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit/growth"
	"sluice/internal/testkit/pgtest"
	"sluice/telemetry/usage"
)

// grown is a database that a scene fills. Its present is the start of November.
type grown struct {
	*Store
	t   *testing.T
	g   *growth.Run
	now time.Time

	linear []string // the lines that may grow; no other may
}

// checkGrowth plays a scene on SQLite and on PostgreSQL.
func checkGrowth(t *testing.T, sizes growth.Sizes, scene func(*grown)) {
	for _, dialect := range []string{"sqlite", "postgres"} {
		t.Run(dialect, func(t *testing.T) {
			growth.Check(t, sizes, func(t *testing.T, g *growth.Run) {
				d := &grown{t: t, g: g, now: time.Unix(november, 0)}
				if dialect == "sqlite" {
					g.CountSQLite()
					d.Store = open(t, Options{URL: "sqlite://" + t.TempDir() + "/sluice.db", Timeout: time.Hour})
				} else {
					d.Store = open(t, Options{URL: pgtest.Database(t), Timeout: time.Hour})
					g.CountPostgres(t, d.db)
				}
				noError(t, d.Record(t.Context(), atTime(d.now))) // creates the tables
				if d.postgres {
					noError(t, errorOf(d.exec(t.Context(), noAutovacuum)))
				}
				scene(d)
			})
		})
	}
}

// noAutovacuum keeps PostgreSQL's own reads, which may come at any time, out of the counts.
const noAutovacuum = `DO 'DECLARE name text; BEGIN
	FOR name IN SELECT tablename FROM pg_tables WHERE schemaname = ''public'' LOOP
		EXECUTE format(''ALTER TABLE %I SET (autovacuum_enabled = false)'', name);
	END LOOP; END'`

// fill adds rows to a table. The values may use their number i, from 1.
func (d *grown) fill(rows int, table, values string) {
	d.t.Helper()
	_, err := d.exec(d.t.Context(), fmt.Sprintf(`WITH RECURSIVE numbers(i) AS
		(SELECT CAST(1 AS BIGINT) UNION ALL SELECT i + 1 FROM numbers WHERE i < %d)
		INSERT INTO %s SELECT %s FROM numbers`, rows, table, values))
	noError(d.t, err)
	if d.postgres { // as its autovacuum would; SQLite plans without statistics
		_, err = d.exec(d.t.Context(), "VACUUM ANALYZE "+table)
		noError(d.t, err)
	}
}

// numbered returns the expression for so many numbers of the sequence.
func (d *grown) numbered(rows int) string {
	var before int64
	noError(d.t, d.queryRow(d.t.Context(), "UPDATE sequence SET n = n + $1 RETURNING n - $1", []any{rows}, &before))
	return fmt.Sprint(before, " + i")
}

// fillObjects adds objects of a week ago, whose ids are the prefix and their number.
func (d *grown) fillObjects(rows int, kind, prefix, body string) {
	d.fill(rows, "objects", fmt.Sprintf("'%s', '%s' || i, %s, %s, %d, 'ann', 0",
		kind, prefix, d.numbered(rows), body, (november-7*day)*1000))
}

// line is a line of the table. do returns the error of its call.
func (d *grown) line(name string, do func() error) {
	d.t.Helper()
	may := growth.None
	if slices.Contains(d.linear, name) {
		may = growth.Linear
	}
	d.g.Line(name, may, func() { noError(d.t, do()) })
}

func errorOf[T any](_ T, err error) error { return err }

// jobs are the lines of what nodes do periodically, whatever has grown. Five tenants have traffic.
func (d *grown) jobs() {
	ctx, now := d.t.Context(), d.now
	export, err := d.OpenExport(ctx, ExportID{Name: "billing"}, "owner", now, time.Minute)
	noError(d.t, err)
	seen, err := d.RetryEventsOfChangedTenants(ctx, export.Key, 0, now, now.Add(48*time.Hour))
	noError(d.t, err)
	auditFrom := now.AddDate(-2, 0, 0)
	noError(d.t, errorOf(d.Prune(ctx, now, auditFrom))) // the first time after a start looks at everything
	var cells []usage.Cell
	for i := range 5 {
		cells = append(cells, used(fmt.Sprint("t", i+1), november+60, 1))
	}

	d.line("a change of a tenant", func() error {
		return errorOf(d.Put(ctx, atTime(now), AnyRevision, KindTenant, "t1", json.RawMessage(`{}`)))
	})
	var h head
	d.line("the poll for changes", func() (err error) {
		if h, err = d.readHead(ctx, changeID{Kind: KindTenant, ID: "t1"}); err != nil {
			return err
		}
		return errorOf(d.objectsAfter(ctx, h.n-1, nil))
	})
	d.line("the digest of all objects", func() error {
		if _, ok := d.storedDigest(ctx, h.n); !ok {
			return ErrDown
		}
		return nil
	})
	d.line("the probe of writes", func() error {
		return d.inTransaction(ctx, func(tx *txn) { tx.exec(writeProbe) })
	})
	d.line("saving the last use of a key", func() error {
		return d.Touch(ctx, map[string]time.Time{"k1": now})
	})
	d.line("pruning policies and the audit log", func() error {
		noError(d.t, errorOf(d.MayDelete(ctx, AuditLog, auditFrom, now)))
		return errorOf(d.Prune(ctx, now, auditFrom))
	})
	d.line("writing usage", func() error {
		return d.AddUsage(ctx, &UsageBatch{Writer: "w", Number: 1, Cells: cells, State: WriterRunning, Through: november})
	})
	d.line("closing hours, and retention", func() error {
		noError(d.t, d.ReopenUsage(ctx, november, november))
		for _, what := range []Retained{UsageByHour, UsageByDay, UsageExports} {
			noError(d.t, errorOf(d.MayDelete(ctx, what, auditFrom, now)))
		}
		return d.CloseUsage(ctx, november)
	})
	d.line("adding up usage", func() error { return d.FoldUsage(ctx, time.UTC) })
	d.line("pruning usage", func() error { return d.PruneUsage(ctx, 0, 0, november-7*day) })
	d.line("an export's look for work", func() error {
		noError(d.t, errorOf(d.RetryEventsOfChangedTenants(ctx, export.Key, seen, now, now.Add(48*time.Hour))))
		noError(d.t, errorOf(d.HasUsageBefore(ctx, export.Key, november)))
		return errorOf(d.DueEvents(ctx, &export, now, 1))
	})
	d.line("making events for billing", func() error {
		seal := func(_, _ []usage.Cell, _ BillingIDs) ([]UsageEvent, []usage.Cell) {
			return []UsageEvent{{ID: "new", Due: Never}}, nil
		}
		return d.SealEvents(ctx, &export, november, Never, seal)
	})
	d.line("the deletions for a report", func() error { return errorOf(d.DeletionsSince(ctx, now)) })
}

func TestGrowthWithAge(t *testing.T) {
	checkGrowth(t, growth.Sizes{Of: "days", Quick: 8, Full: 40}, func(d *grown) {
		// A day has 270 changes of tenants, which make 100,000 in a year, and each of its hours has a new process.
		changes, hours := 270*d.g.Size, 24*d.g.Size
		d.fill(changes, "audit", fmt.Sprintf(`%s, (%d - (%d - i) * 320) * 1000, 'ann', 'admin', 'token', '', '', 'PATCH',
			'tenant', 't' || (i %% 1000), 200, '', '{"billing_id":"a"}', '{"billing_id":"b"}'`,
			d.numbered(changes), november-2*day, changes))
		hour := fmt.Sprint(november, " - i * 3600")
		d.fill(hours, "usage_hours", fmt.Sprintf("%s, (%[1]s) / 86400 * 86400", hour))
		d.fill(hours, "usage_rows", "'h', "+hour+", 't1', ''")
		d.fill(d.g.Size, "usage_rows", fmt.Sprint("'d', ", november, " - i * 86400, 't1', ''"))
		d.fill(hours, "usage_writers", "'w' || i, 'gw-1', 1, "+hour+", 'ended', 0, 0, 0, "+hour)
		d.jobs()
	})
}

func TestGrowthWithTenantsAndKeys(t *testing.T) {
	checkGrowth(t, growth.Sizes{Of: "tenants with a key", Quick: 1000, Full: 10_000}, func(d *grown) {
		d.fillObjects(d.g.Size, KindTenant, "t", `'{"name":"Company"}'`)
		d.fillObjects(d.g.Size, KindKey, "k", `'{"tenant":"t' || i || '"}'`)
		d.fill(d.g.Size, "key_use", "'k' || i, 1")
		d.fill(d.g.Size, "usage_sent", fmt.Sprint("'sent' || i, ", november-day))
		d.fill(d.g.Size, "usage_rows", fmt.Sprint("'h', ", november-day, ", 't' || i, ''"))
		d.linear = []string{"the digest of all objects"}
		d.jobs()
		ctx := d.t.Context()
		d.line("a page of tenants", func() error {
			return errorOf(d.List(ctx, Query{Kind: KindTenant, AfterID: "t5", Limit: 100}))
		})
		d.line("the keys of a tenant", func() error {
			return errorOf(d.List(ctx, Query{Kind: KindKey, Tenant: "t5", Limit: 100}))
		})
		d.line("the billing id of a tenant", func() error { return errorOf(d.Customers(ctx, []string{"t5"})) })
	})
}

// No index has the time of a deletion, so a job that needs the recent ones reads all records, but only once.
func TestGrowthWithDeletedTenants(t *testing.T) {
	checkGrowth(t, growth.Sizes{Of: "deleted tenants", Quick: 500, Full: 10_000}, func(d *grown) {
		d.fillObjects(d.g.Size, KindTenant, "gone", "NULL")
		d.fillObjects(d.g.Size, KindDeletedTenant, "gone", `'{"deletions":[]}'`)
		d.linear = []string{
			"the digest of all objects", "adding up usage", "making events for billing", "the deletions for a report",
		}
		d.jobs()
	})
}

// The events of tenants without a billing id are tried again later, and in the end wait for an operator.
func TestGrowthWithWaitingEvents(t *testing.T) {
	checkGrowth(t, growth.Sizes{Of: "waiting events", Quick: 500, Full: 10_000}, func(d *grown) {
		for _, due := range []int64{november + usage.Hour, Never} {
			const values = "'e%d' || i, 'billing', %[1]d, '', 'unbilled' || i, %d, '%s', '', '', 0, 0"
			d.fill(d.g.Size, "usage_events", fmt.Sprintf(values, due, november-day, usage.WaitBillingID))
		}
		d.linear = []string{"pruning usage", "counting the events"}
		d.jobs()
		d.line("counting the events", func() error { return errorOf(d.CountEvents(d.t.Context())) })
	})
}
