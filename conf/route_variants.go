package conf

import (
	"iter"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// This file spares the checks a look at every route of a path. It only leaves out entries that cannot matter, so its
// callers still test each one that they get, and no number in it changes a result.

// minIndexed is the length of the shortest list that is not read from end to end. Only a test changes it.
var minIndexed = 8

const (
	maxDimensions = 32 // further conditions of a list get no index
	maxClasses    = 64 // a [sieve] with more classes in a list is not used for it
)

// variants are the entries that have the same pattern in a [pathTree]. None may be added after the first search.
type variants struct {
	entries    []*routeEntry
	dimensions map[string]*dimension // by the name of a condition; nil until it is needed
	byRarest   map[demand][]int      // each entry under the values of its rarest condition; nil until it is needed
	classes    map[string]selection  // by the name of a sieve
}

// conditions has the values that each condition admits, by its name. One that is missing admits all.
type conditions map[string][]string

// demand is one value of a condition. The zero value stands for no condition at all.
type demand struct{ name, value string }

// dimension has the positions of the entries by what they demand in one condition.
type dimension struct {
	byValue map[string][]int
	without []int
}

// selection has positions of entries, in ascending lists that may overlap.
type selection [][]int

// sieve leaves out whole classes of routes. keeps must say the same about all routes of a class.
type sieve struct {
	name  string
	class func(route int) any
	keeps func(route int) bool
}

// variantQuery says which entries a search needs.
type variantQuery struct {
	conditions func() conditions            // of the requests
	ofEntry    func(*routeEntry) conditions // the same function for all queries of a tree
	whole      bool                         // only entries that admit all of the requests, not just some
	sieves     []sieve
}

// meeting returns the query for the entries that admit some of the requests.
func meeting(requests *requestSet, sieves ...sieve) variantQuery {
	return variantQuery{conditions: requests.conditions, ofEntry: (*routeEntry).conditions, sieves: sieves}
}

func (s *requestSet) conditions() conditions {
	c := hostConditions(Hosts{s.host})
	c["tenant"] = s.tenants
	c["tier"] = s.tiers
	if s.method != "" {
		c["method"] = []string{s.method}
	}
	for _, h := range s.headers {
		if h.value != "*" {
			c["header "+h.name] = append(c["header "+h.name], h.value)
		}
	}
	return c
}

// conditionsOf returns conditions that all requests of route i meet.
func (p *precedence) conditionsOf(i int) conditions {
	c := conditions{}
	var hosts Hosts
	var methods []string
	for _, e := range p.entries[i] {
		hosts = append(hosts, e.host)
		methods = append(methods, e.method)
	}
	if len(hosts) > 0 {
		shared := p.entries[i][0].requestSet
		shared.host, shared.method = "", ""
		c = shared.conditions()
	}
	maps.Copy(c, hostConditions(hosts))
	if !slices.Contains(methods, "") {
		c["method"] = methods
	}
	return c
}

// hostConditions returns a condition for the whole name, and one for each label, counted from the right. So patterns
// with wildcards differ, too.
func hostConditions(hosts Hosts) conditions {
	c := conditions{}
	for _, host := range hosts {
		if host != "" && host[0] != '*' {
			c["host"] = append(c["host"], host)
		}
		labels := strings.Split(host, ".")
		for i, label := range labels {
			if label != "" && label != "*" {
				name := "label " + strconv.Itoa(len(labels)-i)
				c[name] = append(c[name], label)
			}
		}
	}
	for name, values := range c {
		if len(values) < len(hosts) { // one of the hosts admits any value
			delete(c, name)
		}
	}
	return c
}

// testHookCandidate is called for each entry that a search yields, so that a test can count work.
var testHookCandidate = func() {}

// candidates yields, in their order, at least the entries that q needs.
func (v *variants) candidates(q variantQuery) iter.Seq[*routeEntry] {
	return func(yield func(*routeEntry) bool) {
		for e := range v.narrow(q) {
			testHookCandidate()
			if !yield(e) {
				return
			}
		}
	}
}

// narrow uses the condition or the sieve that leaves the fewest entries.
func (v *variants) narrow(q variantQuery) iter.Seq[*routeEntry] {
	if len(v.entries) < minIndexed {
		return slices.Values(v.entries)
	}
	best, fewest := selection(nil), len(v.entries)
	consider := func(s selection) {
		size := 0
		for _, positions := range s {
			size += len(positions)
		}
		if size < fewest {
			best, fewest = s, size
		}
	}
	wanted := q.conditions()
	if q.whole {
		return v.merge(v.demandingOnly(wanted, q.ofEntry))
	}
	for name, d := range v.index(q.ofEntry) {
		if len(wanted[name]) > 0 {
			consider(d.admitting(wanted[name]))
		}
	}
	for _, s := range q.sieves {
		if fewest < minIndexed {
			break
		}
		if classes := v.classesBy(s); len(classes) <= maxClasses {
			isDropped := func(class []int) bool { return !s.keeps(v.entries[class[0]].route) }
			consider(slices.DeleteFunc(slices.Clone(classes), isDropped))
		}
	}
	if fewest == len(v.entries) {
		return slices.Values(v.entries)
	}
	return v.merge(best)
}

func (d *dimension) admitting(values []string) selection {
	s := selection{d.without}
	for _, value := range slices.Compact(slices.Sorted(slices.Values(values))) {
		s = append(s, d.byValue[value])
	}
	return s
}

// demandingOnly selects the entries whose rarest condition is one that the requests have.
func (v *variants) demandingOnly(wanted conditions, ofEntry func(*routeEntry) conditions) selection {
	if v.byRarest == nil {
		v.fileByRarest(ofEntry)
	}
	s := selection{v.byRarest[demand{}]}
	for name, values := range wanted {
		for _, value := range values {
			s = append(s, v.byRarest[demand{name, value}])
		}
	}
	return s
}

func (v *variants) fileByRarest(ofEntry func(*routeEntry) conditions) {
	all := make([]conditions, len(v.entries))
	counts := map[demand]int{}
	for at, e := range v.entries {
		all[at] = ofEntry(e)
		for name, values := range all[at] {
			for _, value := range values {
				counts[demand{name, value}]++
			}
		}
	}
	v.byRarest = map[demand][]int{}
	for at := range all {
		rarest, fewest := []demand{{}}, math.MaxInt
		for name, values := range all[at] {
			var demands []demand
			most := 0
			for _, value := range values {
				demands = append(demands, demand{name, value})
				most = max(most, counts[demand{name, value}])
			}
			if demands != nil && most < fewest {
				rarest, fewest = demands, most
			}
		}
		for _, d := range rarest {
			v.byRarest[d] = append(v.byRarest[d], at)
		}
	}
}

// merge yields each entry of s once, and uses s up. It does no work for those that the caller does not read.
func (v *variants) merge(s selection) iter.Seq[*routeEntry] {
	if len(s) > maxClasses {
		s = selection{slices.Sorted(slices.Values(slices.Concat(s...)))}
	}
	return func(yield func(*routeEntry) bool) {
		for last := -1; ; {
			s = slices.DeleteFunc(s, func(positions []int) bool { return len(positions) == 0 })
			if len(s) == 0 {
				return
			}
			first := 0
			for i := range s {
				if s[i][0] < s[first][0] {
					first = i
				}
			}
			next := s[first][0]
			s[first] = s[first][1:]
			if next != last && !yield(v.entries[next]) {
				return
			}
			last = next
		}
	}
}

func (v *variants) index(ofEntry func(*routeEntry) conditions) map[string]*dimension {
	if v.dimensions != nil {
		return v.dimensions
	}
	v.dimensions = map[string]*dimension{}
	all := make([]conditions, len(v.entries))
	for at, e := range v.entries {
		all[at] = ofEntry(e)
		for name, values := range all[at] {
			if len(values) > 0 && v.dimensions[name] == nil && len(v.dimensions) < maxDimensions {
				v.dimensions[name] = &dimension{byValue: map[string][]int{}}
			}
		}
	}
	for name, d := range v.dimensions {
		for at := range all {
			if len(all[at][name]) == 0 {
				d.without = append(d.without, at)
			}
			for _, value := range all[at][name] {
				d.byValue[value] = append(d.byValue[value], at)
			}
		}
	}
	return v.dimensions
}

func (v *variants) classesBy(s sieve) selection {
	if classes, known := v.classes[s.name]; known {
		return classes
	}
	var classes selection
	numbers := map[any]int{}
	for at, e := range v.entries {
		class := s.class(e.route)
		number, known := numbers[class]
		if !known {
			number = len(classes)
			numbers[class] = number
			classes = append(classes, nil)
		}
		classes[number] = append(classes[number], at)
	}
	if v.classes == nil {
		v.classes = map[string]selection{}
	}
	v.classes[s.name] = classes
	return classes
}

// candidatesIn yields the candidates of one list after the other.
func candidatesIn(lists []*variants, q variantQuery) iter.Seq[*routeEntry] {
	return func(yield func(*routeEntry) bool) {
		for _, list := range lists {
			for e := range list.candidates(q) {
				if !yield(e) {
					return
				}
			}
		}
	}
}
