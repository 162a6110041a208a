package alert

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// commonShare is the share of the requests from which a value is named.
	commonShare = 0.8
	// leastLines is the smallest number of requests that can have something in common.
	leastLines = 3
	// scanPaths is the number of different paths that looks like a scan, as by the detector's default.
	scanPaths = 30
)

func (e *Evaluator) evidenceOf(ctx context.Context, a *Alert, now time.Time) (evidence, error) {
	conditions := a.logConditions(now)
	x, err := e.readLog(ctx, a, conditions, now)
	switch {
	case err != nil, len(x.requests) < leastLines:
		return evidence{}, err
	case !a.isAboutFailures() && !a.isAboutLatency():
		return e.describeSenders(a, x), nil
	}
	f := e.whereAndWhom(a, x)
	if a.isAboutFailures() {
		f.shares = append(describeOrigin(x.requests), f.shares...)
	}
	text := x.sentence(a, f)
	if a.Labels["tenant"] == "" {
		return evidence{Text: text}, nil
	}
	// The tenant may be only the first of many to cross the rule's threshold.
	conditions.Del("tenant")
	if operation, _ := common(x.requests, operationOf); operation != "" {
		service, _ := common(x.requests, serviceIn)
		_, ofClass := a.countedLines()
		conditions.Set("grep", allOf(operationPattern(operation, service), ofClass))
	}
	ofAll, err := e.readLog(ctx, a, conditions, now)
	others := tally(ofAll.requests, tenantOf)
	delete(others, a.Labels["tenant"])
	if len(others) > 0 {
		text = clauses(text, ofAll.counted(len(others), "other tenant")+" had such requests too")
	}
	return evidence{Text: text}, err
}

// describeOrigin says who has made the responses, if nearly all have the same origin.
func describeOrigin(requests []loggedRequest) (shares []string) {
	origin, amount := common(requests, originOf)
	switch {
	case origin == "":
		return nil
	case origin == "upstream":
		return []string{amount + " got the error from the service (origin upstream)"}
	case strings.HasPrefix(origin, "upstream-"), origin == "connect-failed", origin == "no-upstream":
		return []string{amount + " got no valid response from the service (origin " + origin + ")"}
	default:
		return []string{amount + " got the error from sluice itself (origin " + origin + ")"}
	}
}

// describeInstance names the instance that has got nearly all requests, if its service has others.
func (e *Evaluator) describeInstance(requests []loggedRequest) (shares []string) {
	instance, amount := common(requests, instanceOf)
	service, _ := common(requests, serviceIn)
	if instance == "" || e.o.Instances == nil || e.o.Instances(service) < 2 {
		return nil
	}
	return []string{amount + " were sent to the instance " + shortened(instance, maxLabel)}
}

// whereAndWhom describes the instance, the endpoints and the tenants of the requests, as far as the alert's labels do
// not.
func (e *Evaluator) whereAndWhom(a *Alert, x excerpt) (f facts) {
	f.shares = e.describeInstance(x.requests)
	if a.Labels["operation"] == "" {
		if operation, amount := common(x.requests, operationOf); operation != "" {
			f.shares = append(f.shares, amount+" went to "+shortened(operation, maxLabel))
		} else if n := len(tally(x.requests, operationOf)); n > 1 {
			f.spread = append(f.spread, "went to "+x.counted(n, "endpoint"))
		}
	}
	if a.Labels["tenant"] == "" {
		// A large tenant has most failures of a fault that hits all, so a tenant is named only beside their number.
		n := len(tally(x.requests, tenantOf))
		tenant, amount := common(x.requests, tenantOf)
		if n > 1 {
			f.spread = append(f.spread, "affected "+x.counted(n, "tenant"))
		}
		if tenant != "" && n <= fewTenants && !x.hasGaps && !x.isBurst() {
			named := tenantText(shortened(tenant, maxLabel), e.tenantName(tenant))
			f.shares = append(f.shares, amount+" were for tenant "+named)
		}
	}
	return f
}

// describeSenders describes who has sent requests that were rejected, or that count as client errors.
func (e *Evaluator) describeSenders(a *Alert, x excerpt) (found evidence) {
	var f facts
	switch a.Kind {
	case ClientErrors:
		f = e.whereAndWhom(a, x)
		shares, usual := describeEndings(x.requests)
		if status, amount := common(x.requests, statusOf); status != "" && usual == "" {
			shares = append(shares, amount+" got "+status)
		}
		f.shares = slices.Concat(shares, describeService(x.requests), f.shares)
		found.Ending = usual
	case AuthFailures, AuthRise:
		f.shares, found.Ending = describe401s(x.requests)
		if found.Ending == byService {
			f.shares = append(f.shares, describeService(x.requests)...)
		}
	case Attacks:
		f.shares = describeCustomers(x)
	}
	if x.hasGaps {
		found.Text = x.sentence(a, f)
		return found
	}
	if key, amount := common(x.requests, keyOf); key != "" {
		f.shares = append(f.shares, amount+" used the key "+key)
		found.ByKey = true
	}
	// Receivers are third parties. They get the address of a customer over its limit only if a key may have leaked.
	address, amount := common(x.requests, addressOf)
	if address != "" && (a.Kind != LimitViolations || found.ByKey) {
		f.shares = append(f.shares, amount+" came from "+address)
	}
	if a.Kind == ClientErrors && looksLikeScan(x.requests, address) {
		found.Scanner = address
	}
	found.Text = x.sentence(a, f)
	return found
}

// describeService names the service that nearly all requests were for.
func describeService(requests []loggedRequest) (shares []string) {
	service, amount := common(requests, serviceIn)
	if service == "" {
		return nil
	}
	return []string{amount + " were for the service " + shortened(service, maxLabel)}
}

// describeCustomers says how many of the stopped requests have a tenant, so that nobody bans its address unawares.
func describeCustomers(x excerpt) (shares []string) {
	tenants := tally(x.requests, tenantOf)
	n := 0
	for _, requests := range tenants {
		n += requests
	}
	if n == 0 {
		return nil
	}
	whose := x.counted(len(tenants), "tenant")
	return []string{amountOf(n, len(x.requests)) + " belong to " + whose + " (look for a false positive)"}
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

// facts are the parts of a sentence about an excerpt.
type facts struct {
	shares []string // such as "all went to GET /x"
	spread []string // such as "affected 6 tenants"
}

func (x excerpt) sentence(a *Alert, f facts) string {
	what := "rejected requests"
	switch {
	case a.Kind == ClientErrors:
		what = "such requests"
	case a.isAboutFailures():
		what = "failed requests"
	case a.isAboutLatency():
		what = "requests slower than " + duration(float64(a.slowMS())/1000)
	}
	subject := fmt.Sprintf("%d %s until %s UTC", len(x.requests), what, x.until.UTC().Format("15:04"))
	if x.isCut() {
		subject = "the last " + subject
	}
	text := ""
	if len(f.shares) > 0 {
		text = "of " + subject + ", " + strings.Join(f.shares, " and ")
		subject = "these requests"
	}
	if len(f.spread) > 0 {
		text = clauses(text, subject+" "+strings.Join(f.spread, " and "))
	}
	return text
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
		if float64(n) >= commonShare*float64(len(requests)) {
			return value, amountOf(n, len(requests))
		}
	}
	return "", ""
}
