package conf

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ParseAlertRule reads the condition called name:
//
//	[KIND] [by route|tenant | of route|tenant NAME] [OP VALUE] [for TIME]
//	       [until OP VALUE [for TIME]] [over TIME] [min N] [severity page|ticket|info]
//
// such as "> 5% for 2m", or "p99 of route /search > 1s for 5m until < 800ms". Without KIND, the name is the
// kind. A name with spaces is in single quotes. The error says what is wrong, and what would be right.
func ParseAlertRule(name, text string) (AlertRule, error) {
	r, err := parseAlertRule(name, text)
	if err != nil {
		return AlertRule{}, err
	}
	return r, nil
}

func parseAlertRule(name, text string) (r AlertRule, _ *valueError) {
	r = AlertRule{Name: name, Text: text, Severity: defaultSeverity(name), Over: time.Minute, Requests: 20}
	switch {
	case name == "" || len(name) > maxAlertName:
		return r, &valueError{fmt.Sprintf("has a name of %d bytes", len(name)), fmt.Sprintf("give it one of 1 to %d", maxAlertName)}
	case len(text) > maxAlertText:
		return r, &valueError{fmt.Sprintf("is longer than %d bytes", maxAlertText), "make two rules of it"}
	}
	words, err := alertWords(text)
	if err != nil {
		return r, err
	}
	p := alertParser{words: words}
	r.Kind = name
	if _, ok := alertKinds[p.peek()]; ok {
		r.Kind = p.next()
	}
	kind, ok := alertKinds[r.Kind]
	if !ok {
		return r, unknownAlertKind(name, p.peek())
	}
	if err := p.scope(&r, kind); err != nil {
		return r, err
	}
	if !isComparison(p.peek()) {
		if kind.fallback == "" {
			return r, &valueError{"has no bound", alertHint}
		}
		p.words = append(strings.Fields(kind.fallback), p.words...)
	}
	if err := cmp.Or(p.bound(&r, &r.Fire, kind), p.during(&r.Fire)); err != nil {
		return r, err
	}
	// By default, an alert ends when the value was on the other side of the bound for as long as it took to
	// fire.
	r.Clear = AlertBound{Below: !r.Fire.Below, Equal: !r.Fire.Equal, Value: r.Fire.Value, For: r.Fire.For}
	if p.take("until") {
		if err := p.clear(&r, kind); err != nil {
			return r, err
		}
	}
	return r, p.options(&r, kind)
}

// alertWords splits text at spaces. Text in single quotes is one word.
func alertWords(text string) (words []string, _ *valueError) {
	for rest := strings.TrimSpace(text); rest != ""; rest = strings.TrimSpace(rest) {
		word, after, _ := strings.Cut(rest, " ")
		if quoted, ok := strings.CutPrefix(rest, "'"); ok {
			if word, after, ok = strings.Cut(quoted, "'"); !ok || word == "" {
				return nil, &valueError{"has a quote that is not closed, or nothing in it", "write 'the name'"}
			}
		}
		words, rest = append(words, word), after
	}
	return words, nil
}

func unknownAlertKind(name, word string) *valueError {
	kinds := sortedKeys(alertKinds)
	what := fmt.Sprintf("measures nothing that is known: %q is not a kind of alert", name)
	if word != "" && !isComparison(word) {
		what = fmt.Sprintf("measures nothing that is known: neither %q nor %q is a kind of alert", name, word)
	}
	return &valueError{what, `begin it with one, as in "p99 > 1s for 5m": ` + strings.Join(kinds, ", ")}
}

func isComparison(word string) bool { return strings.IndexAny(word, "<>") == 0 }

// alertParser reads a rule word by word.
type alertParser struct{ words []string }

// peek returns the next word, or an empty text.
func (p *alertParser) peek() string {
	if len(p.words) == 0 {
		return ""
	}
	return p.words[0]
}

func (p *alertParser) next() string {
	word := p.peek()
	if word != "" {
		p.words = p.words[1:]
	}
	return word
}

// take reads word if it is the next one, and reports whether it was.
func (p *alertParser) take(word string) bool {
	if p.peek() != word {
		return false
	}
	p.next()
	return true
}

// scope reads "by route" or "of route NAME".
func (p *alertParser) scope(r *AlertRule, kind alertKind) *valueError {
	of := p.peek() == "of"
	if !of && p.peek() != "by" {
		return nil
	}
	word := p.next()
	if !kind.scoped {
		return &valueError{r.Kind + " is not measured by route or tenant", "leave " + word + " out"}
	}
	r.By = p.next()
	single := r.By == "route" || r.By == "tenant"
	if !single && (of || r.By != "operation" && r.By != "tenant,route") {
		hint := "write " + word + " route or " + word + " tenant"
		if !of {
			hint += ", by operation or by tenant,route"
		}
		return &valueError{fmt.Sprintf("has %q after %s", r.By, word), hint}
	}
	if r.By == "operation" && (r.Kind == "auth_failures" || r.Kind == "limit_violations") {
		return &valueError{r.Kind + " is not measured by operation", "write by route or by tenant"}
	}
	if of {
		if r.Only = p.next(); r.Only == "" || isComparison(r.Only) {
			return &valueError{"does not say of which " + r.By, "write of " + r.By + " NAME"}
		}
	}
	return nil
}

// bound reads an operator and a value, with or without a space between.
func (p *alertParser) bound(r *AlertRule, b *AlertBound, kind alertKind) *valueError {
	word := p.next()
	op := word[:len(word)-len(strings.TrimLeft(word, "<>="))]
	value := word[len(op):]
	if value == "" {
		value = p.next()
	}
	if !slices.Contains([]string{">", ">=", "<", "<="}, op) {
		return &valueError{fmt.Sprintf("has %q where a comparison is due", word), "write >, >=, < or <="}
	}
	b.Below, b.Equal = op[0] == '<', len(op) == 2
	number, ok := leadingNumber(value)
	if !ok {
		return &valueError{fmt.Sprintf("has no number after %s", op), alertHint}
	}
	unit := value[len(number):]
	v, err := strconv.ParseFloat(number, 64)
	wrong := &valueError{fmt.Sprintf("has %q as bound of %s", value, r.Kind), "write a number with one of these units: " + kind.units}
	switch {
	case err != nil:
		return wrong
	case kind.units == "":
		if unit != "" {
			return &valueError{wrong.Message, "write a number, without a unit"}
		}
	case unit == "%" && strings.Contains(kind.units, "%"):
		v /= 100
		r.Share = true
	case unit == "/s" && strings.Contains(kind.units, "/s"):
		r.Share = false
	case kind.units == "ms" || kind.units == "d" || kind.units == "h":
		d, err := ParseDuration(value)
		if err != nil {
			return wrong
		}
		v = d.Std().Seconds()
	default:
		return wrong
	}
	b.Value = v
	return nil
}

// during reads "for TIME", if it is the next.
func (p *alertParser) during(b *AlertBound) (err *valueError) {
	if p.take("for") {
		b.For, err = p.duration("for")
	}
	return err
}

func (p *alertParser) duration(after string) (time.Duration, *valueError) {
	word := p.next()
	d, err := ParseDuration(word)
	if err != nil {
		return 0, &valueError{fmt.Sprintf("has %q after %s", word, after), "write a length of time, such as 30s or 5m"}
	}
	return d.Std(), nil
}

// clear reads what follows until: when the alert ends.
func (p *alertParser) clear(r *AlertRule, kind alertKind) *valueError {
	if !isComparison(p.peek()) {
		return &valueError{"has no bound after until", `write it as "> 5% for 2m until < 2% for 5m"`}
	}
	share := r.Share
	b := AlertBound{For: r.Fire.For}
	if err := p.bound(r, &b, kind); err != nil {
		return err
	}
	if r.Share != share {
		return &valueError{"has bounds of two units", "use one unit for both bounds"}
	}
	if b.Below == r.Fire.Below || b.Below && b.Value > r.Fire.Value || !b.Below && b.Value < r.Fire.Value {
		return &valueError{"would begin and end at the same values", `let until be on the other side, as in "> 5% until < 2%"`}
	}
	r.Clear = b
	return p.during(&r.Clear)
}

// options reads the remaining options.
func (p *alertParser) options(r *AlertRule, kind alertKind) *valueError {
	if r.Kind == "traffic" {
		r.Over = 5 * time.Minute // a shorter time is too noisy beside the mean of an hour
	}
	for word := p.next(); word != ""; word = p.next() {
		requests := kind.scoped || r.Kind == "traffic"
		switch {
		case (word == "over" || word == "min") && !requests:
			return &valueError{r.Kind + " does not look at requests", "leave " + word + " out"}
		case word == "over":
			d, err := p.duration(word)
			if err != nil {
				return err
			}
			if d < time.Second || d > maxAlertOver {
				return &valueError{"looks too far back or not at all", "write over 1s to over 24h"}
			}
			r.Over = d
		case word == "min":
			text := p.next()
			n, err := strconv.ParseUint(text, 10, 32)
			if err != nil || n == 0 {
				return &valueError{fmt.Sprintf("has %q after min", text), "write how many requests there have to be at least, such as min 20"}
			}
			r.Requests = n
		case word == "severity":
			if r.Severity = p.next(); !slices.Contains(AlertSeverities, r.Severity) {
				return &valueError{fmt.Sprintf("has %q as severity", r.Severity), "write page, ticket or info"}
			}
		default:
			return &valueError{fmt.Sprintf("has %q, which is not understood there", word), `the order is: "p99 by route > 1s for 5m until < 800ms for 5m over 1m min 20 severity page"`}
		}
	}
	return nil
}

const alertHint = `write it as "> 5% for 2m"`
