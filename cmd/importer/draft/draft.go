// Package draft writes configurations for people to continue from. They are made from the configuration of another
// gateway or from an OpenAPI document.
//
//	nginx.conf ──┐
//	kong.yaml ───┼─ (packages nginx, ingress, kong, traefik, openapi) ─▶ Draft ─ Text ─▶ sluice.yaml
//	dynamic.yml ─┘
//
// # Invariants
//
//  1. What [Draft.Text] returns passes the check that it is given. An element with an error becomes a comment that
//     says what is wrong.
//  2. Whatever could not be carried over is a remark with its file and line. A remark about a limit, a refusal or a
//     credential is marked, and the command lists it.
//  3. Each route handles the requests that it handled in the source, although sluice takes the most specific route
//     and others the first: see [Arrange].
//  4. What may protect a route and is not understood closes it: see [Close] and [Draft.Guard]. A route that is left
//     out does not leave its requests to another one.
//  5. A route that the files show to be internal is closed: see [Exposes]. The files do not show who can reach a port,
//     so the operator has to check the rest: see [Draft.OpenPaths].
package draft

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
)

// Draft is a configuration in the making.
type Draft struct {
	Title     []string // comment at the top of the file
	Folder    string   // of the source; remarks name its files without it
	NotHere   string   // a folder that only the gateway's machine has; its files need not exist
	Settings  conf.Document
	Quotas    string // comment above the quotas
	Listeners []*Element[conf.Listener]
	Services  []*Element[conf.Service]
	Routes    []*Route
	Remarks   []Remark // about no element
	Dropped   int      // routes of the source that have only a remark, and no element

	// Implied has, by the host of routes, the narrower hosts that the source names and that these routes serve, too.
	Implied map[string][]string

	byText, byName map[string]*Element[conf.Service]

	prefix   string                   // of a route whose source matched longer segments, too
	settings []*Element[[]*yaml.Node] // each key of Settings with its value
}

// Element is a listener, a service or a route with the remarks about what it was made from.
type Element[T any] struct {
	Name    string // of a service
	Value   T
	Heading string // a line above it, for the first of several elements that belong together
	Remarks []Remark
	Off     bool // it is only a comment, because a remark says what is missing

	// Incomplete is Off for a route whose conditions are known: its requests get 503, and no other route.
	Incomplete bool
	// Vague is set when the source has conditions that sluice has not, so that only some of the requests are meant.
	// For a listener, it says that the address is only an example, or must not be served.
	Vague bool
	// Closed is set when a route requires a credential in place of a protection that is not carried over.
	Closed bool
	// Absent is set when a route returns 404 because nothing is there, and not to refuse callers.
	Absent bool
	// Free is set when a route uses no quota. Its Value cannot say so, because a zero there is left out of the text.
	Free bool

	From Source // what it was made from

	// Order is the place of a route in the source, and so in the text. Routes with the same one stay as they are.
	Order int

	// Counter names what the source counts for the limit of a route. Routes with the same counter share the limit.
	Counter string

	// Fit says how the pattern of a route differs from the source. Where it is wider, Matches reports whether the
	// expression of the source matches a path.
	Fit     Fit
	Matches func(path string) bool

	// Except are conditions of requests that a route does not handle although it matches them.
	Except []conf.Route

	optOuts []*yaml.Node // keys and values that a route has besides its Value: see [Draft.optOut]

	line, end int // its first line in the text, and the one after its last

	// errorHandled is set when an error has changed the element since the text was written. Other errors in its lines
	// describe the element as it was, so they are ignored until the text is written and checked again.
	errorHandled bool
}

// Route is a route in the making.
type Route = Element[conf.Route]

// Remark adds the remarks that the element does not have. Copies of the element do not get them.
func (e *Element[T]) Remark(remarks ...Remark) {
	for _, r := range remarks {
		Add(&e.Remarks, r)
	}
}

// inForce reports whether the element is more than a comment.
func (e *Element[T]) inForce() bool { return !e.Off && !e.Incomplete }

// Note adds a remark about a part of the source.
func (e *Element[T]) Note(from Source, why string) { e.Remark(Remark{Source: from, Why: why}) }

// Warn is Note for a part that limits, refuses or authenticates callers.
func (e *Element[T]) Warn(from Source, why string) { e.Remark(Remark{from, why, true}) }

// Remark adds remarks about no element.
func (d *Draft) Remark(remarks ...Remark) { d.Remarks = append(d.Remarks, remarks...) }

// Note adds a remark about a part of the source that belongs to no element.
func (d *Draft) Note(from Source, why string) { d.Remark(Remark{Source: from, Why: why}) }

// Warn is Note for a part that limits, refuses or authenticates callers.
func (d *Draft) Warn(from Source, why string) { d.Remark(Remark{from, why, true}) }

// Source is a part of the files that a draft is made from.
type Source struct {
	File string
	Line int
	Text string

	column int // tells the parts of a file in one line apart
}

func (s Source) String() string {
	if s.Line == 0 {
		return s.File
	}
	return fmt.Sprintf("%s:%d", s.File, s.Line)
}

// Remark says why a part of the source was not carried over.
type Remark struct {
	Source
	Why string
	// Protects is set when the part limits, refuses or authenticates callers, so that nobody may overlook its loss.
	Protects bool
}

// Omitted is the reason for a setting about which there is nothing more to say. Its source has the name alone, because
// an unknown value may be a secret. [Draft.Finish] joins such remarks about no element into one for each file.
const Omitted = "this is not carried over"

// DeeperSubdomains is the remark for a wildcard host of a source in which * stands for one label.
const DeeperSubdomains = "the * stood for one label; in sluice, it also matches deeper subdomains"

// Protection marks the remarks about protection in the text.
const Protection = "PROTECTION"

func (r Remark) String() string {
	text := r.Why
	if r.Text != "" {
		text = shorten(r.Text) + ": " + text
	}
	if r.File != "" {
		text = r.Source.String() + ": " + text
	}
	if r.Protects {
		text = Protection + ": " + text
	}
	return text
}

// shorten returns text in one line of limited length.
func shorten(text string) string {
	const limit = 80
	words := strings.Join(strings.Fields(text), " ")
	if runes := []rune(words); len(runes) > limit {
		return string(runes[:limit]) + "…"
	}
	return words
}

// Service returns the name of a service that is the same as s, and adds it when there is none. The name begins with
// wanted.
func (d *Draft) Service(wanted string, s conf.Service, remarks ...Remark) string {
	if s.Timeout.Request == conf.Duration(time.Minute) {
		s.Timeout.Request = 0 // the default, as in nginx and Kong
	}
	text := oneLine(conf.Part(s))
	if e := d.byText[text]; e != nil {
		e.Remark(remarks...)
		return e.Name
	}
	e := &Element[conf.Service]{Name: name(wanted), Value: s, Remarks: remarks}
	for n := 2; d.byName[e.Name] != nil; n++ {
		e.Name = fmt.Sprintf("%s-%d", name(wanted), n)
	}
	d.Services = append(d.Services, e)
	Put(&d.byText, text, e)
	Put(&d.byName, e.Name, e)
	return e.Name
}

// ServiceOf returns a copy of a route's service, whose upstreams can be changed. ok is false when it has none.
func (d *Draft) ServiceOf(e *Route) (s conf.Service, ok bool) {
	if found := d.byName[e.Value.Service]; found != nil {
		s = found.Value
		s.Upstreams = slices.Clone(s.Upstreams)
	}
	return s, len(s.Upstreams) > 0
}

// separators are what a service's name has no use for.
var separators = regexp.MustCompile(`[^a-zA-Z0-9_.]+`)

// name returns text as the name of a service: letters, digits, dots, dashes and underscores.
func name(text string) string {
	return cmp.Or(strings.Trim(separators.ReplaceAllString(text, "-"), "-."), "service")
}

// Count returns the numbers of services and routes that are in force, and all remarks.
func (d *Draft) Count() (services, routes int, remarks []Remark) {
	for _, e := range d.Listeners {
		remarks = append(remarks, e.Remarks...)
	}
	for _, e := range d.Services {
		remarks = append(remarks, e.Remarks...)
		if !e.Off {
			services++
		}
	}
	for _, e := range d.Routes {
		remarks = append(remarks, e.Remarks...)
		if e.inForce() {
			routes++
		}
	}
	remarks = append(remarks, d.Remarks...)
	seen := map[string]bool{}
	remarks = slices.DeleteFunc(remarks, func(r Remark) bool {
		text := r.String()
		duplicate := r.Line > 0 && seen[text]
		seen[text] = true
		return duplicate
	})
	return services, routes, remarks
}

// LeftOut returns the number of routes that are not in force.
func (d *Draft) LeftOut() int {
	_, inForce, _ := d.Count()
	return d.Dropped + len(d.Routes) - inForce
}

// DropService removes a route's service, and the settings that only matter to a route with one.
func DropService(e *Route) {
	r := &e.Value
	if r.Response != nil {
		e.Note(e.From, "changes to responses are not carried over to a redirect or a fixed response")
	}
	r.Service = ""
	r.Split = nil
	r.Mirror = nil
	r.Strip = ""
	r.Rewrites = nil
	r.Timeout = 0
	r.Retry = nil
	r.SetHeaders = nil
	r.Request = nil
	r.Response = nil
	r.TokenFrom = nil
}

// Ensure returns the section that p points to, and makes it if there is none.
func Ensure[T any](p **T) *T {
	if *p == nil {
		*p = new(T)
	}
	return *p
}

// Put sets a member of a table, and makes that if there is none.
func Put[V any](table *map[string]V, name string, value V) {
	if *table == nil {
		*table = map[string]V{}
	}
	(*table)[name] = value
}

// With returns a copy of a table with a further member.
func With[V any](table map[string]V, name string, value V) map[string]V {
	table = maps.Clone(table)
	Put(&table, name, value)
	return table
}

// Add appends an item to a list that does not have it. Copies of the list do not get it.
func Add[S ~[]T, T comparable](list *S, item T) {
	if !slices.Contains(*list, item) {
		*list = append(slices.Clip(*list), item)
	}
}

// Intersect reports whether two lists have an item in common.
func Intersect(a, b []string) bool {
	return slices.ContainsFunc(a, func(item string) bool { return slices.Contains(b, item) })
}

// Groups returns the items with the same key together. Groups and their items are in the order of the list.
func Groups[T any](items []T, key func(T) string) (groups [][]T) {
	places := map[string]int{}
	for _, item := range items {
		i, known := places[key(item)]
		if !known {
			i = len(groups)
			places[key(item)] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], item)
	}
	return groups
}

// Pairs returns what join makes of each item of a with each item of b.
func Pairs[A, B any](a []A, b []B, join func(A, B) A) (all []A) {
	for _, one := range a {
		for _, other := range b {
			all = append(all, join(one, other))
		}
	}
	return all
}
