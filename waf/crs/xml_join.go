package crs

import "strings"

// Child elements divide the text of an element, and the engine sees each piece by itself. A service may join the
// pieces: all of them, as textContent and itertext do, or only the element's own, as Go and SimpleXML do.

// piece is a text between two tags, with its white space.
type piece struct {
	text    string
	element string // the name of the element that has it directly
}

// openElement is an element whose end is still to come.
type openElement struct {
	name  string
	first int   // the index of its first piece, which may be a child's
	own   []int // the indexes of its own pieces
	mixed bool  // one of those is more than white space
}

// joiner finds the texts that a service may join. Each piece is in at most two, however deeply it is nested.
type joiner struct {
	pieces []piece
	open   []openElement
	// outermost has the pieces of each element with a text and children, unless such an element contains it.
	outermost []span
	ownTexts  []piece // of elements, without the texts of their children
}

func (j *joiner) start(name string) {
	j.open = append(j.open, openElement{name: name, first: len(j.pieces)})
}

func (j *joiner) add(text string) {
	if len(j.open) == 0 || text == "" {
		return
	}
	e := &j.open[len(j.open)-1]
	e.own = append(e.own, len(j.pieces))
	e.mixed = e.mixed || strings.TrimSpace(text) != ""
	j.pieces = append(j.pieces, piece{text, e.name})
}

func (j *joiner) end() {
	if len(j.open) == 0 {
		return
	}
	e := j.open[len(j.open)-1]
	j.open = j.open[:len(j.open)-1]
	all := len(j.pieces) - e.first
	if !e.mixed || all < 2 {
		return
	}
	for len(j.outermost) > 0 && j.outermost[len(j.outermost)-1][0] >= e.first {
		j.outermost = j.outermost[:len(j.outermost)-1]
	}
	j.outermost = append(j.outermost, span{e.first, len(j.pieces)})
	if len(e.own) > 1 && len(e.own) < all {
		var own strings.Builder
		for _, i := range e.own {
			own.WriteString(j.pieces[i].text)
		}
		j.ownTexts = append(j.ownTexts, piece{own.String(), e.name})
	}
}

// texts returns the joined texts. An element without a text of its own has none: it cannot be told from a record, whose
// unrelated fields may look like an attack together.
func (j *joiner) texts() []piece {
	for len(j.open) > 0 { // the document is incomplete
		j.end()
	}
	out := j.ownTexts
	for _, s := range j.outermost {
		out = append(out, piece{text: join(j.pieces[s[0]:s[1]])})
	}
	return out
}

func join(pieces []piece) string {
	var b strings.Builder
	for _, p := range pieces {
		b.WriteString(p.text)
	}
	return b.String()
}

// joinXML adds the texts that a service may join to those of an XML body, so that the same rules and exclusions apply.
func (in *inspection) joinXML() {
	p := &in.parsed
	if p.xml.broken {
		return
	}
	for _, t := range p.xml.divided.texts() {
		p.xml.texts = append(p.xml.texts, strings.TrimSpace(t.text))
		p.xml.elements = append(p.xml.elements, t.element)
		p.ownParsing = true
	}
}
