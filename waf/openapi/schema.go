package openapi

import (
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"regexp/syntax"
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

// pending is a schema that is not compiled yet.
type pending struct {
	s      *schema
	object map[string]any
	at     string
}

// schema compiles a schema and all schemas to which it leads, each once.
func (c *compiler) schema(value any, at string) *schema {
	var queue []pending
	s := c.enqueue(&queue, value, at)
	for len(queue) > 0 {
		next := queue[len(queue)-1]
		queue = queue[:len(queue)-1]
		b := builder{c, &queue, next.object, next.at}
		b.build(next.s)
		if next.s.format = formatOf(next.object); next.s.format != "" {
			c.doc.hasFormats = true
		}
	}
	return s
}

func (c *compiler) enqueue(queue *[]pending, value any, at string) *schema {
	switch v := value.(type) {
	case map[string]any:
		if len(v) == 0 {
			return nil
		}
		id := identity(v)
		s := c.schemas[id]
		if s == nil && len(c.schemas) <= maxSchemas {
			s = new(schema)
			c.schemas[id] = s
			*queue = append(*queue, pending{s, v, at})
		}
		return s
	case bool:
		if !v {
			return &schema{never: true}
		}
	case nil:
	default:
		c.warnf(at, "a schema was expected, and everything is valid there")
	}
	return nil
}

// builder compiles the keywords of one schema. It reports and ignores a keyword with an invalid value.
type builder struct {
	c      *compiler
	queue  *[]pending
	object map[string]any
	at     string
}

func (b *builder) warnValue(word string) {
	b.c.warnf(b.at+"/"+word, "%s has a value that is not understood; it is not checked", word)
}

func (b *builder) sub(word string) *schema {
	return b.c.enqueue(b.queue, b.object[word], b.at+"/"+word)
}

func (b *builder) list(word string) []*schema {
	list, ok := b.object[word].([]any)
	if !ok {
		if b.object[word] != nil {
			b.warnValue(word)
		}
		return nil
	}
	out := make([]*schema, len(list))
	for i, value := range list {
		out[i] = b.c.enqueue(b.queue, value, fmt.Sprintf("%s/%s/%d", b.at, word, i))
	}
	return out
}

func (b *builder) members(word string) map[string]*schema {
	object, ok := b.object[word].(map[string]any)
	if !ok {
		if b.object[word] != nil {
			b.warnValue(word)
		}
		return nil
	}
	out := make(map[string]*schema, len(object))
	for name, value := range object {
		out[name] = b.c.enqueue(b.queue, value, b.at+"/"+word+"/"+escape(name))
	}
	return out
}

// float reads a number, also in quotes; NaN means none.
func (b *builder) float(word string) float64 {
	value := b.object[word]
	if value == nil {
		return math.NaN()
	}
	n, ok := number(scalar(value))
	if !ok || math.IsNaN(n) {
		b.warnValue(word)
		return math.NaN()
	}
	return n
}

// count reads a number that is not negative; -1 means none.
func (b *builder) count(word string) int {
	n := b.float(word)
	switch {
	case math.IsNaN(n):
		return -1
	case n < 0:
		b.warnValue(word)
		return -1
	}
	return int(min(n, math.MaxInt32))
}

func (b *builder) texts(word string, value any) []string {
	list, ok := value.([]any)
	if !ok && value != nil {
		b.warnValue(word)
	}
	var out []string
	for _, item := range list {
		if text := scalar(item); text != "" {
			out = append(out, text)
		}
	}
	return out
}

// classes matches the character classes that have different contents in different languages.
var classes = regexp.MustCompile(`\\[bBdDsSwW]`)

// pattern compiles a regular expression; each text only once.
func (b *builder) pattern(text, word string) *pattern {
	if p, ok := b.c.patterns[text]; ok {
		return p
	}
	b.c.patterns[text] = nil
	expression := strings.ReplaceAll(text, "{,", "{0,")
	parsed, err := syntax.Parse(expression, syntax.Perl)
	if err == nil {
		n := states(parsed)
		if b.c.states+n > maxStates {
			b.c.warnf(b.at+"/"+word, "the patterns of the document are too large together; this one is not checked")
			return nil
		}
		b.c.states += n
	}
	re, err := regexp.Compile(expression)
	if err != nil {
		b.c.warnf(b.at+"/"+word, "the pattern %.200q is not supported; it is not checked", text)
		return nil
	}
	p := &pattern{text, re, classes.MatchString(text)}
	b.c.patterns[text] = p
	return p
}

// states estimates how many states a compiled regular expression has: x{1000} has a thousand.
func states(e *syntax.Regexp) int {
	n := 1
	for _, sub := range e.Sub {
		n = min(n+states(sub), maxStates)
	}
	if e.Op == syntax.OpLiteral {
		n = len(e.Rune)
	}
	if e.Op == syntax.OpRepeat {
		n = min(n*max(e.Min, e.Max, 1), maxStates)
	}
	return n
}

func (b *builder) build(s *schema) {
	o := b.object
	if ref := scalar(o["$ref"]); ref != "" {
		value, at := b.c.target(ref, b.at)
		s.ref = b.c.enqueue(b.queue, value, at)
		if !b.c.siblings {
			b.optional(s)
			return
		}
	}
	b.types(s)
	b.optional(s)
	b.options(s)
	b.text(s)
	b.number(s)
	b.array(s)
	b.objectRules(s)
	s.all = b.list("allOf")
	for _, word := range []string{"anyOf", "oneOf"} {
		if list := b.list(word); len(list) > 0 && !slices.Contains(list, nil) {
			s.oneOf = append(s.oneOf, list)
		}
	}
	s.not = b.sub("not")
	if _, ok := o["not"]; ok && s.not == nil {
		s.never = true
	}
	if condition := b.sub("if"); condition != nil {
		s.cond = &conditional{condition, b.sub("then"), b.sub("else")}
	}
	for _, word := range []string{"$dynamicRef", "$recursiveRef", "unevaluatedItems"} {
		if o[word] != nil {
			b.c.warnf(b.at+"/"+word, "%s is not checked", word)
		}
	}
	bare := s.text == nil && s.options == nil && (o["format"] == nil || o["format"] == "path")
	s.plain = bare && s.types&^nullType == stringType
}

func (b *builder) optional(s *schema) {
	_, preset := b.object["default"]
	s.optional = preset || b.object["readOnly"] == true
}

func (b *builder) types(s *schema) {
	value, ok := b.object["type"]
	if !ok {
		if b.object["nullable"] == true {
			b.c.doc.nulls = true
		}
		return
	}
	list, ok := value.([]any)
	if !ok {
		list = []any{value}
	}
	for _, item := range list {
		name, _ := item.(string)
		if item == nil { // null without quotes
			name = "null"
		}
		i := slices.IndexFunc(typeNames, func(n struct{ name, article string }) bool { return n.name == name })
		if i < 0 {
			b.c.warnf(b.at+"/type", "the type %.50q is not known, and everything is valid there", scalar(item))
			s.types = 0
			return
		}
		s.types |= 1 << i
	}
	if b.object["nullable"] == true {
		s.types |= nullType
	}
	if s.types&nullType != 0 {
		b.c.doc.nulls = true
	}
	if s.types&(integerType|numberType) != 0 {
		switch format := scalar(b.object["format"]); format {
		case "duration", "time-delta", "date", "time", "date-time":
			s.free = true
		}
	}
}

func (b *builder) options(s *schema) {
	word, left := "enum", maxOptions
	if value, ok := b.object["const"]; ok {
		word, s.options = "const", []any{value}
	} else if list, ok := b.object["enum"].([]any); ok {
		s.options = list
	} else if b.object["enum"] != nil {
		b.warnValue("enum")
	}
	if !small(s.options, &left) {
		b.warnValue(word)
		s.options = nil
	}
}

func (b *builder) text(s *schema) {
	r := textRules{min: b.count("minLength"), max: b.count("maxLength")}
	if value, ok := b.object["pattern"]; ok {
		if text, ok := value.(string); ok {
			r.pattern = b.pattern(text, "pattern")
		} else if value != nil {
			b.warnValue("pattern")
		}
	}
	if r.min > 0 || r.max >= 0 || r.pattern != nil {
		s.text = &r
	}
}

func (b *builder) number(s *schema) {
	none := math.NaN()
	r := numberRules{b.float("minimum"), b.float("maximum"), none, none, b.float("multipleOf")}
	// exclusiveMinimum is a boolean in 3.0 and a number in 3.1, and services mix them up.
	switch b.object["exclusiveMinimum"] {
	case true:
		r.above, r.min = r.min, math.NaN()
	case false:
	default:
		r.above = b.float("exclusiveMinimum")
	}
	switch b.object["exclusiveMaximum"] {
	case true:
		r.below, r.max = r.max, math.NaN()
	case false:
	default:
		r.below = b.float("exclusiveMaximum")
	}
	if r.multiple <= 0 {
		b.warnValue("multipleOf")
		r.multiple = math.NaN()
	}
	for _, limit := range []float64{r.min, r.max, r.above, r.below, r.multiple} {
		if !math.IsNaN(limit) {
			s.number = &r
		}
	}
}

func (b *builder) array(s *schema) {
	r := arrayRules{
		min: b.count("minItems"), max: b.count("maxItems"), unique: b.object["uniqueItems"] == true,
		first:    b.list("prefixItems"),
		contains: b.sub("contains"), atLeast: b.count("minContains"), atMost: b.count("maxContains"),
	}
	if _, ok := b.object["items"].([]any); ok { // the form before 2020-12
		r.first = b.list("items")
	} else {
		r.items = b.sub("items")
	}
	if r.atLeast < 0 {
		r.atLeast = 1
	}
	if r.min > 0 || r.max >= 0 || r.unique || r.first != nil || r.items != nil || r.contains != nil {
		s.array = &r
	}
}

func (b *builder) objectRules(s *schema) {
	r := objectRules{
		min: b.count("minProperties"), max: b.count("maxProperties"),
		members: b.members("properties"), names: b.sub("propertyNames"), dependent: b.members("dependentSchemas"),
	}
	if _, ok := b.object["required"].(bool); !ok { // a boolean belongs to a parameter and has no meaning here
		r.required = b.texts("required", b.object["required"])
	}
	for name, value := range b.members("patternProperties") {
		if p := b.pattern(name, "patternProperties"); p != nil {
			r.patterns = append(r.patterns, patternMember{p, value})
		} else {
			r.open = true
		}
	}
	for _, word := range []string{"additionalProperties", "unevaluatedProperties"} {
		switch value := b.object[word].(type) {
		case nil:
		case bool:
			r.closed, r.open = r.closed || !value, r.open || value
		default:
			r.additional, r.open = b.sub(word), true
		}
	}
	r.closed = r.closed && !r.open
	if together, ok := b.object["dependentRequired"].(map[string]any); ok {
		r.together = make(map[string][]string)
		for name, value := range together {
			r.together[name] = b.texts("dependentRequired", value)
		}
	}
	some := r.members != nil || r.names != nil || r.patterns != nil || r.dependent != nil || r.together != nil
	if some || r.min > 0 || r.max >= 0 || len(r.required) > 0 || r.closed || r.open {
		s.object = &r
	}
}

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

// small reports whether a value has at most so many parts. A short YAML document can have a huge value, because
// each alias stands for a whole value.
func small(value any, left *int) bool {
	if *left--; *left < 0 {
		return false
	}
	switch v := value.(type) {
	case map[string]any:
		for _, x := range v {
			if !small(x, left) {
				return false
			}
		}
	case []any:
		for _, x := range v {
			if !small(x, left) {
				return false
			}
		}
	}
	return true
}

// equal compares a value with an option of an enum. Unless exact, "1" equals 1, as for services.
func equal(option, value any, exact bool) bool {
	switch o := option.(type) {
	case map[string]any, []any:
		a, err := json.Marshal(option)
		b, err2 := json.Marshal(value)
		return err == nil && err2 == nil && string(a) == string(b)
	case nil:
		return value == nil
	case bool:
		if b, ok := value.(bool); ok || exact {
			return ok && b == o
		}
		b, ok := boolean(scalar(value))
		return ok && b == o
	case string:
		if v, ok := value.(string); ok || exact {
			return ok && (v == o || !exact && strings.TrimSpace(v) == o)
		}
		return scalar(value) == o
	case json.Number:
		if _, ok := value.(json.Number); !ok && exact {
			return false
		}
		text := scalar(value)
		if text == string(o) {
			return true
		}
		if b, ok := value.(bool); ok { // Python's True equals 1
			text = map[bool]string{true: "1", false: "0"}[b]
		}
		a, ok := number(string(o))
		b, ok2 := number(text)
		return ok && ok2 && a == b
	}
	return false
}
