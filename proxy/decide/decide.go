package decide

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"sluice/proxy/authz"
	"sluice/proxy/body"
	"sluice/proxy/caller"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/rewrite"
	"sluice/proxy/rule"
	"sluice/proxy/wire/h1"
	"sluice/telemetry/trace"
	"sluice/tenant/auth"
)

// Request is the request about which a route decides.
type Request struct {
	Rewrite        *rewrite.Request
	Body           *body.Request
	Caller         *caller.Identification
	ResponseHeader http.Header // for the fields of a denial
	Asked          *Decision   // from Identify; nil: the request has none
}

// Decision is the result of the deciders for one request.
type Decision struct {
	Request
	Trace trace.Decision
	// Denial is the response that the client gets in place of the rejection, or nil. Its header has been set.
	Denial *authz.Denial

	route     *Route
	readings  []inbound.Reading
	result    *authz.Result // nil: no authorizer was asked
	input     rule.Input
	nominated h1.NameList // see readConnection
}

// NamesCallers reports whether the route's authorizer says who the caller is. r may be nil.
func (r *Route) NamesCallers() bool {
	return r != nil && r.authorizer != nil && r.authorizer.NamesCallers
}

// Asks reports whether the route's authorizer decides about a request. One that names callers stands in for a token,
// which no preflight needs. r may be nil.
func (r *Route) Asks(head *inbound.Head) bool {
	if r == nil || r.authorizer == nil {
		return false
	}
	return !head.Preflight || !r.NamesCallers()
}

// Identify asks the route's authorizer, unless that has allowed the request for another candidate route.
func (r *Route) Identify(req Request) (*Decision, *reject.Rejection) {
	if d := req.Asked; d != nil && d.route.authorizer == r.authorizer {
		d.route = r
		return d, nil
	}
	d := &Decision{Request: req, route: r}
	var ok bool
	d.readings, ok = req.Rewrite.Head.Readings(req.Rewrite.Router, r.index)
	switch {
	case !ok:
		return d, reject.Ambiguous
	case !r.Asks(req.Rewrite.Head):
		return d, nil
	}
	return d, d.consult(r.authorizer, d.readings)
}

// WantsCredential reports whether the authorizer has responded with 401.
func (d *Decision) WantsCredential() bool { return d.result != nil && d.result.Unauthenticated }

// Identity returns the caller whom the authorizer has named, or nil.
func (d *Decision) Identity() *auth.Identity { return d.result.Identity }

// Decide asks the route's authorizer, and then checks its rule, which so can rely on the authorizer's headers. The
// decision is nil if the route has neither.
func (r *Route) Decide(req Request) (*Decision, *reject.Rejection) {
	head := req.Rewrite.Head
	if r.authorizer == nil && r.rule == nil {
		r.dropReserved(head.HTTP.Header)
		return nil, nil
	}
	d, rej := r.Identify(req)
	if rej != nil {
		return d, rej
	}
	r.dropReserved(head.HTTP.Header)
	for name, values := range d.Fields {
		head.SetField(name, slices.Clone(values)) // for the rule, and for placeholders
	}
	if r.rule == nil || head.Preflight { // a preflight has no caller
		return d, nil
	}
	return d, d.checkRule(d.readings)
}

// dropReserved removes the client's fields that only authorizers may set.
func (r *Route) dropReserved(h http.Header) {
	maps.DeleteFunc(h, func(name string, _ []string) bool { return r.reserved.Has(name) && !r.own.Has(name) })
}

// Fields yields the fields that the authorizer has set for the service.
func (d *Decision) Fields(yield func(name string, values []string) bool) {
	if d.result == nil {
		return
	}
	for name, values := range d.result.Copied {
		if !d.route.own.Has(name) && !yield(name, values) {
			return
		}
	}
}

// Hides reports whether the service does not get a field from the client: because the gateway writes it, because only
// operators may set it, or because Connection makes it a field for one hop. Authorizers and rules do not see such
// fields either.
func (d *Decision) Hides(name string) bool {
	if d.route.own.Has(name) {
		return true
	}
	if d.result != nil && d.result.Copied[name] != nil {
		return false
	}
	return rewrite.OperatorFields.Has(name) || d.nominated.Has(name)
}

// readConnection prepares Hides. The authorizer and the rule each need it, because the header can change between them.
func (d *Decision) readConnection() {
	h := d.Rewrite.Head.HTTP.Header
	d.nominated = h1.NewNameList(h["Connection"], h)
}

func (d *Decision) checkRule(readings []inbound.Reading) *reject.Rejection {
	d.readConnection()
	head, in := d.Rewrite.Head, &d.input
	*in = rule.Input{Host: bareHost(head.Origin.Host), Header: head.HTTP.Header, Hidden: d}
	if id := d.Caller.Identity; !id.Anonymous() { // a visitor of a tenant's domain has a tenant, but has not proved it
		in.Tenant, in.Tier = d.Caller.Tenant, d.Caller.Tier
		in.Subject = id.Subject
		in.Permissions, in.Claims = id.Permissions, id.Claims()
	}
	d.Trace.Rule = d.route.ruleText
	for i, r := range readings {
		in.Method, in.Path = r.Method, decodedPath(r.Path)
		if err := d.route.rule.Check(in); err != nil {
			if i > 0 {
				err = fmt.Errorf("%w for %s %s, as which some services read the request", err, r.Method, r.Path)
			}
			return reject.Because(reject.Denied, fmt.Errorf("the route's rule: %w", err))
		}
	}
	d.Trace.RuleHolds = true
	return nil
}

// decodedPath decodes a normalised path but for its slashes, so that its segments stay the same.
func decodedPath(path string) string {
	path, _ = url.PathUnescape(strings.ReplaceAll(path, "%2F", "%252F"))
	return path
}

// bareHost returns a host in lower case, without its port and a final dot.
func bareHost(host string) string {
	return strings.ToLower(strings.TrimSuffix(inbound.WithoutPort(host), "."))
}

// SetCookies adds the authorizer's cookies to the header of the response for the client.
func (d *Decision) SetCookies(h http.Header) {
	if d.result == nil {
		return
	}
	for _, line := range d.result.Cookies {
		if !slices.Contains(h["Set-Cookie"], line) {
			response.AddCookie(h, line)
		}
	}
}
