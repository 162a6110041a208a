package waf

import (
	"net/url"
	"testing"
	"time"

	"sluice/test/internal/browser"
	"sluice/test/internal/gateways"
)

// maxClicks is how many clicks an operator may need for a ban after an alert.
const maxClicks = 8

// TestUIUnderAttack does the work of that operator on a phone: from the link of the alert to a ban that is in force
// on every node. A customer in the attacker's network must keep access.
func TestUIUnderAttack(t *testing.T) {
	t.Parallel()
	nodes, _ := startBanNodes(t, 3)
	const attacker, accomplice, customer = "203.0.113.66", "203.0.113.67", "203.0.113.80"
	for i := range 15 { // below what the detector bans
		if status := curl(t, nodes[i%3], "/api/health", from(attacker)...); status != 401 {
			t.Fatalf("a request of the attacker gets %d", status)
		}
	}
	for range 3 {
		if status := curl(t, nodes[1], "/open/health", from(customer)...); status != 200 {
			t.Fatalf("a request of a customer gets %d", status)
		}
	}
	link := url.Values{"kind": {"auth"}, "since": {time.Now().Add(-10 * time.Minute).UTC().Format(time.RFC3339)}}
	p := browser.Open(t, nodes[0].AdminURL+"/ui/security?"+link.Encode())
	p.Resize(browser.Phone)
	clicks := 1 // the link
	click := func(name string) {
		t.Helper()
		clicks++
		p.Click(name)
	}
	p.Fill("Token", gateways.OperatorToken)
	click("Sign in")
	p.Sees("Patterns")
	p.Accessible()
	click("address " + attacker + " 100%")
	click("Ban…")
	p.Sees("unsuccessful requests", "15")
	click("Ban")
	p.Sees("In force on 3 of 3 nodes")
	if clicks > maxClicks {
		t.Errorf("the ban took %d clicks, want %d at most", clicks, maxClicks)
	}
	t.Logf("%d clicks", clicks)
	awaitOnAll(t, nodes, 403, "/open/health", from(attacker)...)
	awaitOnAll(t, nodes, 200, "/open/health", from(customer)...)
	p.Accessible()

	// The attack continues from the next address. The operator bans the whole network and exempts the customer.
	p.Click("Done")
	browser.Follow(p, "Clear filters")
	p.Gone("Clear filters")
	browser.Follow(p, "203.0.113.0/24")
	p.Has("Remove filter IP address or network 203.0.113.0/24")
	p.Click("Ban…")
	p.Sees("address " + customer)
	p.Click("Exempt")
	p.Sees("Exempt until the ban ends")
	p.Click("Ban")
	p.Sees("In force on 3 of 3 nodes")
	awaitOnAll(t, nodes, 403, "/open/health", from(accomplice)...)
	awaitOnAll(t, nodes, 200, "/open/health", from(customer)...)
	p.Click("Undo")
	awaitOnAll(t, nodes, 200, "/open/health", from(accomplice)...)
}
