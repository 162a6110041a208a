package lease

import (
	"runtime"
	"testing"
	"time"

	"sluice/internal/testkit/growth"
	"sluice/limiter/core"
)

func TestGrowthWithReplacedProcesses(t *testing.T) {
	growth.Check(t, growth.Sizes{Of: "replaced processes", Quick: 100, Full: 1000}, func(t *testing.T, g *growth.Run) {
		now := Instant{MonoNS: int64(time.Hour)}
		n := NewNode(Options{Self: 1<<32 | 7, Saves: true})
		it := monthOfRows(g.Size, monthly)
		before := growth.Heap()
		n.tables.merge(now, it)
		g.Figure("a monthly quota", growth.Linear, "bytes of memory", growth.Heap()-before)
		runtime.KeepAlive(it)

		saved := int64(0)
		g.Count("bytes in the journal", func() int64 { return saved })
		second := func() {
			now.MonoNS += int64(time.Second)
			take := core.Take{From: 5, Seq: uint64(now.MonoNS / 1e9), Want: 1, Most: 1}
			n.owner.grant(now, n.tables.of(now, it.Key, monthly), take, 0)
			n.tables.collectGarbage(now)
			saved += int64(len(n.AppendUnsaved(nil, now, true)))
		}
		for range 90 {
			second()
		}
		g.Line("a minute with a take in each second", growth.None, func() {
			for range 60 {
				second()
			}
		})
		_, bytes := n.transfer.itemOf(now, it.Key)
		g.Figure("its table for another node", growth.Linear, "bytes in messages", int64(bytes))
	})
}
