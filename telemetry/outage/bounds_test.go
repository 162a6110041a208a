package outage

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sluice/cluster"
	"sluice/internal/must"
	"sluice/internal/testkit/long"
)

func TestTablesAndMessagesHaveBounds(t *testing.T) {
	long.Test(t)
	w, now := newWatch(), noon
	var q *Query
	var r *Report
	for round := range 8 { // new customers each time, from more nodes than this one
		others := new(Report)
		for i := range 12_000 {
			n := round*100_000 + i
			cause := Cause{Fate: GaveUp, Service: strings.Repeat("s", 250) + fmt.Sprint(i%200)}
			w.Observe(&Ending{Subject: fmt.Sprint(n), Address: addressOf(n), Cause: cause})
			others.Customers = append(others.Customers, entry{Customer: customerID(2*n + 2)})
			others.InMinute = append(others.InMinute, counts{tally: tally{Answered: 1}})
		}
		now = now.Add(3 * time.Minute)
		r = w.Report(w.Query(now, false), now)
		w.Count(w.Query(now, false), []*Report{r, others})
		q = w.Query(now, false)
	}
	if len(w.votes) > maxHistories || len(w.addresses.byHash) > maxAddresses || len(w.window.customers) > maxActive {
		t.Errorf("%d histories, %d addresses, %d active", len(w.votes), len(w.addresses.byHash), len(w.window.customers))
	}
	if _, ok := w.votes[2*700_000+2]; !ok {
		t.Error("a full table has not taken a new customer")
	}
	r.Histories = q.Histories
	if len(q.Histories) != maxSentHistories || len(r.Customers) != maxActive || len(r.Causes) != maxCauses {
		t.Fatalf("the messages are not full: %d histories, %d customers, %d causes", len(q.Histories), len(r.Customers), len(r.Causes))
	}
	if n := len(must.JSON(r)); n > cluster.MaxMessage*9/10 {
		t.Errorf("a report has %d bytes, and a message at most %d", n, cluster.MaxMessage)
	}
	w.forget(now.AddDate(0, 0, 21))
	if len(w.votes)+len(w.addresses.byHash) > 0 {
		t.Errorf("after three weeks, %d histories and %d addresses remain", len(w.votes), len(w.addresses.byHash))
	}
}

func TestMessagesGrowOnlyWithTheActiveCustomers(t *testing.T) {
	s := newSite(2)
	s.play(time.Minute, tenants(500, answer)...)
	s.play(3*time.Minute, tenants(3, answer)...)
	q := s.nodes[0].Query(s.now, false)
	if n := len(must.JSON(q)) + len(must.JSON(s.nodes[1].Report(q, s.now))); n > 300 {
		t.Errorf("a query and a report about three customers have %d bytes", n)
	}
}

func TestAFloodOfStrangersDisplacesNoCustomer(t *testing.T) {
	s := newSite(1)
	s.play(20*time.Minute, tenants(4, answer)...)
	s.play(2 * time.Minute)
	flood := strangers(3*maxSources, wrong401)[4:]
	want(t, "after the flood", s.step(append(flood, tenants(4, hang)...)...), Census{4, 4, hang})
}
