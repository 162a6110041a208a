package draft

import (
	"slices"

	"sluice/conf"
)

// Schemes merges the routes for requests with TLS and those for plain ones into routes for all listeners. In each
// list, the first match wins. A plain route with HTTPSOnly stands for a redirect to HTTPS. What plain requests did not
// reach is for HTTPS only; what only they reached is there for both.
func (d *Draft) Schemes(secure, plain []*Route) []*Route {
	m := schemeMerger{plain: listOf(plain), merged: map[*Route]*Route{}, last: map[*Route]int{}}
	for _, e := range secure {
		m.addSecure(e)
	}
	for i, p := range plain {
		if e := m.merged[p]; e != nil {
			m.last[e] = i
		}
	}
	secureList := listOf(secure)
	for i, p := range plain {
		switch {
		case m.merged[p] != nil:
		case yieldsToSecure(p, secureList.near(&p.Value)):
			d.Remark(p.Remarks...)
		default:
			m.addPlain(p, i)
		}
	}
	return m.routes
}

// schemeMerger is the state of [Draft.Schemes].
type schemeMerger struct {
	plain  *routeList
	routes []*Route          // the result
	placed routeList         // the same routes, in the order in which they were added
	merged map[*Route]*Route // by plain route, the route of the result that stands for it
	last   map[*Route]int    // by route of HTTPS, the index of the last plain route for which it stands
}

func (m *schemeMerger) insert(at int, e *Route) {
	m.routes = slices.Insert(m.routes, at, e)
	m.placed.add(e)
}

// addSecure adds a route of HTTPS. It takes plain requests, too, if a plain route does the same with them.
func (m *schemeMerger) addSecure(original *Route) {
	e := *original
	e.Value.HTTPSOnly = true
	var holes []*Route // the parts of e that stay for HTTPS only
	for _, p := range behind(&e.Value, m.plain.near(&e.Value)) {
		switch {
		case !covers(&p.Value, &e.Value):
			if declines(p) && !p.Absent {
				holes = append(holes, within(&e, &p.Value))
			}
		case !p.Value.HTTPSOnly && alike(p, original):
			e.Value.HTTPSOnly = false
			e.Remark(p.Remarks...)
			for _, hole := range holes {
				m.insert(len(m.routes), hole)
			}
			if covers(&e.Value, &p.Value) {
				m.merged[p] = &e
			}
		case !declines(p) && covers(&e.Value, &p.Value):
			m.merged[p] = &e
			e.Note(p.From, "HTTP and HTTPS have one route for "+p.Value.Path+
				"; this is that of HTTPS, to which plain requests are redirected")
		}
	}
	m.insert(len(m.routes), &e)
}

// addPlain adds a plain route for which no route of HTTPS stands. i is its index among the plain routes.
func (m *schemeMerger) addPlain(p *Route, i int) {
	earlier := m.plain.before(&p.Value, i)
	e := *p
	upgraded := slices.ContainsFunc(earlier, func(other *Route) bool {
		return other.Value.HTTPSOnly && covers(&other.Value, &p.Value)
	})
	if upgraded {
		e.Value.HTTPSOnly = true
	} else if e.Value.Redirect != nil {
		e.Value.HTTPSOnly = false // it redirects by itself
	}
	at := m.position(p, i, earlier)
	if at < len(m.routes) && !p.Off {
		next := &m.routes[at].Value
		if next.HTTPSOnly && covers(next, &p.Value) {
			e.Note(p.From, "this was for plain requests only; here it serves those with TLS, too")
		}
	}
	m.insert(at, &e)
	m.merged[p] = &e
}

// position returns the index for a plain route: before the routes that would take its requests, but behind the plain
// ones that came first.
func (m *schemeMerger) position(p *Route, i int, earlier []*Route) int {
	start := 0
	for _, other := range earlier {
		if overlap(&other.Value, &p.Value) {
			start = max(start, slices.Index(m.routes, m.merged[other])+1)
		}
	}
	rest := m.routes[start:]
	for _, e := range m.placed.near(&p.Value) {
		if e.Off || !covers(&e.Value, &p.Value) {
			continue
		}
		if at := slices.Index(rest, e); at >= 0 {
			rest = rest[:at]
		}
	}
	standsForLater := func(e *Route) bool { return m.last[e] > i }
	if len(m.last) > 0 && slices.ContainsFunc(rest, standsForLater) {
		return start + slices.IndexFunc(rest, standsForLater)
	}
	return start + len(rest)
}

// yieldsToSecure reports whether a plain route is left out, because it only declines requests that routes of HTTPS
// handle.
func yieldsToSecure(p *Route, secure []*Route) bool {
	if !declines(p) || len(behind(&p.Value, secure)) == 0 {
		return false
	}
	return !p.Absent || covered(p, secure)
}

// declines reports whether a plain route redirects its requests to HTTPS, or rejects them.
func declines(p *Route) bool {
	rejects := p.Value.Respond != nil && p.Value.Respond.Status >= 400
	return p.Value.HTTPSOnly || rejects
}

// covered reports whether one of the routes matches all requests of e.
func covered(e *Route, routes []*Route) bool {
	return slices.ContainsFunc(routes, func(other *Route) bool { return !other.Off && covers(&other.Value, &e.Value) })
}

// shareHTTPS lets the plain listeners redirect when all routes are for HTTPS only. Routes need not say it where no
// listener would pass them a plain request.
func (d *Draft) shareHTTPS() {
	all := !slices.ContainsFunc(d.Routes, func(e *Route) bool { return !e.Off && !e.Value.HTTPSOnly })
	some := slices.ContainsFunc(d.Routes, func(e *Route) bool { return e.Value.HTTPSOnly })
	plain := func(l *Element[conf.Listener]) bool { return l.Value.TLS == nil && l.Value.Redirect == "" }
	for _, l := range d.Listeners {
		if all && some && plain(l) {
			l.Value.Redirect = "https"
		}
	}
	if !slices.ContainsFunc(d.Listeners, plain) {
		for _, e := range d.Routes {
			e.Value.HTTPSOnly = false
		}
	}
}
