package tenantref

import (
	"math/bits"
	"strings"
	"unicode"

	"sluice/conf"
	"sluice/node/admin/api"
)

// Search selects tenants by their ids and names. Case does not count.
type Search struct {
	Text string
	// IDEdits and NameEdits are the typing errors by which an id or a name may differ from Text: see [conf.Distance].
	IDEdits, NameEdits int
	Within             bool // an id or a name that contains Text matches, too
}

// Word is an id or a name, prepared for searches.
type Word struct {
	text string
	// letters has one bit for each letter: the first free one from a place that depends on the letter. The result does
	// not depend on their order, and a typing error sets and clears at most one bit. So a search skips most words
	// without reading their text.
	letters uint64
}

// WordOf prepares an id or a name.
func WordOf(text string) Word {
	w := Word{text: text}
	for _, r := range text {
		if r == '_' || r == '-' || r == ' ' {
			continue
		}
		place := int(unicode.ToLower(unicode.ToUpper(r))) * 25 // this factor spreads neighbours
		turned := bits.RotateLeft64(w.letters, -place)
		w.letters = bits.RotateLeft64(turned|(turned+1), place)
	}
	return w
}

func (w Word) String() string { return w.text }

// Matcher returns a function that reports whether the search selects a tenant. Its name may be empty.
func (s Search) Matcher() func(id, name Word) bool {
	wanted, lower := WordOf(s.Text).letters, strings.ToLower(s.Text)
	matches := func(w Word, edits int) bool {
		missing, extra := bits.OnesCount64(wanted&^w.letters), bits.OnesCount64(w.letters&^wanted)
		if s.Within && missing == 0 && api.ContainsFold(w.text, lower) {
			return true
		}
		if max(missing, extra) > edits || w.text == "" {
			return false
		}
		return strings.EqualFold(w.text, s.Text) || conf.Distance(s.Text, w.text, edits+1) <= edits
	}
	return func(id, name Word) bool { return matches(id, s.IDEdits) || matches(name, s.NameEdits) }
}
