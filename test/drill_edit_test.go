//go:build integration

package test

import (
	"testing"
	"time"
)

// editDrill lowers a limit node by node while all nodes are upgraded, and then raises it in the same way.
func editDrill() drill {
	const lower = hotLimit * 2 / 3
	var from, until time.Duration // the time in which the lower limit was in force on all nodes
	return drill{
		name: "limits are edited while all nodes are upgraded", redis: true,
		break_: func(t *testing.T, f *testCluster) {
			rollOut(t, f, lower)
			from = f.clients.now()
			time.Sleep(3 * tierWindow)
			until = f.clients.now()
		},
		fix: func(t *testing.T, f *testCluster) {
			rollOut(t, f, hotLimit)
			fixRedis(t, f)
			raised := f.clients.now()
			time.Sleep(2 * tierWindow)
			if j := judge(f.clients.since(raised), 0, tierWindow); j.peak <= lower {
				t.Errorf("raised to %d again, at most %d are admitted in a window", hotLimit, j.peak)
			}
		},
		then: func(t *testing.T, answers []answer) {
			var under []answer
			for _, a := range answers {
				if a.from > from && a.to < until {
					under = append(under, a)
				}
			}
			if j := judge(under, 0, tierWindow); j.peak > lower || j.peak < lower*9/10 {
				t.Errorf("lowered to %d, at most %d were admitted in a window", lower, j.peak)
			} else {
				t.Logf("lowered to %d, at most %d were admitted in a window", lower, j.peak)
			}
		},
	}
}

// rollOut changes the limit of the tier hot in the configuration of one node after the other, and upgrades each at
// once.
func rollOut(t *testing.T, f *testCluster, limit int) {
	for _, m := range f.nodes {
		m.edit(t, "hot", limit)
		if out, code := sluice(t, "upgrade", "-c", m.Config); code != 0 {
			t.Fatalf("exit %d: %s", code, out)
		}
	}
}
