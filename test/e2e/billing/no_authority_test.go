package billing

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/testkit"
)

// A node that gets only a part of a cost from a limit cannot conclude that the limit is used up. Here that part is its
// own share, because the other nodes are dead. There are several tenants, because the node may own the count of some.
func TestACostThatFitsTheLimitIsNoOverageWithoutAnAuthority(t *testing.T) {
	t.Parallel()
	prices, _ := priceList(t)
	s := startShop(t, prices+planNode, testkit.Sluice(t))
	var keys []testkit.Option
	for i := range 6 {
		tenant := fmt.Sprint("customer-", i)
		s.command("tenant", "set", tenant, "--tier", "pro", "--create")
		keys = append(keys, s.key(tenant))
		s.postTo(s.Nodes[0], keys[i], "/v1/embeddings?tokens=0").Want(http.StatusOK)
	}
	s.Nodes[1].Kill()
	s.Nodes[2].Kill()

	for _, key := range keys {
		testkit.Await(t, "the node serves a request for 19 USD, of 20 in the limit", func() bool {
			return s.postTo(s.Nodes[0], key, "/v1/chat/completions?tokens=1900000").Status == http.StatusOK
		})
	}
	var report string
	testkit.Await(t, "the report has 6 × 19 USD", func() bool {
		report = s.command("usage", "--from", since(), "-o", "csv")
		return strings.Contains(report, ",114,")
	})
	if strings.Contains(report, "overage_ai") {
		t.Errorf("a part of the cost is overage: %s", report)
	}
}
