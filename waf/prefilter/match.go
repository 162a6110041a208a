package prefilter

import "math/bits"

// matchLinks records the links of c that value matches. It reports whether there are none.
func (s *Scan) matchLinks(c *class, value string) (clear bool) {
	if !s.spend(valuePrice) || !s.addVariants(c, value) {
		return false
	}
	before := len(s.effects)
	for first := range s.texts {
		s.scanned = scans{}
		for i := first; i < len(s.texts); i++ {
			t := &s.texts[i]
			if t.like != first || !t.checked {
				continue
			}
			if !s.spend(textPrice.of(t)) {
				return false
			}
			s.findTriggers(t)
			s.matchText(c, t)
		}
	}
	return len(s.effects) == before
}

// scans tells which literals have been looked for in the current text. Texts that differ only in case count as one.
type scans struct{ long, short, further bool }

// findTriggers looks for the triggers that the links of the current text may have, unless that is done.
func (s *Scan) findTriggers(t *textState) {
	if !s.scanned.long {
		s.triggers.reset()
		s.Work += s.p.triggers.scanLong(t.s, &s.triggers)
		s.scanned.long = true
	}
	if !s.scanned.short && t.links.meets(s.p.shortTriggers) {
		s.Work += s.p.triggers.scanShort(t.s, &s.triggers)
		s.scanned.short = true
	}
}

// matchText records the links that the current text matches.
func (s *Scan) matchText(c *class, t *textState) {
	p := s.p
	hazard := t.traits&hasHigh != 0 && foldHazard(t.s) // needs do not apply then: test every operator
	for w, set := range t.links {
		if !hazard {
			set &= p.always[w]
		}
		for ; set != 0; set &= set - 1 {
			if n := uint16(w<<6 + bits.TrailingZeros64(set)); p.links[n].test != nil {
				s.try(n, t)
			}
		}
	}
	s.Work += foundPrice * len(s.triggers.list)
	for _, need := range s.triggers.list {
		for i := range p.byNeed[need] {
			if a := &p.byNeed[need][i]; t.links.has(a.link) && s.fulfils(t, a) {
				s.try(a.link, t)
			}
		}
	}
	if c.triggers&t.traits == 0 {
		return
	}
	for _, b := range c.byBytes {
		if b.bytes&t.traits != 0 && t.links.has(b.link) && s.fulfils(t, &p.byBytes[b.alternative]) {
			s.try(b.link, t)
		}
	}
}

// fulfils reports whether a text fulfils the needs of an alternative. Few texts get as far as to its literals.
func (s *Scan) fulfils(t *textState, a *alternative) bool {
	for _, bytes := range a.bytes {
		if bytes&t.traits == 0 {
			return false
		}
	}
	for _, n := range a.literals {
		if n.bytes&t.traits == 0 && !s.furtherNeeds(t).has(n.number) {
			return false
		}
	}
	return true
}

// furtherNeeds returns the needs beside triggers that the current text fulfils.
func (s *Scan) furtherNeeds(t *textState) bitSet {
	if !s.scanned.further {
		s.further.reset()
		s.Work += furtherPrice.of(t) + s.p.further.scan(t.s, &s.further)
		s.scanned.further = true
	}
	return s.further.set
}

// try records a link if its operator matches a text that fulfils its needs. It is tried once for each text.
func (s *Scan) try(n uint16, t *textState) {
	t.links.remove(n)
	if s.p.links[n].test == nil || s.test(n, t) {
		s.hit.add(n)
		s.effects = append(s.effects, n)
	}
}

// test runs the operator of a link. Beyond the limit it returns true.
func (s *Scan) test(n uint16, t *textState) bool {
	l := &s.p.links[n]
	if !s.spend(patternPrice.of(t)) {
		return true
	}
	matched, cost := l.test(t.text(), s.Limit-s.Work)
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
	furtherPrice        = price{100, 4}
	patternPrice        = price{160, 4}
)
