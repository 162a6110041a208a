package soak

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/loadtest/compare/day"
	"sluice/test/internal/production"
)

// In each round, the clients have new connections, the operator makes changes, and the nodes are measured. A run
// of less than an hour has shorter rounds, so that a leak in each still shows.
var roundLength = min(max(long.Length()/120, 10*time.Second), 30*time.Second)

func TestMain(m *testing.M) { testkit.Main(m) }

func TestNodesLevelOff(t *testing.T) {
	long.Only(t, "soak")
	if long.Length() < 16*time.Minute {
		t.Fatal("This test needs at least 16 minutes, or it could miss a leak in each round.")
	}
	rounds := int(long.Length() / roundLength)
	e := production.Start(t,
		func(e *production.Example) { e.Values["SERVICE_URL"] = startService(t) },
		production.Replace(`\nroutes:\n`, "\nroutes:\n  - {<<: *route, path: "+day.Route+"}\n"))
	customers := newCustomers(t, e)
	var playing sync.WaitGroup
	defer playing.Wait()

	histories := map[string][]sample{}
	next := customers.plan()
	for round := range rounds {
		plan := next
		playing.Go(func() { customers.play(plan) })
		reload(e, round)
		changePolicies(e, round, plan.Tenants[0].Name)
		for _, n := range e.Nodes {
			s := measure(t, e, n)
			t.Logf("%v, %s: %v", time.Duration(round)*roundLength, n.Name, s)
			histories[n.Name] = append(histories[n.Name], s)
		}
		next = customers.plan()
		playing.Wait()
	}
	t.Logf("responses by status: %v", customers.statuses)
	for _, n := range e.Nodes {
		judgeGrowth(t, n.Name, histories[n.Name])
	}
}

// reload replaces a service and a route in the file of every node. Their names repeat, because a process keeps the
// metrics of each name that it has had.
func reload(e *production.Example, round int) {
	name := fmt.Sprint("preview-", round%5)
	e.ReloadWithService(name)
	e.Balanced("127.0.0.1").Get("/"+name+"/health", e.As("developer")).Want(http.StatusOK)
}

// changePolicies makes changes that end or are undone, so that none of them explains any growth.
func changePolicies(e *production.Example, round int, tenant string) {
	n := e.Nodes[round%len(e.Nodes)]
	key, _ := e.CreateKey(tenant)
	for _, command := range []string{
		"key delete " + key,
		fmt.Sprintf("tenant raise %s --requests 20000 --for 1m", tenant),
		fmt.Sprintf("tier set enterprise --requests %d", 10_001+round),
		fmt.Sprintf("ban create 203.0.113.%d --for 1m", round%256),
		"waf rule set incident --mode detect",
		"waf rule delete incident",
	} {
		e.Command(n, strings.Fields(command+" --reason soak")...)
	}
}
