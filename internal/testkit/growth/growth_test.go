package growth

import (
	"database/sql"
	"strings"
	"testing"

	"sluice/internal/testkit/race"
)

var kept []*int

func faultsOf(scene func(*Run)) []string {
	small, large := &Run{Size: 1000}, &Run{Size: 10_000}
	scene(small)
	scene(large)
	_, faults := compare("things", small, large)
	return faults
}

func TestALineFailsAboveItsGrowth(t *testing.T) {
	race.Skip(t)
	for _, c := range []struct {
		may      Growth
		exponent int
		fails    bool
	}{{None, 0, false}, {None, 1, true}, {Linear, 1, false}, {Linear, 2, true}} {
		faults := faultsOf(func(r *Run) {
			var messages int64
			r.Count("messages", func() int64 { return messages })
			r.Line("job", c.may, func() {
				kept = nil
				for range []int{1000, r.Size, r.Size * r.Size / 1000}[c.exponent] {
					kept = append(kept, new(int))
					messages++
				}
			})
		})
		if want := map[bool]int{true: 3}[c.fails]; len(faults) != want {
			t.Errorf("%+v: %q; want %d faults, one for each unit", c, faults, want)
		}
	}
}

func TestAScanOfSQLiteIsSeenAndALookupIsNot(t *testing.T) {
	race.Skip(t)
	faults := faultsOf(func(r *Run) {
		r.CountSQLite()
		db, err := sql.Open("sqlite", ":memory:")
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		exec := func(text string, args ...any) {
			if _, err := db.ExecContext(t.Context(), text, args...); err != nil {
				t.Fatal(err)
			}
		}
		exec("CREATE TABLE things (id INTEGER PRIMARY KEY, n INTEGER)")
		exec(`WITH RECURSIVE i(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM i WHERE n < $1)
			INSERT INTO things SELECT n, n FROM i`, r.Size)
		r.Line("lookup", None, func() { exec("DELETE FROM things WHERE id = 0") })
		r.Line("scan", None, func() { exec("DELETE FROM things WHERE n = 0") })
	})
	if len(faults) != 1 || !strings.HasPrefix(faults[0], "scan: ") {
		t.Errorf("%q; want one fault, of the scan", faults)
	}
}

func TestACounterThatCountsNothingIsAFault(t *testing.T) {
	race.Skip(t)
	faults := faultsOf(func(r *Run) {
		r.Count("messages", func() int64 { return 0 })
		r.Line("job", None, func() {})
	})
	if len(faults) != 1 {
		t.Errorf("%q; want one fault", faults)
	}
}
