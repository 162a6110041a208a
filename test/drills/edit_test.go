package drills

import (
	"testing"
	"time"

	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
)

// editDrill lowers a limit node by node while all nodes are upgraded, and then raises it in the same way.
func editDrill() drill.Fault {
	const lower = drill.HotLimit * 2 / 3
	var from, until time.Duration // the time in which the lower limit was in force on all nodes
	return drill.Fault{
		Name: "limits are edited while all nodes are upgraded", Redis: true,
		Cause: func(t *testing.T, f *drill.Cluster) {
			rollOut(t, f, lower)
			from = f.Clients.Now()
			time.Sleep(3 * drill.TierWindow)
			until = f.Clients.Now()
		},
		Fix: func(t *testing.T, f *drill.Cluster) {
			rollOut(t, f, drill.HotLimit)
			drill.FixRedis(t, f)
			raised := f.Clients.Now()
			time.Sleep(2 * drill.TierWindow)
			if j := drill.Judge(f.Clients.Since(raised), 0, drill.TierWindow); j.Peak <= lower {
				t.Errorf("raised to %d again, at most %d are admitted in a window", drill.HotLimit, j.Peak)
			}
		},
		Then: func(t *testing.T, answers []drill.Answer) {
			var under []drill.Answer
			for _, a := range answers {
				if a.From > from && a.To < until {
					under = append(under, a)
				}
			}
			if j := drill.Judge(under, 0, drill.TierWindow); j.Peak > lower || j.Peak < lower*9/10 {
				t.Errorf("lowered to %d, at most %d were admitted in a window", lower, j.Peak)
			} else {
				t.Logf("lowered to %d, at most %d were admitted in a window", lower, j.Peak)
			}
		},
	}
}

// rollOut changes the limit of the tier hot in the configuration of one node after the other, and upgrades each at
// once.
func rollOut(t *testing.T, f *drill.Cluster, limit int) {
	for _, m := range f.Nodes {
		m.Edit(t, "hot", limit)
		if out, code := cli.Combined(t, "reload", "--upgrade", "-c", m.Config); code != 0 {
			t.Fatalf("exit %d: %s", code, out)
		}
	}
}
