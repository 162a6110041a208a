package prefilter

import (
	"slices"
	"strings"
)

// alternative is one way for a link to match. It is found by its trigger. Of its other needs only the bytes are checked,
// because a search for their literals would cost as much as the operator.
type alternative struct {
	link  uint16
	bytes []trait // the text must have one kind of each
}

// fits reports whether a text has the bytes, and is still to be checked by the link.
func (a *alternative) fits(t *textState) bool {
	return t.links.has(a.link) && !slices.ContainsFunc(a.bytes, func(anyOf trait) bool { return anyOf&t.traits == 0 })
}

// byteTrigger is an alternative that is found by a need for bytes.
type byteTrigger struct {
	anyOf trait
	*alternative
}

// literalList collects the literals of a finder.
type literalList struct {
	literals []literal
	numbers  map[string]uint16 // joined literals → need
}

// add registers the literals of a need, unless they are known, and returns its number.
func (l *literalList) add(texts []string) uint16 {
	key := strings.Join(texts, "\x00")
	number, known := l.numbers[key]
	if !known {
		number = uint16(len(l.numbers))
		l.numbers[key] = number
		for _, text := range texts {
			l.literals = append(l.literals, literal{text, number})
			if masked := maskDigits(nil, text); string(masked) != text { // see shape.go
				l.literals = append(l.literals, literal{string(masked), number})
			}
		}
	}
	return number
}

// needs registers the literals or bytes by which a link is found.
func (c *compiler) needs(link uint16, alternatives [][]need) {
	if alternatives == nil {
		c.always = append(c.always, link)
	}
	for _, needs := range alternatives {
		c.alternative(link, needs)
	}
}

// alternative registers one way for a link to match. Its trigger is the rarest need.
func (c *compiler) alternative(link uint16, needs []need) {
	needs = rarestFirst(needs)
	alt := alternative{link: link}
	for _, n := range needs {
		alt.bytes = append(alt.bytes, n.traits())
	}
	slices.Sort(alt.bytes)
	trigger := needs[0]
	if trigger.Kinds != 0 {
		c.byteTriggers = append(c.byteTriggers, byteTrigger{trigger.Kinds, &alt})
	}
	if len(trigger.Literals) == 0 {
		return
	}
	number := c.triggers.add(trigger.Literals)
	if int(number) == len(c.p.byNeed) {
		c.p.byNeed = append(c.p.byNeed, nil)
	}
	c.p.byNeed[number] = append(c.p.byNeed[number], alt)
	for _, text := range trigger.Literals {
		if len(text) < quadBytes {
			c.p.links[link].short |= min(traitsOf(text).rarest(), alt.bytes[0])
		}
	}
}

// traits returns kinds of bytes of which a text has at least one if it fulfils the need.
func (n need) traits() trait {
	anyOf := n.Kinds
	for _, text := range n.Literals {
		anyOf |= traitsOf(text).rarest()
	}
	return anyOf
}

// anyKindOf returns the requirements of an operator that matches no text without one of these kinds.
func anyKindOf(kinds trait) [][]need { return [][]need{{{Kinds: kinds}}} }
