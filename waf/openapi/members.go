package openapi

import (
	"maps"
	"slices"
	"strings"
)

func (v *validation) array(rules *arrayRules, list []any) bool {
	ok := true
	if len(list) < rules.min {
		ok = v.report("minItems", "must have at least "+plural(rules.min, "item"))
	}
	if rules.max >= 0 && len(list) > rules.max && !rules.unique { // services remove equal items from a set
		ok = v.report("maxItems", "must have at most "+plural(rules.max, "item"))
	}
	if rules.unique && !v.unique(rules, list) {
		ok = false
	}
	for i, item := range list {
		if !ok && !v.reportsFaults {
			return false
		}
		s := rules.items
		if i < len(rules.first) {
			s = rules.first[i]
		}
		if s == nil {
			ok = true
			continue
		}
		ok = v.member(s, item, i) && ok
	}
	if rules.contains != nil {
		found := 0
		for _, item := range list {
			if v.exactly(rules.contains, item, 0) {
				found++
			}
		}
		tooMany := rules.atMost >= 0 && found > rules.atMost
		if found < rules.atLeast || tooMany {
			ok = v.report("contains", "does not have the items that it must have")
		}
	}
	return ok
}

// member validates an item or member of a value. Its index or name is allocated only when faults are reported.
func (v *validation) member[Place int | string](s *schema, value any, at Place) bool {
	chain := 0
	if _, isText := value.(texts); isText { // a list of such lists would take the same text as its item for ever
		chain = v.textDepth
		v.textDepth++
		defer func() { v.textDepth-- }()
	}
	if !v.reportsFaults {
		return v.valid(s, s, value, chain)
	}
	v.path = append(v.path, at)
	ok := v.valid(s, s, value, chain)
	v.path = v.path[:len(v.path)-1]
	return ok
}

func (v *validation) object(rules *objectRules, outer *schema, object map[string]any) bool {
	ok := true
	for _, name := range rules.required {
		if _, there := object[name]; !there && !v.mayBeMissing(rules, object, name) {
			ok = v.report("missing", "is missing", name)
		}
	}
	if len(object) < rules.min {
		ok = v.report("minProperties", "must have at least "+plural(rules.min, "member"))
	}
	if rules.max >= 0 && len(object) > rules.max {
		ok = v.report("maxProperties", "must have at most "+plural(rules.max, "member"))
	}
	if !ok && !v.reportsFaults {
		return false
	}
	if !v.reportsFaults {
		for name, value := range object {
			if !v.property(rules, outer, name, value) {
				return false
			}
		}
	} else {
		for _, name := range slices.Sorted(maps.Keys(object)) { // so that the same request always has the same faults
			ok = v.property(rules, outer, name, object[name]) && ok
		}
	}
	for name, s := range rules.dependent {
		if _, there := object[name]; there {
			ok = v.valid(s, outer, object, 1) && ok
		}
	}
	for name, others := range rules.together {
		for _, other := range others {
			_, there := object[name]
			if _, with := object[other]; there && !with {
				ok = v.report("missing", "is missing", other)
			}
		}
	}
	return ok
}

// mayBeMissing reports whether a required member may be missing: the service has a default for it, or the object
// has a name that differs only in case, underscores or hyphens, which services accept, too.
func (v *validation) mayBeMissing(rules *objectRules, object map[string]any, name string) bool {
	if v.exact {
		return false
	}
	if v.given(rules.members[name], 0) {
		return true
	}
	v.stepsLeft -= len(object)
	for other := range object {
		if _, known := rules.members[other]; !known && similarNames(name, other) {
			return true
		}
	}
	return false
}

func (v *validation) given(s *schema, chain int) bool {
	v.stepsLeft--
	if s == nil || v.stepsLeft < 0 || chain > maxChain {
		return false
	}
	part := func(s *schema) bool { return v.given(s, chain+1) }
	return s.optional || part(s.ref) || slices.ContainsFunc(s.all, part)
}

// similarNames reports whether two names differ only in case, underscores and hyphens.
func similarNames(a, b string) bool {
	for {
		a = strings.TrimLeft(a, "_-")
		b = strings.TrimLeft(b, "_-")
		if a == "" || b == "" {
			return a == b
		}
		if a[0] != b[0] && (a[0]^b[0] != 0x20 || a[0]|0x20 < 'a' || a[0]|0x20 > 'z') {
			return false
		}
		a, b = a[1:], b[1:]
	}
}

// property validates one member of an object against all rules that apply to it.
func (v *validation) property(rules *objectRules, outer *schema, name string, value any) bool {
	ok := rules.names == nil || v.member(rules.names, name, name)
	s, known := rules.members[name]
	if known && s != nil && !(v.absent(value) && !slices.Contains(rules.required, name)) {
		ok = v.member(s, value, name) && ok
	}
	for _, p := range rules.patterns {
		if p.name.fits(name) {
			known = true
			ok = v.member(p.value, value, name) && ok
		}
	}
	switch {
	case known:
	case rules.additional != nil:
		ok = v.member(rules.additional, value, name) && ok
	case rules.closed:
		_, inForm := value.(texts)
		nested := inForm && strings.Contains(name, "[") // a[b]=c is part of a
		if nested || v.knows(outer, name, 0) {
			break
		}
		ok = v.report("extra_forbidden", "is not a member that is known here", name)
	}
	return ok
}

// absent reports whether the value of an optional member counts as missing: null, or an empty field of a form.
func (v *validation) absent(value any) bool {
	if t, ok := value.(texts); ok {
		return len(t) == 1 && t[0] == ""
	}
	return value == nil && !v.exact
}

// knows reports whether a schema, or one of its parts, mentions a member.
func (v *validation) knows(s *schema, name string, chain int) bool {
	v.stepsLeft--
	if s == nil || v.stepsLeft < 0 || chain > maxChain {
		return false
	}
	if o := s.object; o != nil {
		if _, ok := o.members[name]; ok || o.open {
			return true
		}
		v.stepsLeft -= len(o.members)
		for member := range o.members {
			if !v.exact && similarNames(member, name) {
				return true
			}
		}
		if slices.ContainsFunc(o.patterns, func(p patternMember) bool { return p.name.fits(name) }) {
			return true
		}
	}
	part := func(s *schema) bool { return v.knows(s, name, chain+1) }
	anyPart := func(parts []*schema) bool { return slices.ContainsFunc(parts, part) }
	if part(s.ref) || anyPart(s.all) || slices.ContainsFunc(s.oneOf, anyPart) {
		return true
	}
	return s.cond != nil && (part(s.cond.condition) || part(s.cond.yes) || part(s.cond.no))
}
