package cluster

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"sluice/internal/testkit"
	"sluice/test/internal/bound"
	"sluice/test/internal/gateways"
)

// TestTheLogSaysReadyWhenTheNodeIs: a node without its cluster has no authority for limits, so it is not ready.
func TestTheLogSaysReadyWhenTheNodeIs(t *testing.T) {
	t.Parallel()
	p := testkit.NewCluster(t, testkit.ClusterOptions{
		Nodes: 3, Config: gateways.ClusterConfig, Vars: map[string]any{"KnowsSize": true},
	}).Nodes[1]
	p.Launch()
	said := p.WaitOutput(`.*not ready yet.*`, bound.Wait(20*time.Second))
	if !strings.Contains(said[0], "limits: no authority of limits is known") {
		t.Errorf("%s", said[0])
	}
	log := p.Output() // before the request below
	resp, err := http.Get(p.AdminURL + "/readyz")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK && regexp.MustCompile(`msg"?[=:]"?ready\b`).MatchString(log) {
		t.Errorf("GET /readyz: %s, and the log:\n%s", resp.Status, log)
	}
}
