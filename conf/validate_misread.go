package conf

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// doubt is a condition of a route that probably does not match what its author meant.
type doubt struct {
	at, message, hint string
	certain           bool   // nobody means the text as it stands
	same              string // the path with exactly the meaning that the other router gives it; "": there is none
	request           string // a path that the author meant; "": one that the route's path matches
}

// misreadRoutes reports conditions in the syntax of other routers. A route with such a condition matches nothing, and its
// requests go to a less specific route. That is a warning, unless the other route lets in whom this one was to keep out.
// Then the route gets the path that was meant, or is an error when nobody can know that path.
func (v *validator) misreadRoutes() {
	checked := 0
	for i := range v.doc.Routes {
		rt, at := &v.doc.Routes[i], indexPath("routes", i)
		if rt.Path == "" || v.broken(at) || v.broken(at+".path") || checked > maxProblems {
			continue
		}
		for _, d := range v.doubts(at, rt) {
			checked++
			open := v.moreOpenThan(rt, cmp.Or(d.request, samplePath(rt.Path)))
			switch {
			case open >= 0 && v.canBecome(rt, d.same) && !protectsMore(&v.doc.Routes[open], rt):
				v.warnf(d.at, d.hint, "%s has the syntax of another router; it is read as a parameter, because otherwise %s would "+
					"serve these requests without this route's protection", v.quote(d.at, rt.Path), v.routeAt(open, d.at))
				rt.Path = d.same
			case open >= 0 && d.certain:
				v.errorf(d.at, d.hint, "%s, so %s serves these requests without this route's protection", d.message, v.routeAt(open, d.at))
			case open >= 0:
				v.warnf(d.at, d.hint, "%s, so %s serves the others without this route's protection", d.message, v.routeAt(open, d.at))
			case !v.dec.doubtful[d.at]: // otherwise the decoder has warned
				v.warnf(d.at, d.hint, "%s", d.message)
			}
		}
	}
}

// canBecome reports whether rt can have this path.
func (v *validator) canBecome(rt *Route, path string) bool {
	return path != "" && pathPattern(path) == nil && !slices.ContainsFunc(v.doc.Routes, func(other Route) bool {
		return PathShape(other.Path) == PathShape(path) && shareHost(other.Hosts, rt.Hosts) && shareMethod(other.Methods, rt.Methods)
	})
}

// globOrExpression matches the value of a header or a tenant that is meant as a pattern.
var globOrExpression = regexp.MustCompile(`^[~^].|.\$$|^[^*/]+\*$|^\*[^*/]+$|\.[*+]|\[\w-\w|\(\w+\|`)

func (v *validator) doubts(at string, rt *Route) (all []doubt) {
	if d, ok := v.pathDoubt(at, rt); ok {
		all = append(all, d)
	}
	condition := func(path, value, hint string, pattern bool) {
		switch {
		case v.broken(path):
		case v.dec.doubtful[path]:
			all = append(all, doubt{at: path, message: "no request has this value", hint: "correct it", certain: true})
		case pattern:
			all = append(all, doubt{at: path, message: v.quote(path, value) + " matches only this very text", hint: hint})
		}
	}
	for _, name := range sortedKeys(rt.Headers) {
		value := rt.Headers[name]
		condition(keyPath(at+".headers", name), value, "write the whole value, or * alone for any", globOrExpression.MatchString(value))
	}
	for j, tenant := range rt.Tenants {
		condition(indexPath(at+".tenants", j), tenant, "list each tenant, as in [a, b], or remove tenants for all",
			tenant == "*" || globOrExpression.MatchString(tenant) || strings.Contains(strings.ReplaceAll(tenant, ", ", ""), ","))
	}
	for j, method := range rt.Methods {
		if upper := strings.ToUpper(method); upper == "ANY" || upper == "ALL" {
			all = append(all, doubt{
				at: indexPath(at+".methods", j), message: "no request has the method " + upper,
				hint: "remove methods: without it every method matches", certain: true,
			})
		}
	}
	if slices.Equal(rt.Hosts, Hosts{"_"}) {
		all = append(all, doubt{at: at + ".host[0]", message: "no request has the host _", hint: "remove host: without it every host matches"})
	}
	return all
}

// foreignSegment is a segment of a path in the syntax of another router.
type foreignSegment struct {
	pattern *regexp.Regexp // its group is the parameter's name
	kind    segmentKind
}

type segmentKind int

const (
	parameter      segmentKind = iota // any one segment
	restParameter                     // any number of segments
	expression                        // some segments
	maybeParameter                    // or the text itself
)

var foreignSegments = []foreignSegment{
	{regexp.MustCompile(`^(?:<path:\w+>|<\w+\.\.>|\[+\.\.\.\w+\]+|:\w+\+|\.\.\.)$()`), restParameter},
	{regexp.MustCompile(`^:([A-Za-z_]\w*)$`), parameter},           // Express, Rails, Gin, KrakenD
	{regexp.MustCompile(`^<(?:\w+:)?([A-Za-z_]\w*)>$`), parameter}, // Flask, Django
	{regexp.MustCompile(`^\[([A-Za-z_]\w*)\]$`), parameter},        // Next.js
	{regexp.MustCompile(`^\$(id|\w+(?:_id|Id|ID))$`), parameter},   // Remix, Play
	{regexp.MustCompile(`^\$([A-Za-z_]\w*)$`), maybeParameter},     // the same; but FHIR has such segments
	{regexp.MustCompile(`^:([A-Za-z_]\w*)|<.+>|\[.*-.*\]|\[\^|\.\+|\(.*\|.*\)|[\])]\+|^\^|.\$$`), expression},
}

// odataSegments begin with $ and are meant as they are.
var odataSegments = []string{"$metadata", "$batch", "$count", "$value", "$ref", "$all", "$entity", "$query"}

// pathDoubt finds what is doubtful about the path of a route.
func (v *validator) pathDoubt(route string, rt *Route) (d doubt, ok bool) {
	at := route + ".path"
	shown := v.quote(at, rt.Path)
	segments := strings.Split(rt.Path, "/")
	exact := true
	for i, s := range segments {
		for _, form := range foreignSegments {
			if match := form.pattern.FindStringSubmatch(s); match != nil && !slices.Contains(odataSegments, s) {
				if segments[i] = "{" + cmp.Or(match[1], "name") + "}"; form.kind == restParameter {
					segments[i] = "*"
				}
				ok, d.certain, exact = true, d.certain || form.kind != maybeParameter, exact && form.kind <= restParameter
				break
			}
		}
	}
	meant := strings.Join(segments, "/")
	_, written := v.dec.written[at]
	if ok {
		d.at, d.request = at, samplePath(meant)
		if exact {
			d.same = meant
		}
		d.message = shown + " has the syntax of another router and matches only this very text"
		d.hint = "write {name} for any one segment and /* for everything below"
		if !written {
			d.hint = "write " + meant + ": {name} is any one segment, and /* everything below"
		}
		d.hint += "; for the text itself, escape its signs, as in %3A"
		return d, true
	}
	if v.dec.doubtful[at] {
		visible := strings.Map(func(c rune) rune {
			if invisible(' ', c) {
				return -1
			}
			return c
		}, rt.Path)
		return doubt{at: at, message: "no request has this path", hint: "correct it", certain: true, request: samplePath(visible)}, true
	}
	if first, _, several := strings.Cut(strings.ReplaceAll(rt.Path, "|/", ",/"), ",/"); several {
		d = doubt{at: at, message: shown + " is several paths in one text", hint: "write a route for each", certain: true}
		d.request = samplePath(first)
		return d, true
	}
	return v.prefixDoubt(route, rt)
}

// prefixDoubt finds a path that is a prefix for nginx, Kong and Traefik, and an exact path here.
func (v *validator) prefixDoubt(route string, rt *Route) (doubt, bool) {
	at, stem := route+".path", strings.TrimSuffix(rt.Path, "/")
	whole := rt.Strip != "" && rt.Strip == stem
	if strings.HasSuffix(rt.Path, "*") || !whole && stem == rt.Path {
		return doubt{}, false
	}
	others := false // the route's service has other routes
	for i := range v.doc.Routes {
		other := &v.doc.Routes[i]
		if other != rt && strings.HasPrefix(other.Path, stem+"/") && other.Path != rt.Path {
			return doubt{}, false // the author has thought of the paths below
		}
		others = others || other != rt && other.Service == rt.Service
	}
	d := doubt{at: at, message: v.quote(at, rt.Path) + " matches only this one path", request: samplePath(stem) + "/1"}
	if d.hint = "end it with /* for everything below"; v.dec.written[at] == "" {
		d.hint = "write " + stem + "/* for everything below"
	}
	return d, whole || rt.Service != "" && !others || v.moreOpenThan(rt, d.request) >= 0
}

// samplePath returns a path that a pattern matches.
func samplePath(pattern string) string {
	return strings.NewReplacer("{}", "1", "*", "1").Replace(PathShape(pattern))
}

// moreOpenThan returns a route that answers requests for path in place of rt and protects them less, or -1.
func (v *validator) moreOpenThan(rt *Route, path string) int {
	var matching []int
	for i := range v.doc.Routes {
		other := &v.doc.Routes[i]
		if other != rt && matchesPath(other.Path, path) && shareHost(other.Hosts, rt.Hosts) && shareMethod(other.Methods, rt.Methods) {
			matching = append(matching, i)
		}
	}
	slices.SortStableFunc(matching, func(a, b int) int {
		return slices.Compare(precedence(&v.doc.Routes[a]), precedence(&v.doc.Routes[b]))
	})
	for _, i := range matching {
		other := &v.doc.Routes[i]
		if protectsMore(rt, other) {
			return i
		}
		if len(other.Headers)+len(other.Tenants)+len(other.Tiers) == 0 && within(rt.Hosts, other.Hosts) && within(rt.Methods, other.Methods) {
			break // it takes all of these requests
		}
	}
	return -1
}

// precedence returns numbers that are smaller for the route that the router prefers.
func precedence(rt *Route) []int {
	host := rt.Hosts.First()
	ranks := []int{0}
	if host == "" || host[0] == '*' {
		ranks[0] = 1000 - len(host)
	}
	for s := range strings.SplitSeq(rt.Path, "/") {
		ranks = append(ranks, strings.Count(s, "{")+2*strings.Count(s, "*"))
	}
	return append(ranks, -len(rt.Headers), -min(len(rt.Methods), 1))
}

func matchesPath(pattern, path string) bool {
	for {
		want, restOfPattern, morePattern := strings.Cut(pattern, "/")
		got, restOfPath, morePath := strings.Cut(path, "/")
		if decoded, err := url.PathUnescape(want); err == nil && want != got {
			want = decoded
		}
		switch {
		case want != got && !(strings.HasPrefix(want, "{") && got != ""):
			return false
		case restOfPattern == "*":
			return true
		case !morePattern || !morePath:
			return morePattern == morePath
		}
		pattern, path = restOfPattern, restOfPath
	}
}

func shareHost(a, b Hosts) bool {
	covers := func(pattern, host string) bool {
		below, wildcard := strings.CutPrefix(pattern, "*")
		return pattern == "" || pattern == host || wildcard && strings.HasSuffix(host, below)
	}
	return slices.ContainsFunc(orAny(a), func(one string) bool {
		return slices.ContainsFunc(orAny(b), func(two string) bool { return covers(one, two) || covers(two, one) })
	})
}

func shareMethod(a, b []string) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(b, func(m string) bool {
		return slices.Contains(a, m) || !slices.Contains(standardMethods, m)
	})
}

// within reports whether the condition outer admits all that inner does. An empty one admits everything.
func within(inner, outer []string) bool {
	return len(outer) == 0 || len(inner) > 0 && !slices.ContainsFunc(inner, func(s string) bool { return !slices.Contains(outer, s) })
}

// protectsMore reports whether rt keeps somebody from a service whom other lets through.
func protectsMore(rt, other *Route) bool {
	switch {
	case other.answersItself():
		return false
	case rt.Respond != nil:
		return rt.Respond.Status >= 400
	case rt.answersItself():
		return false
	}
	return rt.Auth == "required" && other.Auth != "required" ||
		slices.ContainsFunc(rt.Require, func(p string) bool { return !slices.Contains(other.Require, p) }) ||
		slices.ContainsFunc(rt.IP.Deny, func(p Prefix) bool { return !slices.Contains(other.IP.Deny, p) })
}
