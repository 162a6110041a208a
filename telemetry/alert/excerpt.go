package alert

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"time"
)

const (
	// burstSpan is the time within which one tenant's burst may displace the lines of all others.
	burstSpan = 10 * time.Second
	// longestWait is the longest time that a client may have waited for its request to be found among client errors.
	longestWait = 5 * time.Minute
)

// LogLines is the result of a search in the access log.
type LogLines struct {
	Lines   []json.RawMessage // the newest first
	Missing bool              // a node did not respond
	Sampled bool              // a node has kept only some of its successful requests
}

// excerpt is the logged requests behind an alert, the newest first.
type excerpt struct {
	requests []loggedRequest
	until    time.Time
	hasGaps  bool // so nobody may be singled out
}

func (x excerpt) isCut() bool { return len(x.requests) >= evidenceLines }

func (x excerpt) isBurst() bool {
	return x.isCut() && x.requests[0].Time.Sub(x.requests[len(x.requests)-1].Time) < burstSpan
}

// counted words a number that was counted in the excerpt.
func (x excerpt) counted(n int, noun string) string {
	if x.hasGaps || x.isCut() {
		return "at least " + counted(float64(n), noun)
	}
	return counted(float64(n), noun)
}

// loggedRequest has the fields of a line of the access log that evidence uses.
type loggedRequest struct {
	Time      time.Time `json:"time"`
	Service   string    `json:"service"`
	Tenant    string    `json:"tenant"`
	Operation string    `json:"operation"`
	Path      string    `json:"path"`
	Address   string    `json:"client_ip"`
	Key       string    `json:"key_id"` // only of a verified key, so that a stranger cannot have one named

	Status          int     `json:"status"`
	Origin          string  `json:"origin"`
	Outcome         string  `json:"outcome"`
	Error           string  `json:"error"`
	Upstream        string  `json:"upstream"`
	UpstreamAddress string  `json:"upstream_address"`
	DurationMS      float64 `json:"duration_ms"`
}

func (r *loggedRequest) ended() time.Time {
	return r.Time.Add(time.Duration(r.DurationMS * float64(time.Millisecond)))
}

func tenantOf(r *loggedRequest) string    { return r.Tenant }
func operationOf(r *loggedRequest) string { return r.Operation }
func pathOf(r *loggedRequest) string      { return r.Path }
func addressOf(r *loggedRequest) string   { return r.Address }
func keyOf(r *loggedRequest) string       { return r.Key }
func serviceIn(r *loggedRequest) string   { return r.Service }
func originOf(r *loggedRequest) string    { return r.Origin }

func statusOf(r *loggedRequest) string {
	if r.Origin == "upstream" {
		return fmt.Sprint(r.Status, " from the service")
	}
	return fmt.Sprint(r.Status, " from sluice itself")
}

func instanceOf(r *loggedRequest) string {
	if r.UpstreamAddress == "" {
		return r.Upstream
	}
	return r.UpstreamAddress + " of " + r.Upstream
}

// logConditions returns the search for the requests behind an alert, or nil if it is not about single requests.
func (a *Alert) logConditions(now time.Time) url.Values {
	q := url.Values{}
	status, pattern := a.countedLines()
	switch a.Kind {
	case ErrorRate, ErrorRise, AuthFailures, AuthRise, LimitViolations, ClientErrors:
		q.Set("status", status)
	case P50, P90, P95, P99, LatencyRise:
		q.Set("slower_than", fmt.Sprintf("%dms", a.slowMS()))
	case Attacks:
		q.Set("grep", `"origin":"(blocked|abnormal-usage)"`)
	default:
		return nil
	}
	for _, label := range filterLabels {
		value := a.filter(label)
		switch {
		case value != a.Labels[label]:
			return nil // the search would find the requests of others
		case value == "":
		case label == "operation":
			pattern = allOf(operationPattern(value, a.filter("service")), pattern)
		default:
			q.Set(label, value)
		}
	}
	if pattern != "" {
		q.Set("grep", pattern)
	}
	since := now.Add(-a.span())
	if a.Kind == ClientErrors { // a line has the time at which its request began, but it counts when it ends
		since = since.Add(-longestWait)
	}
	q.Set("since", since.Format(time.RFC3339))
	return q
}

// span returns how far back the requests behind an alert go. The fault has lasted for at least the rule's "for".
func (a *Alert) span() time.Duration {
	measured := cmp.Or(time.Duration(a.Seconds)*time.Second, time.Minute)
	return max(measured, a.fire.For)
}

func (e *Evaluator) readLog(ctx context.Context, a *Alert, conditions url.Values, now time.Time) (excerpt, error) {
	found, err := e.o.SearchLog(ctx, conditions, evidenceLines)
	x := excerpt{until: now, hasGaps: found.Missing || (found.Sampled && a.isAboutLatency())}
	for _, line := range found.Lines {
		var r loggedRequest
		if json.Unmarshal(line, &r) != nil {
			continue
		}
		if a.Kind != ClientErrors || !r.ended().Before(now.Add(-a.span())) {
			x.requests = append(x.requests, r)
		}
	}
	return x, err
}
