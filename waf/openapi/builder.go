package openapi

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"

	"sluice/internal/regex"
)

// schema compiles a schema and all schemas to which it leads, each once.
func (c *compiler) schema(value any, at string) *schema {
	s := c.enqueue(value, at)
	for len(c.queue) > 0 {
		b := c.queue[len(c.queue)-1]
		c.queue = c.queue[:len(c.queue)-1]
		b.build(b.s)
		b.s.format = formatOf(b.object)
		c.doc.hasFormats = c.doc.hasFormats || b.s.format != ""
	}
	return s
}

func (c *compiler) enqueue(value any, at string) *schema {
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
			c.queue = append(c.queue, builder{c, s, v, at})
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
	s      *schema
	object map[string]any
	at     string
}

func (b *builder) warnValue(word string) {
	b.c.warnf(b.at+"/"+word, "%s has a value that is not understood; it is not checked", word)
}

func (b *builder) sub(word string) *schema {
	return b.c.enqueue(b.object[word], b.at+"/"+word)
}

// valueAs returns the value of a keyword if it has the type T. It warns of any other value but null.
func valueAs[T any](b *builder, word string, value any) (T, bool) {
	typed, ok := value.(T)
	if !ok && value != nil {
		b.warnValue(word)
	}
	return typed, ok
}

func (b *builder) list(word string) []*schema {
	list, ok := valueAs[[]any](b, word, b.object[word])
	if !ok {
		return nil
	}
	out := make([]*schema, len(list))
	for i, value := range list {
		out[i] = b.c.enqueue(value, fmt.Sprintf("%s/%s/%d", b.at, word, i))
	}
	return out
}

func (b *builder) members(word string) map[string]*schema {
	object, ok := valueAs[map[string]any](b, word, b.object[word])
	if !ok {
		return nil
	}
	out := make(map[string]*schema, len(object))
	for name, value := range object {
		out[name] = b.c.enqueue(value, b.at+"/"+word+"/"+escape(name))
	}
	return out
}

// float reads a number, also in quotes; NaN means none.
func (b *builder) float(word string) float64 {
	if value := b.object[word]; value != nil {
		if n, ok := number(scalar(value)); ok && !math.IsNaN(n) {
			return n
		}
		b.warnValue(word)
	}
	return math.NaN()
}

// count reads a number that is not negative; -1 means none.
func (b *builder) count(word string) int {
	if n := b.float(word); n >= 0 {
		return int(min(n, math.MaxInt32))
	} else if n < 0 { // and not NaN
		b.warnValue(word)
	}
	return -1
}

func (b *builder) texts(word string, value any) []string {
	list, _ := valueAs[[]any](b, word, value)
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
	re, err := b.c.states.Compile(expression)
	if errors.Is(err, regex.ErrTooLarge) {
		b.c.warnf(b.at+"/"+word, "the patterns of the document are too large together; this one is not checked")
		return nil
	}
	if err != nil {
		b.c.warnf(b.at+"/"+word, "the pattern %.200q is not supported; it is not checked", text)
		return nil
	}
	p := &pattern{text, re, classes.MatchString(text)}
	b.c.patterns[text] = p
	return p
}
