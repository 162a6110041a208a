package quota

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"sluice/internal/must"
	"sluice/internal/task"
	"sluice/limiter"
	"sluice/proxy/meter"
	"sluice/proxy/outcome"
	"sluice/telemetry/usage"
	"sluice/tenant/store"
)

// settlePostponed runs the node's work on postponed payments until the returned function is called.
func (c *customer) settlePostponed() (stop func()) {
	running := task.Start(c.limits.node.SettlePostponed)
	synctest.Wait()
	return func() {
		if err := running.Stop(c.t.Context()); err != nil {
			c.t.Error(err)
		}
	}
}

// Requests begin and end in any order. The judge knows only how many were served.
func TestRequestsInFlightTurnNoOthersIntoCreditsOrOverage(t *testing.T) {
	for seed := range uint64(200) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			c := newCustomer(t, "{requests: 1000}, {name: plan, requests: 10, per: 300d, overage: 100}", "")
			c.use(store.KindAccount, store.Account{Credits: []store.Credit{{Booking: booking("a", "plan", 4, "", time.Hour)}}})
			defer c.settlePostponed()()
			var inFlight []func(ending) answer
			paid, failures := 0, random.Float64()
			for toSend := random.IntN(40); toSend > 0 || len(inFlight) > 0; {
				synctest.Sleep(time.Duration(random.IntN(200)) * time.Millisecond)
				if toSend > 0 && (len(inFlight) == 0 || random.IntN(4) > 0) {
					inFlight = append(inFlight, c.begin(new(exchange), "/"))
					toSend--
					continue
				}
				i, end := random.IntN(len(inFlight)), serviceError
				if random.Float64() > failures {
					end = served
					paid++
				}
				inFlight[i](end)
				inFlight = slices.Delete(inFlight, i, i+1)
			}
			time.Sleep(time.Second)
			got := c.invoice(usage.Credits, "plan", "") + " " + c.invoice(usage.Overage, "plan", "")
			if want := fmt.Sprint(min(max(0, paid-10), 4), max(0, paid-14)); got != want {
				t.Errorf("seed %d: %d were served, and credits and overage are %s, want %s", seed, paid, got, want)
			}
		})
	}
}

// Two requests hold 0.02 of the budget, so only 0.01 is free for the third.
func TestAMeasuredCostDoesNotWaitForRequestsInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCustomer(t, "{requests: 100}, {name: ai, budget: 0.03, unit: USD, per: 300d, overage: 3}", "")
		defer c.settlePostponed()()
		hanging := []func(ending) answer{c.begin(new(exchange), "/chat"), c.begin(new(exchange), "/chat")}
		c.expect("/chat?n=0.05", 200)
		if got := c.invoice(usage.Overage, "ai", "USD"); got != "0.04" {
			t.Errorf("the overage is %s, want 0.04", got)
		}
		for _, end := range hanging {
			end(serviceError)
		}
		c.expect("/chat?n=0.02", 200)
		if got := c.invoice(usage.Overage, "ai", "USD"); got != "0.04" {
			t.Errorf("the overage is %s after a request that the freed budget covers, want 0.04", got)
		}
	})
}

// upgrade hands the counts over to another limiter.
func (c *customer) upgrade() {
	successor := limiter.New(limiter.Options{})
	handover := must.Get(c.limits.node.Limiter.BeginHandover())
	if err := handover.Export(successor.Import); err != nil {
		c.t.Fatal(err)
	}
	handover.Forward(successor.ServeForwarded)
}

// The costs are whole dollars, far above their holds. The judge knows only their sum.
func TestMeasuredCostsArePaidInFullThroughAnUpgrade(t *testing.T) {
	for seed := range uint64(100) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			budget, credit := 5*random.IntN(3), 1+random.IntN(20)
			c := newCustomer(t,
				fmt.Sprintf("{requests: 100}, {name: ai, budget: %d, unit: USD, per: 300d, overage: 100}", budget), "")
			bought := booking("a", "ai", float64(credit), "USD", time.Hour)
			c.use(store.KindAccount, store.Account{Credits: []store.Credit{{Booking: bought}}})
			stop := c.settlePostponed()

			events, sum := []func(){c.upgrade}, 0
			for range 1 + random.IntN(8) {
				cost := 1 + random.IntN(9)
				sum += cost
				end := c.begin(new(exchange), fmt.Sprint("/chat?n=", cost))
				events = append(events, func() { end(served) })
			}
			for _, i := range random.Perm(len(events)) {
				events[i]()
			}
			stop()

			got := c.invoice(usage.Credits, "ai", "USD") + " " + c.invoice(usage.Overage, "ai", "USD")
			if want := fmt.Sprint(min(max(0, sum-budget), credit), max(0, sum-budget-credit)); got != want {
				t.Errorf("seed %d: %d USD were served, and credits and overage are %s, want %s", seed, sum, got, want)
			}
		})
	}
}

func TestNoMoreIsPostponedThanIsHeldAndNotForEver(t *testing.T) {
	for _, stops := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c := newCustomer(t, "{requests: 1000}, {name: plan, requests: 5, per: 300d, overage: 100}", "")
			stop := c.settlePostponed()
			c.begin(new(exchange), "/") // never ends
			c.expect("/", 200, 200, 200, 200, 200, 200, 200)
			if got := c.invoice(usage.Overage, "plan", ""); got != "2" {
				t.Errorf("the overage is %s at first, want 2", got)
			}
			if stops {
				stop()
			} else {
				defer stop()
				time.Sleep(maxHold + time.Second)
			}
			if got := c.invoice(usage.Overage, "plan", ""); got != "3" {
				t.Errorf("stops %v: the overage is %s in the end, want 3", stops, got)
			}
		})
	}
}

func TestASubscriptionIsChargedAfterTenMinutesHoweverItEnds(t *testing.T) {
	for open, want := range map[time.Duration]string{maxHold - time.Second: "0", maxHold + time.Second: "1"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCustomer(t, "{requests: 1000, per: 10h}, {name: plan, requests: 0, per: 300d, overage: 5}", "")
			x := new(exchange)
			end := c.begin(x, "/")
			x.BecomeStream()
			synctest.Sleep(open)
			end(ending{by: outcome.Failure})
			time.Sleep(maxHold)
			overage := c.invoice(usage.Overage, "plan", "")
			var served int64
			for _, cell := range c.counted {
				served += cell.Served()
			}
			if overage != want || fmt.Sprint(served) != want {
				t.Errorf("after %v: an overage of %s and %d served, want %s", open, overage, served, want)
			}
		})
	}
}

func TestAShortLimitHoldsACallOnlyForAPartOfItsWindow(t *testing.T) {
	for took, want := range map[time.Duration]string{900 * time.Millisecond: "", 2 * time.Second: "tenant 1/5"} {
		synctest.Test(t, func(t *testing.T) {
			c := newCustomer(t, "{requests: 5, per: 1m}", "")
			x := new(exchange)
			x.UseTerms(Returnable)
			c.begin(x, "/")
			synctest.Sleep(took)
			x.Void()
			c.has(want)
		})
	}
}

func TestAPaymentIsSettledOnceWhateverIsCalled(t *testing.T) {
	end := func(x *exchange) { x.End(outcome.Outcome{By: outcome.Response}) }
	fail := func(x *exchange) { x.End(outcome.Outcome{By: outcome.Failure}) }
	expire := func(x *exchange) {
		x.BecomeStream()
		time.Sleep(maxHold + time.Second)
	}
	for name, c := range map[string]struct {
		calls []func(*exchange)
		want  string
	}{
		"no end":              {nil, "1 2"},
		"served, then failed": {[]func(*exchange){end, fail, end, expire}, "1 2"},
		"failed, then served": {[]func(*exchange){fail, end, expire}, "0 0"},
		"held too long":       {[]func(*exchange){expire, end}, "1 2"},
	} {
		synctest.Test(t, func(t *testing.T) {
			acme := newCustomer(t, `{requests: 100}, {name: plan, requests: 0, per: 300d, overage: 9},
    {name: ai, budget: 0, unit: USD, per: 300d, overage: 9}`, "")
			x := new(exchange)
			acme.begin(x, "/chat")
			x.MeterResponse(http.StatusOK, http.Header{"X-Cost": {"2"}})
			for _, call := range c.calls {
				call(x)
			}
			for range 2 {
				x.Close(meter.Outcome{Sent: true, Complete: true})
			}
			if got := acme.invoice(usage.Overage, "plan", "") + " " + acme.invoice(usage.Overage, "ai", "USD"); got != c.want {
				t.Errorf("%s: the fixed and the measured overage are %s, want %s", name, got, c.want)
			}
			for _, b := range acme.buckets() {
				if held := acme.limits.node.Limiter.Held(b.Key); held != 0 {
					t.Errorf("%s: %s still holds %d", name, b.Name, held)
				}
			}
		})
	}
}
