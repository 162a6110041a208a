package openapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
)

// validation is one check of a value against a schema. It accepts what services such as those with pydantic or
// Jackson accept when they convert values to their own types: "5" and 5.0 are integers, and 5 is a string. With
// exact it does not, for keywords that test a condition.
type validation struct {
	strictNulls   bool // null is valid only where the schema allows it
	exact         bool
	reportsFaults bool // collect all faults; otherwise stop at the first
	stepsLeft     int  // when they are used up, the result is undecided
	textDepth     int  // the lists as whose only item the current text is read
	in            string
	name          string
	path          []any // current place in the value: names and indices
	faults        []Fault
}

const (
	// stepsPerByte is more than real schemas need for each byte of a value. Nested alternatives can need
	// exponentially many steps, so there must be a limit.
	stepsPerByte = 16
	minSteps     = 100_000
	// maxChain bounds the schemas that refer to each other for one value.
	maxChain = 100
)

// validate returns the faults of a value whose text has size bytes.
func (d *Document) validate(s *schema, in, name string, value any, size int) []Fault {
	r := validation{strictNulls: d.nulls, stepsLeft: minSteps + stepsPerByte*size, in: in, name: name}
	ok := r.valid(s, s, value, 0)
	switch {
	case r.stepsLeft < 0:
		return []Fault{{In: in, Name: name, Type: Undecided, Detail: "takes too long to check"}}
	case ok:
		return nil
	}
	r.reportsFaults = true
	r.stepsLeft = minSteps + stepsPerByte*size
	r.valid(s, s, value, 0)
	if len(r.faults) == 0 { // the steps were used up before the first fault
		r.report("value", "is not as described")
	}
	slices.SortStableFunc(r.faults, func(a, b Fault) int {
		return slices.CompareFunc(a.Location, b.Location, comparePaths)
	})
	return r.faults
}

// comparePaths sorts indices as numbers, before names.
func comparePaths(a, b any) int {
	i, aIndex := a.(int)
	j, bIndex := b.(int)
	switch {
	case aIndex && bIndex:
		return cmp.Compare(i, j)
	case aIndex:
		return -1
	case bIndex:
		return 1
	}
	return cmp.Compare(a.(string), b.(string))
}

// report adds a fault at the current place, or at a member of it. Its text contains no part of the value. The result is
// that of the check: false.
func (v *validation) report(word, detail string, member ...any) (valid bool) {
	if !v.reportsFaults || len(v.faults) >= maxFaults {
		return false
	}
	f := Fault{In: v.in, Name: v.name, Type: word, Detail: detail}
	at := slices.Concat(v.path, member)
	if v.name != "" {
		f.Location = append(f.Location, v.name)
	} else {
		f.Pointer = "#"
		for _, token := range at {
			f.Pointer += "/" + (&url.URL{Fragment: escape(fmt.Sprint(token))}).EscapedFragment()
		}
	}
	f.Location = append(f.Location, at...)
	same := func(o Fault) bool {
		return o.Type == f.Type && o.Detail == f.Detail && slices.Equal(o.Location, f.Location)
	}
	if !slices.ContainsFunc(v.faults, same) {
		v.faults = append(v.faults, f)
	}
	return false
}

// valid reports whether a value is valid against s. outer is the schema at which the check of this value began: a
// member that any part of it mentions is a known member. Cheap checks come first.
func (v *validation) valid(s, outer *schema, value any, chain int) bool {
	if s == nil || value == (any)(unread{}) {
		return true
	}
	v.stepsLeft--
	if v.stepsLeft < 0 || chain > maxChain {
		v.stepsLeft = min(v.stepsLeft, -1)
		return true
	}
	if s.never {
		return v.report("value", "is not allowed here")
	}
	ok := true
	own := value
	if t, isText := value.(texts); isText {
		own = v.read(t, s)
	}
	if s.types != 0 || s.options != nil {
		var right bool
		own, right = v.typed(s, own)
		if !right {
			return false
		}
	}
	switch own := own.(type) {
	case string:
		ok = s.text == nil || v.text(s.text, own)
	case float64:
		ok = s.number == nil || v.number(s.number, own)
	case json.Number:
		if s.number != nil {
			n, isNumber := number(string(own))
			ok = !isNumber || v.number(s.number, n)
		}
	case []any:
		ok = s.array == nil || v.array(s.array, own)
	case map[string]any:
		ok = s.object == nil || v.object(s.object, outer, own)
	}
	if !ok && !v.reportsFaults {
		return false
	}
	return v.parts(s, outer, value, chain+1) && ok
}

// parts validates a value against the schemas of which s consists.
func (v *validation) parts(s, outer *schema, value any, chain int) bool {
	ok := s.ref == nil || v.valid(s.ref, outer, value, chain)
	for _, part := range s.all {
		if !ok && !v.reportsFaults {
			return false
		}
		ok = v.valid(part, outer, value, chain) && ok
	}
	for _, branches := range s.oneOf {
		if !ok && !v.reportsFaults {
			return false
		}
		ok = v.anyOf(branches, value, chain) && ok
	}
	if s.not != nil && v.exactly(s.not, value, chain) {
		ok = v.report("not", "is not allowed here")
	}
	if s.cond != nil {
		next := s.cond.no
		if v.exactly(s.cond.condition, value, chain) {
			next = s.cond.yes
		}
		ok = v.valid(next, outer, value, chain) && ok
	}
	return ok
}

// exactly reports whether a value is certainly valid by the exact rules of JSON Schema.
func (v *validation) exactly(s *schema, value any, chain int) bool {
	exact := validation{strictNulls: true, exact: true, stepsLeft: v.stepsLeft}
	ok := exact.valid(s, s, value, chain)
	v.stepsLeft = exact.stepsLeft
	return ok && v.stepsLeft >= 0
}

// anyOf reports whether a value is valid against one of the branches. If not, it reports the faults of the branches
// that expect the value's type. A branch that expects another type, such as null for an optional value, does not
// help the client.
func (v *validation) anyOf(branches []*schema, value any, chain int) bool {
	before := v.faults
	here := len(v.path) + min(len(v.name), 1)
	otherType := func(f Fault) bool { return f.Type == "type" && len(f.Location) <= here }
	var reporting, all []Fault
	for _, b := range branches {
		v.faults = nil
		if v.valid(b, b, value, chain) {
			v.faults = before
			return true
		}
		all = append(all, v.faults...)
		if !slices.ContainsFunc(v.faults, otherType) {
			reporting = append(reporting, v.faults...)
		}
	}
	v.faults = before
	if len(reporting) == 0 {
		reporting = all
	}
	v.faults = append(v.faults, reporting[:min(len(reporting), maxFaults)]...)
	return false
}
