package draft

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"sluice/conf"
)

const (
	maxArranged = 4000 // routes up to which Arrange adds others
	maxAdded    = 12   // routes that it adds for one, unless that protects something; nobody would read more
)

// ranked is a route with its place in the source's order.
type ranked struct {
	*Route
	rank  int
	added bool
}

// Arrange returns routes for sluice, where the most specific one answers, that do what elements do where the first one
// that matches a request answers. It leaves out those that could never answer, and returns remarks about them. Where
// two routes match the same requests and sluice would take the later one, it adds a route for these requests that does
// what the earlier one does. When that would take many, the earlier one gets a remark instead.
func Arrange(elements []*Route) (arranged []*Route, remarks []Remark) {
	elements = withoutExceptions(elements)
	var all []ranked
	for rank, e := range elements {
		by := slices.IndexFunc(all, func(earlier ranked) bool {
			return !e.Off && !earlier.Off && covers(&earlier.Value, &e.Value) && earlier.answers(e.Value.Path)
		})
		if by >= 0 {
			if remarks = append(remarks, e.Remarks...); e.From.Line > 0 && e.From != all[by].From {
				remarks = append(remarks, Remark{Source: e.From,
					Why: "never used for " + e.Value.Path + ", because " + cmp.Or(all[by].From.String(),
						all[by].Value.Path) + " comes first"})
			}
			continue
		}
		all = append(all, ranked{e, rank, false})
	}
	added := make([]int, len(elements)) // by rank
	tooMany := func(r ranked) bool {
		return r.rank >= 0 && !guarded(r.Route) &&
			(added[r.rank] > maxAdded || added[r.rank] > 0 && len(all) > maxArranged)
	}
	for i := 0; i < len(all); i++ {
		for j := range i {
			first, second := all[i], all[j]
			if first.rank > second.rank {
				first, second = second, first
			}
			if first.rank == second.rank || first.Off || second.Off || first.rank < 0 || tooMany(first) ||
				second.added && tooMany(second) {
				continue
			}
			both, ok := meet(&first.Value, &second.Value)
			if !ok || specific(&first.Value, &second.Value) <= 0 || !first.answers(both.Path) {
				continue // sluice takes the first one, too, or the first one does not match
			}
			same := slices.IndexFunc(all, func(r ranked) bool {
				return !r.Off && covers(&r.Value, &both) && covers(&both, &r.Value)
			})
			if same >= 0 && all[same].rank <= first.rank {
				continue
			}
			if added[first.rank]++; tooMany(first) {
				continue
			}
			if same >= 0 {
				all[same].rank = -1 // nothing is left of it
			}
			e := within(first.Route, &second.Value)
			e.Heading = "before " + second.Value.Path + ", as in the source"
			all = append(all, ranked{e, first.rank, true})
		}
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	for _, r := range all {
		switch {
		case r.rank < 0 || r.added && tooMany(r):
			continue
		case tooMany(r):
			const why = "in the source, this comes before the routes with longer paths; here, these answer first"
			r.Note(r.From, why)
		}
		if withOwnMethods(r.Route, arranged) {
			arranged = append(arranged, r.Route)
		}
	}
	slices.SortStableFunc(arranged, func(a, b *Route) int { return cmp.Compare(a.Order, b.Order) })
	return arranged, remarks
}

// withOwnMethods removes from a route the methods that earlier ones with the same other conditions name, because sluice
// refuses to choose between them. It reports whether the route is left with any requests.
func withOwnMethods(e *Route, earlier []*Route) bool {
	r := &e.Value
	if len(r.Methods) == 0 || e.Off {
		return true
	}
	for _, other := range earlier {
		if o := &other.Value; !other.Off && slices.Equal(o.Hosts, r.Hosts) &&
			conf.PathShape(o.Path) == conf.PathShape(r.Path) && maps.Equal(o.Headers, r.Headers) {
			r.Methods = slices.DeleteFunc(slices.Clone(r.Methods), func(m string) bool {
				return slices.Contains(o.Methods, m)
			})
		}
	}
	return len(r.Methods) > 0
}

// withoutExceptions puts before each route with exceptions those that answer these requests in its place.
func withoutExceptions(elements []*Route) (all []*Route) {
	for i, e := range elements {
		for _, except := range e.Except {
			hole, ok := meet(&except, &e.Value)
			if !ok || e.Off {
				continue
			}
			for _, later := range elements[i+1:] {
				if _, ok := meet(&later.Value, &hole); ok && !later.Off && len(all) < maxArranged {
					other := within(later, &hole)
					other.Order, other.Heading = e.Order, "not by the next one, as in the source"
					all = append(all, other)
				}
			}
			nobody := conf.Route{Hosts: hole.Hosts, Path: hole.Path, Methods: hole.Methods, Headers: hole.Headers,
				HTTPSOnly: e.Value.HTTPSOnly, Respond: &conf.Respond{Status: 404}}
			all = append(all, &Route{Value: nobody, Absent: true, Order: e.Order,
				Heading: "not by the next one, as in the source"})
		}
		all = append(all, e)
	}
	return all
}

// within returns a route without remarks that does what e does for those of its requests that r matches.
func within(e *Route, r *conf.Route) *Route {
	part := *e
	part.Value, _ = meet(&e.Value, r)
	part.Heading, part.Remarks, part.Except = "", nil, nil
	return &part
}

// alike reports whether a does the same as b with the requests of b, all of which it matches.
func alike(a, b *Route) bool {
	both, _ := meet(&a.Value, &b.Value)
	both.Methods = b.Value.Methods // in the same order
	return reflect.DeepEqual(both, b.Value) && a.Closed == b.Closed && a.Incomplete == b.Incomplete && a.Off == b.Off
}

// SameRoutes reports whether two lists of routes do the same.
func SameRoutes(a, b []*Route) bool {
	return slices.EqualFunc(a, b, func(x, y *Route) bool {
		return covers(&x.Value, &y.Value) && covers(&y.Value, &x.Value) && alike(x, y)
	})
}

// Before returns first and then others, of which the first route that matches a request answers. It leaves out those of
// first whose requests others answer in the same way.
func Before(first, others []*Route) []*Route {
	var kept []*Route
	for i, e := range slices.Backward(first) {
		then := behind(&e.Value, others)
		last := len(then) - 1
		if last < 0 || !covers(&then[last].Value, &e.Value) || !alike(then[last], e) ||
			len(behind(&e.Value, kept)) > 0 ||
			slices.ContainsFunc(then[:last], func(o *Route) bool { return !covered(within(o, &e.Value), first[:i]) }) {
			kept = append(kept, e)
			continue
		}
		then[last].Remark(e.Remarks...)
	}
	slices.Reverse(kept)
	return append(kept, others...)
}

// answers reports whether the source's expression matches some of the paths of a pattern.
func (e *Element[T]) answers(pattern string) bool {
	return e.Matches == nil || MayMatch(e.Matches, pattern)
}

// MayMatch reports whether an expression matches some of the paths of a pattern.
func MayMatch(matches func(path string) bool, pattern string) bool {
	samples := []string{"1", "a", "A", "12", "ab", "AB", "1234", "v1", "a.b", "0a1b2c3d", "0a1b2c3d4e5f0a1b2c3d4e5f",
		"0a1b2c3d-0a1b-4a1b-8a1b-0a1b2c3d4e5f"}
	return slices.ContainsFunc(samples, func(sample string) bool {
		parts := strings.Split(pattern, "/")
		for i := range parts {
			if parts[i] == "*" || strings.HasPrefix(parts[i], "{") {
				parts[i] = sample
			}
		}
		return matches(strings.Join(parts, "/"))
	})
}
