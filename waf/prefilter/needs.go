package prefilter

import (
	"slices"
	"strings"
)

// alternative is one way for a link to match: its needs, without the trigger, by which it is found.
type alternative struct {
	link     uint16
	bytes    []trait // the text must have one kind of each
	literals []literalNeed
}

// literalNeed is a need for one of some literals.
type literalNeed struct {
	number uint16 // for those of two bytes or more
	bytes  trait  // the others
}

// byteTrigger is an alternative that is found by a need for bytes.
type byteTrigger struct {
	bytes       trait
	link        uint16
	alternative uint32 // by index in Program.byBytes
}

// literalList collects the literals of a finder.
type literalList struct {
	literals []literal
	numbers  map[string]uint16 // joined literals → need
}

// add registers the literals of a need, unless they are known.
func (l *literalList) add(texts []string) (n literalNeed) {
	key := strings.Join(texts, "\x00")
	number, known := l.numbers[key]
	if !known {
		number = uint16(len(l.numbers))
		l.numbers[key] = number
	}
	n.number = number
	for _, text := range texts {
		switch {
		case len(text) == 1:
			n.bytes |= traitsOf(text)
		case !known:
			l.literals = append(l.literals, literal{text, number})
		}
	}
	return n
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

// alternative registers one way for a link to match. Its trigger is the strongest need. But ordinary texts are full of
// short literals, so a rare byte is preferred to those.
func (c *compiler) alternative(link uint16, needs []need) {
	needs = slices.Clone(needs)
	slices.SortStableFunc(needs, func(a, b need) int { return b.strength() - a.strength() })
	alt := alternative{link: link}
	for i := range needs {
		alt.bytes = append(alt.bytes, needs[i].traits())
	}
	rare := slices.IndexFunc(alt.bytes, func(t trait) bool { return t&ordinary == 0 })
	short := slices.ContainsFunc(needs[0].Literals, func(text string) bool { return len(text) < quadBytes })
	byLiterals := len(needs[0].Literals) > 0 && (!short || rare < 0)
	further := needs
	if byLiterals {
		further = needs[1:]
	}
	for _, n := range further {
		if len(n.Literals) > 0 {
			alt.literals = append(alt.literals, c.further.add(n.Literals))
		}
	}
	if !byLiterals {
		c.triggerByBytes(alt.bytes[max(rare, 0)], alt)
		return
	}
	if short {
		c.shortTriggers = append(c.shortTriggers, link)
	}
	trigger := c.triggers.add(needs[0].Literals)
	if int(trigger.number) == len(c.p.byNeed) {
		c.p.byNeed = append(c.p.byNeed, nil)
	}
	c.p.byNeed[trigger.number] = append(c.p.byNeed[trigger.number], alt)
	if trigger.bytes != 0 {
		c.triggerByBytes(trigger.bytes, alt)
	}
}

func (c *compiler) triggerByBytes(bytes trait, alt alternative) {
	c.byteTriggers = append(c.byteTriggers, byteTrigger{bytes, alt.link, uint32(len(c.p.byBytes))})
	c.p.byBytes = append(c.p.byBytes, alt)
}

// traits returns kinds of bytes of which a text has at least one if it fulfils the need.
func (n *need) traits() trait {
	bytes := n.Bytes
	for _, text := range n.Literals {
		bytes.add(slices.MinFunc(bytesOf(text), func(a, b byte) int { return commonness[a] - commonness[b] }))
	}
	return bytes.traits()
}

// anyByteOf returns the requirements of an operator that matches no text without one of these bytes.
func anyByteOf(bytes byteSet) [][]need { return [][]need{{{Bytes: bytes}}} }
