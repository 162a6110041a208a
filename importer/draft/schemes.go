package draft

import (
	"slices"

	"sluice/conf"
)

// Schemes merges the routes for requests with TLS and those for plain ones into routes for all listeners. In each
// list, the first match wins. A plain route with HTTPSOnly stands for a redirect to HTTPS. What plain requests did not
// reach is for HTTPS only; what only they reached is there for both.
func (d *Draft) Schemes(secure, plain []*Route) []*Route {
	m := schemeMerger{plain: plain, merged: map[*Route]*Route{}}
	for _, e := range secure {
		m.addSecure(e)
	}
	for i, p := range plain {
		switch {
		case m.merged[p] != nil:
		case yieldsToSecure(p, secure):
			d.Remark(p.Remarks...)
		default:
			m.addPlain(p, plain[:i], plain[i+1:])
		}
	}
	return m.routes
}

// schemeMerger is the state of [Draft.Schemes].
type schemeMerger struct {
	plain  []*Route
	routes []*Route          // the result
	merged map[*Route]*Route // by plain route, the route of the result that stands for it
}

// addSecure adds a route of HTTPS. It takes plain requests, too, if a plain route does the same with them.
func (m *schemeMerger) addSecure(original *Route) {
	e := *original
	e.Value.HTTPSOnly = true
	var holes []*Route // the parts of e that stay for HTTPS only
	for _, p := range behind(&e.Value, m.plain) {
		switch {
		case !covers(&p.Value, &e.Value):
			if declines(p) && !p.Absent {
				holes = append(holes, within(&e, &p.Value))
			}
		case !p.Value.HTTPSOnly && alike(p, original):
			e.Value.HTTPSOnly = false
			e.Remark(p.Remarks...)
			m.routes = append(m.routes, holes...)
			if covers(&e.Value, &p.Value) {
				m.merged[p] = &e
			}
		case !declines(p) && covers(&e.Value, &p.Value):
			m.merged[p] = &e
			e.Note(p.From, "HTTP and HTTPS have one route for "+p.Value.Path+
				"; this is that of HTTPS, to which plain requests are redirected")
		}
	}
	m.routes = append(m.routes, &e)
}

// addPlain adds a plain route for which no route of HTTPS stands. earlier and later are the other plain routes.
func (m *schemeMerger) addPlain(p *Route, earlier, later []*Route) {
	e := *p
	upgraded := slices.ContainsFunc(earlier, func(other *Route) bool {
		return other.Value.HTTPSOnly && covers(&other.Value, &p.Value)
	})
	if upgraded {
		e.Value.HTTPSOnly = true
	} else if e.Value.Redirect != nil {
		e.Value.HTTPSOnly = false // it redirects by itself
	}
	at := m.position(p, earlier, later)
	if at < len(m.routes) && !p.Off {
		next := &m.routes[at].Value
		if next.HTTPSOnly && covers(next, &p.Value) {
			e.Note(p.From, "this was for plain requests only; here it serves those with TLS, too")
		}
	}
	m.routes = slices.Insert(m.routes, at, &e)
	m.merged[p] = &e
}

// position returns the index for a plain route: before the routes that would take its requests, but behind the plain
// ones that came first.
func (m *schemeMerger) position(p *Route, earlier, later []*Route) int {
	start := 0
	for _, other := range earlier {
		if overlap(&other.Value, &p.Value) {
			start = max(start, slices.Index(m.routes, m.merged[other])+1)
		}
	}
	for i := start; i < len(m.routes); i++ {
		e := m.routes[i]
		if !e.Off && covers(&e.Value, &p.Value) {
			return i
		}
		if slices.ContainsFunc(later, func(other *Route) bool { return m.merged[other] == e }) {
			return i
		}
	}
	return len(m.routes)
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
