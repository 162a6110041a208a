package conf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// SideEffects are the ways in which edits of a file let callers in or lock them out, and that the last file alone does
// not show. The zero value has none. A value is immutable.
type SideEffects struct {
	openings     []opening
	incomplete   bool     // there may be further openings
	tenantHeader string   // the first name other than X-Tenant-ID that an edit may have changed
	shownHeader  string   // the same as the file wrote it
	listeners    []string // the addresses of those that needed no client certificate
	lockouts     []lockout
}

// opening has requests that have lost the access rules of a route.
type opening struct {
	from     *formerRoute
	requests requestSet
	added    bool // as in [routeMove]
}

// formerRoute is a copy of a route, so that its document can be freed.
type formerRoute struct {
	route Route
	path  string // as the file wrote it, without the values of variables
}

// With returns e and the possible side effects of one more edit.
func (e SideEffects) With(before, after *Document) SideEffects {
	moves, complete := openingMoves(before.Routes, after)
	former := map[int]*formerRoute{}
	var openings []opening
	for _, m := range moves {
		if former[m.from] == nil {
			route := before.Routes[m.from]
			former[m.from] = &formerRoute{route, cmp.Or(before.written[indexPath("routes", m.from)+".path"], route.Path)}
		}
		openings = append(openings, opening{former[m.from], m.requests, m.added})
	}
	openings = append(openings, e.openings...)
	e.incomplete = e.incomplete || !complete || len(openings) > maxMoves
	e.openings = openings[:min(len(openings), maxMoves)]
	neverPasses := strings.EqualFold(before.Auth.TenantHeader.Name, "X-Tenant-ID")
	if e.tenantHeader == "" && !neverPasses {
		e.tenantHeader = before.Auth.TenantHeader.Name
		e.shownHeader = cmp.Or(before.written[tenantHeaderPath], e.tenantHeader)
	}
	e.listeners = slices.Clone(e.listeners)
	for _, l := range before.Listeners {
		if !l.needsCertificate() {
			e.listeners = append(e.listeners, l.Address)
		}
	}
	return e.withLockouts(searchLockouts(before, after))
}

const tenantHeaderPath = "auth.tenant_header.name"

// In returns the side effects that d still has, and the warnings about them.
func (e SideEffects) In(d *Document) (left SideEffects, warnings Problems) {
	if e.incomplete {
		left.incomplete = true
		warnings = append(warnings, d.Advice("routes",
			"too many routes have changed to compare all their access rules, so further callers may pass now",
			"add tests for the requests that must be rejected"))
	}
	for _, g := range groupOpenings(e.openings, d) {
		left.openings = append(left.openings, g.openings...)
		warnings = append(warnings, g.warning(d))
	}
	if e.tenantHeader != "" && d.forwardsHeader(e.tenantHeader) {
		left.tenantHeader, left.shownHeader = e.tenantHeader, e.shownHeader
		warnings = append(warnings, d.Advice(tenantHeaderPath,
			"a client's own "+e.shownHeader+" now reaches the services, so it can pose as any tenant to one that reads it",
			"until all services read the new name, add `request: {headers: {set: {"+e.shownHeader+`: "{tenant}"}}}`+
				"` to their routes; with auth: none, write `remove: ["+e.shownHeader+"]` in place of set"))
	}
	for i, l := range d.Listeners {
		at := indexPath("listeners", i) + ".tls.client"
		if l.needsCertificate() && !d.given[at+".mode"] && slices.Contains(e.listeners, l.Address) {
			left.listeners = append(left.listeners, l.Address)
			warnings = append(warnings, d.Advice(at,
				"clients without a certificate can no longer connect, even with a token or an API key",
				"to admit them, add `mode: optional`; if this is intended, add `mode: required`"))
		}
	}
	var lockedOut Problems
	left.lockouts, lockedOut = lockoutsIn(d, e.lockouts)
	return left, append(warnings, lockedOut...)
}

// Advice returns a warning about the setting at path, which changes no exit code.
func (d *Document) Advice(path, message, hint string) Problem {
	return Problem{
		Position: d.Pos(path), Path: path, Severity: SeverityWarning, Advisory: true, Message: message, Hint: hint,
	}
}

func (l *Listener) needsCertificate() bool {
	return l.TLS != nil && l.TLS.Client != nil && l.TLS.Client.Mode == "required"
}

// forwardsHeader reports whether some service gets a former tenant header as the client sent it.
func (d *Document) forwardsHeader(name string) bool {
	isIt := func(other string) bool { return strings.EqualFold(name, other) }
	if isIt(d.Auth.TenantHeader.Name) {
		return false
	}
	return d.Kubernetes != nil || slices.ContainsFunc(d.Routes, func(rt Route) bool {
		return rt.Service != "" && !slices.ContainsFunc(rt.overriddenHeaders(), isIt)
	})
}

// overriddenHeaders returns the names of the request headers that r sets or removes.
func (r *Route) overriddenHeaders() []string {
	names := sortedKeys(r.SetHeaders)
	if r.Request == nil || r.Request.Headers == nil {
		return names
	}
	return slices.Concat(names, sortedKeys(r.Request.Headers.Set), r.Request.Headers.Remove)
}

// openingGroup has the openings of one warning.
type openingGroup struct {
	to       int      // the route that serves them now
	keys     []string // that it lacks
	openings []opening
}

// groupOpenings groups the openings that d has not closed.
func groupOpenings(openings []opening, d *Document) (groups []*openingGroup) {
	if len(openings) == 0 {
		return nil
	}
	order := newPrecedence(d.Routes)
	byID := map[string]*openingGroup{}
	for _, o := range openings {
		to := order.serving(&o.requests)
		if to == nil || (o.added && d.writesAccessRule(to.route)) {
			continue
		}
		keys := lostGuards(&o.from.route, &d.Routes[to.route], &o.requests)
		if keys == nil {
			continue
		}
		id := fmt.Sprint(to.route, keys, o.added, o.from.path)
		if byID[id] == nil {
			byID[id] = &openingGroup{to: to.route, keys: keys}
			groups = append(groups, byID[id])
		}
		byID[id].openings = append(byID[id].openings, o)
	}
	return groups
}

// admitted says who passes without a setting.
var admitted = map[string]string{
	"auth":       "callers without a valid credential",
	"require":    "callers without those permissions",
	"ip":         "further addresses",
	"https_only": "plain HTTP",
}

func (g *openingGroup) warning(d *Document) Problem {
	var whom []string
	for _, key := range g.keys {
		callers := cmp.Or(admitted[key], "further callers")
		if !slices.Contains(whom, callers) {
			whom = append(whom, callers)
		}
	}
	message := fmt.Sprintf("now serves %s of the route %s without its %s, which may let in %s",
		g.requests(), g.openings[0].from.path, enumerate(g.keys), enumerate(whom))
	hint := "to reject them, give these requests a route with the former rules, or with `respond: {status: 403}`"
	if g.openings[0].added {
		hint = "give this route an access rule, such as require; to do without, add `require: []`"
	}
	return d.Advice(indexPath("routes", g.to), message, hint)
}

// requests names the methods that have moved, unless all have.
func (g *openingGroup) requests() string {
	var methods []string
	for _, method := range usualMethods {
		if slices.ContainsFunc(g.openings, func(o opening) bool { return o.requests.method == method }) {
			methods = append(methods, method)
		}
	}
	anyMethod := slices.ContainsFunc(g.openings, func(o opening) bool { return o.requests.method == "" })
	if len(methods) == 0 && anyMethod {
		return "requests with other methods"
	}
	if len(methods) == 0 || len(methods) == len(usualMethods) {
		return "requests"
	}
	return enumerate(methods) + " requests"
}
