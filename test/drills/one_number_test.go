package drills

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"sluice/internal/issuer"
	"sluice/internal/testkit"
	"sluice/test/internal/drill"
	"sluice/test/internal/issuers"
)

// Each request takes one token of the tenant's quota, which the headers show, and one of a budget, which has an alert.
const (
	oneNumberQuota  = 1000
	oneNumberBudget = 2000
	oneNumberRoute  = ", {name: paid, path: /paid, service: app, limit: {budget: 2000, per: 1h, cost: {from: header:X-Cost}}}"
	oneNumberMore   = `
  hourly: {requests: 1000, per: 1h}
alerts: {interval: 1s, rules: {budget: "> 1% for 0s until < 0.5%"}}`
)

// oneNumber is the client of TestDrillsShowOneNumber.
type oneNumber struct {
	*drill.Cluster
	bearer   testkit.Option
	admitted int64
}

// TestDrillsShowOneNumber reads what a tenant has used in every place and on every node, ten seconds after each fault.
// The faults come right after requests, so that nodes have uses that they have not reported.
func TestDrillsShowOneNumber(t *testing.T) {
	for _, c := range []struct {
		redis     bool
		partition string
	}{{false, "strict"}, {true, "strict"}, {false, "available"}, {true, "available"}} {
		t.Run(fmt.Sprint("redis ", c.redis, ", ", c.partition), func(t *testing.T) {
			choose(t)
			t.Parallel()
			f := drill.Start(t, drill.Options{
				Nodes: 3, Redis: c.redis, Partition: c.partition, Routes: oneNumberRoute, More: oneNumberMore,
				Service: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					w.Header().Set("X-Cost", "1")
					io.WriteString(w, "ok")
				}),
			})
			claims := issuer.Claims{Tenant: "acme", Tier: "hourly", Subject: "s"}
			o := &oneNumber{Cluster: f, bearer: testkit.Bearer(issuers.Token(t, f.Issuer, claims))}
			for _, fault := range []struct {
				name  string
				cause func()
			}{
				{"no fault", func() {}},
				{"killed", func() { f.Kill(f.Nodes[0]) }},
				{"started again", func() { f.Restart(f.Nodes[0]) }},
				{"upgraded", func() { drill.UpgradeAll(t, f) }},
				{"replaced", func() { drill.ReplaceAll(t, f) }},
			} {
				for i, up := 0, f.Running().Nodes; i < 150; i++ {
					o.request(up[i%len(up)])
				}
				fault.cause()
				due := time.Now().Add(10 * time.Second)
				for _, m := range f.Running().Nodes { // a node has metrics of the tenants that it has seen
					testkit.Eventually(t, drill.Takeover, func() error {
						if status := o.request(m).Status; status != http.StatusOK {
							return fmt.Errorf("status %d", status)
						}
						return nil
					})
				}
				time.Sleep(time.Until(due)) // the numbers must agree by then, so polling would loosen the test
				o.compare(fault.name)
			}
			f.Freeze(f.Nodes[2])
			o.wantMissing(f.Nodes[0], f.Nodes[2].Name)
			f.AwaitDead(f.Nodes[2])
			o.wantMissing(f.Nodes[0], f.Nodes[2].Name)
			f.Thaw(f.Nodes[2])
		})
	}
}

func (o *oneNumber) request(m *drill.Member) *testkit.Response {
	r := m.Client(o.T).Get("/paid", o.bearer)
	if r.Status == http.StatusOK {
		o.admitted++
	}
	return r
}

// read decodes an answer of a node's admin API.
func (o *oneNumber) read(m *drill.Member, path string, answer any) {
	secret, err := os.ReadFile(filepath.Join(m.Dir, "data/admin.token"))
	if err != nil {
		o.T.Fatal(err)
	}
	bearer := testkit.Bearer(strings.TrimSpace(string(secret)))
	testkit.NewClient(o.T, m.AdminURL).Get("/api/v1"+path, bearer).Want(http.StatusOK).JSON(answer)
}

// usageAnswer is the list of all tenants, or what the page of a tenant and `sluice tenant get` show.
type usageAnswer struct {
	Missing []string
	Items   []struct {
		Used, Limit int64
		Silent      []string
	}
}

const usageOfAcme = "/tenants/acme/usage?tier=hourly"

// compare compares each number with the client's count, to 1 % of its limit. A node that is killed takes its
// unreported uses with it. It reports them at 0.9 % of the limit, so they exceed 1 % only if that report is late.
func (o *oneNumber) compare(after string) {
	var furthest int64
	agrees := func(m *drill.Member, where string, used, limit int64) {
		off := max(used-o.admitted, o.admitted-used)
		if furthest = max(furthest, off); 100*off > limit || limit != oneNumberQuota && where != "the alert" {
			o.T.Errorf("%s: %s of %s says %d of %d; the client has counted %d", after, where, m.Name, used, limit, o.admitted)
		}
	}
	number := func(text string) float64 {
		n, err := strconv.ParseFloat(text, 64)
		if err != nil {
			o.T.Errorf("%s: %v", after, err)
		}
		return n
	}
	for _, m := range o.Running().Nodes {
		for where, path := range map[string]string{"the list": "/usage", "the usage": usageOfAcme} {
			var u usageAnswer
			if o.read(m, path, &u); len(u.Items) == 0 {
				o.T.Fatalf("%s: %s of %s is empty", after, where, m.Name)
			}
			agrees(m, where, u.Items[0].Used, u.Items[0].Limit)
		}
		metrics := string(testkit.NewClient(o.T, m.AdminURL).Get("/metrics").Want(http.StatusOK).Body)
		_, sample, _ := strings.Cut(metrics, `sluice_tenant_quota_used_ratio{tenant="acme"} `)
		sample, _, _ = strings.Cut(sample, "\n")
		agrees(m, "the metric", int64(math.Round(number(sample)*oneNumberQuota)), oneNumberQuota)

		var alerts struct {
			Items []struct {
				Kind  string
				Value float64
			}
		}
		o.read(m, "/alerts", &alerts)
		var spent int64
		for _, a := range alerts.Items {
			if a.Kind == "budget" {
				spent = int64(math.Round(a.Value * oneNumberBudget))
			}
		}
		agrees(m, "the alert", spent, oneNumberBudget)
	}
	for _, m := range o.Running().Nodes { // last, because these requests count
		h := o.request(m).Want(http.StatusOK).Header
		limit, left := int64(number(h.Get("X-RateLimit-Limit"))), int64(number(h.Get("X-RateLimit-Remaining")))
		agrees(m, "the header", limit-left, limit)
		var explained struct {
			Limits []struct{ Limit, Remaining int64 }
		}
		o.read(o.Nodes[1], "/requests/"+h.Get("X-Request-ID"), &explained)
		if !slices.Contains(explained.Limits, struct{ Limit, Remaining int64 }{limit, left}) {
			o.T.Errorf("%s: explain says %+v, the header of %s %d of %d left", after, explained.Limits, m.Name, left, limit)
		}
	}
	o.T.Logf("%s: no number is further than %d from the %d that the client has counted", after, furthest, o.admitted)
}

// wantMissing checks that the numbers name a node that does not answer.
func (o *oneNumber) wantMissing(at *drill.Member, name string) {
	var list, usage usageAnswer
	if o.read(at, usageOfAcme, &usage); !slices.Contains(usage.Items[0].Silent, name) {
		o.T.Errorf("the usage does not say that %s is silent: %+v", name, usage)
	}
	testkit.Eventually(o.T, 10*time.Second, func() error { // the list is made every few seconds
		if o.read(at, "/usage", &list); !slices.Contains(list.Missing, name) {
			return fmt.Errorf("the list does not say that %s is missing: %+v", name, list)
		}
		return nil
	})
}
