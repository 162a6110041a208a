// Package configtest runs the tests that a configuration carries, and writes tests for one that has none.
//
// # Invariants
//
//  1. A result depends on the document alone: not on the database, the clock, bans, or any other system.
//  2. A test that expects what the dry run cannot tell neither passes nor fails, and is never written.
//  3. Messages and written tests have the names of variables and files, and not their values.
package configtest

import (
	"cmp"
	"fmt"
	"mime"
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

	internet conf.Prefix // the address of callers for whom a test names none
}

// New returns the suite of a configuration that need not be applied.
func New(r *proxy.Revision) *Suite {
	return &Suite{r.DryRun(), r.Document(), unlistedAddress(r.Document())}
}

// Match returns what would happen to a request, as the admin API says it.
func (s *Suite) Match(q *configapi.RouteQuery) configapi.RouteMatch { return view.MatchRoute(s.dry, q) }

// mostFailures is how many failures are reported. One mistake can fail thousands of tests.
const mostFailures = 20

// Failures are the tests that fail. A test has the same key in each version of a file, whatever its secrets are.
type Failures map[string]bool

// Run returns an error for each test that fails, and an advisory warning for each without a result. A test that is
// among the known failures gets a warning in place of the error.
func (s *Suite) Run(known Failures) (problems conf.Problems, failures Failures) {
	if len(s.doc.Tests) == 0 {
		return nil, nil
	}
	failures = Failures{}
	reported := map[conf.Severity]int{}
	conceal := s.doc.Concealer().Replace
	for i := range s.doc.Tests {
		t, path := &s.doc.Tests[i], fmt.Sprintf("tests[%d]", i)
		p := conf.Problem{Position: s.doc.Pos(path), Path: path, Message: s.doc.Written(path+".request", t.Request)}
		got := s.predict(t)
		switch unmet, unknown := s.judge(&t.Expect, &got); {
		case unknown != "":
			p.Severity, p.Advisory = conf.SeverityWarning, true
			p.Message += ": cannot tell, because the result depends on " + conceal(unknown)
		case unmet == "":
			continue
		default:
			key := conceal(fmt.Sprintf("%v", *t))
			failures[key] = true
			if known[key] {
				p.Severity = conf.SeverityWarning
			}
			reported[p.Severity]++
			if reported[p.Severity] > mostFailures {
				continue
			}
			p.Message += ": expected " + conceal(unmet)
			p.Hint = s.decider(&got, conceal) + "correct the configuration, or the test if the change is intended"
			if mayExpectService(t, &got) {
				p.Hint += fmt.Sprintf("; if the service itself responds with %d, write expect: 200, "+
					"which stands for any request that is forwarded", t.Expect.Status)
			}
			if reported[p.Severity] == mostFailures {
				p.Hint += "; further failures are not listed"
			}
		}
		problems = append(problems, p)
	}
	return problems, failures
}

// mayExpectService reports whether a failed test may have the status of the service's own response in mind. 0.6.0 loads
// such a test if it announces a body. It must fail, because a route that has opened by mistake gives the same result.
func mayExpectService(t *conf.Test, got *proxy.Prediction) bool {
	forwarded := !got.Rejected && got.Unknown == "" && got.ServicePath != ""
	return forwarded && t.Expect.Status > http.StatusOK && announcesBody(t)
}

// announcesBody reports whether the headers of a test belong to a request with a body.
func announcesBody(t *conf.Test) bool {
	for name, value := range t.Headers {
		switch http.CanonicalHeaderKey(name) {
		case "Content-Type", "Content-Length", "Transfer-Encoding":
			if value != "" {
				return true
			}
		}
	}
	return false
}

// unlistedAddress returns an address that only the entries for all addresses match. A fixed one would not do, because
// public deny lists have the reserved networks. Nothing is sent to it.
func unlistedAddress(doc *conf.Document) conf.Prefix {
	listed := slices.Concat(doc.WAF.IP.Deny, doc.WAF.IP.Allow)
	for i := range doc.Routes {
		listed = append(append(listed, doc.Routes[i].IP.Deny...), doc.Routes[i].IP.Allow...)
	}
	for first := byte(192); ; first-- {
		a := netip.AddrFrom4([4]byte{first, 0, 2, 1})
		names := func(p conf.Prefix) bool { return p.Bits() > 0 && p.Contains(a) }
		if first == 128 || !slices.ContainsFunc(listed, names) {
			return conf.Prefix{Prefix: netip.PrefixFrom(a, 32)}
		}
	}
}

// predict returns what would happen to the request of a test.
func (s *Suite) predict(t *conf.Test) proxy.Prediction {
	method, target := t.Line()
	l := s.listenerFor(target)
	canBeSecure := l.TLS != nil || len(l.TrustedProxies) > 0
	q := &proxy.DryRequest{
		Method: method, Host: target.Host, Path: cmp.Or(target.EscapedPath(), "/"), Query: target.RawQuery,
		Header: http.Header{}, Caller: t.As, Listener: l.Address, Plain: target.Scheme == "http" || !canBeSecure,
	}
	q.Caller.Address = cmp.Or(t.As.Address, s.internet)
	for name, value := range t.Headers {
		q.Header.Set(name, value)
	}
	got := s.dry.Predict(q)
	if strings.HasPrefix(got.Unknown, "the authorizer") && !t.As.HasCredential() {
		// The route of an authorizer that names the caller is known if it is the same for all callers.
		r := &s.doc.Routes[got.Route]
		choices := len(r.Tenants) + len(r.Tiers) + len(r.Services())
		got.Admitted = got.Admitted || choices == 1
	}
	service, exists := s.doc.Services[t.Expect.Service]
	objectsMayServe := s.doc.Kubernetes != nil && (!exists || service.Discovered) // none leads to a service of the file
	unrouted := got.Route < 0 && (got.Status == http.StatusNotFound || got.Status == http.StatusMethodNotAllowed)
	var mTLS conf.ClientTLS
	if l.TLS != nil && l.TLS.Client != nil {
		mTLS = *l.TLS.Client
	}
	switch {
	case objectsMayServe && (unrouted || t.Expect.Service != ""):
		got.Unknown, got.Admitted = "Kubernetes objects", false
	case t.As.HasCredential() && mTLS.Tenant+mTLS.Subject == "" && s.acceptsNoCredential(got.Route):
		const reason = "No credential can be valid"
		return proxy.Prediction{Route: got.Route, Status: http.StatusUnauthorized, Rejected: true, Reason: reason}
	case got.Route >= 0 && s.doc.Routes[got.Route].Auth == "required" && s.hasForeignKey(t):
		const reason = "auth.api_keys accepts no key with this header and prefix"
		return proxy.Prediction{Route: got.Route, Status: http.StatusUnauthorized, Rejected: true, Reason: reason}
	case got.Rejected:
	case mTLS.Mode == "required" && !t.As.HasCredential():
		got.Unknown, got.Admitted = "the client certificate that the listener requires", false
	case got.ServiceReason == split.ChosenAtRandom && t.Expect.Service != "":
		got.Unknown, got.Admitted = "the route's split, which assigns callers without a tenant at random", false
	case announcesBody(t) && s.bodyMayCause(t.Expect.Status, q.Header, &got):
		got.Unknown = cmp.Or(got.Unknown, "the body, which a test does not have")
	}
	return got
}

// bodyMayCause reports whether a request that passes without a body may really get another status, such as 413 or 422.
// Released versions load tests that expect one. No body stands in for a lost check of the caller.
func (s *Suite) bodyMayCause(status int, h http.Header, got *proxy.Prediction) bool {
	if status == 0 || status == got.Status || got.Route < 0 {
		return false
	}
	switch status {
	case http.StatusOK, http.StatusUnauthorized, http.StatusGone:
		return false
	case http.StatusForbidden: // the firewall blocks a body that it cannot read
		media, parameters, _ := mime.ParseMediaType(h.Get("Content-Type"))
		lacksBoundary := strings.HasPrefix(media, "multipart/") && parameters["boundary"] == ""
		own := cmp.Or(s.doc.Routes[got.Route].WAF, new(conf.RouteWAF))
		return cmp.Or(own.Mode, s.doc.WAF.Mode) == "block" && (lacksBoundary || h.Get("Content-Encoding") != "")
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		o := s.doc.Services[got.Service].OpenAPI
		return o != nil && o.Undocumented != "pass" && (o.Validate == "enforce" || o.Validate == "requests")
	}
	isRedirect := status/100 == 3
	return !isRedirect // also the service's own 201 or 409
}

// exampleKey follows the prefix in a header that stands for the API key of a test's caller.
const exampleKey = "_EXAMPLE_KEY"

// hasForeignKey reports whether the caller of a test has an API key of a form that the file does not accept.
func (s *Suite) hasForeignKey(t *conf.Test) bool {
	keys := s.doc.Auth.APIKeys
	for name, value := range t.Headers {
		key := value[strings.LastIndex(value, " ")+1:] // without Bearer
		accepted := keys != nil && strings.HasPrefix(key, keys.Prefix+"_") &&
			(strings.EqualFold(name, keys.Header) || strings.EqualFold(name, "Authorization"))
		if strings.HasSuffix(key, exampleKey) && !accepted && t.As.Tenant != "" {
			return true
		}
	}
	return false
}

// acceptsNoCredential reports whether the route with an index checks credentials, of which only a certificate could be
// valid.
func (s *Suite) acceptsNoCredential(index int) bool {
	a := &s.doc.Auth
	if index < 0 || len(a.Issuers) > 0 || a.APIKeys != nil {
		return false
	}
	r := &s.doc.Routes[index]
	return r.Auth != "none" && !r.RefusesEverybody() && a.LoginOf(r) == "" && !s.doc.NamesCallers(r.Authorizer)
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

// judge returns the first expectation that is not met, with what happens in its place, or else on what the verdict
// depends. Both are empty for a test that passes.
func (s *Suite) judge(e *conf.Expectation, got *proxy.Prediction) (unmet, unknown string) {
	if got.Unknown != "" && !got.Admitted {
		return "", got.Unknown
	}
	unmet = s.compare(e, got)
	switch {
	case unmet != "" && s.inMaintenance(got): // tests must not stand in the way during an incident
		return "", "the end of the route's maintenance"
	case unmet == "" && (e.Status != 0 || e.Path != "" || e.Quota != nil):
		return "", got.Unknown
	}
	return unmet, ""
}

func (s *Suite) inMaintenance(got *proxy.Prediction) bool {
	return got.Route >= 0 && s.doc.Routes[got.Route].Maintained != nil
}

// compare returns the first expectation that is known not to be met, with what happens in its place, or "".
func (s *Suite) compare(e *conf.Expectation, got *proxy.Prediction) string {
	noClaimHelps := got.Unknown == proxy.MissingClaim && e.Status != http.StatusOK && e.Status != http.StatusBadRequest
	switch {
	case e.Status != 0 && e.Status != got.Status && (got.Unknown == "" || noClaimHelps):
		return fmt.Sprint(e.Status) + outcome(got)
	case e.Service != "" && (e.Service != got.Service || got.Rejected):
		return "the service " + e.Service + outcome(got)
	case e.Status == 0 && got.Rejected:
		return "that it passes" + outcome(got)
	case e.Route != "" && (got.Route < 0 || e.Route != s.doc.Routes[got.Route].Name):
		return "the route " + e.Route + outcome(got)
	case e.Authorizer != "" && (got.Route < 0 || e.Authorizer != s.doc.Routes[got.Route].Authorizer):
		return "the authorizer " + e.Authorizer + outcome(got)
	case got.Unknown != "":
		return ""
	case e.Path != "" && e.Path != got.ServicePath:
		return "the path " + e.Path + outcome(got)
	}
	for _, quota := range e.Quota {
		quotas := quotasOf(got)
		for _, l := range got.Shadows {
			quotas = append(quotas, quotaText(l)+" shadow")
		}
		if !slices.ContainsFunc(quotas, func(q string) bool { return canonicalQuota(q) == canonicalQuota(quota) }) {
			return "the quota " + quota + ", but it would be " + strings.Join(quotas, " and ") + ofTier(got)
		}
	}
	return ""
}

// canonicalQuota returns one text for all spellings of a quota, such as 1000/d, 1000/24h and 1000/day.
func canonicalQuota(quota string) string {
	size, rest, _ := strings.Cut(quota, "/")
	window, kind, _ := strings.Cut(rest, " ")
	if len(window) == 1 || window == "day" {
		window = "1" + window[:1]
	}
	var amount conf.Amount
	period, err := conf.ParsePeriod(window)
	if err != nil || amount.UnmarshalText([]byte(size)) != nil {
		return quota
	}
	return fmt.Sprint(amount, "/", period, " ", kind)
}

func outcome(got *proxy.Prediction) string {
	switch {
	case got.Rejected:
		return fmt.Sprintf(", but it would be rejected with %d (%s)", got.Status, strings.TrimSuffix(got.Reason, "."))
	case got.Unknown != "":
		return ", but it would go to " + cmp.Or(got.Service, "the gateway itself") + ", depending on " + got.Unknown
	case got.ServicePath != "":
		return ", but the service " + got.Service + " would get it as " + got.ServicePath
	}
	return fmt.Sprint(", but the gateway would respond with ", got.Status)
}

// quotasOf returns the enforced limits that count a request, as tests write them.
func quotasOf(got *proxy.Prediction) (quotas []string) {
	for _, l := range got.Limits {
		quotas = append(quotas, quotaText(l))
	}
	if quotas == nil {
		return []string{"none"}
	}
	return quotas
}

func quotaText(l *plan.Limit) string {
	window := plan.Window(l.Present).String()
	if len(window) == len("1h") {
		window = strings.TrimPrefix(window, "1")
	}
	text := strconv.FormatFloat(plan.Size(l.Present), 'f', -1, 64) + "/" + window
	if l.IsPerUser() {
		text += " per user"
	}
	return text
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
func (s *Suite) decider(got *proxy.Prediction, conceal func(string) string) string {
	if got.Route < 0 {
		return ""
	}
	r, at := &s.doc.Routes[got.Route], s.doc.Pos(fmt.Sprintf("routes[%d]", got.Route))
	return fmt.Sprintf("the route %s in %s:%d decides, with auth: %s and require: [%s]; ",
		s.doc.WrittenName(got.Route), at.File, at.Line, r.Auth, conceal(strings.Join(r.Require, ", ")))
}

// Untested returns the names of the routes that reject some callers, and that admit the caller of no test.
func (s *Suite) Untested() (names []string) {
	tested := map[int]bool{}
	for i := range s.doc.Tests {
		got := s.predict(&s.doc.Tests[i])
		_, unknown := s.judge(&s.doc.Tests[i].Expect, &got)
		tested[got.Route] = tested[got.Route] || (unknown == "" && !got.Rejected)
	}
	for i := range s.doc.Routes {
		r := &s.doc.Routes[i]
		conditions := len(r.Require) + len(r.Tenants) + len(r.Tiers) + len(r.IP.Deny) + len(r.Allow) + len(r.Authorizer)
		protected := r.Auth == "required" || conditions > 0
		if protected && !tested[i] && r.Maintained == nil {
			names = append(names, s.doc.WrittenName(i))
		}
	}
	return names
}
