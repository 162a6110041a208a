package quota

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/limiter"
	"sluice/proxy/outcome"
	"sluice/tenant/hits"
	"sluice/tenant/store"
)

// withShadows gives the customer's node a record and a queue, which does not run yet.
func (c *customer) withShadows(o limiter.Options) *Node {
	n := c.limits.node
	n.Limiter, n.Hits = limiter.New(o), hits.NewRecord()
	n.Shadows = NewShadowQueue(n.Limiter, n.Hits, n.Log)
	return n
}

// workOff makes the queued charges, and returns the numbers of all hits and of dropped charges.
func workOff(n *Node) (requests, unchecked int64) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Shadows.Run(ended)
	report := n.Hits.Report(hits.Query{})
	for _, row := range report.Items {
		requests += row.Requests
	}
	return requests, report.Unchecked
}

func TestAShadowLimitReportsWhatItWouldRejectAndChangesNoResponse(t *testing.T) {
	const quota = "{requests: 9000, per: 2h}"
	for _, limit := range []string{
		"name: trial, requests: 20, per: 1m",
		"name: trial, requests: 60, per: month",
		"name: trial, requests: 900, per: 1h, burst: {rate: 1/s, size: 5}",
		"name: trial, requests: 30, per: 1h, routes: [five]",
		"name: trial, requests: 25, per: 1h, by: subject",
		"name: trial, budget: 2, unit: USD, per: day",
		"requests: 9, per: day, by: tenant, tiers: {standard: 12}",
		"requests: 9, by: subject, cost: 2",
		"requests: 9, by: address",
		"requests: 9, by: route",
		`requests: 4, by: "query:n"`,
	} {
		build := func(t *testing.T, mode string) *customer {
			tier, route := quota, "  - {name: tried, path: /tried, service: app}\n"
			switch written := "{" + limit + ", mode: " + mode + "}"; {
			case mode == "":
			case strings.HasPrefix(limit, "name"):
				tier += ", " + written
			default:
				route = strings.Replace(route, "}", ", limit: "+written+"}", 1)
			}
			c := newCustomer(t, tier, route)
			c.use(store.KindTenant, store.Tenant{BillingDay: 17})
			return c
		}
		t.Run(limit, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				compareModes(t, build(t, ""), build(t, "shadow"), build(t, "enforce"))
			})
		})
	}
}

// compareModes sends the same requests without a limit, with it in shadow mode, and with it enforced.
func compareModes(t *testing.T, without, shadow, enforced *customer) {
	node, g := shadow.withShadows(limiter.Options{}), generator{Rand: rand.New(rand.NewPCG(1, 0))}
	var rejected int64
	for i := range 200 {
		time.Sleep(pick(g, 0, time.Second))
		target := pick(g, "/tried", "/five", "/rows") + "?n=" + pick(g, "0.05", "0.30")
		end := pick(g, served, served, ending{status: http.StatusBadGateway, by: outcome.Failure},
			ending{by: outcome.Client})
		subject, address := pick(g, "ann", "bob", ""), netip.MustParseAddr(pick(g, "192.0.2.1", "2001:db8::1"))
		call := func(c *customer) answer {
			c.caller.Identity.Subject, c.caller.Address = subject, address
			return c.callWith(target, end)
		}
		if got, want := fmt.Sprint(call(shadow)), fmt.Sprint(call(without)); got != want {
			t.Fatalf("request %d: %s\nwant: %s", i, got, want)
		}
		if call(enforced).StatusCode == http.StatusTooManyRequests {
			rejected++
		}
	}
	if got, unchecked := workOff(node); got != rejected || rejected == 0 || unchecked != 0 {
		t.Errorf("%d hits and %d unchecked, want %d hits, and some", got, unchecked, rejected)
	}
}

const trialOfOne = "{requests: 9000}, {name: trial, requests: 1, mode: shadow}"

func TestAFullQueueDropsChargesAndReportsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCustomer(t, trialOfOne, "")
		node := c.withShadows(limiter.Options{})
		for range shadowLaneSize + 7 {
			c.expect("/x", 200)
		}
		if got, unchecked := workOff(node); got != shadowLaneSize-1 || unchecked != 7 {
			t.Errorf("%d hits and %d unchecked, want %d and 7", got, unchecked, shadowLaneSize-1)
		}
	})
}

func TestRejectedAndBypassedRequestsAreNoHits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCustomer(t, trialOfOne, "")
		node := c.withShadows(limiter.Options{})
		c.expect("/export", 200, 200, 429)
		c.limits.Bypasses = []Bypass{{Until: time.Now().Add(time.Hour)}}
		c.expect("/x", 200)
		if got, _ := workOff(node); got != 1 {
			t.Errorf("%d hits, want only the second request", got)
		}
	})
}

func TestShadowCountsLeaveRoomForEnforcedOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCustomer(t, "{requests: 9000}, {name: trial, requests: 1, by: subject, mode: shadow}",
			"  - {path: /tried, service: app, limit: {requests: 1, by: address, mode: shadow}}\n")
		node := c.withShadows(limiter.Options{MaxKeys: 160})
		for i := range 200 {
			c.caller.Identity.Subject, c.caller.Address = fmt.Sprint(i), netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})
			c.expect("/tried", 200)
		}
		_, unchecked := workOff(node)
		if s := node.Limiter.Stats(); s.Keys > 20+shadowLanes || s.Addresses != 0 || unchecked != 201-s.Keys {
			t.Errorf("%d keys, %d addresses, %d unchecked; want about 20, none, and all other users",
				s.Keys, s.Addresses, unchecked)
		}
	})
}

func TestWithoutShadowLimitsTheQueueStaysClosed(t *testing.T) {
	c := newCustomer(t, "{requests: 9}", "")
	node := c.withShadows(limiter.Options{})
	c.expect("/x", 200)
	workOff(node)
	if q := node.Shadows; q.lanes[0] != nil || q.addresses != nil {
		t.Error("the queue has lanes or a limiter, want neither")
	}
}
