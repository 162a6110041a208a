package drill

import (
	"net/http"
	"testing"
	"time"

	"sluice/internal/testkit"
)

// Availability is a fault during which tenants below their quota are served.
type Availability struct {
	Nodes int
	Redis bool
	Fault func(t *testing.T, f *Cluster)
}

// ReplaceAll replaces all nodes by nodes with other names, one after the other, and waits only for readiness. Pods of
// a Kubernetes Deployment are replaced in this way. Those of a StatefulSet keep their names, as in RestartAll.
func ReplaceAll(t *testing.T, f *Cluster) {
	for _, m := range f.Nodes {
		m.Down.Store(true)
		m.Stop()
		m.rename(t, m.Name+"-next")
		f.Restart(m)
	}
}

// mostNearQuota is the largest share of its requests that a tenant near its quota may lose in a drill, because the next
// authority grants nothing before it knows what was used.
const mostNearQuota = 0.02

// Play sends requests at 30 % and at 80 % of a quota before, during and after the fault, and judges the answers.
func (d Availability) Play(t *testing.T) {
	f := Start(t, Options{Nodes: d.Nodes, Redis: d.Redis, Partition: "available"})
	// The third tenant uses all that it can get, up to the bound of this mode.
	l := f.Send(
		Flow{Tier: "hot", Limit: HotLimit, Rate: .3 * HotLimit / 10},
		Flow{Tier: "hot", Limit: HotLimit, Rate: .8 * HotLimit / 10},
		Flow{Tier: "hot", Limit: HotLimit, Rate: 3 * HotLimit / 10},
	)
	l.AwaitAdmissions(t, 20)
	testkit.Eventually(t, Takeover, func() error { return l.sentFor(TierWindow) })
	began := l.Now()
	d.Fault(t, f)
	broken := l.Now()
	testkit.Eventually(t, Takeover, func() error { return l.sentFor(broken + TierWindow) })
	answers := l.End()
	var sent, refused [2]int // requests of the tenants below their quotas
	for _, a := range answers {
		if a.From < began || a.down || a.Tenant == 2 {
			continue
		}
		sent[a.Tenant]++
		if a.Status == http.StatusOK {
			continue
		}
		refused[a.Tenant]++
		t.Logf("tenant %d at %s after %v: status %d, %v", a.Tenant, a.Node.Name, (a.From - began).Round(time.Second), a.Status, a.Err)
		if a.Status != http.StatusTooManyRequests {
			t.Errorf("a request failed with status %d", a.Status)
		}
	}
	peak := Judge(answers, 2, TierWindow).Peak
	t.Logf("%d of %d refused; %.0f tokens of the nodes' shares; at most %d of %d in a window", refused, sent,
		f.Running().metric("sluice_limit_share_total"), peak, HotLimit)
	if refused[0] > 0 {
		t.Errorf("%d requests of a tenant at 30 %% of its quota were refused", refused[0])
	}
	if float64(refused[1]) > mostNearQuota*float64(sent[1]) {
		t.Errorf("%d of %d requests of a tenant at 80 %% of its quota were refused", refused[1], sent[1])
	}
	if peak > 2*HotLimit {
		t.Errorf("%d admitted within a window, the bound is twice %d", peak, HotLimit)
	}
}
