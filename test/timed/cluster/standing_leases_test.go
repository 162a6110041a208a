package cluster

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/drill"
	"sluice/test/internal/issuers"
)

const (
	monthlyQuota = 1000
	monthlyTier  = "\n  monthly: {requests: 1000, per: month, burst: {rate: 3000/s, size: 3000}}"
)

// monthlyTenants count what a cluster admits for each of them.
type monthlyTenants struct {
	*drill.Cluster
	bearers  []testkit.Option
	admitted []int
}

// upgradedTenants returns two tenants that had standing leases while all nodes were upgraded.
//
// A node waits only 40 ms for the authority to take its leases back, and strict writes off the rest. So an upgrade that
// a busy machine has slowed down that much is repeated with other tenants.
func upgradedTenants(t *testing.T, f *drill.Cluster) (m *monthlyTenants) {
	const tenants, giveBackWithin = 2, 40 * time.Millisecond
	for round := range 5 {
		m = &monthlyTenants{Cluster: f, admitted: make([]int, tenants)}
		for i := range tenants {
			claims := issuer.Claims{Tenant: fmt.Sprintf("tenant-%d-%d", round, i), Tier: "monthly", Subject: "s"}
			m.bearers = append(m.bearers, testkit.Bearer(issuers.Token(t, f.Issuer, claims)))
		}
		m.request(100)
		drill.UpgradeAll(t, f)
		var longest time.Duration
		for _, node := range f.Nodes {
			line := fmt.Sprintf(`"generation":%d,.*"decisions_paused":"([^"]+)"`, round+2)
			longest = max(longest, must.Get(time.ParseDuration(node.WaitOutput(line, testkit.Timeout)[1])))
		}
		if longest < giveBackWithin {
			break
		}
		t.Logf("a node has paused for %v", longest)
	}
	return m
}

// request sends so many requests of each tenant, to the nodes in turn.
func (m *monthlyTenants) request(times int) {
	var clients []*testkit.Client
	for _, node := range m.Nodes {
		clients = append(clients, node.Client(m.T))
	}
	for tenant, bearer := range m.bearers {
		for i := range times {
			if clients[i%len(clients)].Get("/", bearer).Status == http.StatusOK {
				m.admitted[tenant]++
			}
		}
	}
}

// wantExactQuotas sends more than the rest of each quota.
func (m *monthlyTenants) wantExactQuotas() {
	m.T.Helper()
	m.request(monthlyQuota)
	testkit.Eventually(m.T, drill.Takeover, func() error { // on a busy machine, some requests get no answer in time
		m.request(30)
		for _, admitted := range m.admitted {
			if admitted != monthlyQuota {
				return fmt.Errorf("%v requests were admitted, want %d of each tenant", m.admitted, monthlyQuota)
			}
		}
		return nil
	})
}

// Standing leases go back when nodes are upgraded. In the strict mode they would count as used otherwise.
func TestUpgradesCostNoQuota(t *testing.T) {
	t.Parallel()
	f := drill.Start(t, drill.Options{Nodes: 3, Partition: "strict", More: monthlyTier})
	upgradedTenants(t, f).wantExactQuotas()
}

// Redis has the only record of what was used before all nodes were restarted. One tenant sends nothing between the
// restart and the day on which Redis loses its memory.
func TestQuotasOutlastARestartOfAllNodesAndThenRedis(t *testing.T) {
	t.Parallel()
	f := drill.Start(t, drill.Options{Nodes: 3, Redis: true, Partition: "strict", More: monthlyTier})
	tenants := upgradedTenants(t, f)
	tenants.request(100)
	for _, m := range f.Nodes {
		m.Stop()
	}
	for _, m := range f.Nodes {
		m.Launch()
	}
	for _, m := range f.Nodes {
		m.WaitOutput("quotas have been read from redis", drill.Recovery)
	}
	tenants.bearers = tenants.bearers[:1]
	tenants.request(100)
	tenants.bearers = tenants.bearers[:2]

	term := f.Nodes[0].Epoch(t)
	f.Server.Flush()
	testkit.Eventually(t, drill.Takeover, func() error {
		if f.Nodes[0].Epoch(t) == term {
			return fmt.Errorf("the term is still %d", term)
		}
		return nil
	})
	f.AwaitAuthority("redis", drill.Recovery, f.Nodes...)
	tenants.wantExactQuotas()
}
