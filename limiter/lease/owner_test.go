package lease

import (
	"testing"
	"time"

	"sluice/limiter/core"
)

// A node that kept a table in an earlier term hears no more of it, not even that its tokens were returned.
func TestATableEndsWhenNobodyRenewsItsTokens(t *testing.T) {
	limit := Limit{Tokens: 1000, Window: time.Hour}
	now := Instant{MonoNS: int64(time.Hour)}
	n := NewNode(Options{Self: 1<<32 | 7})
	holding := core.Take{From: 5, Seq: 1, Row: core.Row{Granted: 30}, Complete: true}
	abandoned, renewed := Key{1, 1}, Key{2, 2}
	n.tables.learn(now, copyItem(abandoned, limit, holding))
	for passed := time.Duration(0); passed <= limit.Window+2*renewAfter; passed += renewAfter {
		if n.tables.get(abandoned) == nil {
			t.Fatalf("the table has ended before %v, when its tokens may have been spent within the window", passed)
		}
		n.tables.collectGarbage(now)
		n.tables.learn(now, copyItem(renewed, limit, holding))
		now.MonoNS += int64(renewAfter)
	}
	n.tables.collectGarbage(now)
	if k := n.tables.get(renewed); n.Tables() != 1 || k == nil || k.Held != 30 {
		t.Errorf("%d tables are left, and the one that was renewed is %+v", n.Tables(), k)
	}
}
