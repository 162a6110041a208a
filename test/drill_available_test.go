//go:build integration

package test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// availabilityDrill is a fault during which tenants below their quota are served.
type availabilityDrill struct {
	nodes int
	redis bool
	fault func(t *testing.T, f *testCluster)
}

// replaceAll replaces all nodes by nodes with other names, one after the other, and waits only for readiness. Pods of
// a Kubernetes Deployment are replaced in this way. Those of a StatefulSet keep their names, as in restartAll.
func replaceAll(t *testing.T, f *testCluster) {
	for _, m := range f.nodes {
		m.down.Store(true)
		m.Stop()
		m.rename(t, m.Name+"-next")
		f.restart(m)
	}
}

// rename turns a stopped node into a new one with another name and no data.
func (m *member) rename(t *testing.T, name string) {
	t.Helper()
	text, err := os.ReadFile(m.Config)
	if err != nil {
		t.Fatal(err)
	}
	renamed := strings.Replace(string(text), `name: "`+m.Name+`"`, `name: "`+name+`"`, 1)
	if err := os.WriteFile(m.Config, []byte(renamed), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(m.Dir, "data")); err != nil {
		t.Fatal(err)
	}
	m.Name = name
}

// mostNearQuota is the largest share of its requests that a tenant near its quota may lose in a drill, because the next
// authority grants nothing before it knows what was used.
const mostNearQuota = 0.02

// TestDrillsRefuseNobodyBelowTheQuota tests the mode available with one fault. test/drills has the others.
func TestDrillsRefuseNobodyBelowTheQuota(t *testing.T) {
	waitsOutWindows(t)
	t.Run("two nodes are replaced by new names", func(t *testing.T) {
		t.Parallel()
		availabilityDrill{nodes: 2, fault: replaceAll}.play(t)
	})
}

// play sends requests at 30 % and at 80 % of a quota before, during and after the fault, and judges the answers.
func (d availabilityDrill) play(t *testing.T) {
	f := startTestCluster(t, testClusterOptions{nodes: d.nodes, redis: d.redis, partition: "available"})
	// The third tenant uses all that it can get, up to the bound of this mode.
	l := f.send(
		flow{tier: "hot", limit: hotLimit, rate: .3 * hotLimit / 10}, flow{tier: "hot", limit: hotLimit, rate: .8 * hotLimit / 10},
		flow{tier: "hot", limit: hotLimit, rate: 3 * hotLimit / 10},
	)
	l.awaitAdmissions(t, 20)
	testkit.Eventually(t, takeover, func() error { return l.sentFor(tierWindow) })
	began := l.now()
	d.fault(t, f)
	broken := l.now()
	testkit.Eventually(t, takeover, func() error { return l.sentFor(broken + tierWindow) })
	answers := l.end()
	var sent, refused [2]int // requests of the tenants below their quotas
	for _, a := range answers {
		if a.from < began || a.down || a.tenant == 2 {
			continue
		}
		sent[a.tenant]++
		if a.status == http.StatusOK {
			continue
		}
		refused[a.tenant]++
		t.Logf("tenant %d at %s after %v: status %d, %v", a.tenant, a.node.Name, (a.from - began).Round(time.Second), a.status, a.err)
		if a.status != http.StatusTooManyRequests {
			t.Errorf("a request failed with status %d", a.status)
		}
	}
	peak := judge(answers, 2, tierWindow).peak
	t.Logf("%d of %d refused; %.0f tokens of the nodes' shares; at most %d of %d in a window", refused, sent,
		f.running().metric("sluice_limit_share_total"), peak, hotLimit)
	if refused[0] > 0 {
		t.Errorf("%d requests of a tenant at 30 %% of its quota were refused", refused[0])
	}
	if float64(refused[1]) > mostNearQuota*float64(sent[1]) {
		t.Errorf("%d of %d requests of a tenant at 80 %% of its quota were refused", refused[1], sent[1])
	}
	if peak > 2*hotLimit {
		t.Errorf("%d admitted within a window, the bound is twice %d", peak, hotLimit)
	}
}

// sentFor returns an error if the clients have sent for less than d.
func (c *clients) sentFor(d time.Duration) error {
	if c.now() < d {
		return fmt.Errorf("clients have sent for %v", c.now())
	}
	return nil
}

// running returns the cluster without the nodes that are down.
func (c *testCluster) running() *testCluster {
	up := *c
	up.nodes = nil
	for _, m := range c.nodes {
		if !m.down.Load() {
			up.nodes = append(up.nodes, m)
		}
	}
	return &up
}
