package bans

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
)

// View is what may apply to one request: the lists of the Registry and the set of the configuration. A
// request takes one with [NewView] when it begins, and keeps it.
type View struct {
	configured *Set
	lists      *lists
}

// lists are the sets of a Registry, published together.
type lists [numLists]*Set

var noLists lists

// NewView combines the lists of b with the set of the configuration. Either may be nil.
func NewView(b *Registry, file *Set) View {
	if b == nil {
		return View{file, &noLists}
	}
	return View{file, b.current.Load()}
}

// Caller is what is known of a request before its credential is checked. Country and ASN are empty when they
// are unknown.
type Caller struct {
	Address      netip.Addr
	Country, ASN string
	Path, Agent  string
}

// AllowsAddress reports whether the allowlist contains the address.
func (v *View) AllowsAddress(a netip.Addr, now time.Time) bool {
	return v.lists[Allowed].address(a, now.UnixNano()) != nil
}

// NeedsGeoIP reports whether a ban names a country or an autonomous system, so that they must be looked up.
func (v *View) NeedsGeoIP() bool {
	for _, s := range v.banning() {
		if s != nil && (s.has(Country) || s.has(ASN) || s.comparesGeoIP) {
			return true
		}
	}
	return false
}

// Names reports whether a ban names a country, or an autonomous system, alone or among other conditions.
func (v *View) Names(kind Kind) bool {
	for _, s := range v.banning() {
		names := func(c comparison) bool { return c.names[kind] != "" }
		if s != nil && (s.has(kind) || slices.ContainsFunc(s.comparisons, names)) {
			return true
		}
	}
	return false
}

// Combines reports whether a ban has several conditions, so that [View.AfterAuth] needs the caller, too.
func (v *View) Combines() bool { return v.lists[Banned].has(All) || v.configured.has(All) }

// AllowsIdentities reports whether the allowlist contains an identity. Then a request from a banned address
// may still be admitted after authentication.
func (v *View) AllowsIdentities() bool {
	s := v.lists[Allowed]
	return s.has(Tenant) || s.has(Subject) || s.has(Key) || s.hasMembers()
}

// banning returns the sets of bans in the order in which they are searched.
func (v *View) banning() [3]*Set {
	return [3]*Set{v.lists[Banned], v.configured, v.lists[Detected]}
}

// skips reports whether a set need not be searched: it is empty, or it is the detector's and an operator has
// decided on a tarpit instead.
func (v *View) skips(s *Set, tarpit *Entry) bool {
	overruled := tarpit != nil && s == v.lists[Detected]
	return s == nil || overruled
}

// refusing returns the first of the entries that is a ban which refuses requests, or nil. A tarpit does not, so the
// search goes on after it; the first one is kept in tarpit.
func refusing(tarpit **Entry, entries ...*Entry) *Entry {
	for _, e := range entries {
		if e != nil && e.Action != Tarpit {
			return e
		}
		*tarpit = cmp.Or(*tarpit, e)
	}
	return nil
}

// BeforeAuth returns the ban that applies to a caller before its credential is checked, or nil. It does not
// look at the allowlist.
func (v *View) BeforeAuth(c *Caller, now time.Time) *Entry {
	ns := now.UnixNano()
	var tarpit *Entry
	for _, s := range v.banning() {
		if v.skips(s, tarpit) {
			continue
		}
		e := refusing(&tarpit, s.address(c.Address, ns), s.name(Country, c.Country, ns), s.name(ASN, c.ASN, ns))
		if e == nil && len(s.comparisons) > 0 {
			e = s.compare(&Identity{Caller: *c}, false, ns, &tarpit)
		}
		if e != nil {
			return e
		}
	}
	return tarpit
}

// Identity is what a verified credential tells of a caller, and the route of the request.
type Identity struct {
	Tenant, Subject, Key, Route string
	Caller                      // for bans that combine these with what was known before
	Makers                      Makers
}

// Makers are those who stand behind an API key. An operator's ban of one of them reaches the key.
type Makers struct {
	Subjects        []string // of the customers who have had its text
	Key, KeySubject string   // the id and the subject of the key that made it; "": none did
	KeySubjects     []string // of the customers who have had that key's text
}

// AllowsIdentity reports whether the allowlist contains the identity.
func (v *View) AllowsIdentity(id *Identity, now time.Time) bool {
	return v.lists[Allowed].identity(id, now.UnixNano()) != nil
}

// identity returns the entry for the tenant, the subject or the key of an identity.
func (s *Set) identity(id *Identity, nowNS int64) *Entry {
	if s == nil {
		return nil
	}
	return cmp.Or(s.name(Tenant, id.Tenant, nowNS), s.name(Subject, id.Subject, nowNS),
		s.name(Key, id.Key, nowNS), s.member(id.Tenant, id.Subject, nowNS))
}

// AfterAuth returns the ban that applies to an identity or its route, or nil. It does not look at the
// allowlist.
func (v *View) AfterAuth(id *Identity, now time.Time) *Entry {
	ns := now.UnixNano()
	var tarpit *Entry
	for _, s := range v.banning() {
		if v.skips(s, tarpit) {
			continue
		}
		e := refusing(&tarpit, s.name(Tenant, id.Tenant, ns), s.name(Subject, id.Subject, ns),
			s.name(Key, id.Key, ns), s.name(Route, id.Route, ns), s.member(id.Tenant, id.Subject, ns))
		if e == nil && s.has(All) {
			e = s.compare(id, true, ns, &tarpit)
		}
		if e != nil {
			return e
		}
	}
	if len(id.Makers.Subjects) == 0 {
		return tarpit
	}
	// The detector's bans do not reach keys, or the mistakes of one employee would stop production.
	for _, s := range [...]*Set{v.lists[Banned], v.configured} {
		if e := s.ofMakers(id, ns, &tarpit); e != nil {
			return e
		}
	}
	return tarpit
}

// ofMakers is [refusing] for the entries that would match if one of the makers of a key had sent the request.
func (s *Set) ofMakers(id *Identity, nowNS int64, tarpit **Entry) *Entry {
	if s == nil {
		return nil
	}
	m := &id.Makers
	for _, subjects := range [...][]string{m.Subjects, {m.KeySubject}, m.KeySubjects} {
		for _, subject := range subjects {
			e := refusing(tarpit, s.name(Subject, subject, nowNS), s.name(Key, m.Key, nowNS),
				s.member(id.Tenant, subject, nowNS))
			if e == nil && s.has(All) {
				maker := *id
				maker.Subject = subject
				maker.Key = m.Key
				e = s.compare(&maker, true, nowNS, tarpit)
			}
			if e != nil {
				return e
			}
		}
	}
	return nil
}
