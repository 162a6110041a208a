package prefilter

import "unicode/utf8"

// textState is one text that transformations make of a value.
type textState struct {
	s       string
	traits  trait
	present byteSet
	links   bitSet
	weight  int // priced length; invalid UTF-8 counts twice
	became  []outcome
}

// outcome is the text that a transformation has made of another.
type outcome struct {
	by      *transformation
	to      int
	noticed bool // the transformation reports a change; some only compare lengths
}

// addVariants adds the texts that the transformation chains of c make of value. Most transformations change
// nothing, and many chains lead to the same text, which is then checked once. It returns false when the limit is
// exceeded.
func (s *Scan) addVariants(c *class, value string) bool {
	s.texts, s.at = s.texts[:0], s.at[:0]
	s.addText(value)
	for i := range c.nodes {
		n, at := &c.nodes[i], 0
		if i > 0 {
			if at = s.at[n.parent]; n.step.minds&s.texts[at].traits != 0 {
				o, within := s.transform(n.step, at)
				if !within {
					return false
				}
				if o.noticed || !n.each {
					at = o.to
				}
			}
		}
		s.at = append(s.at, at)
		for w, set := range n.links {
			s.texts[at].links[w] |= set
		}
	}
	return true
}

// transform applies a transformation to a text, unless that would exceed the limit. The result may be an existing
// text. Many chains begin with the same effective steps, so results are reused.
func (s *Scan) transform(t *transformation, from int) (o outcome, within bool) {
	for _, o := range s.texts[from].became {
		if o.by == t {
			return o, true
		}
	}
	if !s.spend(transformationPrice.of(&s.texts[from])) {
		return o, false
	}
	o = outcome{by: t, to: from}
	if out, changed, err := t.apply(s.texts[from].s); err == nil { // the engine skips a step that fails
		o.noticed = changed
		for o.to = 0; o.to < len(s.texts) && s.texts[o.to].s != out; {
			o.to++
		}
		if o.to == len(s.texts) {
			s.addText(out)
		}
	}
	s.texts[from].became = append(s.texts[from].became, o)
	return o, true
}

func (s *Scan) addText(text string) {
	n := len(s.texts)
	if n < cap(s.texts) {
		s.texts = s.texts[:n+1]
	} else {
		s.texts = append(s.texts, textState{})
	}
	t := &s.texts[n]
	if len(t.links) != s.p.words {
		t.links = make(bitSet, s.p.words)
	} else {
		clear(t.links)
	}
	t.s, t.traits, t.present, t.became = text, isText, byteSet{}, t.became[:0]
	var seen [256]bool // adding to a set for each byte is slow
	for _, c := range bytesOf(text) {
		if !seen[c] {
			seen[c] = true
			t.traits |= traitOf[c]
			t.present.add(c)
		}
	}
	t.weight = len(text)
	if t.traits&hasHigh != 0 && !utf8.ValidString(text) {
		t.weight *= 2
	}
}
