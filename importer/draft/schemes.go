package draft

import (
	"slices"

	"sluice/conf"
)

// Schemes returns the routes for all listeners from those that answer with TLS and those that answer without. In each
// list, the first route that matches a request answers. A plain route with HTTPSOnly stands for a redirect to HTTPS.
// What plain requests did not reach is for HTTPS only; what only they reached is there for both.
func (d *Draft) Schemes(secure, plain []*Route) (all []*Route) {
	place := map[*Route]*Route{} // the route of the result that does the same as a plain one
	for _, original := range secure {
		e := *original
		e.Value.HTTPSOnly = true
		var holes []*Route
		for _, p := range behind(&e.Value, plain) {
			switch {
			case !covers(&p.Value, &e.Value):
				if declines(p) && !p.Absent {
					holes = append(holes, within(&e, &p.Value))
				}
			case !p.Value.HTTPSOnly && alike(p, original):
				e.Value.HTTPSOnly = false
				all = append(all, holes...)
				if e.Remark(p.Remarks...); covers(&e.Value, &p.Value) {
					place[p] = &e
				}
			case !declines(p) && covers(&e.Value, &p.Value):
				place[p] = &e
				e.Note(p.From, "HTTP and HTTPS have one route for "+p.Value.Path+
					"; this is that of HTTPS, to which plain requests are redirected")
			}
		}
		all = append(all, &e)
	}
	for i, p := range plain {
		if place[p] != nil {
			continue
		}
		if declines(p) && len(behind(&p.Value, secure)) > 0 && (!p.Absent || covered(p, secure)) {
			d.Remark(p.Remarks...)
			continue
		}
		own := *p
		if slices.ContainsFunc(plain[:i], func(q *Route) bool {
			return q.Value.HTTPSOnly && covers(&q.Value, &p.Value)
		}) {
			own.Value.HTTPSOnly = true
		} else if own.Value.Redirect != nil {
			own.Value.HTTPSOnly = false // it redirects by itself
		}
		// It goes before the routes that would take its requests, but behind the plain ones that came first.
		after := 0
		for _, q := range plain[:i] {
			if _, meets := meet(&q.Value, &p.Value); meets {
				after = max(after, slices.Index(all, place[q])+1)
			}
		}
		at := slices.IndexFunc(all[after:], func(e *Route) bool {
			return !e.Off && covers(&e.Value, &p.Value) ||
				slices.ContainsFunc(plain[i+1:], func(q *Route) bool { return place[q] == e })
		})
		if at += after; at < after {
			at = len(all)
		} else if all[at].Value.HTTPSOnly && covers(&all[at].Value, &p.Value) && !p.Off {
			own.Note(p.From, "this was for plain requests only; here it answers those with "+
				"TLS, too")
		}
		all, place[p] = slices.Insert(all, at, &own), &own
	}
	return all
}

// declines reports whether a plain route sends its requests to HTTPS, or answers them with an error.
func declines(p *Route) bool {
	return p.Value.HTTPSOnly || p.Value.Respond != nil && p.Value.Respond.Status >= 400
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
