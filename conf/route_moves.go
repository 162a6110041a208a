package conf

import (
	"fmt"
	"math"
	"net/http"
	"slices"
)

// Conditions identifies a route across files, by the requests that it matches. The result may contain secrets.
func (r *Route) Conditions() string {
	lists := [][]string{r.Hosts, r.Methods, r.Tenants, r.Tiers}
	for i, list := range lists {
		lists[i] = slices.Sorted(slices.Values(list))
	}
	return fmt.Sprintf("%q %q %q", PathShape(r.Path), lists, r.Headers)
}

// routeMove has requests that another route serves after an edit.
type routeMove struct {
	from     int // in the file before the edit
	requests requestSet
	added    bool // an added route has taken them from an unchanged one
}

// These keep the time linear if a large edit changes routes that all overlap. A step visits one entry or one branch.
const (
	baseSteps     = 1 << 21
	stepsPerRoute = 32
	maxMoves      = 1200
)

// usualMethods are those that a warning names if a route for any method loses only some of them.
var usualMethods = []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete}

// moveSearch finds the requests that an edit gives to a route which lacks an access rule of their former route. It
// finds all of them, unless it is exhausted.
type moveSearch struct {
	before, after *precedence
	edited        *Document // has the routes of after
	steps         int       // that are left
	found         []routeMove
}

func (m *moveSearch) exhausted() bool { return m.steps <= 0 || len(m.found) >= maxMoves }

// openingMoves returns the moves that let further callers in, and whether these are all. What an added route takes
// from an unchanged one counts only if that one forbids it, because [validator.narrowerRoutes] compares the others.
func openingMoves(before []Route, edited *Document) (moves []routeMove, complete bool) {
	after := edited.Routes
	displaced, isNew := displacedRoutes(before, after)
	mayLiftDenial := len(isNew) > 0 && slices.ContainsFunc(before, func(r Route) bool { return r.forbids() })
	if len(displaced) == 0 && !mayLiftDenial {
		return nil, true
	}
	m := moveSearch{before: newPrecedence(before), after: newPrecedence(after), edited: edited}
	m.steps = baseSteps + stepsPerRoute*(len(before)+len(after))
	// A search finds only wider and later entries, so it runs from both sides.
	pairs := map[int][]entryPair{}  // by the route after the edit
	vacated := map[[2]string]bool{} // the paths and services of the displaced routes
	continues := map[int]bool{}     // the routes after the edit that overlap a displaced one, and have its access rules
	note := func(from, to *routeEntry) {
		pair := entryPair{from, to}
		if displaced[from.route] && !continues[to.route] {
			continues[to.route] = m.losesNothing(pair)
		}
		if both := from.intersect(&to.requestSet); m.moves(&both, pair) {
			pairs[to.route] = append(pairs[to.route], pair)
		}
	}
	for i := range before {
		if displaced[i] {
			vacated[[2]string{before[i].Path, before[i].Service}] = true
			m.overlaps(m.before.entries[i], m.after, note)
		}
	}
	for i := range after {
		if isNew[i] {
			m.overlaps(m.after.entries[i], m.before, func(to, from *routeEntry) { note(from, to) })
		}
	}
	complete = !m.exhausted()
	m.steps = baseSteps // so that the pairs of an exhausted search are still reported
	for i := range after {
		m.addOpenings(pairs[i], displaced, continues[i] || vacated[[2]string{after[i].Path, after[i].Service}])
	}
	return m.found, complete && !m.exhausted()
}

// displacedRoutes returns the routes of before whose conditions or rank have changed or are gone, and the routes of
// after whose conditions are new.
func displacedRoutes(before, after []Route) (displaced, isNew map[int]bool) {
	displaced, isNew = map[int]bool{}, map[int]bool{}
	known := make(map[string]int, len(before))
	for i := range before {
		known[before[i].Conditions()] = i
		displaced[i] = true
	}
	latest := -1 // the order of the file decides only between routes with headers
	for i := range after {
		was, kept := known[after[i].Conditions()]
		switch {
		case !kept:
			isNew[i] = true
		case len(after[i].Headers) == 0:
			delete(displaced, was)
		case was > latest:
			delete(displaced, was)
			latest = was
		}
	}
	return displaced, isNew
}

// entryPair has an entry of each file, which serve the same requests.
type entryPair struct{ from, to *routeEntry }

// overlaps calls visit for each of the entries, with each wider or later entry of a file that shares requests with it.
func (m *moveSearch) overlaps(entries []*routeEntry, file *precedence, visit func(own, other *routeEntry)) {
	for _, own := range entries {
		for _, other := range m.search(file, &own.requestSet, math.MaxInt) {
			if !m.exhausted() && other.admitsSome(&own.requestSet) {
				visit(own, other)
			}
		}
	}
}

func (m *moveSearch) losesNothing(p entryPair) bool {
	both := p.from.intersect(&p.to.requestSet)
	return lostGuards(&m.before.routes[p.from.route], &m.after.routes[p.to.route], &both) == nil
}

// addOpenings adds the moves to one route that lose an access rule. wasEdited says that the route continues a displaced
// one, so it was not added.
func (m *moveSearch) addOpenings(pairs []entryPair, displaced map[int]bool, wasEdited bool) {
	for _, p := range pairs {
		added := !wasEdited && !displaced[p.from.route]
		if added && (!m.before.routes[p.from.route].forbids() || m.edited.writesAccessRule(p.to.route)) {
			continue
		}
		if !m.exhausted() && !m.losesNothing(p) {
			m.add(p, added)
		}
	}
}

// forbids reports whether r exists to deny access. A 404 usually stands for the paths that have no route yet.
func (r *Route) forbids() bool {
	denials := []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusMethodNotAllowed}
	return r.Respond != nil && slices.Contains(denials, r.Respond.Status)
}

// writesAccessRule reports whether route i says whom it admits, if only by an opt-out such as require: [].
func (d *Document) writesAccessRule(i int) bool {
	for _, s := range routeSettings {
		at := keyPath(indexPath("routes", i), s.key)
		isDefault := s.key == "auth" && d.Routes[i].Auth == "required" // which admits every customer
		if s.role.Has(Access) && !isDefault && (d.given[at] || d.decided[at]) {
			return true
		}
	}
	return false
}

// add adds the requests of a pair. If they have any method, it also adds each usual method that has moved.
func (m *moveSearch) add(p entryPair, added bool) {
	both := p.from.intersect(&p.to.requestSet)
	m.found = append(m.found, routeMove{p.from.route, both, added})
	if both.method != "" {
		return
	}
	for _, method := range usualMethods {
		both.method = method
		if m.moves(&both, p) {
			m.found = append(m.found, routeMove{p.from.route, both, added})
		}
	}
}

func (m *moveSearch) moves(requests *requestSet, p entryPair) bool {
	return firstFor(requests, m.search(m.before, requests, 0)) == p.from &&
		firstFor(requests, m.search(m.after, requests, 0)) == p.to
}

// search is [precedence.search] for all variants. It counts its steps, and finds nothing when none is left.
func (m *moveSearch) search(file *precedence, requests *requestSet, detours int) []*routeEntry {
	if m.exhausted() {
		return nil
	}
	s := pathSearch{path: requests.path, detours: detours}
	file.walkHosts(&s, requests.host, false)
	found := widest(s.found, math.MaxInt)
	m.steps -= len(found) + (detours - s.detours)
	return found
}

// serving returns the entry that serves the requests, apart from those that narrower entries take, or nil.
func (p *precedence) serving(requests *requestSet) *routeEntry { return p.servingWithout(requests, -1) }

// firstFor returns the first of the entries that admits all of the requests, or nil.
func firstFor(requests *requestSet, entries []*routeEntry) *routeEntry {
	for _, e := range entries {
		if e.admitsAll(requests) {
			return e
		}
	}
	return nil
}

// lostGuards returns the keys by which the route from rejects some of the requests, while the route to may not.
func lostGuards(from, to *Route, requests *requestSet) (keys []string) {
	if to.respondsItself() || from.SelfService {
		return nil
	}
	if from.Respond != nil && from.Respond.Status >= http.StatusBadRequest {
		return []string{"respond"}
	}
	haveCredential := len(requests.tenants)+len(requests.tiers) > 0
	for _, s := range routeSettings {
		switch {
		case !s.role.Has(Access | Transport):
		case s.key == "auth" && from.Auth != "none" && to.Auth == "none": // even optional rejects a wrong credential
			keys = append(keys, s.key)
		case s.key == "auth" && haveCredential:
		case s.key == "mcp" && from.MCP == nil:
		case s.lost(from, to).Has(Access | Transport):
			keys = append(keys, s.key)
		}
	}
	if from.Maintained != nil && to.Maintained == nil {
		keys = append(keys, "maintenance")
	}
	return keys
}
