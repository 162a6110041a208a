package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"sluice/internal/must"
	"sluice/internal/wait"
	"sluice/telemetry"
)

const (
	readyPoll    = 20 * time.Millisecond
	readyReport  = 10 * time.Second // how often the demo says what it waits for
	readyTimeout = 5 * time.Second  // of one request
)

// awaitReady waits until a gateway reports that it is ready, or ctx ends. It has no deadline, because a busy machine
// may need minutes.
func (d *demo) awaitReady(ctx context.Context, n *demoNode) {
	reported := time.Now()
	for range wait.Poll(ctx, readyPoll) {
		missing := n.missing(ctx)
		if missing == "" {
			return
		}
		if time.Since(reported) >= readyReport {
			reported = time.Now()
			fmt.Fprintf(d.out, "Waiting for %s: %s. Its log is %s\n", n.Name, missing, n.Log)
		}
	}
}

// missing returns why a gateway is not ready, or "" when it is.
func (n *demoNode) missing(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	r := must.Get(http.NewRequestWithContext(ctx, http.MethodGet, n.Admin+"/readyz", nil))
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return "it does not answer yet"
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		return ""
	}
	var readiness struct{ Reasons []telemetry.Reason }
	if err := json.NewDecoder(resp.Body).Decode(&readiness); err != nil {
		return resp.Status
	}
	var reasons []string
	for _, reason := range readiness.Reasons {
		reasons = append(reasons, reason.Name+": "+reason.Reason)
	}
	return cmp.Or(strings.Join(reasons, "; "), resp.Status)
}
