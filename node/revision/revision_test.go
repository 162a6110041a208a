package revision

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cluster/replicated"
	"sluice/conf"
	"sluice/conf/conftest"
	"sluice/internal/clock"
	"sluice/internal/must"
)

const withLimits = `
listeners: [{address: "127.0.0.1:1"}]
services: {app: {upstreams: ["http://127.0.0.1:9"]}}
routes: [{path: /*, service: app}]
tiers: {standard: {requests: `

func TestLimitsAreNumberedInTheOrderInWhichTheyCome(t *testing.T) {
	known, err := replicated.Open(replicated.Options{Node: 1})
	if err != nil {
		t.Fatal(err)
	}
	in := func(dir string) *Numbers {
		doc := &conf.Document{Node: conf.Node{DataDir: dir}}
		return New(doc, known, clock.Clock{}, slog.New(slog.DiscardHandler))
	}
	node := func() *Numbers { return in(t.TempDir()) }
	small, large := conftest.Document(t, withLimits+"1000}}"), conftest.Document(t, withLimits+"2000}}")
	one, two := node(), node()
	first := one.Of(small)
	if got := two.Of(small); got != first {
		t.Errorf("two nodes number the same limits %d and %d", first, got)
	}
	second := one.Of(large)
	if second <= first {
		t.Errorf("changed limits have number %d, after %d", second, first)
	}
	if got := node().Of(small); got != first {
		t.Errorf("a node that starts with the old limits gives them number %d, want %d", got, first)
	}
	if got := one.Of(small); got <= second {
		t.Errorf("limits that were taken back have number %d, not above %d", got, second)
	}

	// A process that continues another, or starts after it, knows its last number.
	dir := t.TempDir()
	third := in(dir).Of(small)
	if got := in(dir).Of(small); got != third {
		t.Errorf("the same limits after a restart have number %d, want %d", got, third)
	}
	fourth := in(dir).Of(large)
	if fourth <= third {
		t.Errorf("limits changed by a restart have number %d, after %d", fourth, third)
	}
	if got := in(dir).Of(small); got <= fourth {
		t.Errorf("limits taken back by a restart have number %d, not above %d", got, fourth)
	}
	if err := os.WriteFile(filepath.Join(dir, limitsRevisionFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if in(dir).Of(small) == 0 {
		t.Error("a damaged file leaves limits without a number")
	}
	if now := uint64(time.Now().UnixMilli()); first > now+1 || first < now-60_000 {
		t.Errorf("number %d is not the current time, %d", first, now)
	}
}

// Nodes compile their limits before they have heard of each other.
func TestEqualLimitsGetOneNumberOnceNodesMeet(t *testing.T) {
	small, large := conftest.Document(t, withLimits+"1000}}"), conftest.Document(t, withLimits+"2000}}")
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		synctest.Test(t, func(t *testing.T) {
			nodes := make([]*Numbers, len(order))
			var highest uint64
			for i := range nodes {
				time.Sleep(time.Minute)
				nodes[i] = startNode(t.TempDir(), must.Get(replicated.Open(replicated.Options{Node: uint64(i + 1)})))
				highest = nodes[i].Of(small)
			}
			time.Sleep(time.Minute)
			nodes[order[0]].publish(limitsHash(small), nodes[order[0]].Of(small)) // the last entry may be any node's
			gossip := func() (recompiled int) {
				for range 2 {
					for _, i := range order {
						time.Sleep(time.Second)
						for _, other := range nodes {
							nodes[i].replicated.Merge(other.replicated.VersionsOf(Kind))
						}
						if nodes[i].share() {
							recompiled++
						}
					}
				}
				return recompiled
			}
			if recompiled := gossip(); recompiled < 2 {
				t.Errorf("%v: %d nodes have compiled their limits again, want the two that started first", order, recompiled)
			}
			for i, n := range nodes {
				if got := n.Of(small); got != highest {
					t.Errorf("%v: node %d has the number %d, want %d", order, i, got, highest)
				}
			}

			edited := nodes[0].Of(large)
			if recompiled := gossip(); recompiled > 0 || nodes[1].Of(small) >= edited {
				t.Errorf("%v: after an edit with the number %d, the old limits have %d, and were compiled %d times",
					order, edited, nodes[1].Of(small), recompiled)
			}
		})
	}
}

func TestNodesWithoutGossipAgreeOnEqualLimits(t *testing.T) {
	doc := conftest.Document(t, withLimits+"1000}}")
	synctest.Test(t, func(t *testing.T) {
		shared := map[string]uint64{}
		var nodes []*Numbers
		for i := range 3 {
			time.Sleep(time.Minute)
			n := startNode(t.TempDir(), must.Get(replicated.Open(replicated.Options{Node: uint64(i + 1)})))
			n.ShareThrough(func(_ context.Context, name string, own uint64, _ time.Duration) (uint64, error) {
				shared[name] = max(shared[name], own)
				return shared[name], nil
			})
			n.Of(doc)
			nodes = append(nodes, n)
		}
		for range 2 {
			for _, n := range nodes {
				n.exchange(t.Context())
				n.share()
			}
		}
		if a, b := nodes[0].Of(doc), nodes[2].Of(doc); a != b {
			t.Errorf("the same limits have the numbers %d and %d", a, b)
		}
	})
}
