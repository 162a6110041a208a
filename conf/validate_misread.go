package conf

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// suspectCondition is a condition of a route that probably does not match what its author meant.
type suspectCondition struct {
	at, message, hint string
	certain           bool   // nobody means the text as it stands
	same              string // the path with exactly the meaning that the other router gives it; "": there is none
	request           string // a path that the author meant; "": one that the route's path matches
}

// misreadRoutes reports conditions in the syntax of other routers. A route with such a condition matches nothing, and
// its requests go to a less specific route. That is a warning, unless the other route lets in whom this one was to keep
// out. Then the route gets the path that was meant, or is an error when nobody can know that path.
func (v *validator) misreadRoutes() {
	index := newRouteIndex(v.doc.Routes)
	changed := false
	for i := range v.doc.Routes {
		rt, at := &v.doc.Routes[i], indexPath("routes", i)
		if !strings.HasPrefix(rt.Path, "/") || v.broken(at) || v.broken(at+".path") {
			continue
		}
		for _, d := range v.suspectConditions(at, rt, index) {
			open := index.moreOpen(rt, cmp.Or(d.request, samplePath(rt.Path)))
			switch {
			case open >= 0 && d.same != "" && routePath(d.same) == nil && !protectsMore(&v.doc.Routes[open], rt):
				v.warnf(d.at, d.hint, "%s has the syntax of another router; it is read as a parameter, "+
					"because otherwise %s would serve these requests without this route's protection",
					v.quote(d.at, rt.Path), v.routeAt(open, d.at))
				rt.Path = d.same
				changed = true
				index.add(i)
			case open >= 0 && d.certain:
				v.errorf(d.at, d.hint, "%s, so %s serves these requests without this route's protection", d.message,
					v.routeAt(open, d.at))
			case open >= 0:
				v.warnf(d.at, d.hint, "%s, so %s serves the others without this route's protection", d.message,
					v.routeAt(open, d.at))
			case !v.dec.suspect[d.at]: // otherwise the decoder has warned
				v.warnf(d.at, d.hint, "%s", d.message)
			}
		}
	}
	if changed {
		v.sameRequests()
	}
}

// globOrExpression matches the value of a header or a tenant that is meant as a pattern.
var globOrExpression = regexp.MustCompile(`^[~^].|.\$$|^[^*/]+\*$|^\*[^*/]+$|\.[*+]|\[\w-\w|\(\w+\|`)

func (v *validator) suspectConditions(at string, rt *Route, index *routeIndex) (all []suspectCondition) {
	if d, ok := v.suspectPath(at, rt); ok {
		all = append(all, d)
	} else if d, ok := v.suspectPrefix(at, rt, index); ok {
		all = append(all, d)
	}
	condition := func(path, value, hint string, pattern bool) {
		switch {
		case v.broken(path):
		case v.dec.suspect[path]:
			all = append(all, suspectCondition{
				at: path, message: "no request has this value", hint: "correct it", certain: true,
			})
		case pattern:
			all = append(all, suspectCondition{
				at: path, message: v.quote(path, value) + " matches only this very text", hint: hint,
			})
		}
	}
	for path, name := range members(at+".headers", rt.Headers) {
		value := rt.Headers[name]
		condition(path, value, "write the whole value, or * alone for any", globOrExpression.MatchString(value))
	}
	for j, tenant := range rt.Tenants {
		condition(indexPath(at+".tenants", j), tenant, "list each tenant, as in [a, b], or remove tenants for all",
			tenant == "*" || globOrExpression.MatchString(tenant) || strings.ContainsAny(tenant, ",; "))
	}
	for j, method := range rt.Methods {
		if upper := strings.ToUpper(method); upper == "ANY" || upper == "ALL" {
			all = append(all, suspectCondition{
				at: indexPath(at+".methods", j), message: "no request has the method " + upper,
				hint: "remove methods: without it every method matches", certain: true,
			})
		}
	}
	if slices.Equal(rt.Hosts, Hosts{"_"}) {
		all = append(all, suspectCondition{at: at + ".host[0]", message: "no request has the host _",
			hint: "remove host: without it every host matches"})
	}
	return all
}

type segmentKind int

const (
	parameter      segmentKind = iota // any one segment
	restParameter                     // any number of segments
	expression                        // some segments
	maybeParameter                    // or the text itself
)

// foreignSegments are segments of a path in the syntax of other routers.
var foreignSegments = []struct {
	pattern *regexp.Regexp // its group is the parameter's name
	kind    segmentKind
}{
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

// suspectPath finds what is suspect about the path of a route.
func (v *validator) suspectPath(route string, rt *Route) (d suspectCondition, ok bool) {
	at := route + ".path"
	shown := v.quote(at, rt.Path)
	segments := strings.Split(rt.Path, "/")
	exact := true
	for i, s := range segments {
		for _, form := range foreignSegments {
			if match := form.pattern.FindStringSubmatch(s); match != nil && !slices.Contains(odataSegments, s) {
				segments[i] = "{" + cmp.Or(match[1], "name") + "}"
				if form.kind == restParameter {
					segments[i] = "*"
				}
				ok = true
				exact = exact && form.kind <= restParameter
				d.certain = d.certain || form.kind != maybeParameter
				break
			}
		}
	}
	meant := strings.Join(segments, "/")
	if ok {
		d.at = at
		d.request = samplePath(meant)
		if exact {
			d.same = meant
		}
		d.message = shown + " has the syntax of another router and matches only this very text"
		d.hint = "write {name} for any one segment and /* for everything below"
		if !v.expanded(at) {
			d.hint = "write " + meant + ": {name} is any one segment, and /* everything below"
		}
		d.hint += "; for the text itself, escape its signs, as in %3A"
		return d, true
	}
	if v.dec.suspect[at] {
		visible := strings.Map(func(c rune) rune {
			if invisible(' ', c) {
				return -1
			}
			return c
		}, rt.Path)
		return suspectCondition{at: at, message: "no request has this path", hint: "correct it", certain: true,
			request: samplePath(visible)}, true
	}
	if first, _, several := strings.Cut(strings.ReplaceAll(rt.Path, "|/", ",/"), ",/"); several {
		return suspectCondition{
			at: at, message: shown + " is several paths in one text", hint: "write a route for each",
			certain: true, request: samplePath(first),
		}, true
	}
	return suspectCondition{}, false
}

// suspectPrefix finds a path that is a prefix for nginx, Kong and Traefik, and an exact path here.
func (v *validator) suspectPrefix(route string, rt *Route, index *routeIndex) (suspectCondition, bool) {
	at := route + ".path"
	stem := strings.TrimSuffix(rt.Path, "/")
	whole := rt.Strip != "" && rt.Strip == stem
	looksLikePrefix := whole || strings.HasSuffix(rt.Path, "/")
	if strings.HasSuffix(rt.Path, "*") || !looksLikePrefix {
		return suspectCondition{}, false
	}
	if index.below[decodedShape(stem)] {
		return suspectCondition{}, false // the author has thought of the paths below
	}
	d := suspectCondition{
		at: at, message: v.quote(at, rt.Path) + " matches only this one path", request: samplePath(stem) + "/1",
	}
	d.hint = "end it with /* for everything below"
	if !v.expanded(at) {
		d.hint = "write " + stem + "/* for everything below"
	}
	oneUpload := rt.IsForUploads() && len(rt.Methods) > 0 // such as POST /files/, which gets a service of its own
	onlyRouteOfService := rt.Service != "" && index.users[rt.Service] == 1 && !oneUpload
	return d, whole || onlyRouteOfService || index.moreOpen(rt, d.request) >= 0
}

// samplePath returns a path that a pattern matches.
func samplePath(pattern string) string {
	return strings.NewReplacer("{}", "1", "*", "1").Replace(PathShape(pattern))
}
