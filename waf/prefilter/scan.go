package prefilter

import (
	"math"
	"math/bits"
	"slices"
	"strconv"
)

// Scan checks the values of one request. It belongs to one goroutine. After Reset it can be used for the next
// request.
type Scan struct {
	p      *Program
	view   int
	hit    bitSet // links that some value matched
	counts []int
	cand   []bool // rules, after Candidates

	// Buffers of matchLinks and Known.
	texts   []textState
	at      []int // node → text
	seen    bitSet
	found   []uint16
	matches []uint16 // links that the value matched, may have duplicates
	entry   []byte   // an argument's name and value

	// Work is the cost so far, in nanoseconds of one reference core. Each step has a fixed price, so Work is the
	// same on every machine.
	Work int
	// Limit bounds Work. Beyond it, values are not checked and count as matches.
	Limit int
}

// Exceeded reports whether the limit was exceeded. Then nothing is known of the request.
func (s *Scan) Exceeded() bool { return s.Work > s.Limit }

// spend adds to Work and reports whether it is within the limit.
func (s *Scan) spend(n int) bool {
	s.Work += n
	return s.Work <= s.Limit
}

// NewScan returns a scan for the program.
func (p *Program) NewScan() *Scan {
	s := &Scan{
		p: p, hit: make(bitSet, p.words), counts: make([]int, len(p.counts)+1), cand: make([]bool, len(p.rules)),
		seen: make(bitSet, (len(p.byNeed)+63)/64),
	}
	s.Reset()
	return s
}

// Reset prepares the scan for the next request. It keeps the buffers, and no reference to the request's texts.
func (s *Scan) Reset() {
	clear(s.hit)
	copy(s.hit, s.p.atStart)
	clear(s.counts)
	s.Work, s.Limit, s.view = 0, math.MaxInt, 0
	for i := range s.texts[:cap(s.texts)] {
		s.texts[:cap(s.texts)][i].s = ""
	}
}

// View selects the rules for the following values: 0 for all, n for those that [Source].Views[n-1] keeps.
func (s *Scan) View(n int) { s.view = n }

// Value checks an entry of a part of the request: its key, in lower case, and its value. It reports whether the
// entry fulfils no condition of any rule.
func (s *Scan) Value(v Var, key, value string) (clear bool) {
	if s.Exceeded() {
		return false
	}
	clear = true
	x := &s.p.vars[s.view][v]
	c, named := x.byKey[key]
	if !named {
		c = x.any
	}
	if c != nil {
		clear = s.remembered(c, value)
	}
	for _, n := range x.count {
		s.counts[n]++
	}
	for _, n := range x.keys[key] {
		s.counts[n]++
	}
	for _, r := range x.regex {
		matched, cost := r.key(key, s.Limit-s.Work)
		switch s.Work += cost; {
		case matched && r.class == nil:
			s.counts[r.count]++
		case matched:
			clear = s.remembered(r.class, value) && clear
		}
	}
	return clear
}

// ValueExcept is Value without the rules in except, by index.
func (s *Scan) ValueExcept(v Var, key, value string, except []bool) (clear bool) {
	if except == nil {
		return s.Value(v, key, value)
	}
	before := append(bitSet(nil), s.hit...)
	if s.Value(v, key, value) {
		return true
	}
	clear = true
	for w := range s.hit {
		for rest := s.hit[w] &^ before[w]; rest != 0; rest &= rest - 1 {
			if n := uint16(w<<6 + bits.TrailingZeros64(rest)); except[s.p.links[n].rule] {
				s.hit.remove(n)
			} else {
				clear = false
			}
		}
	}
	// This value may also fulfil conditions that an earlier value fulfilled.
	return clear && !slices.ContainsFunc(before, func(links uint64) bool { return links != 0 })
}

// Known reports whether an argument is cached as one that no rule matches. kind distinguishes arguments whose view
// depends on more than name and value. If known is false and ok is true, the caller may cache the fingerprint after
// a check with all rules.
func (s *Scan) Known(v Var, kind uint8, name, value string) (f Fingerprint, known, ok bool) {
	if s.p.argumentsMatter || len(name)+len(value) > rememberBytes || s.Exceeded() {
		return f, false, false
	}
	s.entry = append(append(s.entry[:0], name...), value...)
	f = s.p.Cache.hash(1<<62|uint64(len(name))<<16|uint64(v)<<8|uint64(kind), s.entry)
	if known = s.p.Cache.Has(f); known {
		s.Work += knownPrice + len(s.entry)
	}
	return f, known, true
}

// remembered checks a value unless the result is cached.
func (s *Scan) remembered(c *class, value string) (clear bool) {
	if len(value) > rememberBytes || len(value) == 0 {
		return s.matchLinks(c, value)
	}
	f := s.p.Cache.hash(c.id, bytesOf(value))
	if links, known := s.p.Cache.get(f); known {
		s.Work += knownPrice + len(value)
		links.addTo(s.hit)
		return links == linkList{}
	}
	s.matches = s.matches[:0]
	clear = s.matchLinks(c, value)
	if links, few := listOf(s.matches); few && !s.Exceeded() {
		s.p.Cache.put(f, links)
	}
	return clear
}

// matchLinks records the links of c that value matches. It reports whether there are none.
func (s *Scan) matchLinks(c *class, value string) (clear bool) {
	p := s.p
	if !s.spend(valuePrice) || !s.addVariants(c, value) {
		return false
	}
	clear = true
	match := func(n uint16) {
		s.hit.add(n)
		s.matches = append(s.matches, n)
		clear = false
	}
	for i := range s.texts {
		t := &s.texts[i]
		if !s.spend(textPrice.of(t)) {
			return false
		}
		hazard := t.traits&hasHigh != 0 && foldHazard(t.s) // needs do not apply then: test every operator
		for w, set := range t.links {
			if !hazard {
				set &= p.always[w]
			}
			for ; set != 0; set &= set - 1 {
				if n := uint16(w<<6 + bits.TrailingZeros64(set)); p.links[n].test != nil && s.test(n, t) {
					match(n)
				}
			}
		}
		s.found = p.auto.scan(t.s, s.seen, s.found[:0])
		s.Work += foundPrice * len(s.found)
		for _, f := range s.found {
			for j := range p.byNeed[f] {
				if a := &p.byNeed[f][j]; s.fulfilled(a, t) && (p.links[a.link].test == nil || s.test(a.link, t)) {
					match(a.link)
				}
			}
		}
		for _, j := range c.byBytes {
			a := &p.byBytes[j]
			if p.byteOf[a.trigger].meets(&t.present) && s.fulfilled(a, t) && s.test(a.link, t) {
				match(a.link)
			}
		}
		for _, f := range s.found {
			s.seen.remove(f)
		}
	}
	return clear
}

// test runs the operator of a link. Beyond the limit it returns true.
func (s *Scan) test(n uint16, t *textState) bool {
	l := &s.p.links[n]
	if !s.spend(patternPrice.of(t)) {
		return true
	}
	matched, cost := l.test(t.s, s.Limit-s.Work)
	s.Work += cost
	return matched
}

// The prices of steps, in nanoseconds, rounded up by a third. TestWorst in waf/crs looks for requests that cost
// more than their price.
const (
	valuePrice         = 600 // for each value
	knownPrice         = 150 // for a cached value
	foundPrice         = 50  // for a literal, with the conditions that need it
	slowBytePrice      = 40  // for a pattern that package dfa does not support
	injectionBytePrice = 10  // libinjection
	tokenPrice         = 80
)

// price is the fixed price of a step, and the price for each byte.
type price struct{ step, byte int }

func (p price) of(t *textState) int { return p.step + p.byte*t.weight }

var (
	textPrice           = price{200, 10}
	transformationPrice = price{160, 5}
	patternPrice        = price{160, 4}
)

// fulfilled reports whether the link of an alternative checks a text, and the text fulfils all its needs.
func (s *Scan) fulfilled(a *alternative, t *textState) bool {
	if !t.links.has(a.link) {
		return false
	}
	for _, n := range a.literals {
		if !s.seen.has(n) {
			return false
		}
	}
	for _, n := range a.bytes {
		if !s.p.byteOf[n].meets(&t.present) {
			return false
		}
	}
	return true
}

// Candidates returns, by index, the rules that may match the request whose values have been checked, and whether a
// match of any of them is a finding.
func (s *Scan) Candidates() (rules []bool, any bool) {
	p := s.p
	for i := range p.counts {
		t := &p.counts[i]
		if n := s.counts[i]; n < len(t.small) {
			for _, l := range t.small[n] {
				s.hit.add(l)
			}
		} else {
			s.matchLinks(t.class, strconv.Itoa(n))
		}
	}
	clear(s.cand)
	changed := true
	consider := func(i int) {
		if r := &p.rules[i]; !s.cand[i] && s.candidate(r) {
			s.cand[i], changed = true, p.waiting
			any = any || r.finds
		}
	}
	for changed { // a rule may depend on a later one
		changed = false
		for _, i := range p.unlinked {
			consider(i)
		}
		for w, set := range s.hit {
			for ; set != 0; set &= set - 1 {
				n := uint16(w<<6 + bits.TrailingZeros64(set))
				if i := p.links[n].rule; len(p.rules[i].links) > 0 && p.rules[i].links[0] == n {
					consider(i)
				}
			}
		}
	}
	return s.cand, any
}

func (s *Scan) candidate(r *rule) bool {
	for _, l := range r.links {
		if !s.hit.has(l) {
			return false
		}
	}
	for _, setters := range r.setters {
		if !slices.ContainsFunc(setters, func(i int) bool { return s.cand[i] }) {
			return false
		}
	}
	return true
}
