package quota

import (
	"fmt"
	"strings"
	"testing"

	"sluice/tenant/plan"
)

func TestWhoPaysHowMuch(t *testing.T) {
	const limit, credit, overage = 0, 1, 2
	for name, c := range map[string]struct {
		cost, held int64
		holder     int
		free       [3]int64
		left       [3]supply
		closed     [3]bool
		creditFor  []string
		want       string
	}{
		"less than the hold":   {cost: 2, held: 5, free: [3]int64{9, 9, 9}, want: "limit 2 held"},
		"more than the hold":   {cost: 7, held: 5, free: [3]int64{9, 9, 9}, want: "limit 5 held, limit 2"},
		"a refund":             {held: 5, holder: overage, free: [3]int64{9, 9, 9}, want: "overage 0 held"},
		"each in turn":         {cost: 9, held: 1, free: [3]int64{1, 3, 9}, want: "limit 1 held, limit 1, credit 3, overage 4"},
		"beyond the overage":   {cost: 9, held: 1, holder: overage, want: "overage 1 held, limit 8 overdrawn"},
		"the limit is renewed": {cost: 5, held: 5, holder: credit, free: [3]int64{9}, want: "limit 5, credit 0 held"},
		"a spent credit": {
			cost: 5, held: 1, free: [3]int64{0, 1, 9}, closed: [3]bool{credit: true}, want: "limit 1 held, overage 4"},
		"a credit for another route": {
			cost: 5, held: 1, free: [3]int64{0, 9, 9}, creditFor: []string{"export"}, want: "limit 1 held, overage 4"},
		"in doubt, a reserve pays only what it holds": {
			cost: 5, held: 2, holder: credit, free: [3]int64{0, 9, 9}, left: [3]supply{limit: unknown},
			want: "credit 2 held, limit 3 overdrawn"},
		"others hold the credit": {cost: 5, held: 5, holder: overage, left: [3]supply{credit: awaited}, want: ""},
	} {
		var chain [3]rateLimit
		index := map[*rateLimit]int{}
		for i, name := range []string{"limit", "credit", "overage"} {
			chain[i].Limit, chain[i].closed = &plan.Limit{Name: name}, c.closed[i]
			index[&chain[i]] = i
		}
		chain[limit].next, chain[credit].next = &chain[credit], &chain[overage]
		chain[credit].Routes = c.creditFor

		var shares []string
		take := func(l *rateLimit, wanted int64) (int64, supply) {
			return min(wanted, c.free[index[l]]), c.left[index[l]]
		}
		d := debt{cost: c.cost, limit: &chain[limit], route: "chat", holder: &chain[c.holder], held: c.held}
		d.split(take, func(l *rateLimit, steps int64, from source) {
			if steps > 0 || from == fromHold {
				words := map[source]string{fromHold: " held", fromOverdraft: " overdrawn"}
				shares = append(shares, fmt.Sprintf("%s %d%s", l.Name, steps, words[from]))
			}
		})
		if got := strings.Join(shares, ", "); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
