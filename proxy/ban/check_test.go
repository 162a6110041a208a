package ban

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"sluice/conf/conftest"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/router"
	"sluice/telemetry"
	"sluice/waf/event"
)

type noEvents struct{}

func (noEvents) Challenges() []string { return nil }

func (noEvents) SecurityEvent(string, string, int) event.Event { return event.Event{} }

// rulesOf compiles the section waf for two routes. The second denies 192.0.2.9.
func rulesOf(t *testing.T, waf string) *Rules {
	t.Helper()
	doc := conftest.Document(t, `
listeners: [{address: ":0"}]
routes:
  - {name: open, path: /*, auth: none, respond: {status: 204}}
  - {name: inner, path: /inner, auth: none, respond: {status: 204}, ip: {deny: [192.0.2.9]}}
waf: `+waf)
	rules, problems := Compile(doc, new(Node))
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	rules.SetLists(doc, router.Compile(doc.Routes), nil)
	return &rules
}

// checkOf returns the check of an anonymous request.
func checkOf(rules *Rules, client string) *Check {
	head := &inbound.Head{HTTP: httptest.NewRequest(http.MethodGet, "/", nil), Path: "/", Start: time.Now()}
	head.Origin.Client = netip.MustParseAddr(client)
	c := new(Check)
	c.Open(rules, head, new(caller.Identification), new(telemetry.Record), noEvents{})
	return c
}

func TestATarpitDelaysRequestsUntilItIsFull(t *testing.T) {
	rules := rulesOf(t, "{bans: [{target: 192.0.2.1, action: tarpit, reason: test, until: 2999-01-01T00:00:00Z}]}")
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var delayed sync.WaitGroup
		for range maxTarpits {
			delayed.Go(func() {
				if rej := checkOf(rules, "192.0.2.1").BeforeAuth(); rej != nil || time.Since(began) != 3*time.Second {
					t.Errorf("%+v after %v, want a pass after 3s", rej, time.Since(began))
				}
			})
		}
		synctest.Wait()
		if rej := checkOf(rules, "192.0.2.1").BeforeAuth(); rej == nil || rej.Code != reject.AbnormalUsage {
			t.Errorf("a tarpit that is full: %+v, want 429", rej)
		}
		delayed.Wait()
		if n := rules.node.tarpits.Used(); n != 0 {
			t.Errorf("%d requests are still in the tarpit", n)
		}
	})
}

func TestTheListOfARouteClosesOnlyThatRoute(t *testing.T) {
	rules := rulesOf(t, "{ip: {allow: [192.0.2.9]}}")
	for index, name := range []string{"open", "inner"} {
		c, want := checkOf(rules, "192.0.2.9"), name == "inner"
		if rej := c.BeforeAuth(); rej != nil {
			t.Fatalf("%+v", rej)
		}
		view, visit := c.View(), c.Visit(name, 7) // a stream may know its route by the index in other rules
		got := [...]bool{c.AfterAuth(name, index) != nil, c.Closes(name, index), view.Rejects(&visit, time.Now())}
		if got != [...]bool{want, want, want} {
			t.Errorf("%s is closed for a request, another reading and a stream: %v, want %v", name, got, want)
		}
	}
}
