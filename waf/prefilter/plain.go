package prefilter

import "sluice/waf/transform"

// A value is plain if its bytes and literals show that no link matches it, without a transformation or an operator.
// Most words, numbers, ids and dates are, and cost less that way than in the cache.

// longestPlain bounds the values that are tried. Longer ones cost less in the cache.
const longestPlain = 128

// fewValues is the number of values up to which a request does not load Scan.recent into the processor's cache.
const fewValues = 32

// clearShape is a value of the current request, of whose shape no link of a class matches any.
type clearShape struct {
	class *class
	value string
}

// Clear reports whether a value is plain, or has a clear shape, under every key. Then the caller need not pass it to
// Value, neither in this view nor in one with fewer rules.
func (s *Scan) Clear(v Var, value string) bool {
	x := &s.p.vars[s.view][v]
	if x.counted || x.all == nil || value == "" || len(value) > longestPlain {
		return false
	}
	recent := &clearShape{}
	s.cleared++
	if s.cleared > fewValues { // the elements of a list repeat a few shapes, and a comparison is cheaper than a hash
		last := max(value[len(value)-1], '9') // all digits are alike
		recent = &s.recent[(len(value)+5*int(last))%len(s.recent)]
	}
	if recent.class != x.all || !sameShape(recent.value, value) {
		traits := traitsOf(value) | isText
		byShape := s.hasClearShape(x.all, value, traits)
		if !byShape && !s.isPlain(x.all, value, traits) {
			return false
		}
		if byShape || traits&hasDigit == 0 {
			*recent = clearShape{x.all, value}
		}
	}
	return s.spend(knownPrice + len(value))
}

// isPlain reports whether a value with these traits is plain for the links of c.
func (s *Scan) isPlain(c *class, value string, traits trait) bool {
	if traits&c.root.needed == 0 {
		return true
	}
	if len(value) > longestPlain || traits&hasHigh != 0 || s.mayChange(c, value, traits) {
		return false
	}
	for _, n := range c.always {
		if l := &s.p.links[n]; l.needed&traits != 0 && (l.guard == nil || l.guard(value)) {
			return false
		}
	}
	t := textState{s: value, traits: traits, links: c.root.linksWithBelow}
	s.findTriggers(c, &t)
	for range s.triggered(c, &t) {
		return false
	}
	return true
}

// mayChange reports whether a transformation may change a value in a way that matters to a link.
func (s *Scan) mayChange(c *class, value string, traits trait) bool {
	for _, use := range c.steps {
		minded := use.minds & traits
		switch {
		case minded == 0:
		case minded == hasUpper && use.needed&isText == 0: // needs ignore case, but guards and Base64 may not
		case use.transformation == base64Decode: // most texts begin like Base64, and few decode to what a rule needs
			s.entry = transform.AppendBase64Decoded(s.entry[:0], value)
			if (traitsOf(s.entry)|isText)&use.needed != 0 {
				return true
			}
		case use.mayYield(use.needed, traits):
			return true
		}
	}
	return false
}
