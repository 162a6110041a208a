package conf

import (
	"fmt"
	"slices"
	"strings"
)

// This file has what a configuration says about the root paths of its services. Package router finds their effects.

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
	line := d.separatingRoute(p.Lax, p.Path)
	if d.hasVariables(p) {
		p.Path = "some paths"
		p.Root = "a prefix"
		line = "a route for them with all settings of " + indexPath("routes", p.Lax)
	}
	source := "the OpenAPI document names"
	if p.Stripper >= 0 {
		source = d.routeAt(p.Stripper, at) + " strips"
	}
	return d.Advice(at,
		fmt.Sprintf("also governs %s of %s, because %s %s, which may be the service's root path",
			p.Path, lax, source, p.Root),
		fmt.Sprintf("if these are other handlers, add %s; "+
			"if they are the same, give that new route this route's rules", line))
}

// separatingKeys are the settings of a suggested route: which requests it takes, where to, and whom it admits.
var separatingKeys = []string{
	"host", "methods", "headers", "tenants", "tiers", "service", "strip",
	"https_only", "auth", "token_from", "require", "authorizer", "allow", "ip",
}

// separatingRoute returns a route for some paths of route i, and the keys of the written settings that it leaves out.
func (d *Document) separatingRoute(i int, path string) string {
	rt := &d.Routes[i]
	route := indexPath("routes", i)
	narrow := Route{Path: path, Auth: rt.Auth}
	var omitted []string
	for _, f := range fieldsOf(routeType) {
		at := keyPath(route, f.key)
		switch {
		case f.key == "name" || f.key == "path":
		case slices.Contains(separatingKeys, f.key) && rt.sets(f) && !d.hasVariableIn(at) && d.isPublic(rt, at, f):
			narrow.valueOf(f).Set(rt.valueOf(f))
		case d.given[at] || d.decided[at]:
			omitted = append(omitted, f.key)
		}
	}
	line := "`{" + membersText(Part(narrow).Content...) + "}`"
	if omitted != nil {
		line += " with the " + enumerate(omitted) + " of " + route
	}
	return line
}

// JudgesPath reports whether the route has an authorizer, or a rule that reads the path.
func (r *Route) JudgesPath() bool {
	isPath := func(token string) bool { return strings.Trim(token, `."'`) == "path" }
	return r.Authorizer != "" || slices.ContainsFunc(ruleToken.FindAllString(r.Allow, -1), isPath)
}

// RepeatedPath is a path of an OpenAPI document that begins with the prefix which its route strips.
type RepeatedPath struct {
	Route  int
	Listed string
	Twice  bool // the document also lists it without the prefix
}

// JudgedTwice returns the warning that the rules for another path also apply to a repeated one.
func (d *Document) JudgedTwice(p RepeatedPath) Problem {
	message := fmt.Sprintf("the service's OpenAPI document lists %[2]s, but %[1]s%[2]s is also judged as %[2]s, "+
		"because %[1]s may be the service's root path", d.Routes[p.Route].Strip, p.Listed)
	line := d.separatingRoute(p.Route, d.Routes[p.Route].Strip+p.Listed) // a wildcard would open unlisted paths
	if d.hasVariables(RootPair{Strict: p.Route, Lax: p.Route, Stripper: -1}) {
		message = "the service's OpenAPI document lists paths with the stripped prefix, which are also judged without it"
		line = "a route for them with all settings of this one"
	}
	hint := "if these are handlers of their own, add " + line + "; that route skips the access rules of the shorter " +
		"path, so first make sure that the service does not run the same handler for both"
	if p.Twice {
		hint = "the document also lists the path without the prefix, so these are probably the same handlers; " +
			"give the longer path a route only if they are not"
	}
	return d.Advice(indexPath("routes", p.Route), message, hint)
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
	return d.Advice(at,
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

// hasVariableIn reports whether a setting, or a part of it, has a value from the environment.
func (d *Document) hasVariableIn(setting string) bool {
	for path := range d.written {
		rest, ok := strings.CutPrefix(path, setting)
		if ok && (rest == "" || rest[0] == '.' || rest[0] == '[') {
			return true
		}
	}
	return false
}
