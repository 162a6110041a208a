package proxy

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/internal/fieldname"
	"sluice/internal/regex"
	"sluice/proxy/authz"
	"sluice/proxy/rule"
	"sluice/proxy/transform"
	"sluice/telemetry/trace"
	"sluice/wire/h1"
)

// deciders decide about the requests of a route, after the gateway has verified the caller.
type deciders struct {
	authorizer *authorizer // nil: none
	rule       *rule.Rule  // nil: none
	ruleText   string
	own        fieldname.Patterns // fields that only the gateway writes
	reserved   fieldname.Patterns // fields that the route's services get only from authorizers
}

// decided is what the deciders have said about a request.
type decided struct {
	trace.Decision
	result *authz.Result // nil: no authorizer was asked
	input  rule.Input
}

// deciders compiles those of a route. A route that has none still needs them if its service trusts fields that the
// authorizer of another route sets.
func (c *compiler) deciders(path string, r *conf.Route) *deciders {
	d := &deciders{authorizer: c.out.authorizers[r.Authorizer], own: c.stripped}
	if d.authorizer != nil {
		d.reserved = slices.Clone(d.authorizer.CopyHeaders)
	}
	for _, name := range r.Services() {
		d.reserved = append(d.reserved, c.reserved[name]...)
	}
	slices.Sort(d.reserved)
	d.reserved = slices.Compact(d.reserved)
	if r.Allow != "" {
		c.rule(path+".allow", r, d)
	}
	needed := d.authorizer != nil || d.rule != nil || d.reserved != nil
	if !needed || r.RefusesEverybody() {
		return nil
	}
	return d
}

// namespaceShare is the part of the file's limits for rules and regular expressions that each namespace has besides.
const namespaceShare = 8

// rulesOf returns the compiler with the limits of a route's owner, so that no namespace can use up those of another.
func (c *compiler) rulesOf(r *conf.Route) *rule.Compiler {
	owner := ""
	if r.Rule != nil {
		_, object, _ := strings.Cut(r.Rule.Source, " ") // HTTPRoute NAMESPACE/NAME
		namespace, _, _ := strings.Cut(object, "/")
		owner = "namespace " + namespace
	}
	if known := c.rules[owner]; known != nil {
		return known
	}
	rules := new(rule.Compiler)
	if r.Rule != nil {
		rules.MaxBytes = rule.MaxTotalBytes / namespaceShare
		rules.Patterns.Limit = regex.MaxTotal / namespaceShare
	}
	if c.rules == nil {
		c.rules = map[string]*rule.Compiler{}
	}
	c.rules[owner] = rules
	return rules
}

func (c *compiler) rule(path string, r *conf.Route, d *deciders) {
	var problems []rule.Problem
	d.rule, problems = c.rulesOf(r).Compile(r.Allow)
	d.ruleText = strings.Join(strings.Fields(c.doc.Written(path, r.Allow)), " ")
	severity := conf.SeverityError
	if d.rule != nil {
		severity = conf.SeverityWarning
		if d.rule.UsesClaims() {
			c.allClaims = true
		}
		if r.Auth == "none" && d.rule.UsesCaller() {
			severity, problems = conf.SeverityError, []rule.Problem{{
				Message: "with auth: none the caller is not known", Hint: "write auth: required or auth: optional",
			}}
		}
	}
	for _, p := range problems {
		if d.rule == nil && c.doc.Written(path, r.Allow) != r.Allow { // the message may quote a secret
			p.Message, p.Hint = "the rule is wrong with the values of its variables", "write texts in quotes"
		}
		c.problems = append(c.problems, conf.Problem{
			Position: c.doc.PosIn(path, r.Allow, p.Offset), Path: path, Severity: severity,
			Message: p.Message, Hint: p.Hint,
		})
	}
}

// reserves reports whether the services of the route may get a field only from an authorizer. d may be nil.
func (d *deciders) reserves(name string) bool { return d != nil && d.reserved.Has(name) }

// decide asks the route's authorizer, and then checks its rule, which so can rely on the authorizer's headers. Both
// must allow every reading of the request.
func (g *Gateway) decide(req *request) *refusal {
	d := req.route.deciders
	if d == nil {
		return nil
	}
	if d.authorizer == nil && d.rule == nil {
		req.dropReserved()
		return nil
	}
	req.decided = new(decided)
	readings, ok := req.readings(make([]reading, 0, maxReadings+1))
	if !ok {
		return refusedAmbiguous
	}
	if d.authorizer != nil {
		if ref := g.consult(req, d.authorizer, readings); ref != nil {
			return ref
		}
	}
	req.dropReserved()
	if a := req.decided.result; a != nil {
		for name, values := range a.Copied {
			if !d.own.Has(name) {
				req.setClientField(name, slices.Clone(values)) // for the rule, and for placeholders
			}
		}
	}
	if d.rule == nil || req.preflight { // a preflight has no caller
		return nil
	}
	return req.checkRule(readings)
}

// dropReserved removes the client's fields that only authorizers may set.
func (req *request) dropReserved() {
	for name := range req.r.Header {
		if req.route.deciders.reserves(name) && !req.route.deciders.own.Has(name) {
			delete(req.r.Header, name)
		}
	}
}

// clientFields is a request as authorizers and rules see its header.
type clientFields request

// Hides reports whether the service does not get a field from the client: because the gateway writes it, or because
// Connection says that it is for one hop.
func (c *clientFields) Hides(name string) bool {
	if a := c.decided.result; a != nil && a.Copied[name] != nil && !c.route.deciders.own.Has(name) {
		return false
	}
	return c.route.deciders.own.Has(name) || h1.HasToken(c.r.Header["Connection"], name)
}

func (req *request) checkRule(readings []reading) *refusal {
	d, in := req.route.deciders, &req.decided.input
	*in = rule.Input{
		Host: bareHost(req.origin.host), Header: req.r.Header, Hidden: (*clientFields)(req),
	}
	if id := req.identity; !id.Anonymous() { // a visitor of a tenant's domain has a tenant, but has not proved it
		in.Tenant, in.Tier = req.tenant, req.tierName()
		in.Subject = id.Subject
		in.Permissions, in.Claims = id.Permissions, id.Claims()
	}
	req.decided.Rule = d.ruleText
	for i, r := range readings {
		in.Method, in.Path = r.method, decodedPath(r.path)
		if err := d.rule.Check(in); err != nil {
			if i > 0 {
				err = fmt.Errorf("%w for %s %s, as which some services read the request", err, r.method, r.path)
			}
			return refuseCause(codeDenied, fmt.Errorf("the route's rule: %w", err))
		}
	}
	req.decided.RuleHolds = true
	return nil
}

// decodedPath decodes a normalised path but for its slashes, so that its segments stay the same.
func decodedPath(path string) string {
	path, _ = url.PathUnescape(strings.ReplaceAll(path, "%2F", "%252F"))
	return path
}

// bareHost returns a host in lower case, without its port and a final dot.
func bareHost(host string) string {
	return strings.ToLower(strings.TrimSuffix(withoutPort(host), "."))
}

func withoutPort(host string) string {
	if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
		return host[:i]
	}
	return host
}

// setHeaders gives the service the authorizer's fields as the gateway's own, which Connection cannot remove.
func (d *decided) setHeaders(req *request) {
	if d.result == nil {
		return
	}
	for name, values := range d.result.Copied {
		if !req.route.deciders.own.Has(name) {
			transform.Replace((*requestHeader)(req), name, values)
		}
	}
}

// setCookies adds the authorizer's cookies to the response for the client.
func (d *decided) setCookies(h http.Header) {
	if d.result == nil {
		return
	}
	for _, line := range d.result.Cookies {
		if lines := h["Set-Cookie"]; !slices.Contains(lines, line) {
			h["Set-Cookie"] = append(slices.Clip(lines), line) // the storage behind lines is the upstream's
		}
	}
}
