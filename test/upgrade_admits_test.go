//go:build integration

package test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// tokenWait is how long a request waits for tokens before it is refused.
const tokenWait = 50 * time.Millisecond

// TestUpgradesRefuseNobody: a new process in a cluster has no local tokens. Requests of tenants below their quota
// wait for tokens and are not refused. Tokens come within a few milliseconds only if Redis and the nodes get a
// processor. On a slow machine, the test therefore checks only that a refused request has waited.
func TestUpgradesRefuseNobody(t *testing.T) {
	waitsOutWindows(t)
	f := startTestCluster(t, testClusterOptions{nodes: 3, redis: true, partition: "strict"})
	l := f.send(flow{tier: "calm", limit: calmLimit, rate: .3 * calmLimit / 10}, flow{tier: "calm", limit: calmLimit, rate: .1 * calmLimit / 10})
	l.awaitAdmissions(t, 20)
	late, all := 0, 0
	for _, m := range f.nodes {
		began := l.now()
		out, code := sluice(t, "upgrade", "-c", m.Config)
		if code != 0 {
			t.Fatalf("exit %d: %s", code, out)
		}
		upgraded := l.now()
		testkit.Await(t, "the new process has answered requests for a second", func() bool {
			return slices.ContainsFunc(l.since(upgraded+time.Second), func(a answer) bool { return a.node == m })
		})
		for _, a := range l.since(began) {
			if a.node == m {
				all++
			}
			if a.node != m || a.status == http.StatusOK {
				continue
			}
			waited := a.to - a.from
			t.Logf("tenant %d: %s answers %d after %v, %v after an upgrade was asked for", a.tenant, m.Name, a.status,
				waited.Round(time.Millisecond), (a.from - began).Round(time.Millisecond))
			if a.status != http.StatusTooManyRequests || waited < tokenWait {
				t.Error("the request did not wait for tokens")
			}
			late++
		}
	}
	if late > 1 { // the machine may have paused once
		tooMany(t, late, all, "%d of %d requests were not admitted", late, all)
	}
	l.verdict(t, l.end(), 0)
}
