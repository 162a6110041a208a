package bans

import (
	"maps"
	"slices"
	"strings"

	"sluice/internal/shardmap"
)

// A member is a subject within one tenant. Its target is an ordinary combination, which nodes of every version can
// read. The detector makes thousands of them, so a table finds them, and they are not among the patterns.
const (
	beforeTenant  = "tenant="
	beforeSubject = and + "subject="
)

// Member returns the target for a subject within a tenant. It is that of the subject alone if tenant is empty, or if no
// combination can hold the two.
func Member(tenant, subject string) Target {
	length := len(beforeTenant) + len(tenant) + len(beforeSubject) + len(subject)
	if tenant == "" || length > maxValue || strings.Contains(subject, and) {
		return Target{Subject, subject}
	}
	return Target{All, beforeTenant + tenant + beforeSubject + subject}
}

// member is the reverse of [Member]. ok is false for any other target.
func (t Target) member() (tenant, subject string, ok bool) {
	rest, hasTenant := strings.CutPrefix(t.Value, beforeTenant)
	if t.Kind != All || !hasTenant || strings.Count(rest, and) != 1 {
		return "", "", false
	}
	return strings.Cut(rest, beforeSubject)
}

func (t Target) isMember() bool {
	_, _, ok := t.member()
	return ok
}

// KindOn returns the kind that the API and the metrics give a target of a list. The detector knows no combinations: it
// bans subjects, also if it does so within a tenant.
func (t Target) KindOn(l List) Kind {
	if l == Detected && t.isMember() {
		return Subject
	}
	return t.Kind
}

// members is an immutable table of the entries for members.
type members struct {
	bySubject shardmap.Map[map[string]*Entry] // then by tenant
}

// of returns the entries for a subject, by tenant.
func (m *members) of(subject string) map[string]*Entry {
	entries, _ := m.bySubject.Get(subject)
	return entries
}

// changed returns a copy of m in which e is the entry for a member. If e is nil, there is none.
func (m *members) changed(tenant, subject string, e *Entry) members {
	next := m.bySubject.Edit()
	if entries := withEntry(m.of(subject), tenant, e); len(entries) > 0 {
		next.Set(subject, entries)
	} else {
		next.Delete(subject)
	}
	return members{next.Map}
}

// appendTo appends all entries, in any order.
func (m *members) appendTo(all []*Entry) []*Entry {
	for _, entries := range m.bySubject.All() {
		all = slices.AppendSeq(all, maps.Values(entries))
	}
	return all
}

// member returns the entry for a subject within a tenant.
func (s *Set) member(tenant, subject string, nowNS int64) *Entry {
	if s == nil {
		return nil
	}
	if e := s.members.of(subject)[tenant]; e != nil && e.live(nowNS) {
		return e
	}
	return nil
}

func (s *Set) hasMembers() bool { return s != nil && s.members.bySubject.Len() > 0 }

// SubjectOfKey returns the target for the subject of the API key with an id.
func SubjectOfKey(id string) Target { return Target{Subject, "key:" + id} }

// Meant returns the targets that an operator means by t on a list. These are t itself, and those under which the
// detector bans the same caller: a subject within tenants, and an API key by its subject.
func (r *Registry) Meant(l List, t Target) []Target {
	meant := []Target{t}
	s := r.current.Load()[l]
	switch {
	case s == nil, l != Detected && l != RecentlyBanned:
	case t.Kind == Key:
		if e := s.find(SubjectOfKey(t.Value)); e != nil {
			meant = append(meant, e.Target)
		}
	case t.Kind == Subject:
		for _, e := range slices.SortedFunc(maps.Values(s.members.of(t.Value)), compareEntries) {
			meant = append(meant, e.Target)
		}
	}
	return meant
}
