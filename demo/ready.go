package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"sluice/telemetry"
)

const (
	readyPoll   = 20 * time.Millisecond
	readyReport = 10 * time.Second // how often the demo says what it waits for
	readyAnswer = 5 * time.Second  // how long one answer may take
)

// awaitReady waits until a gateway reports that it is ready. It has no deadline, because a busy machine may need minutes.
// A gateway that ends reports that in failed.
func (d *demo) awaitReady(ctx context.Context, n demoPorts, failed <-chan error) error {
	poll, report := time.NewTicker(readyPoll), time.NewTicker(readyReport)
	defer poll.Stop()
	defer report.Stop()
	for {
		missing := d.missing(ctx, n)
		if missing == "" {
			return nil
		}
		select {
		case <-poll.C:
		case <-report.C:
			fmt.Fprintf(d.out, "Waiting for %s: %s. Its log is %s\n", n.Name, missing, n.log(d))
		case err := <-failed:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// missing returns why a gateway is not ready, or "" when it is.
func (d *demo) missing(ctx context.Context, n demoPorts) string {
	ctx, cancel := context.WithTimeout(ctx, readyAnswer)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, d.url(n.Admin)+"/readyz", nil)
	if err != nil {
		return err.Error()
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return "it does not answer yet"
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusOK {
		return ""
	}
	var answer struct{ Reasons []telemetry.Reason }
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil {
		return resp.Status
	}
	var reasons []string
	for _, reason := range answer.Reasons {
		reasons = append(reasons, reason.Name+": "+reason.Reason)
	}
	return cmp.Or(strings.Join(reasons, "; "), resp.Status)
}
