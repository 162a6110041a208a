package openapi

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

func (v *validation) text(rules *textRules, text string) bool {
	ok := true
	trimmed := strings.TrimSpace(text) // many services trim before they check
	if v.exact {
		trimmed = text
	}
	// Languages count characters in different units: code points or bytes.
	if rules.min > 0 && len(text) < rules.min {
		ok = v.report("minLength", "must have at least "+plural(rules.min, "character"))
	}
	if rules.max >= 0 && len(trimmed) > rules.max && utf8.RuneCountInString(trimmed) > rules.max {
		ok = v.report("maxLength", "must have at most "+plural(rules.max, "character"))
	}
	if rules.pattern != nil && !rules.pattern.fits(text) && !rules.pattern.fits(trimmed) {
		ok = v.report("pattern", "must match the pattern "+rules.pattern.text)
	}
	return ok
}

func (p *pattern) fits(text string) bool {
	if p.re.MatchString(text) {
		return true
	}
	return p.classes && strings.ContainsFunc(text, func(c rune) bool { return c >= utf8.RuneSelf })
}

func (v *validation) number(rules *numberRules, n float64) bool {
	ok := true
	wrong := func(word, detail string, limit float64) {
		ok = v.report(word, "must be "+detail+" "+strconv.FormatFloat(limit, 'f', -1, 64))
	}
	if n < rules.min {
		wrong("minimum", "at least", rules.min)
	}
	if n > rules.max {
		wrong("maximum", "at most", rules.max)
	}
	if n <= rules.above {
		wrong("exclusiveMinimum", "more than", rules.above)
	}
	if n >= rules.below {
		wrong("exclusiveMaximum", "less than", rules.below)
	}
	if !math.IsNaN(rules.multiple) && !math.IsInf(n, 0) {
		// Allow for rounding: 0.3 is a multiple of 0.1.
		if times := n / rules.multiple; math.Abs(times-math.Round(times)) > 1e-8+math.Abs(times)*1e-9 {
			wrong("multipleOf", "a multiple of", rules.multiple)
		}
	}
	return ok
}

func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// list returns the options of an enum as text.
func list(options []any) string {
	words := make([]string, 0, len(options))
	length := 0
	for _, o := range options {
		text, err := json.Marshal(o)
		length += len(text)
		if err != nil || length > 200 {
			words = append(words, "…")
			break
		}
		words = append(words, string(text))
	}
	if len(words) == 1 {
		return words[0]
	}
	return "one of " + strings.Join(words, ", ")
}
