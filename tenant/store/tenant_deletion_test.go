package store

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"sluice/telemetry/usage"
)

// In November, four customers have the id acme one after the other. An earlier version deletes the third.
func TestEachCustomerOfAnIDPaysForItsOwnUsage(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx := another(), t.Context()
		on := func(days int64) Entry { return Entry{Time: time.Unix(november+days*day, 0)} }
		set := func(days int64, body string) {
			t.Helper()
			_, err := s.Put(ctx, on(days), AnyRevision, KindTenant, "acme", json.RawMessage(body))
			noError(t, err)
		}
		remove := func(days int64) {
			t.Helper()
			_, _, err := removeTenant(ctx, s, on(days), AnyRevision, "acme")
			noError(t, err)
		}
		set(1, `{"name":"Clinics","billing_id":"typo"}`)
		set(3, `{"name":"Clinics","billing_id":"first","suspended":"unpaid"}`)
		remove(5)
		if o, err := s.Get(ctx, KindTenant, "acme"); err != nil || string(o.Body) != `{"id":"","suspended":"unpaid"}` {
			t.Errorf("the deletion leaves %s, %v", o.Body, err)
		}
		set(7, `{"name":"Rockets"}`)
		remove(9)
		set(11, `{"name":"Anvils","billing_id":"third"}`)
		_, err := s.Put(ctx, on(13), AnyRevision, KindTenant, "acme", nil)
		noError(t, err)
		set(15, `{"name":"Traps","billing_id":"fourth"}`)

		check := func(want string) {
			t.Helper()
			customers, err := s.Customers(ctx, []string{"acme"})
			noError(t, err)
			got := ""
			for days := int64(2); days <= 14; days += 2 {
				at := on(days).Time
				got += fmt.Sprintf("%s:%s ", customers["acme"].At(at).Name, customers["acme"].BillingIDAt(at.Unix()))
			}
			if got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		}
		check("Clinics:typo Clinics:first Rockets: Rockets: Anvils:third Anvils:third Traps:fourth ")
		if last, err := s.LastDeletion(ctx, "acme"); err != nil || !last.Equal(on(13).Time) {
			t.Errorf("the last deletion is at %v, %v", last, err)
		}
		if times, err := s.DeletionsSince(ctx, on(6).Time); err != nil || len(times["acme"]) != 2 {
			t.Errorf("since the 7th: %v, %v", times, err)
		}
		_, err = s.Prune(ctx, on(10).Time, on(10).Time) // the records outlive the audit log
		noError(t, err)
		check("Clinics:first Clinics:first Rockets: Rockets: Anvils:third Anvils:third Traps:fourth ")
	})
}

func TestAReportPartsTheUsageOfAnIDAtItsDeletion(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s := another()
		deleted := november + 10*usage.Hour + 600
		addUsage(t, s, 1, used("acme", november+9*usage.Hour, 1), used("acme", november+10*usage.Hour, 20),
			used("acme", november+11*usage.Hour, 300), used("acme", november+day, 4000), used("globex", november, 5))
		later := used("acme", november+10*usage.Hour, 50000)
		later.LastSec = 601
		addUsage(t, s, 2, later)
		_, err := s.Put(t.Context(), Entry{}, NoRevision, KindTenant, "acme", json.RawMessage("{}"))
		noError(t, err)
		_, _, err = removeTenant(t.Context(), s, Entry{Time: time.Unix(deleted, 0)}, AnyRevision, "acme")
		noError(t, err)
		for range 2 { // in the queue, and in rows
			q := &usage.Query{
				From: november, To: november + 30*day, Zone: "UTC", By: []string{"tenant"},
				Deletions: map[string][]time.Time{"acme": {time.Unix(deleted, 0)}},
			}
			tally, err := s.Usage(t.Context(), q, time.Unix(q.To, 0))
			noError(t, err)
			got := ""
			for _, row := range tally.Report().Rows {
				got += fmt.Sprint(row.Of, row.Former != nil, row.Requests, " ")
			}
			if want := "[acme] true 21 [acme] false 54300 [globex] false 5 "; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			wantUsage(t, s, fmt.Sprint("month=2026-11&tenant=acme&only_after=", deleted), "=4300")
			noError(t, s.FoldUsage(t.Context(), time.UTC))
		}
		_, err = s.exec(t.Context(), "UPDATE usage_state SET hours_from = $1", november+2*day)
		noError(t, err)
		wantUsage(t, s, fmt.Sprint("month=2026-11&tenant=acme&only_after=", deleted-usage.Hour), "=4000")
	})
}

// A fold reads the deletions once, and must still know of those that are made between its transactions.
func TestAJobLearnsOfDeletionsWhileItRuns(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx, at := another(), t.Context(), by.Time.UnixMilli()
		var recent recentDeletions
		want := func(sinceMS int64, tenants int) {
			t.Helper()
			noError(t, s.inTransaction(ctx, func(tx *txn) {
				if got := recent.since(tx, sinceMS); len(got) != tenants {
					t.Errorf("deletions %v; want those of %d tenants", got, tenants)
				}
			}))
		}
		record := func(tenant string, by Entry) {
			noError(t, s.inTransaction(ctx, func(tx *txn) { tx.recordDeletion(tenant, by, Deletion{At: by.Time}) }))
		}
		record("earlier", atTime(by.Time.Add(-time.Hour)))
		put(t, s, "of-0.4.0", `{}`)
		want(at, 0)
		record("recorded", by)
		want(at, 1)
		_, err := s.Put(ctx, by, AnyRevision, KindTenant, "of-0.4.0", nil) // it leaves no record
		noError(t, err)
		want(at, 2)
		want(at-time.Hour.Milliseconds(), 3)
	})
}
