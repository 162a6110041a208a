//go:build integration

package test

import (
	"fmt"
	"net/http"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
)

const (
	monthlyQuota = 1000
	monthlyTier  = "\n  monthly: {requests: 1000, per: month, burst: {rate: 3000/s, size: 3000}}"
)

// monthlyTenants count what a cluster admits for each of them.
type monthlyTenants struct {
	*testCluster
	bearers  []testkit.Option
	admitted []int
}

func newMonthlyTenants(t *testing.T, f *testCluster, n int) *monthlyTenants {
	m := &monthlyTenants{testCluster: f, admitted: make([]int, n)}
	for i := range n {
		claims := issuer.Claims{Tenant: fmt.Sprint("tenant-", i), Tier: "monthly", Subject: "s"}
		m.bearers = append(m.bearers, testkit.Bearer(token(t, f.issuer, claims)))
	}
	return m
}

// request sends so many requests of each tenant, to the nodes in turn.
func (m *monthlyTenants) request(times int) {
	var clients []*testkit.Client
	for _, node := range m.nodes {
		clients = append(clients, node.Client(m.t))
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
	m.t.Helper()
	m.request(monthlyQuota)
	testkit.Eventually(m.t, takeover, func() error { // on a busy machine, some requests get no answer in time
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
	f := startTestCluster(t, testClusterOptions{nodes: 3, partition: "strict", more: monthlyTier})
	tenants := newMonthlyTenants(t, f, 2)
	tenants.request(100)
	upgradeAll(t, f)
	tenants.wantExactQuotas()
}

// Redis has the only record of what was used before all nodes were restarted. One tenant sends nothing between the
// restart and the day on which Redis loses its memory.
func TestQuotasOutlastARestartOfAllNodesAndThenRedis(t *testing.T) {
	t.Parallel()
	f := startTestCluster(t, testClusterOptions{nodes: 3, redis: true, partition: "strict", more: monthlyTier})
	tenants := newMonthlyTenants(t, f, 2)
	tenants.request(100)
	upgradeAll(t, f)
	tenants.request(100)
	for _, m := range f.nodes {
		m.Stop()
	}
	for _, m := range f.nodes {
		m.Launch()
	}
	for _, m := range f.nodes {
		m.WaitOutput("quotas have been read from redis", recovery)
	}
	tenants.bearers = tenants.bearers[:1]
	tenants.request(100)
	tenants.bearers = tenants.bearers[:2]

	term := f.nodes[0].epoch(t)
	f.server.Flush()
	testkit.Eventually(t, takeover, func() error {
		if f.nodes[0].epoch(t) == term {
			return fmt.Errorf("the term is still %d", term)
		}
		return nil
	})
	f.awaitAuthority("redis", recovery, f.nodes...)
	tenants.wantExactQuotas()
}
