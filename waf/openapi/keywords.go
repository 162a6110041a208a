package openapi

import (
	"math"
	"slices"
)

func (b *builder) build(s *schema) {
	o := b.object
	if ref := scalar(o["$ref"]); ref != "" {
		value, at := b.c.target(ref, b.at)
		s.ref = b.c.enqueue(value, at)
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
		b.c.doc.nulls = b.c.doc.nulls || b.object["nullable"] == true
		return
	}
	for _, item := range asList(value) {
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
	b.c.doc.nulls = b.c.doc.nulls || s.types&nullType != 0
	s.free = s.types&(integerType|numberType) != 0 &&
		slices.Contains([]string{"duration", "time-delta", "date", "time", "date-time"}, scalar(b.object["format"]))
}

func (b *builder) options(s *schema) {
	word := "enum"
	if value, ok := b.object["const"]; ok {
		word, s.options = "const", []any{value}
	} else {
		s.options, _ = valueAs[[]any](b, word, b.object[word])
	}
	if !fits(s.options, maxOptions, new(maxOptions)) {
		b.warnValue(word)
		s.options = nil
	}
}

func (b *builder) text(s *schema) {
	r := textRules{min: b.count("minLength"), max: b.count("maxLength")}
	if text, ok := valueAs[string](b, "pattern", b.object["pattern"]); ok {
		r.pattern = b.pattern(text, "pattern")
	}
	if r.min > 0 || r.max >= 0 || r.pattern != nil {
		s.text = &r
	}
}

func (b *builder) number(s *schema) {
	r := numberRules{min: b.float("minimum"), max: b.float("maximum"), multiple: b.float("multipleOf")}
	r.min, r.above = b.bounds(r.min, "exclusiveMinimum")
	r.max, r.below = b.bounds(r.max, "exclusiveMaximum")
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

// bounds returns the inclusive and the exclusive bound of one side. The keyword for the latter is a boolean in 3.0 and
// a number in 3.1, and services mix them up.
func (b *builder) bounds(given float64, word string) (inclusive, exclusive float64) {
	switch b.object[word] {
	case true:
		return math.NaN(), given
	case false:
		return given, math.NaN()
	}
	return given, b.float(word)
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
