package billing

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/internal/testkit/long"
	"sluice/tenant/store"
)

// Stripe's own mock checks requests against Stripe's OpenAPI document. It keeps no state.
func TestStripeMockTakesTheEvents(t *testing.T) {
	long.Only(t, "neighbours")
	dir, addr := t.TempDir(), testkit.FreeAddr(t)
	install := exec.CommandContext(t.Context(), "go", "install", "github.com/stripe/stripe-mock@v0.203.0")
	install.Env = append(os.Environ(), "GOBIN="+dir)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	mock := testkit.Start(t, testkit.Command{
		Path: filepath.Join(dir, "stripe-mock"), Args: []string{"-http-addr", addr, "-https-addr", testkit.FreeAddr(t)},
	})
	mock.WaitOutput("Listening for HTTPS", testkit.Timeout)

	p := newPlatform(t, "", "stripe", "http://"+addr)
	p.config.Token, p.config.By = "sk_test_123", []string{"route"}
	e := p.process("a")
	check(t, e.Step(t.Context()))
	p.use(p.now, "/items/*", "cus_1", "cus_2", "cus_3", "cus_4", "cus_5")
	p.pass(time.Hour + sealDelay)
	began := time.Now()
	check(t, e.Step(t.Context()))
	if sent := e.results[resultSent].Load(); sent != 5 || time.Since(began) < 4*time.Second/25 {
		t.Errorf("it took %d events in %v, want 5 at the rate of a sandbox: %v", sent, time.Since(began), e.refusal)
	}

	e.to.encode = func(events []*event) []request { // shows that the mock checks what it gets
		requests := e.to.stripeEvent(events)
		requests[0].body = bytes.Replace(requests[0].body, []byte("identifier"), []byte("id"), 1)
		return requests
	}
	err := e.to.post(t.Context(), []*event{{UsageEvent: store.UsageEvent{ID: "1", Customer: "cus_1"}}})
	if response, ok := errors.AsType[*responseError](err); !ok || response.status != http.StatusBadRequest {
		t.Errorf("an event with a wrong parameter: %v, want a refusal", err)
	}
}
