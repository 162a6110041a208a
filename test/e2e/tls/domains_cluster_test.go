package tls

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/internal/testkit/pgtest"
	"sluice/tenant/store"
	"sluice/test/internal/cli"
)

// TestCustomerDomainsInACluster adds so many domains, four for each tenant, and allows so many orders in five seconds.
var customerDomains, customerOrders = long.Size(24, 2000), long.Size(10, 25)

// TestCustomerDomainsInACluster adds domains on three nodes while clients visit those that are finished. The node that
// orders is killed, and its successor is upgraded. Limits are low, and one domain fails again and again.
func TestCustomerDomainsInACluster(t *testing.T) {
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		addDomains(t, "sqlite://"+filepath.Join(t.TempDir(), "common.db"))
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		database := pgtest.Start(t)
		v := addDomains(t, database.URL)

		// A node that starts while the database is down serves all domains.
		n := v.nodes[0]
		testkit.Await(t, "the copies of all certificates", func() bool {
			copies, _ := filepath.Glob(filepath.Join(n.Dir, "data/certificates/*.pem"))
			return len(copies) == customerDomains
		})
		n.Stop()
		database.Kill()
		n.Start()
		for _, d := range v.finished {
			n.serves("200 tenant "+d.Tenant, d.Name, "/free")
		}
		cli.Says(t, 1, []string{"database"}, "tenant", "domain", "create", "acme", "late.acme.test", "-c", n.Config)
	})
}

// visitors request finished domains from the nodes that a load balancer would choose.
type visitors struct {
	requests, failed atomic.Int64

	mu       sync.RWMutex // guards the fields below, and is held for reading during a request
	nodes    []*domainNode
	finished []store.DomainReport
}

func (v *visitors) run(ctx context.Context, t *testing.T) {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) { // leave the processor to the orders
		v.mu.RLock()
		if len(v.finished) > 0 {
			// Half of the requests go to the newest domain, of which some nodes may not have heard yet.
			d := v.finished[min(rand.N(2*len(v.finished)), len(v.finished)-1)]
			n := v.nodes[rand.N(len(v.nodes))]
			got, leaf, err := n.visit(d.Name, "/free") // quotas during faults have drills of their own
			v.requests.Add(1)
			if err != nil || got != "200 tenant "+d.Tenant || !slices.Equal(leaf.DNSNames, []string{d.Name}) {
				if v.failed.Add(1) <= 5 {
					t.Errorf("%s at %s: %q, %v", d.Name, n.address, got, err)
				}
			}
		}
		v.mu.RUnlock()
	}
}

// await waits until so many domains are finished, for as long as more become so.
func (v *visitors) await(t *testing.T, count int) {
	t.Helper()
	for progress := time.Now(); len(v.finished) < count; time.Sleep(max(200*time.Millisecond, time.Duration(customerDomains)*time.Millisecond)) {
		n := v.nodes[0]
		if time.Since(progress) > testkit.Timeout {
			t.Fatalf("%d domains are finished, want %d:\n%s", len(v.finished), count, n.Output())
		}
		for after := ""; ; {
			var page struct {
				Items []store.DomainReport
				Next  string
			}
			if n.api(http.MethodGet, "/domains?status=active&limit=1000"+after, nil, &page) != nil {
				break // during the upgrade
			}
			v.mu.Lock()
			for _, d := range page.Items {
				if !slices.ContainsFunc(v.finished, func(was store.DomainReport) bool { return was.Name == d.Name }) {
					v.finished, progress = append(v.finished, d), time.Now()
				}
			}
			v.mu.Unlock()
			if after = "&after=" + page.Next; page.Next == "" {
				break
			}
		}
	}
}

// leader returns the index of the node that orders.
func (v *visitors) leader(t *testing.T) (i int) {
	t.Helper()
	testkit.Await(t, "a node that orders", func() bool {
		i = slices.IndexFunc(v.nodes, func(n *domainNode) bool { return strings.Contains(n.Output(), "certificate issued") })
		return i >= 0
	})
	return i
}

func addDomains(t *testing.T, database string) *visitors {
	const period, certificates, failures = 5 * time.Second, 2, 3
	p, v := newPlatform(t), new(visitors)
	limits := fmt.Sprintf("limits: {orders: {count: %d, per: %s}, certificates: {count: %d, per: %[2]s}, "+
		"failures: {count: %[4]d, per: 1m}}", customerOrders, period, certificates, failures)
	for i := range p.Hosts {
		v.nodes = append(v.nodes, p.node(i, database, limits))
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { v.run(ctx, t) })
	running.Go(func() { v.run(ctx, t) })

	began := time.Now()
	add := func(from, to int) {
		for i := from; i < to; i++ {
			tenant := fmt.Sprintf("tenant-%d", i/4)
			d := store.Domain{Name: fmt.Sprintf("api%d.%s.test", i%4, tenant), Tenant: tenant}
			p.records.AddDNSCNAMERecord(d.Name, "edge.platform.test")
			v.nodes[0].Eventually(testkit.Timeout, func() error {
				return v.nodes[i%len(v.nodes)].api(http.MethodPost, "/domains", d, nil)
			})
		}
	}
	broken := store.Domain{Name: "api.broken.test", Tenant: "broken", Proxied: true}
	p.records.AddDNSARecord(broken.Name, []string{"127.0.0.1"}) // no node listens there
	if err := v.nodes[0].api(http.MethodPost, "/domains", broken, nil); err != nil {
		t.Fatal(err)
	}
	add(0, customerDomains/2)
	v.await(t, customerDomains/4)
	for range failures { // an impatient operator
		if err := v.nodes[0].api(http.MethodPost, "/domains/"+broken.Name+"/check", nil, nil); err != nil {
			t.Error(err)
		}
	}

	i := v.leader(t)
	killed, other := v.nodes[i], p.Hosts[(i+1)%len(p.Hosts)].String()
	v.mu.Lock()
	v.nodes = slices.Delete(v.nodes, i, i+1)
	v.mu.Unlock()
	killed.Kill()
	p.records.DeleteDNSARecord("edge.platform.test")
	p.records.AddDNSARecord("edge.platform.test", []string{other})
	add(customerDomains/2, customerDomains*3/4)
	upgraded := v.nodes[v.leader(t)]
	upgraded.Signal(syscall.SIGHUP)
	add(customerDomains*3/4, customerDomains)
	v.await(t, customerDomains)
	upgraded.WaitOutput(`"msg":"replaced: `, testkit.Timeout)
	stop()
	running.Wait()

	p.audit.check(t, "orders", customerOrders, period)
	p.audit.check(t, "certificates", certificates, period)
	p.audit.check(t, "failures", failures, time.Minute)
	if p.audit.count("failures "+broken.Name) == 0 || v.requests.Load() == 0 {
		t.Error("no challenge has failed, or no request was sent")
	}
	t.Logf("%d domains in %s, with %d orders, %d certificates and %d failed challenges; %d requests, %d failed",
		len(v.finished), time.Since(began).Round(time.Second), p.audit.count("orders"), p.audit.count("certificates"),
		p.audit.count("failures"), v.requests.Load(), v.failed.Load())
	return v
}
