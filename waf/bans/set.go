package bans

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/gaissmai/bart"
)

// Set is an immutable set of entries. A nil Set is empty.
type Set struct {
	networks any // nil, or the table that networksOf returns
	names    [numKinds]map[string]*Entry
	members  members // they are not among the names of the kind All

	comparisons   []comparison // in the order of their kinds
	comparesGeoIP bool         // one of them names a country or an autonomous system
}

// networksOf returns the entries for addresses, or nil. No field or method of Set names this generic type, because the
// compiler would instantiate it again in each package that can reach a Set, which takes seconds.
func networksOf(s *Set) *bart.Table[*Entry] {
	table, _ := s.networks.(*bart.Table[*Entry])
	return table
}

// NewSet returns the set of the given entries, such as those of a configuration.
func NewSet(entries []*Entry) *Set {
	var s *Set
	for _, e := range entries {
		s = s.changed(e.Target, e)
	}
	return s
}

// changed returns a copy of s in which e is the entry for t. If e is nil, there is none.
func (s *Set) changed(t Target, e *Entry) *Set {
	next := new(Set)
	if s != nil {
		*next = *s
	}
	if t.Kind == Address {
		p, _ := parseNetwork(t.Value) // it is in its normal form
		networks := cmp.Or(networksOf(next), new(bart.Table[*Entry]))
		if e == nil {
			next.networks = networks.DeletePersist(p)
		} else {
			next.networks = networks.InsertPersist(p, e)
		}
		return next
	}
	if tenant, subject, ok := t.member(); ok {
		next.members = next.members.changed(tenant, subject, e)
		return next
	}
	next.names[t.Kind] = withEntry(next.names[t.Kind], t.Value, e)
	if t.Kind.isCompared() {
		replaced := func(c comparison) bool { return c.entry.Target == t }
		list := slices.DeleteFunc(slices.Clone(next.comparisons), replaced)
		if e != nil {
			list = append(list, newComparison(e))
			slices.SortStableFunc(list, func(a, b comparison) int { return cmp.Compare(a.entry.Kind, b.entry.Kind) })
		}
		next.comparisons = list
		next.comparesGeoIP = slices.ContainsFunc(list, comparison.needsGeoIP)
	}
	return next
}

// withEntry returns a copy of m in which e is the entry for a name. If e is nil, there is none.
func withEntry(m map[string]*Entry, name string, e *Entry) map[string]*Entry {
	m = maps.Clone(m)
	switch {
	case e == nil:
		delete(m, name)
	case m == nil:
		m = map[string]*Entry{name: e}
	default:
		m[name] = e
	}
	return m
}

// find returns the entry for exactly that target.
func (s *Set) find(t Target) *Entry {
	tenant, subject, isMember := t.member()
	switch {
	case s == nil:
		return nil
	case isMember:
		return s.members.of(subject)[tenant]
	case t.Kind != Address || s.networks == nil:
		return s.names[t.Kind][t.Value]
	}
	p, _ := parseNetwork(t.Value) // the table has no entry for the zero Prefix
	e, _ := networksOf(s).Get(p)
	return e
}

// Entries returns all entries, sorted by kind and value.
func (s *Set) Entries() []*Entry {
	if s == nil {
		return nil
	}
	var all []*Entry
	if s.networks != nil {
		for _, e := range networksOf(s).AllSorted() {
			all = append(all, e)
		}
	}
	networks := len(all)
	all = s.members.appendTo(all)
	for _, entries := range s.names {
		all = slices.AppendSeq(all, maps.Values(entries))
	}
	slices.SortFunc(all[networks:], compareEntries)
	return all
}

func compareEntries(a, b *Entry) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Value, b.Value))
}

// has reports whether an entry has a target of that kind. It does not work for Address, and leaves out members.
func (s *Set) has(k Kind) bool { return s != nil && len(s.names[k]) > 0 }

// address returns the entry with the narrowest network that contains a.
func (s *Set) address(a netip.Addr, nowNS int64) *Entry {
	if s == nil || s.networks == nil || !a.IsValid() {
		return nil
	}
	a = a.Unmap()
	if e, ok := networksOf(s).Lookup(a); !ok || e.live(nowNS) {
		return e
	}
	// The entry has ended and is not removed yet. A wider network may contain a, too.
	for _, e := range networksOf(s).Supernets(netip.PrefixFrom(a, a.BitLen())) {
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
