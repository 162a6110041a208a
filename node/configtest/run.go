// Package configtest runs the tests that a configuration carries, and writes tests for one that has none.
//
// # Invariants
//
//  1. A result depends on the document alone: not on the database, the clock, bans, or any other system.
//  2. A test whose result the dry run cannot tell neither passes nor fails, and is never written.
package configtest

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/node/admin/configapi"
	"sluice/node/view"
	"sluice/proxy"
	"sluice/proxy/split"
	"sluice/tenant/plan"
)

// Suite judges one compiled configuration.
type Suite struct {
	dry *proxy.DryRun
	doc *conf.Document
}

// New returns the suite of a configuration that need not be applied.
func New(r *proxy.Revision) *Suite { return &Suite{r.DryRun(), r.Document()} }

// Match returns what would happen to a request, as the admin API says it.
func (s *Suite) Match(q *configapi.RouteQuery) configapi.RouteMatch { return view.MatchRoute(s.dry, q) }

// mostFailures is how many failures are reported. One mistake can fail thousands of tests.
const mostFailures = 20

// Run returns an error for each test that fails, and an advisory warning for each without a result.
func (s *Suite) Run() (problems conf.Problems) {
	failures := 0
	for i := range s.doc.Tests {
		t, path := &s.doc.Tests[i], fmt.Sprintf("tests[%d]", i)
		p := conf.Problem{Position: s.doc.Pos(path), Path: path, Message: s.doc.Written(path+".request", t.Request)}
		got := s.predict(t)
		switch unmet := s.compare(&t.Expect, &got); {
		case got.Unknown != "":
			p.Severity, p.Advisory = conf.SeverityWarning, true
			p.Message += ": cannot tell, because the result depends on " + got.Unknown
		case unmet == "":
			continue
		case failures == mostFailures:
			p.Message += ": fails too, and the tests after it were not run"
			return append(problems, p)
		default:
			failures++
			p.Message += ": expected " + unmet
			p.Hint = s.decider(&got) + "correct the configuration, or the test if the change is intended"
		}
		problems = append(problems, p)
	}
	return problems
}

// internet is the address of callers for whom a test names none. It is reserved for documentation (RFC 5737).
var internet = conf.Prefix{Prefix: netip.MustParsePrefix("192.0.2.1/32")}

// predict returns what would happen to the request of a test.
func (s *Suite) predict(t *conf.Test) proxy.Prediction {
	method, target := t.Line()
	l := s.listenerFor(target)
	canBeSecure := l.TLS != nil || len(l.TrustedProxies) > 0
	q := &proxy.DryRequest{
		Method: method, Host: target.Host, Path: cmp.Or(target.EscapedPath(), "/"), Query: target.RawQuery,
		Header: http.Header{}, Caller: t.As, Listener: l.Address, Plain: target.Scheme == "http" || !canBeSecure,
	}
	q.Caller.Address = cmp.Or(t.As.Address, internet)
	for name, value := range t.Headers {
		q.Header.Set(name, value)
	}
	got := s.dry.Predict(q)
	service, exists := s.doc.Services[t.Expect.Service]
	objectsMayServe := s.doc.Kubernetes != nil && (!exists || service.Discovered) // none leads to a service of the file
	unrouted := got.Route < 0 && (got.Status == http.StatusNotFound || got.Status == http.StatusMethodNotAllowed)
	switch {
	case objectsMayServe && (unrouted || t.Expect.Service != ""):
		got.Unknown = "Kubernetes objects"
	case got.ServiceReason == split.ChosenAtRandom && t.Expect.Service != "" && !got.Rejected:
		got.Unknown = "the route's split, which assigns callers without a tenant by chance"
	}
	return got
}

// listenerFor returns the first listener of the file that has the port of a URL, or else the first that fits its
// scheme.
func (s *Suite) listenerFor(target *url.URL) *conf.Listener {
	best, bestRank := 0, 0
	for i := range s.doc.Listeners {
		l, rank := &s.doc.Listeners[i], 0
		_, port, _ := net.SplitHostPort(l.Address) // conf has checked it
		switch {
		case l.Gateway != nil:
		case port == target.Port():
			rank = 3
		case (l.TLS == nil) == (target.Scheme == "http"):
			rank = 2
		case l.Redirect == "":
			rank = 1
		}
		if rank > bestRank {
			best, bestRank = i, rank
		}
	}
	return &s.doc.Listeners[best]
}

// compare returns the first expectation that is not met, with what happens in its place, or "".
func (s *Suite) compare(e *conf.Expectation, got *proxy.Prediction) string {
	switch {
	case e.Status != 0 && e.Status != got.Status:
		return fmt.Sprint(e.Status) + outcome(got)
	case e.Service != "" && (e.Service != got.Service || got.Rejected):
		return "the service " + e.Service + outcome(got)
	case e.Status == 0 && got.Rejected:
		return "that it passes" + outcome(got)
	case e.Route != "" && (got.Route < 0 || e.Route != s.doc.Routes[got.Route].Name):
		return "the route " + e.Route + outcome(got)
	case e.Path != "" && e.Path != got.ServicePath:
		return "the path " + e.Path + outcome(got)
	}
	for _, quota := range e.Quota {
		if quotas := quotasOf(got); !slices.Contains(quotas, quota) {
			return "the quota " + quota + ", but it would be " + strings.Join(quotas, " and ") + ofTier(got)
		}
	}
	return ""
}

func outcome(got *proxy.Prediction) string {
	switch {
	case got.Rejected:
		return fmt.Sprintf(", but it would be rejected with %d (%s)", got.Status, strings.TrimSuffix(got.Reason, "."))
	case got.ServicePath != "":
		return ", but the service " + got.Service + " would get it as " + got.ServicePath
	}
	return fmt.Sprint(", but the gateway would respond with ", got.Status)
}

// quotasOf returns the limits that count a request, as tests write them.
func quotasOf(got *proxy.Prediction) (quotas []string) {
	for _, l := range got.Limits {
		window := plan.Window(l.Present).String()
		if len(window) == len("1h") {
			window = strings.TrimPrefix(window, "1")
		}
		quotas = append(quotas, strconv.FormatFloat(plan.Size(l.Present), 'f', -1, 64)+"/"+window)
	}
	if quotas == nil {
		return []string{"none"}
	}
	return quotas
}

func ofTier(got *proxy.Prediction) string {
	switch {
	case got.MissingTier != "":
		return " in the default tier " + got.Tier + ", because the file has no tier " + got.MissingTier
	case got.Tier != "":
		return " in the tier " + got.Tier
	}
	return " for a caller without a tenant"
}

// decider names the route that decides about a request, and where it is written.
func (s *Suite) decider(got *proxy.Prediction) string {
	if got.Route < 0 {
		return ""
	}
	r, at := &s.doc.Routes[got.Route], s.doc.Pos(fmt.Sprintf("routes[%d]", got.Route))
	return fmt.Sprintf("the route %s in %s:%d decides, with auth: %s and require: [%s]; ",
		r.Name, at.File, at.Line, r.Auth, strings.Join(r.Require, ", "))
}

// Untested returns the names of the routes that reject some callers, and to which the request of no test leads.
func (s *Suite) Untested() (names []string) {
	tested := map[int]bool{}
	for i := range s.doc.Tests {
		got := s.predict(&s.doc.Tests[i])
		tested[got.Route] = tested[got.Route] || got.Unknown == ""
	}
	for i := range s.doc.Routes {
		r := &s.doc.Routes[i]
		conditions := len(r.Require) + len(r.Tenants) + len(r.Tiers) + len(r.IP.Deny) + len(r.Allow)
		protected := r.Auth == "required" || conditions > 0
		if protected && !tested[i] {
			names = append(names, r.Name)
		}
	}
	return names
}
