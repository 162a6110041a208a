package telemetry

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"sluice/internal/testkit"
	"sluice/telemetry/alert"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
)

// TestAlertsWorkBesideTheLastRelease lets each version evaluate, while only the other node gets the requests.
func TestAlertsWorkBesideTheLastRelease(t *testing.T) {
	t.Parallel()
	for released, name := range []string{"the release evaluates", "this version evaluates"} {
		t.Run(name, func(t *testing.T) {
			got := &notifications{byRule: map[string][]alert.Notification{}}
			hook := httptest.NewServer(got)
			t.Cleanup(hook.Close)
			c := testkit.NewCluster(t, testkit.ClusterOptions{
				Nodes: 2, Config: partitionedAlertsConfig,
				Vars: map[string]any{"Hook": hook.URL, "Issuer": issuers.Start(t).URL()},
			})
			c.Nodes[released].Command.Path = testkit.Released(t, testkit.LastRelease)
			c.Start()
			gateways.AwaitMembers(t, c.Nodes)
			testkit.NewClient(t, c.Nodes[1].URL).Get("/items").Want(401)
			testkit.Eventually(t, testkit.Timeout, func() error {
				got.mu.Lock()
				defer got.mu.Unlock()
				for _, n := range got.byRule["auth_failures"] {
					if n.Node == "gw-1" && strings.HasPrefix(n.Summary, "100% of the requests are rejected with 401") {
						return nil
					}
				}
				return fmt.Errorf("gw-1 has not notified of the 401: %+v", got.byRule)
			})
			for _, g := range c.Nodes {
				testkit.Await(t, g.Name+" shows the alert", func() bool { return gateways.Fires(t, g, "auth_failures") })
			}
		})
	}
}
