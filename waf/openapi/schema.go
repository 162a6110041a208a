package openapi

import (
	"regexp"
	"slices"
	"strings"
)

// types is a set of JSON types.
type types uint8

const (
	nullType types = 1 << iota
	booleanType
	integerType
	numberType
	stringType
	arrayType
	objectType
)

const scalarTypes = booleanType | integerType | numberType | stringType

var typeNames = []struct{ name, article string }{
	{"null", "null"}, {"boolean", "true or false"}, {"integer", "a whole number"}, {"number", "a number"},
	{"string", "a string"}, {"array", "an array"}, {"object", "an object"},
}

func (t types) String() string {
	var words []string
	for i, n := range typeNames {
		if t&(1<<i) != 0 {
			words = append(words, n.article)
		}
	}
	return strings.Join(words, ", or ")
}

// schema is a compiled schema. For a nil schema, everything is valid.
type schema struct {
	types    types  // 0: any
	never    bool   // the schema false: nothing is valid
	optional bool   // requests may omit it even if it is required: it is readOnly or has a default
	free     bool   // a number with its own text formats, such as a duration
	plain    bool   // a string without rules, such as a path parameter that contains slashes
	format   string // see formatOf
	options  []any  // of enum or const
	text     *textRules
	number   *numberRules
	array    *arrayRules
	object   *objectRules

	ref   *schema
	all   []*schema
	oneOf [][]*schema // at least one of each list: anyOf and oneOf
	not   *schema
	cond  *conditional
}

type textRules struct {
	min, max int // -1: none
	pattern  *pattern
}

// pattern is a regular expression. Go's run in linear time.
type pattern struct {
	text    string
	re      *regexp.Regexp
	classes bool // it has classes such as \w, which contain different characters beyond ASCII in each language
}

type numberRules struct {
	min, max, above, below, multiple float64 // NaN: none
}

type arrayRules struct {
	min, max int
	unique   bool
	first    []*schema
	items    *schema
	contains *schema
	atLeast  int // items that contains describes
	atMost   int
}

type objectRules struct {
	min, max   int
	required   []string
	members    map[string]*schema
	patterns   []patternMember
	names      *schema
	additional *schema
	closed     bool                // no other members are allowed
	open       bool                // additionalProperties allows other members
	dependent  map[string]*schema  // rules that apply when a member exists
	together   map[string][]string // members that must exist together with another
}

type patternMember struct {
	name  *pattern
	value *schema
}

type conditional struct{ condition, yes, no *schema }

// takes reports whether values of one of the types may be valid. seen has the results for schemas visited before.
func (s *schema) takes(t types, seen map[*schema]bool) bool {
	if s == nil {
		return true
	}
	if known, ok := seen[s]; ok {
		return known
	}
	seen[s] = true // ends circular references
	part := func(s *schema) bool { return s.takes(t, seen) }
	takes := (s.types == 0 || s.types&t != 0) && part(s.ref)
	for _, s := range s.all {
		takes = takes && part(s)
	}
	for _, branches := range s.oneOf {
		takes = takes && slices.ContainsFunc(branches, part)
	}
	seen[s] = takes
	return takes
}
