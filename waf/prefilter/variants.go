package prefilter

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// textState is one text that transformations make of a value.
type textState struct {
	s       string
	pending *transformation // not yet applied to s, see text
	traits  trait
	links   bitSet
	checked bool // links is not empty
	like    int  // the first text known to differ from it at most in case; they have the same literals
	weight  int  // priced length; invalid UTF-8 counts twice
	became  []outcome
}

// text returns the text itself. A text in lower case is only made when an operator or a transformation reads it.
func (t *textState) text() string {
	if t.pending != nil {
		t.s, _ = t.pending.apply(t.s)
		t.pending = nil
	}
	return t.s
}

func (t *textState) addLinks(links bitSet) {
	for w, set := range links {
		t.links[w] |= set
		t.checked = true
	}
}

// outcome is the text that a transformation has made of another.
type outcome struct {
	by      *transformation
	to      int
	noticed bool // the transformation reports a change; some only compare lengths
}

// addVariants adds the texts that the transformation chains of c make of value. Most transformations change
// nothing, and many chains lead to the same text, which is then checked once. It returns false when the limit is
// exceeded, and for a shape that they do not keep.
func (s *Scan) addVariants(c *class, value string, traits trait) bool {
	s.texts = s.texts[:0]
	s.addText(value, traits)
	return s.descend(&c.root, 0)
}

// descend gives the links of a node to its text, and goes on with the steps that follow.
func (s *Scan) descend(n *node, at int) bool {
	traits := s.texts[at].traits
	if n.needed&traits == 0 {
		return true
	}
	if n.mindedBelow&traits == 0 {
		s.texts[at].addLinks(n.linksWithBelow)
		return true
	}
	s.texts[at].addLinks(n.links)
	for i := range n.next {
		next, to := &n.next[i], at
		// removeWhitespace also replaces invalid UTF-8, of which decoded Base64 is full, but does not report that.
		unreported := next.each && next.step == removeWhitespace && hasNoSpace(s.texts[at].s)
		if next.step.minds&traits != 0 && !unreported {
			if !next.step.mayYield(next.needed, traits) {
				continue
			}
			o, within := s.transform(next.step, at)
			if !within {
				return false
			}
			if o.noticed || !next.each {
				to = o.to
			}
		}
		if !s.descend(next, to) {
			return false
		}
	}
	return true
}

// hasNoSpace reports whether a text is short, and has no white space of any script.
func hasNoSpace(text string) bool {
	return len(text) <= 512 && !strings.ContainsFunc(text, unicode.IsSpace)
}

// transform applies a transformation to a text, unless that would exceed the limit. The result may be an existing
// text. Many chains begin with the same effective steps, so results are reused.
func (s *Scan) transform(t *transformation, from int) (o outcome, within bool) {
	source := &s.texts[from]
	for _, o := range source.became {
		if o.by == t {
			return o, true
		}
	}
	if !s.spend(transformationPrice.of(source)) || (s.byShape && t.readsDigits(source.s)) {
		return o, false
	}
	o = outcome{by: t, to: from}
	if t == lowercase && source.traits&hasHigh == 0 { // so it has a capital of ASCII
		o.to, o.noticed = len(s.texts), true
		lower := s.addText(source.s, source.traits&^hasUpper)
		lower.pending, lower.like = t, source.like
	} else {
		out, changed := t.apply(source.text())
		o.to, o.noticed = s.indexOf(out, from), changed
	}
	s.texts[from].became = append(s.texts[from].became, o)
	return o, true
}

// indexOf returns the index of a text that is made from another. It adds the text if it is new.
func (s *Scan) indexOf(text string, from int) int {
	for i := range s.texts {
		if t := &s.texts[i]; len(t.s) == len(text) && t.text() == text {
			return i
		}
	}
	added := s.addText(text, traitsOf(text))
	source := &s.texts[from]
	if len(source.s) == len(text) && commonPrefix(source.s, text) == len(text) {
		added.like = source.like
	}
	return len(s.texts) - 1
}

func (s *Scan) addText(text string, traits trait) *textState {
	n := len(s.texts)
	s.texts = slices.Grow(s.texts, 1)[:n+1]
	s.usedTexts = max(s.usedTexts, n+1)
	t := &s.texts[n]
	if t.links == nil {
		t.links = make(bitSet, s.p.words)
	}
	clear(t.links)
	*t = textState{s: text, traits: traits | isText, links: t.links, like: n, weight: len(text), became: t.became[:0]}
	if traits&hasHigh != 0 && !utf8.ValidString(text) {
		t.weight *= 2
	}
	return t
}
