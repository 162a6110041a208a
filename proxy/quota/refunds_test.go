package quota

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"sluice/proxy/outcome"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

var (
	serviceError = ending{status: 500, by: outcome.Failure}
	failures     = []ending{serviceError, {by: outcome.Failure}, {status: 200, by: outcome.Rejection}, {status: 200, by: outcome.Failure}}
)

// The judge counts the requests that the tenant pays for.
func TestOnlyServedAndAbandonedRequestsTakeFromWhatWasBought(t *testing.T) {
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := newCustomer(t, "{requests: 1000}, {name: plan, requests: 5, per: month, overage: 6}", "")
		c.use(store.KindAccount, store.Account{Credits: []store.Credit{{Booking: booking("a", "plan", 4, "", time.Hour)}}})
		sent := 0
		for paid := 0; paid < 15; sent++ {
			end := []ending{served, {by: outcome.Client}, {status: 404}}[random.IntN(3)]
			if random.IntN(3) > 0 {
				end = failures[random.IntN(len(failures))]
			} else {
				paid++
			}
			if a := c.callWith("/", end); a.StatusCode == 429 {
				t.Fatalf("seed %d: rejected with %d of 15 paid: %s", seed, paid, a.body)
			}
			got := c.invoice(usage.Credits, "plan", "") + " " + c.invoice(usage.Overage, "plan", "")
			if want := fmt.Sprint(min(max(0, paid-5), 4), max(0, paid-9)); got != want {
				t.Fatalf("seed %d, after %d paid and then %+v: credits and overage are %s, want %s", seed, paid, end, got, want)
			}
		}
		c.expect("/", 429)
		c.has(fmt.Sprintf("tenant %d/1000, plan 5/5, plan-credits 4/4, plan-overage 6/6", sent))
	}
}

func TestAMeasuredCostOfAFailureCountsOnlyInLimitsThatProtect(t *testing.T) {
	c := newCustomer(t, `{requests: 100}, {name: pace, budget: 9, unit: USD, per: 1h},
    {name: ai, budget: 1, unit: USD, per: month, overage: 3}`, "")
	c.callWith("/chat?n=2", serviceError)
	c.callWith("/chat?n=2", ending{status: 200, by: outcome.Failure})
	c.has("tenant 2/100, pace 40000/90000")
	c.expect("/chat?n=2", 200)
	if got := c.invoice(usage.Overage, "ai", "USD"); got != "1" {
		t.Errorf("overage %s, want 1", got)
	}
}

func TestWhichLimitsAreAllowances(t *testing.T) {
	for limit, want := range map[string]string{
		"{requests: 5, per: 23h}":            "500 0/5, 429 0/5",
		"{requests: 5, per: 1d}":             "500 5/5, 500 5/5",
		"{requests: 5, per: day}":            "500 5/5, 500 5/5",
		"{requests: 5, per: 1h, overage: 1}": "500 5/5, 500 5/5",
	} {
		c := newCustomer(t, limit, "")
		var got []string
		for range 2 {
			got = append(got, limits(c.callWith("/five", serviceError)))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s: %v, want %s", limit, got, want)
		}
	}
	paced := newCustomer(t, "{requests: 9, per: month, burst: {rate: 1/d, size: 5}}", "")
	if got := limits(paced.callWith("/five", serviceError)) + ", " + limits(paced.call("/")); got != "500 9/9, 429 0/5" {
		t.Errorf("an allowance with a burst: %s, want the burst to count the failure", got)
	}
	for by, want := range map[string]int{"tenant": 500, "route": 429, "subject": 429} {
		c := newCustomer(t, "{requests: 9}", "  - {path: /one, service: app, limit: {requests: 1, per: day, by: "+by+"}}")
		c.callWith("/one", serviceError)
		if got := c.callWith("/one", serviceError).StatusCode; got != want {
			t.Errorf("a route's limit by %s: the second failure gets %d, want %d", by, got, want)
		}
	}
}

func TestRefundsHaveABoundThatIsReported(t *testing.T) {
	c := newCustomer(t, "{requests: 1000, per: month, overage: 2000}", "  - {path: /large, service: app, cost: 1000}")
	for range 15 {
		c.callWith("/large", serviceError)
	}
	c.has("")
	node := c.limits.node
	if err := node.RefundTrouble(time.Now()); err != nil {
		t.Errorf("within the bound: %v", err)
	}
	c.callWith("/large", serviceError)
	c.callWith("/large", serviceError)
	c.has("tenant 1000/1000, tenant-overage 1000/2000")
	hasText(t, fmt.Sprint(node.RefundTrouble(time.Now().Add(2*time.Minute))), "the tenant acme", "15000 requests")
	if got := c.invoice(usage.Overage, "tenant", ""); got != "0" {
		t.Errorf("failures are billed as an overage of %s", got)
	}
	if err := node.RefundTrouble(time.Now().Add(time.Hour)); err != nil {
		t.Errorf("an hour later: %v", err)
	}
}

var gaveUp = ending{by: outcome.Client, delivered: outcome.Overdue}

func TestAClientThatGivesUpPaysOnlyTheMeasuredCost(t *testing.T) {
	c := newCustomer(t, `{requests: 100}, {name: plan, requests: 9, per: month},
    {name: ai, budget: 2, unit: USD, per: month, overage: 9}`, "")
	c.expect("/chat?n=2", 200) // the usual cost
	c.callWith("/chat", gaveUp)
	c.has("tenant 2/100, plan 1/9, ai 20000/20000, ai-overage 20000/90000")
	if got := c.invoice(usage.Overage, "ai", "USD"); got != "2" {
		t.Errorf("overage %s, want 2", got)
	}
}

func TestAClientThatGivesUpRaisesNoAlertAndKeepsItsOtherRefunds(t *testing.T) {
	c := newCustomer(t, "{requests: 3000, per: month}", "  - {path: /large, service: app, cost: 1000}")
	for range 15 + 1 {
		c.callWith("/large", gaveUp)
	}
	c.callWith("/large", serviceError)
	c.has("tenant 1000/3000")
	if err := c.limits.node.RefundTrouble(time.Now()); err != nil {
		t.Error(err)
	}
}

// The judge fills the limit, the credit and the overage in turn, as the guide to plans says.
func TestAShortLimitCountsTheAbandonedRequestsThatItHolds(t *testing.T) {
	for per, isShort := range map[string]bool{"1h": true, "23h": true, "1d": false, "month": false} {
		for seed := range uint64(10) {
			random := rand.New(rand.NewPCG(seed, 0))
			c := newCustomer(t, "{requests: 1000, per: 2h}, {name: plan, requests: 5, overage: 6, per: "+per+"}", "")
			credit := store.Credit{Booking: booking("a", "plan", 4, "", time.Hour)}
			c.use(store.KindAccount, store.Account{Credits: []store.Credit{credit}})
			for used := 0; used < 15; {
				end := []ending{served, gaveUp, serviceError}[random.IntN(3)]
				if a := c.callWith("/", end); a.StatusCode == 429 {
					t.Fatalf("per %s, seed %d: rejected with %d of 15 used", per, seed, used)
				}
				if end == served || (end == gaveUp && isShort && used < 5) {
					used++
				}
				got := c.invoice(usage.Credits, "plan", "") + " " + c.invoice(usage.Overage, "plan", "")
				if want := fmt.Sprint(min(max(0, used-5), 4), max(0, used-9)); got != want {
					t.Fatalf("per %s, seed %d, %d used: credits and overage are %s, want %s", per, seed, used, got, want)
				}
			}
			c.expect("/", 429)
		}
	}
}
