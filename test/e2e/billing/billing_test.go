package billing

import (
	"fmt"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/internal/testkit/pgtest"
)

// The export has hourly rounds, so only the command makes it send.
func TestUsageIsChargedReportedAndBilledAlike(t *testing.T) {
	t.Parallel()
	billing := &billingSystem{requests: map[string]int64{}}
	receiver := httptest.NewServer(billing)
	t.Cleanup(receiver.Close)
	p := newUsagePlatform(t)
	p.start(2, fmt.Sprintf("store: {url: %q}\nusage: {exports: {billing: {type: openmeter, url: %q}, "+
		"cards: {type: stripe, url: %[2]q, token: key, unit: never}}}", pgtest.Start(t).URL, receiver.URL))
	run := func(args ...string) string {
		t.Helper()
		out, notes, code := p.sluice(args...)
		if code != 0 {
			t.Fatalf("sluice %v: %s%s", args, out, notes)
		}
		return out
	}
	run("tenant", "set", "acme", "--name", "Acme", "--billing-id", "customer-7")
	run("usage", "send") // the exports have begun
	p.send(1, 4)
	p.send(0, 2)
	p.awaitUsage(6)
	p.nodes[0].Eventually(testkit.Timeout, func() error {
		used := run("tenant", "get", "acme", "-o", "json")
		if !regexp.MustCompile(`"used": 6\b`).MatchString(used) {
			return fmt.Errorf("the quota has not taken 6 requests: %s", used)
		}
		return nil
	})
	run("tenant", "delete", "acme", "--force", "--reason", "contract ended")

	waiting := run("usage", "waiting", "--tenant", "acme")
	hourHasEnded := billing.total() > 0
	if !regexp.MustCompile(`\nbilling +acme +`).MatchString(waiting) && !hourHasEnded {
		t.Errorf("this waits:\n%s", waiting)
	}
	if out := run("usage", "send"); billing.total() != 6 || !strings.Contains(out, "No usage waits") {
		t.Errorf("%d requests are billed after %q, want 6", billing.total(), out)
	}
	invoice := run("usage", "--from", since(), "-o", "invoice")
	if want := ",acme,Acme,customer-7,,,,,served,,requests,6,0,\r\n"; !strings.Contains(invoice, want) {
		t.Errorf("the invoice lacks %q:\n%s", want, invoice)
	}
}
