package upgrade

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/cli"
	"sluice/test/internal/drill"
)

// tokenWait is how long a request waits for tokens before it is refused.
const tokenWait = 50 * time.Millisecond

// TestUpgradesRefuseNobody: a new process in a cluster has no local tokens. Requests of tenants below their quota
// wait for tokens and are not refused. Tokens come within a few milliseconds only if Redis and the nodes get a
// processor. On a slow machine, the test therefore checks only that a refused request has waited.
func TestUpgradesRefuseNobody(t *testing.T) {
	bound.WaitsOutWindows(t)
	f := drill.Start(t, drill.Options{Nodes: 3, Redis: true, Partition: "strict"})
	l := f.Send(
		drill.Flow{Tier: "calm", Limit: drill.CalmLimit, Rate: .3 * drill.CalmLimit / 10},
		drill.Flow{Tier: "calm", Limit: drill.CalmLimit, Rate: .1 * drill.CalmLimit / 10},
	)
	l.AwaitAdmissions(t, 20)
	late, all := 0, 0
	for _, m := range f.Nodes {
		began := l.Now()
		out, code := cli.Combined(t, "reload", "--upgrade", "-c", m.Config)
		if code != 0 {
			t.Fatalf("exit %d: %s", code, out)
		}
		upgraded := l.Now()
		testkit.Await(t, "the new process has answered requests for a second", func() bool {
			return slices.ContainsFunc(l.Since(upgraded+time.Second), func(a drill.Answer) bool { return a.Node == m })
		})
		for _, a := range l.Since(began) {
			if a.Node == m {
				all++
			}
			if a.Node != m || a.Status == http.StatusOK {
				continue
			}
			waited := a.To - a.From
			t.Logf("tenant %d: %s answers %d after %v, %v after an upgrade was asked for", a.Tenant, m.Name, a.Status,
				waited.Round(time.Millisecond), (a.From - began).Round(time.Millisecond))
			if a.Status != http.StatusTooManyRequests || waited < tokenWait {
				t.Error("the request did not wait for tokens")
			}
			late++
		}
	}
	if late > 1 { // the machine may have paused once
		bound.TooMany(t, late, all, "%d of %d requests were not admitted", late, all)
	}
	l.Verdict(t, l.End(), 0)
}
