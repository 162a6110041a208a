package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// atTime returns the audit log entry of a change at that time.
func atTime(at time.Time) Entry {
	e := by
	e.Time = at
	return e
}

func TestOldRowsArePruned(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx, now := another(), t.Context(), time.Now()
		record := func(n int, at time.Time) {
			t.Helper()
			for range n {
				if err := s.Record(ctx, atTime(at)); err != nil {
					t.Fatal(err)
				}
			}
		}
		record(3, now.Add(-10*24*time.Hour))
		record(2, now.Add(-time.Hour))
		old := now.Add(-2*deletedTTL - time.Hour)
		for id, at := range map[string]time.Time{"gone-long-ago": old, "gone-lately": now, "there": old} {
			if _, err := s.Put(ctx, atTime(at), AnyRevision, KindTenant, id, json.RawMessage(`{}`)); err != nil {
				t.Fatal(err)
			}
			if id == "there" {
				continue
			}
			if _, err := s.Put(ctx, atTime(at), AnyRevision, KindTenant, id, nil); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := s.Put(ctx, atTime(now), AnyRevision, KindKey, "k", json.RawMessage(`{"tenant":"there"}`)); err != nil {
			t.Fatal(err)
		}
		if err := s.Touch(ctx, map[string]time.Time{"k": now, "lost": now}); err != nil {
			t.Fatal(err)
		}
		// 3 entries of ten days ago, 3 of earlier changes of objects, a tombstone, and a last use.
		if n, err := s.Prune(ctx, time.Now(), time.Now().Add(-7*24*time.Hour)); n != 8 || err != nil {
			t.Errorf("%d rows, %v; want 8", n, err)
		}
		if n, err := s.Prune(ctx, time.Now(), time.Now().Add(-7*24*time.Hour)); n != 0 || err != nil {
			t.Errorf("again: %d rows, %v", n, err)
		}
		remaining, err := s.Audit(ctx, 0, 100, Filter{})
		if err != nil || len(remaining) != 5 {
			t.Errorf("the audit has %d entries, %v; want 2, 2 of gone-lately and that of the key", len(remaining), err)
		}
		for table, want := range map[string]int{"objects": 3, "key_use": 1} {
			var n int
			if err := s.db.QueryRowContext(ctx, "SELECT COUNT(*) FROM "+table).Scan(&n); err != nil || n != want {
				t.Errorf("%s has %d rows, %v; want %d", table, n, err, want)
			}
		}
		follow(t, s).await(t, `map[k:{"tenant":"there"} there:{}]`)
	})
}

func TestPruningRepeatsItsStatement(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx := another(), t.Context()
		put(t, s, "one", `{}`) // runs the migrations
		statement := "INSERT INTO audit (n, time_ms, operator, role, method, address, request_id, action, kind, id, status, reason) VALUES "
		var rows []string
		for i := range 2*pruneBatch + 7 {
			rows = append(rows, fmt.Sprintf("(%d, %d, '', '', '', '', '', '', '', '', 0, '')", -i, i))
		}
		if _, err := s.db.ExecContext(ctx, statement+strings.Join(rows, ",")); err != nil {
			t.Fatal(err)
		}
		if n, err := s.Prune(ctx, time.Now(), time.Now().Add(-10000*24*time.Hour)); n != 2*pruneBatch+7 || err != nil {
			t.Errorf("%d rows, %v", n, err)
		}
	})
}

func TestTheAuditLogIsFilteredByTime(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx, began := another(), t.Context(), by.Time
		for hour := range 5 {
			if err := s.Record(ctx, atTime(began.Add(time.Duration(hour)*time.Hour))); err != nil {
				t.Fatal(err)
			}
		}
		for _, c := range []struct {
			f    Filter
			want int
		}{
			{Filter{}, 5}, {Filter{Since: began.Add(time.Hour)}, 4}, {Filter{Until: began.Add(time.Hour)}, 1},
			{Filter{Since: began.Add(time.Hour), Until: began.Add(3 * time.Hour)}, 2}, {Filter{Operator: "ann", Since: began.Add(4 * time.Hour)}, 1},
			{Filter{Operator: "a\x00nn"}, 0},
		} {
			if got, err := s.Audit(ctx, 0, 100, c.f); err != nil || len(got) != c.want {
				t.Errorf("%+v: %d entries, %v; want %d", c.f, len(got), err, c.want)
			}
		}
	})
}

func TestTheAuditLogIsSearchedByPartsOfIDsAndNames(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s := another()
		put(t, s, "org_1", `{"name":"Acme 100%"}`)
		put(t, s, "org-2", `{"name":"Globex","notes":"a\u0000b \\u0000"}`)
		for part, want := range map[string]int{"ORG": 2, "g_": 1, "acme": 1, "%": 1, "lobe": 1, "notes": 0} {
			if got, err := s.Audit(t.Context(), 0, 100, Filter{Part: part}); err != nil || len(got) != want {
				t.Errorf("%q: %d entries, %v; want %d", part, len(got), err, want)
			}
		}
	})
}

func TestTheAuditLogListsEachKindOnce(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s := another()
		if kinds, err := s.AuditKinds(t.Context()); err != nil || len(kinds) != 0 {
			t.Errorf("an empty log has the kinds %q, %v", kinds, err)
		}
		for _, kind := range []string{"tier", "", "ban", "tier", "drain"} {
			if err := s.Record(t.Context(), Entry{Time: by.Time, Kind: kind}); err != nil {
				t.Fatal(err)
			}
		}
		want := []string{"ban", "drain", "tier"}
		if kinds, err := s.AuditKinds(t.Context()); err != nil || !slices.Equal(kinds, want) {
			t.Errorf("the kinds are %q, %v; want %q", kinds, err, want)
		}
	})
}

// A value that PostgreSQL refuses is an error of that call only.
func TestARefusedValueDoesNotMeanThatTheDatabaseIsDown(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s := another()
		put(t, s, "acme", `{}`)
		_, err := s.Put(t.Context(), by, AnyRevision, KindTenant, "a\x00b", json.RawMessage(`{}`))
		if errors.Is(err, ErrDown) {
			t.Error(err)
		}
	})
}

// The keys of a tenant are found by their index, whatever else is in the table.
func TestTheKeysOfATenantAreFoundByTheirIndex(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, ctx := another(), t.Context()
		put(t, s, "acme", `{}`)
		conn, err := s.db.Conn(ctx)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		explain := "EXPLAIN QUERY PLAN "
		if s.postgres {
			explain = "EXPLAIN "
			if _, err := conn.ExecContext(ctx, "SET enable_seqscan = off"); err != nil { // for a small table PostgreSQL would rightly choose it
				t.Fatal(err)
			}
		}
		rows, err := conn.QueryContext(ctx, explain+s.ownedQuery(KindKey), "acme")
		if err != nil {
			t.Fatal(err)
		}
		defer rows.Close()
		plan := ""
		for rows.Next() {
			var line string
			var skip any
			into := []any{&skip, &skip, &skip, &line}
			if s.postgres {
				into = []any{&line}
			}
			if err := rows.Scan(into...); err != nil {
				t.Fatal(err)
			}
			plan += line + "\n"
		}
		if !strings.Contains(plan, "keys_by_tenant") {
			t.Errorf("the plan is\n%s", plan)
		}
	})
}

// Prune reads each revision once. So it must remember the objects that are not due yet, and spare those that have
// changed since, also when a restore has given their revisions to others.
func TestRowsArePrunedWhenTheyBecomeDue(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, another func() *Store) {
		s, other, ctx, now := another(), another(), t.Context(), time.Now()
		set := func(kind, id string, body json.RawMessage) {
			t.Helper()
			_, err := other.Put(ctx, atTime(now), AnyRevision, kind, id, body)
			noError(t, err)
		}
		ban := func(id string, lasts time.Duration) {
			t.Helper()
			o := Object{Kind: "ban", ID: id, Body: json.RawMessage(`{}`), ExpiresMS: now.Add(lasts).UnixMilli()}
			noError(t, other.Mirror(ctx, []Object{o}))
		}
		wantAfter := func(d time.Duration, want string) {
			t.Helper()
			_, err := s.Prune(ctx, now.Add(d), time.Unix(0, 0))
			noError(t, err)
			ids, err := query(ctx, s, func(id *string) []any { return []any{id} },
				"SELECT id FROM objects UNION ALL SELECT 'use:' || id FROM key_use ORDER BY 1")
			if got := strings.Join(ids, " "); got != want || err != nil {
				t.Errorf("after %v: %s, %v; want %s", d, got, err, want)
			}
		}
		set(KindKey, "key", json.RawMessage(`{}`))
		noError(t, other.Touch(ctx, map[string]time.Time{"key": now}))
		ban("extended", time.Hour)
		ban("short", time.Hour)
		wantAfter(0, "extended key short use:key")
		ban("extended", 3*time.Hour)
		set(KindKey, "key", nil)
		wantAfter(2*time.Hour, "extended key")
		wantAfter(4*time.Hour, "key")

		ban("restored", 5*time.Hour)
		wantAfter(4*time.Hour, "key restored")
		_, err := other.exec(ctx, "UPDATE objects SET expires_ms = 0 WHERE id = 'restored'")
		noError(t, err)
		wantAfter(2*deletedTTL+time.Hour, "restored")

		_, err = other.exec(ctx, "UPDATE sequence SET n = 1")
		noError(t, err)
		ban("later", time.Hour)
		wantAfter(2*time.Hour, "restored")
	})
}
