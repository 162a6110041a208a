package bans

import (
	"bytes"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/gaissmai/bart"
)

// Set is an immutable set of entries. A nil Set is empty.
type Set struct {
	networks *bart.Table[*Entry] // nil: none
	names    [numKinds]map[string]*Entry
	patterns [numKinds][]pattern // of Path and Agent
	size     int

	combinations  []combination // of All
	combinesGeoIP bool          // one of them names a country or an autonomous system
}

type pattern struct {
	glob
	entry *Entry
}

// NewSet returns the set of the given entries, such as those of a configuration.
func NewSet(entries []*Entry) *Set {
	var s *Set
	for _, e := range entries {
		s = s.with(e)
	}
	return s
}

// with returns a copy of s in which e replaces the entry for the same target.
func (s *Set) with(e *Entry) *Set {
	next := new(Set)
	if s != nil {
		*next = *s
	}
	if s.find(e.Target) == nil {
		next.size++
	}
	switch e.Kind {
	case Address:
		if next.networks == nil {
			next.networks = new(bart.Table[*Entry])
		}
		p, err := parseNetwork(e.Value)
		if err != nil {
			panic("BUG: a target is not in its normal form: " + err.Error())
		}
		next.networks = next.networks.InsertPersist(p, e)
		return next
	case Path, Agent:
		list := withoutPattern(next.patterns[e.Kind], e.Value)
		next.patterns[e.Kind] = append(list, pattern{newGlob(e.Kind, e.Value), e})
	case All:
		c := newCombination(e)
		next.combinations = append(withoutCombination(next.combinations, e.Value), c)
		next.combinesGeoIP = next.combinesGeoIP || c.needsGeoIP()
	}
	next.names[e.Kind] = maps.Clone(next.names[e.Kind])
	if next.names[e.Kind] == nil {
		next.names[e.Kind] = make(map[string]*Entry)
	}
	next.names[e.Kind][e.Value] = e
	return next
}

// without returns a copy of s without the entry for t.
func (s *Set) without(t Target) *Set {
	if s.find(t) == nil {
		return s
	}
	next := new(Set)
	*next = *s
	next.size--
	switch t.Kind {
	case Address:
		p, _ := parseNetwork(t.Value)
		next.networks = next.networks.DeletePersist(p)
		if next.networks.Size() == 0 {
			next.networks = nil
		}
		return next
	case Path, Agent:
		next.patterns[t.Kind] = withoutPattern(next.patterns[t.Kind], t.Value)
	case All:
		next.combinations = withoutCombination(next.combinations, t.Value)
		next.combinesGeoIP = slices.ContainsFunc(next.combinations, func(c combination) bool { return c.needsGeoIP() })
	}
	next.names[t.Kind] = maps.Clone(next.names[t.Kind])
	delete(next.names[t.Kind], t.Value)
	return next
}

// withoutPattern returns a copy of list without the pattern text.
func withoutPattern(list []pattern, text string) []pattern {
	return slices.DeleteFunc(slices.Clone(list), func(p pattern) bool { return p.entry.Value == text })
}

// find returns the entry for exactly that target.
func (s *Set) find(t Target) *Entry {
	if s == nil {
		return nil
	}
	if t.Kind == Address {
		if s.networks == nil {
			return nil
		}
		p, err := parseNetwork(t.Value)
		if err != nil {
			return nil
		}
		e, _ := s.networks.Get(p)
		return e
	}
	return s.names[t.Kind][t.Value]
}

// Entries returns all entries, sorted by kind and value.
func (s *Set) Entries() []*Entry {
	if s == nil {
		return nil
	}
	all := make([]*Entry, 0, s.size)
	if s.networks != nil {
		for _, e := range s.networks.AllSorted() {
			all = append(all, e)
		}
	}
	for k := Country; k < numKinds; k++ {
		for _, v := range slices.Sorted(maps.Keys(s.names[k])) {
			all = append(all, s.names[k][v])
		}
	}
	return all
}

// has reports whether an entry has a target of that kind.
func (s *Set) has(k Kind) bool {
	if s == nil {
		return false
	}
	if k == Address {
		return s.networks != nil
	}
	return len(s.names[k]) > 0
}

// address returns the entry with the narrowest network that contains a.
func (s *Set) address(a netip.Addr, nowNS int64) *Entry {
	if s == nil || s.networks == nil || !a.IsValid() {
		return nil
	}
	a = a.Unmap()
	e, ok := s.networks.Lookup(a)
	if !ok {
		return nil
	}
	if e.live(nowNS) {
		return e
	}
	// The entry has ended and is not removed yet. A wider network may contain a, too.
	for _, e := range s.networks.Supernets(netip.PrefixFrom(a, a.BitLen())) {
		if e.live(nowNS) {
			return e
		}
	}
	return nil
}

// name returns the entry of kind k for value. It does not work for Address.
func (s *Set) name(k Kind, value string, nowNS int64) *Entry {
	if s == nil || value == "" {
		return nil
	}
	if e := s.names[k][value]; e != nil && e.live(nowNS) {
		return e
	}
	return nil
}

// match returns the first entry of kind k whose pattern matches text, a tarpit only if no other does. For user
// agents, text must be in lower case.
func (s *Set) match(k Kind, text []byte, nowNS int64) *Entry {
	if s == nil {
		return nil
	}
	var tarpit *Entry
	for i := range s.patterns[k] {
		if p := &s.patterns[k][i]; p.match(text) && p.entry.live(nowNS) && refuses(p.entry, &tarpit) {
			return p.entry
		}
	}
	return tarpit
}

// glob is a pattern in which * stands for any bytes, split at the stars.
type glob struct {
	parts            [][]byte
	fromStart, toEnd bool // the text must begin with the first part, end with the last
}

func newGlob(k Kind, text string) glob {
	if k == Agent && !strings.Contains(text, "*") {
		text = "*" + text + "*"
	}
	return glob{
		parts:     bytes.FieldsFunc([]byte(text), func(r rune) bool { return r == '*' }),
		fromStart: !strings.HasPrefix(text, "*"), toEnd: !strings.HasSuffix(text, "*"),
	}
}

// match reports whether the pattern matches the whole text. It takes the first match of each part, which
// leaves the most text for the next part, so it needs neither recursion nor backtracking.
func (g *glob) match(text []byte) bool {
	parts := g.parts
	if g.fromStart {
		var ok bool
		if text, ok = bytes.CutPrefix(text, parts[0]); !ok {
			return false
		}
		if parts = parts[1:]; len(parts) == 0 {
			return !g.toEnd || len(text) == 0
		}
	}
	if g.toEnd && len(parts) > 0 {
		var ok bool
		if text, ok = bytes.CutSuffix(text, parts[len(parts)-1]); !ok {
			return false
		}
		parts = parts[:len(parts)-1]
	}
	for _, p := range parts {
		i := bytes.Index(text, p)
		if i < 0 {
			return false
		}
		text = text[i+len(p):]
	}
	return true
}

// appendLower appends text with its ASCII letters in lower case.
func appendLower(b []byte, text string) []byte {
	for i := range len(text) {
		c := text[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		b = append(b, c)
	}
	return b
}
