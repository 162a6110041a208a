package alert

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"sluice/internal/humanize"
	"sluice/telemetry"
)

// evidence is what the logged requests behind an alert have in common. No series has a tenant's endpoints, keys or
// addresses, but the access log does. Evidence never decides whether an alert fires or is sent.
type evidence struct {
	At      time.Time `json:"at"`
	Text    string    `json:"text,omitempty"`
	Scanner string    `json:"scanner,omitempty"` // the address, if the requests look like a scan
	ByKey   bool      `json:"by_key,omitempty"`  // Text names an API key
}

// Bounds of the work for evidence.
const (
	evidenceLines   = 200
	evidenceSpan    = 3 * time.Minute // how far back the log is read, unless the alert's value covers more
	evidenceAlerts  = 4               // in one evaluation
	evidenceTimeout = time.Second     // in one evaluation
	evidenceRefresh = 2 * time.Minute
)

const (
	// commonShare is the share of the requests from which a value is named.
	commonShare = 0.8
	// leastLines is the smallest number of requests that can have something in common.
	leastLines = 3
	// scanPaths is the number of different paths that looks like a scan, as by the detector's default.
	scanPaths = 30
)

// loggedRequest has the fields of a line of the access log that evidence uses.
type loggedRequest struct {
	Tenant    string `json:"tenant"`
	Operation string `json:"operation"`
	Path      string `json:"path"`
	Address   string `json:"client_ip"`
	Key       string `json:"key_id"` // only of a verified key, so that a stranger cannot have one named
}

func tenantOf(r *loggedRequest) string    { return r.Tenant }
func operationOf(r *loggedRequest) string { return r.Operation }
func pathOf(r *loggedRequest) string      { return r.Path }
func addressOf(r *loggedRequest) string   { return r.Address }
func keyOf(r *loggedRequest) string       { return r.Key }

// evidenceKey differs each time that the alert fires.
func (a *Alert) evidenceKey() string { return a.ID + "/" + strconv.FormatInt(a.Fired.UnixMilli(), 10) }

func (e *Evaluator) allEvidence() map[string]*evidence {
	return decode[evidence](e.o.Replicated.All(evidenceKind))
}

// gatherEvidence reads the log for the alerts that are sent, first for those without any evidence.
func (e *Evaluator) gatherEvidence(ctx context.Context, alerts map[string]*Alert, now time.Time) {
	if e.o.SearchLog == nil {
		return
	}
	known := e.allEvidence()
	readAt := func(a *Alert) time.Time { return cmp.Or(known[a.evidenceKey()], new(evidence)).At }
	var due []*Alert
	for _, a := range alerts {
		isSent := a != nil && a.State == Firing && a.Cause == ""
		if isSent && a.logConditions(now) != nil && now.Sub(readAt(a)) >= evidenceRefresh {
			due = append(due, a)
		}
	}
	slices.SortFunc(due, func(a, b *Alert) int {
		byLabels := strings.Compare(labelsText(a.Labels), labelsText(b.Labels)) // the order in a notification
		return cmp.Or(readAt(a).Compare(readAt(b)), rank(b.Severity)-rank(a.Severity), byLabels)
	})
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	for _, a := range due[:min(len(due), evidenceAlerts)] {
		if ctx.Err() != nil {
			return
		}
		found := e.evidenceOf(ctx, a, now)
		found.At = now
		if err := e.set(evidenceKind, a.evidenceKey(), found, now.Add(keepActive)); err != nil {
			e.o.Log.Warn("the details of an alert could not be stored", "rule", a.Rule, "error", err)
		}
	}
}

// logConditions returns the search for the requests behind an alert, or nil if it is not about single requests.
func (a *Alert) logConditions(now time.Time) url.Values {
	q := url.Values{}
	switch a.Kind {
	case ErrorRate, ErrorRise, AuthFailures, AuthRise, LimitViolations:
		q.Set("status", guides[a.Kind].status)
	case P50, P90, P95, P99, LatencyRise:
		q.Set("slower_than", fmt.Sprintf("%dms", a.slowMS()))
	case ClientErrors:
		q.Set("status", "4xx")
		q.Set("grep", `"status":4(0[^1]|2[^9]|[^02])`) // without 401 and 429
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
			q.Set("grep", operationPattern(value))
		default:
			q.Set(label, value)
		}
	}
	span := max(evidenceSpan, time.Duration(a.Seconds)*time.Second)
	q.Set("since", now.Add(-span).Format(time.RFC3339))
	return q
}

// operationPattern selects the lines of an operation, also on nodes of 0.8.0, which lack that condition.
func operationPattern(name string) string {
	return regexp.QuoteMeta(`"operation":"` + telemetry.LoggedName(name) + `"`)
}

func (e *Evaluator) readLog(ctx context.Context, a *Alert, conditions url.Values) (requests []loggedRequest) {
	lines, err := e.o.SearchLog(ctx, conditions, evidenceLines)
	if err != nil {
		e.o.Log.Info("an alert lacks details, because the access log could not be read", "rule", a.Rule, "error", err)
	}
	for _, line := range lines {
		var r loggedRequest
		if json.Unmarshal(line, &r) == nil {
			requests = append(requests, r)
		}
	}
	return requests
}

func (e *Evaluator) evidenceOf(ctx context.Context, a *Alert, now time.Time) evidence {
	conditions := a.logConditions(now)
	requests := e.readLog(ctx, a, conditions)
	switch {
	case len(requests) < leastLines:
		return evidence{}
	case a.Kind != ErrorRate && a.Kind != ErrorRise && !a.isAboutLatency():
		return describeSenders(a, requests)
	}
	text := sentenceAbout(requests, whereAndWhom(a, requests))
	if a.Labels["tenant"] == "" {
		return evidence{Text: text}
	}
	// The tenant may be only the first of many to cross the rule's threshold.
	conditions.Del("tenant")
	if operation, _ := common(requests, operationOf); operation != "" {
		conditions.Set("grep", operationPattern(operation))
	}
	others := tally(e.readLog(ctx, a, conditions), tenantOf)
	delete(others, a.Labels["tenant"])
	if len(others) > 0 {
		text = clauses(text, counted(float64(len(others)), "other tenant")+" had such requests too")
	}
	return evidence{Text: text}
}

// whereAndWhom describes the endpoints and the tenants of the requests, as far as the alert's labels do not.
func whereAndWhom(a *Alert, requests []loggedRequest) (facts []string) {
	if a.Labels["operation"] == "" {
		if operation, amount := common(requests, operationOf); operation != "" {
			facts = append(facts, amount+" went to "+humanize.Shorten(operation, maxLabel))
		} else if n := len(tally(requests, operationOf)); n > 1 {
			facts = append(facts, fmt.Sprintf("they went to %d endpoints", n))
		}
	}
	if a.Labels["tenant"] == "" {
		// A large tenant has most failures of a fault that hits all, so a tenant is named only beside their number.
		n := len(tally(requests, tenantOf))
		tenant, amount := common(requests, tenantOf)
		if n > 1 {
			facts = append(facts, fmt.Sprintf("%d tenants are affected", n))
		}
		if tenant != "" && n <= fewTenants {
			facts = append(facts, amount+" were for tenant "+humanize.Shorten(tenant, maxLabel))
		}
	}
	return facts
}

// describeSenders describes who has sent rejected requests.
func describeSenders(a *Alert, requests []loggedRequest) (found evidence) {
	var facts []string
	address, amount := common(requests, addressOf)
	if address != "" {
		facts = append(facts, amount+" came from "+address)
	}
	if key, amount := common(requests, keyOf); key != "" {
		facts = append(facts, amount+" used the key "+key)
		found.ByKey = true
	}
	if a.Kind == ClientErrors {
		facts = append(facts, whereAndWhom(a, requests)...)
		if address != "" && looksLikeScan(requests, address) {
			found.Scanner = address
		}
	}
	found.Text = sentenceAbout(requests, facts)
	return found
}

// looksLikeScan reports whether an address has asked for many unknown paths without a tenant. A customer whose route
// has gone does so too, but its paths differ in their ids, and not in their first segment.
func looksLikeScan(requests []loggedRequest, address string) bool {
	const leastRoots = 4
	unknown := slices.DeleteFunc(slices.Clone(requests), func(r loggedRequest) bool {
		return r.Address != address || r.Tenant != "" || r.Operation != ""
	})
	roots := tally(unknown, func(r *loggedRequest) string {
		root, _, _ := strings.Cut(strings.TrimPrefix(r.Path, "/"), "/")
		return root
	})
	return len(roots) >= leastRoots && len(tally(unknown, pathOf)) >= scanPaths
}

func sentenceAbout(requests []loggedRequest, facts []string) string {
	if len(facts) == 0 {
		return ""
	}
	return fmt.Sprintf("the last %d in the log: %s", len(requests), strings.Join(facts, ", "))
}

// tally counts the requests by a field, without those in which it is empty.
func tally(requests []loggedRequest, field func(*loggedRequest) string) map[string]int {
	counts := map[string]int{}
	for i := range requests {
		counts[field(&requests[i])]++
	}
	delete(counts, "")
	return counts
}

// common returns the value that nearly all requests have in a field, or "". amount is their number, or "all".
func common(requests []loggedRequest, field func(*loggedRequest) string) (value, amount string) {
	for value, n := range tally(requests, field) {
		switch {
		case n == len(requests):
			return value, "all"
		case float64(n) >= commonShare*float64(len(requests)):
			return value, strconv.Itoa(n)
		}
	}
	return "", ""
}

// addTo adds the evidence to the texts of an alert.
func (ev *evidence) addTo(v *View) {
	v.Summary = clauses(v.Summary, ev.Text)
	switch {
	case ev.Scanner != "":
		v.isScan = true
		v.Summary = ev.Scanner + " seems to scan for paths: " + v.Summary
		v.Command += " --grep " + shellQuoted(ev.Scanner)
	case ev.ByKey && v.Kind == LimitViolations && v.filter("tenant") != "":
		v.Command = "sluice tenant get --by key,address " + argument(v.filter("tenant"))
	}
}
