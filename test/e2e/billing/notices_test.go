package billing

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/expect"
)

const noticeKey = "0123456789abcdef0123"

const withNotices = `
auth: {api_keys: {}}
services: {api: {upstreams: ["http://127.0.0.1:8000"]}}
routes: [{name: chat, path: /*, service: api, cost: {from: usage, unit: USD, price: 1, per: 1}}]
tiers:
  standard:
    limits:
      - {requests: 3, per: 1h}
      - {name: ai, budget: 10, unit: USD, per: month, routes: [chat]}
notices: {url: %q, secret: whsec_%s}
`

// noticeInbox is a platform that checks signatures as the specification of Standard Webhooks says.
type noticeInbox struct {
	t   *testing.T
	mu  sync.Mutex // guards got
	got []string
}

func (in *noticeInbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	mac := hmac.New(sha256.New, []byte(noticeKey))
	fmt.Fprintf(mac, "%s.%s.%s", r.Header.Get("Webhook-Id"), r.Header.Get("Webhook-Timestamp"), body)
	if r.Header.Get("Webhook-Signature") != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) {
		in.t.Errorf("the signature of %s is wrong", body)
	}
	var n struct {
		Type string
		Data struct {
			Tenant, Limit, Name string
			Percent             int
		}
	}
	if err := json.Unmarshal(body, &n); err != nil {
		in.t.Errorf("%s: %v", body, err)
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	in.got = append(in.got, fmt.Sprintf("%s %s %s%s %d", n.Type, n.Data.Tenant, n.Data.Limit, n.Data.Name, n.Data.Percent))
	slices.Sort(in.got)
}

// await waits until exactly these notices have arrived.
func (in *noticeInbox) await(want ...string) {
	in.t.Helper()
	slices.Sort(want)
	testkit.Eventually(in.t, 2*testkit.Timeout, func() error {
		in.mu.Lock()
		defer in.mu.Unlock()
		if !slices.Equal(in.got, want) {
			return fmt.Errorf("the platform got %q, want %q", in.got, want)
		}
		return nil
	})
}

func TestNoticesComeOnceFromThreeNodes(t *testing.T) {
	t.Parallel()
	inbox := &noticeInbox{t: t}
	platform := httptest.NewServer(inbox)
	t.Cleanup(platform.Close)
	prices := fmt.Sprintf(withNotices, platform.URL, base64.StdEncoding.EncodeToString([]byte(noticeKey)))
	s := startShop(t, prices+planNode, testkit.Sluice(t))
	acme, globex := s.key("acme"), s.key("globex")
	soon := time.Now().Add(20 * time.Second).Format(time.RFC3339)
	s.command("key", "create", "--tenant", "acme", "--name", "trial", "--expires", soon)

	// No node has served 80 % by itself. The hourly limit is used up, too, and has no notice.
	for _, m := range s.Nodes {
		s.postTo(m, acme, "/?tokens=3").Want(http.StatusOK)
	}
	expect.Parts(t, s.command("tenant", "notice", "test"), "notices sent")
	first := []string{"limit.threshold acme ai 80", "key.expiring acme trial 0", "limit.threshold sluice-test monthly 80"}
	inbox.await(first...)

	restarted := s.Nodes[0]
	restarted.Signal(syscall.SIGTERM)
	restarted.Wait(testkit.Timeout)
	restarted.Start()
	s.postTo(restarted, acme, "/?tokens=0")
	s.postTo(restarted, globex, "/?tokens=10").Want(http.StatusOK)
	inbox.await(append(first, "limit.threshold globex ai 80", "limit.threshold globex ai 100")...)
}
