package prefilter

import (
	"iter"
	"slices"
)

// matchLinks records the links of c that value matches. It reports whether there are none.
func (s *Scan) matchLinks(c *class, value string, traits trait) (clear bool) {
	if !s.spend(valuePrice) || !s.addVariants(c, value, traits) {
		return false
	}
	before := len(s.effects)
	for first := range s.texts {
		searched := false // texts that differ only in case have the same literals
		for i := first; i < len(s.texts); i++ {
			t := &s.texts[i]
			if t.like != first || !t.checked {
				continue
			}
			if !s.spend(textPrice.of(t)) {
				return false
			}
			if !searched {
				s.Work += s.findTriggers(c, t)
				searched = true
			}
			s.matchText(c, t)
		}
	}
	return len(s.effects) == before
}

// findTriggers makes a text the current one and looks for literals in it. It returns the cost beyond textPrice.
func (s *Scan) findTriggers(c *class, t *textState) (cost int) {
	s.triggers.reset()
	text := t.s
	if s.byShape {
		text = string(maskDigits(s.entry, text))
	}
	if t.traits&c.short != 0 {
		cost = s.p.triggers.scanShort(text, &s.triggers)
	}
	cost += s.p.triggers.scanLong(text, &s.triggers)
	return cost + foundPrice*len(s.triggers.list)
}

// matchText records the links that the current text matches.
func (s *Scan) matchText(c *class, t *textState) {
	tested := c.always
	if t.traits&hasHigh != 0 && foldHazard(t.s) { // needs do not apply then
		tested = slices.Collect(t.links.all())
	}
	for _, n := range tested {
		if l := &s.p.links[n]; t.links.has(n) && l.test != nil && l.needed&t.traits != 0 {
			s.try(n, t)
		}
	}
	for n := range s.triggered(c, t) {
		s.try(n, t)
	}
}

// triggered returns the links of the current text whose needs it may fulfil.
func (s *Scan) triggered(c *class, t *textState) iter.Seq[uint16] {
	return func(yield func(uint16) bool) {
		for _, need := range s.triggers.list {
			for _, a := range s.p.byNeed[need] {
				if a.fits(t) && !yield(a.link) {
					return
				}
			}
		}
		for _, b := range c.byBytes {
			if b.anyOf < t.traits.rarest() {
				return
			}
			if b.anyOf&t.traits != 0 && b.fits(t) && !yield(b.link) {
				return
			}
		}
	}
}

// try records a link if its operator matches a text that fulfils its needs. It is tried once for each text.
func (s *Scan) try(n uint16, t *textState) {
	t.links.remove(n)
	if s.p.links[n].test == nil || s.test(n, t) {
		s.effects = append(s.effects, n)
		if !s.byShape {
			s.hit.add(n)
		}
	}
}

// test runs the operator of a link. Beyond the limit it returns true.
func (s *Scan) test(n uint16, t *textState) bool {
	l := &s.p.links[n]
	if !s.spend(patternPrice.of(t)) {
		return true
	}
	test := l.test
	if s.byShape {
		test = l.testShape
	}
	if test == nil {
		return true
	}
	matched, cost := test(t.text(), s.Limit-s.Work)
	s.Work += cost
	return matched
}

// The prices of steps, in nanoseconds. TestWorst in waf/crs looks for requests that cost
// more than their price.
const (
	valuePrice         = 400 // for each value
	knownPrice         = 50  // for a cached or plain value
	foundPrice         = 50  // for a literal, with the conditions that need it
	slowBytePrice      = 40  // for a pattern that package dfa does not support
	injectionBytePrice = 10  // libinjection
	tokenPrice         = 80
	rereadBytePrice    = 2   // for a byte that libinjection reads again
	lookupPrice        = 300 // for asking it whether a word is a keyword
)

// price is the fixed price of a step, and the price for each byte.
type price struct{ step, byte int }

func (p price) of(t *textState) int { return p.step + p.byte*t.weight }

var (
	textPrice           = price{150, 7}
	transformationPrice = price{120, 4}
	patternPrice        = price{100, 3}
)
