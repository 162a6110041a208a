package conf

import (
	"fmt"
	"slices"
	"strings"
)

// This file has what a configuration says about the root paths of its services. Package router finds their effects.

// OnlyStrips reports whether the route strips a prefix for a single service, and can tell that service its root in no
// other way than by the usual X-Forwarded-Prefix.
func (r *Route) OnlyStrips() bool {
	isOther := func(name string) bool { return name != r.Service }
	if r.Strip == "" || r.Request != nil || slices.ContainsFunc(r.Services(), isOther) {
		return false
	}
	for _, value := range r.SetHeaders {
		if strings.Contains(value, r.Strip) {
			return false
		}
	}
	return true
}

// StrippedPrefixes returns the escaped prefixes that routes only strip, for each service with openapi: auto.
//
// It leaves out a prefix that another route may forward. Beside an /api/admin/* without strip, /api/api/admin reaches
// that route's handler even at a service without a root.
func (d *Document) StrippedPrefixes() map[string][]string {
	prefixes := map[string][]string{}
	seen := map[[2]string]bool{}
	var patterns []PathPattern
	for i := range d.Routes {
		rt := &d.Routes[i]
		document := d.Services[rt.Service].OpenAPI
		isAuto := document != nil && document.File == "" && document.URL == "auto"
		key := [2]string{rt.Service, rt.Strip}
		if !isAuto || seen[key] || !rt.OnlyStrips() {
			continue
		}
		seen[key] = true
		for len(patterns) < len(d.Routes) {
			patterns = append(patterns, SplitPath(d.Routes[len(patterns)].Path))
		}
		if !d.mayForwardPrefix(rt, patterns) {
			prefixes[rt.Service] = append(prefixes[rt.Service], SplitPath(rt.Strip).Prefix())
		}
	}
	return prefixes
}

// mayForwardPrefix reports whether another route forwards paths below the prefix that rt strips, and does not strip the
// same. A wider route counts only if it leads to rt's upstreams. patterns has the paths of all routes.
func (d *Document) mayForwardPrefix(rt *Route, patterns []PathPattern) bool {
	prefix := SplitPath(rt.Strip).Segments
	matches := func(s, literal Segment) bool { return s.Param || s == literal }
	sameUpstreams := func(name string) bool {
		own, other := d.Services[rt.Service], d.Services[name]
		return own.UpstreamsKey() == other.UpstreamsKey()
	}
	for i, p := range patterns {
		other := &d.Routes[i]
		shared := min(len(p.Segments), len(prefix))
		overlaps := slices.EqualFunc(p.Segments[:shared], prefix[:shared], matches)
		if !overlaps || other.Service == "" || other.Strip == rt.Strip {
			continue
		}
		if shared == len(prefix) || (p.Rest && slices.ContainsFunc(other.Services(), sameUpstreams)) {
			return true
		}
	}
	return false
}

// RootPair is two routes, by their indexes, that lead to the same handlers if their service has a root.
type RootPair struct {
	Strict, Lax int
	Root        string
	Stripper    int    // a route that strips Root; -1: the OpenAPI document names it
	Path        string // the pattern of the requests for Lax that reach the handlers of Strict
}

// ClosedByRoot returns the warning that the strict route of a pair governs paths of the lax one.
func (d *Document) ClosedByRoot(p RootPair) Problem {
	at := indexPath("routes", p.Strict)
	lax := d.routeAt(p.Lax, at)
	line := "`" + separatingRoute(&d.Routes[p.Lax], p.Path) + "`"
	if d.hasVariables(p) {
		p.Path, p.Root, line = "some paths", "a prefix", "a route for them"
	}
	source := "the OpenAPI document names"
	if p.Stripper >= 0 {
		source = d.routeAt(p.Stripper, at) + " strips"
	}
	return d.advice(at,
		fmt.Sprintf("also governs %s of %s, because %s %s, which may be the service's root path",
			p.Path, lax, source, p.Root),
		fmt.Sprintf("if these are other handlers, add %s with any further settings of routes[%d]; "+
			"if they are the same, give that new route this route's rules", line, p.Lax))
}

// separatingRoute returns a route for some paths of rt, without the settings that may have secrets.
func separatingRoute(rt *Route, path string) string {
	narrow := Route{Path: path, Hosts: rt.Hosts, Methods: rt.Methods, Service: rt.Service, Strip: rt.Strip, Auth: rt.Auth}
	return "{" + membersText(Part(narrow).Content...) + "}"
}

// OpenedByRoot returns the warning that the lax route of a pair exposes all handlers of the strict one. ok is false if
// it admits nobody else, or says that this is meant.
func (d *Document) OpenedByRoot(p RootPair) (_ Problem, ok bool) {
	at := indexPath("routes", p.Lax)
	if d.decided[at+".require"] || !protectsMore(&d.Routes[p.Strict], &d.Routes[p.Lax]) {
		return Problem{}, false
	}
	root := "the root path " + p.Root
	if d.hasVariables(p) {
		p.Path, root = "this route", "a root path"
	}
	return d.advice(at,
		fmt.Sprintf("%s may expose the handlers of %s without its access rules: the service's OpenAPI document names %s, "+
			"and FastAPI also serves each path without its root", p.Path, d.routeAt(p.Strict, at), root),
		"narrow this route to the public paths; if the service has no such root, add `require: []` to it"), true
}

// hasVariables reports whether a message about a pair could show a value from the environment.
func (d *Document) hasVariables(p RootPair) bool {
	keys := []string{"path", "strip", "request.path", "request.path.to", "service", "auth", "host", "methods"}
	lax := &d.Routes[p.Lax]
	for i := range max(len(lax.Hosts), len(lax.Methods)) {
		keys = append(keys, indexPath("host", i), indexPath("methods", i))
	}
	for _, route := range []int{p.Strict, p.Lax, p.Stripper} {
		for _, key := range keys {
			if d.written[indexPath("routes", route)+"."+key] != "" {
				return true
			}
		}
	}
	return false
}

func (d *Document) advice(path, message, hint string) Problem {
	return Problem{
		Position: d.Pos(path), Path: path, Severity: SeverityWarning, Advisory: true, Message: message, Hint: hint,
	}
}
