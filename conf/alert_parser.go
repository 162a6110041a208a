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
//	       [until OP VALUE [for TIME]] [over TIME] [min N] [widespread] [severity page|ticket|info]
//
// such as "> 5% for 2m", or "p99 of route /search > 1s for 5m until < 800ms". Without KIND, the name is the
// kind. A name with spaces is in single quotes. The error says what is wrong, and what would be right.
func ParseAlertRule(name, text string) (AlertRule, error) {
	p := alertParser{rule: AlertRule{
		Name: name, Kind: name, Text: text, Over: time.Minute, Requests: 20,
	}}
	switch {
	case name == "" || len(name) > maxAlertName:
		p.fail(fmt.Sprintf("give it one of 1 to %d", maxAlertName), "has a name of %d bytes", len(name))
	case len(text) > maxAlertText:
		p.fail("make two rules of it", "is longer than %d bytes", maxAlertText)
	default:
		p.split(text)
		p.readKind()
		p.rule.Severity = p.rule.defaultSeverity()
		p.readScope()
		p.readBounds()
		p.readOptions()
	}
	if p.err != nil {
		return AlertRule{}, p.err
	}
	return p.rule, nil
}

func isComparison(word string) bool { return strings.IndexAny(word, "<>") == 0 }

// alertParser reads a rule word by word. It goes on after an error, but only the first one counts.
type alertParser struct {
	words []string
	rule  AlertRule
	kind  alertKind
	err   *valueError
}

func (p *alertParser) fail(hint, format string, args ...any) {
	p.err = cmp.Or(p.err, &valueError{fmt.Sprintf(format, args...), hint})
}

// split finds the words of text. Text in single quotes is one word.
func (p *alertParser) split(text string) {
	for rest := strings.TrimSpace(text); rest != ""; rest = strings.TrimSpace(rest) {
		word, after, _ := strings.Cut(rest, " ")
		if quoted, ok := strings.CutPrefix(rest, "'"); ok {
			if word, after, ok = strings.Cut(quoted, "'"); !ok || word == "" {
				p.fail("write 'the name'", "has a quote that is not closed, or nothing in it")
			}
		}
		p.words, rest = append(p.words, word), after
	}
}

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

// readKind reads what is measured, if that is not the name of the rule.
func (p *alertParser) readKind() {
	if _, named := alertKinds[p.peek()]; named {
		p.rule.Kind = p.next()
	}
	kind, known := alertKinds[p.rule.Kind]
	p.kind = kind
	if known {
		return
	}
	what := fmt.Sprintf("%q is not a kind of alert", p.rule.Name)
	if word := p.peek(); word != "" && !isComparison(word) {
		what = fmt.Sprintf("neither %q nor %q is a kind of alert", p.rule.Name, word)
	}
	p.fail(`begin it with one, as in "p99 > 1s for 5m": `+strings.Join(sortedKeys(alertKinds), ", "),
		"measures nothing that is known: %s", what)
}

// readScope reads "by route" or "of route NAME".
func (p *alertParser) readScope() {
	if p.peek() != "of" && p.peek() != "by" {
		return
	}
	r := &p.rule
	word := p.next()
	r.By = p.next()
	switch {
	case !p.kind.scoped:
		p.fail("leave "+word+" out", "%s is not measured by route or tenant", r.Kind)
	case word == "of" && r.By != "route" && r.By != "tenant":
		p.fail("write of route or of tenant", "has %q after of", r.By)
	case word == "of":
		r.Only = p.next()
		if r.Only == "" || isComparison(r.Only) {
			p.fail("write of "+r.By+" NAME", "does not say of which %s", r.By)
		}
	case !slices.Contains([]string{"route", "tenant", "operation", "tenant,route"}, r.By):
		p.fail("write by route or by tenant, by operation or by tenant,route", "has %q after by", r.By)
	case r.By == "operation" && (r.Kind == "auth_failures" || r.Kind == "limit_violations"):
		p.fail("write by route or by tenant", "%s is not measured by operation", r.Kind)
	}
}

// readBounds reads when the alert fires, and when it ends.
func (p *alertParser) readBounds() {
	r := &p.rule
	if !isComparison(p.peek()) {
		if p.kind.units != "" {
			p.fail(alertHint, "has no bound")
		}
		p.words = append([]string{">", "0"}, p.words...)
	}
	r.Fire, r.Share = p.bound()
	r.Fire.For = p.during(0)
	// By default, an alert ends when the value was on the other side of the bound for as long as it took to
	// fire.
	r.Clear = AlertBound{Below: !r.Fire.Below, Equal: !r.Fire.Equal, Value: r.Fire.Value, For: r.Fire.For}
	if !p.take("until") {
		return
	}
	if !isComparison(p.peek()) {
		p.fail(`write it as "> 5% for 2m until < 2% for 5m"`, "has no bound after until")
	}
	b, share := p.bound()
	overlaps := b.Value < r.Fire.Value
	if b.Below {
		overlaps = b.Value > r.Fire.Value
	}
	switch {
	case share != r.Share:
		p.fail("use one unit for both bounds", "has bounds of two units")
	case b.Below == r.Fire.Below || overlaps:
		p.fail(`let until be on the other side, as in "> 5% until < 2%"`, "would begin and end at the same values")
	}
	r.Clear = b
	r.Clear.For = p.during(r.Fire.For)
}

// bound reads an operator and a value, with or without a space between. share says that the value is in percent.
func (p *alertParser) bound() (b AlertBound, share bool) {
	word := p.next()
	value := strings.TrimLeft(word, "<>=")
	op := strings.TrimSuffix(word, value)
	if value == "" {
		value = p.next()
	}
	if !slices.Contains([]string{">", ">=", "<", "<="}, op) {
		p.fail("write >, >=, < or <=", "has %q where a comparison is due", word)
	}
	number, amount, ok := leadingNumber(value)
	b = AlertBound{Below: strings.HasPrefix(op, "<"), Equal: len(op) == 2, Value: amount}
	if !ok {
		p.fail(alertHint, "has no number after %s", op)
	}
	d, notDuration := ParseDuration(value)
	switch unit, units := value[len(number):], p.kind.units; {
	case units == "" && unit == "", unit == "/s" && strings.Contains(units, "/s"):
	case units == "":
		p.fail("write a number, without a unit", "has %q as bound of %s", value, p.rule.Kind)
	case unit == "%" && strings.Contains(units, "%"):
		b.Value, share = b.Value/100, true
	case (units == "ms" || units == "d" || units == "h") && notDuration == nil:
		b.Value = d.Std().Seconds()
	default:
		p.fail("write a number with one of these units: "+units, "has %q as bound of %s", value, p.rule.Kind)
	}
	return b, share
}

// during reads "for TIME". If that is not the next, it returns otherwise.
func (p *alertParser) during(otherwise time.Duration) time.Duration {
	if p.take("for") {
		return p.duration("for")
	}
	return otherwise
}

func (p *alertParser) duration(after string) time.Duration {
	word := p.next()
	d, err := ParseDuration(word)
	if err != nil {
		p.fail("write a length of time, such as 30s or 5m", "has %q after %s", word, after)
	}
	return d.Std()
}

// readOptions reads the remaining words.
func (p *alertParser) readOptions() {
	r := &p.rule
	if r.Kind == "traffic" {
		r.Over = 5 * time.Minute // a shorter time is too noisy beside the mean of an hour
	}
	for word := p.next(); word != ""; word = p.next() {
		switch {
		case (word == "over" || word == "min") && !p.kind.scoped && r.Kind != "traffic":
			p.fail("leave "+word+" out", "%s does not look at requests", r.Kind)
		case word == "over":
			r.Over = p.duration(word)
			if r.Over < time.Second || r.Over > maxAlertOver {
				p.fail("write over 1s to over 24h", "looks too far back or not at all")
			}
		case word == "min":
			text := p.next()
			n, err := strconv.ParseUint(text, 10, 32)
			r.Requests = n
			if err != nil || n == 0 {
				p.fail("write how many requests there have to be at least, such as min 20", "has %q after min", text)
			}
		case word == "widespread":
			r.Widespread = true
			if r.Kind != "error_rate" || r.By != "route" || r.Fire.Below {
				p.fail(`leave it out, or write "error_rate by route > 5% for 2m widespread"`,
					"has widespread, which is only for an upper bound of error_rate by route or of a route")
			}
		case word == "severity":
			r.Severity = p.next()
			if !slices.Contains(AlertSeverities, r.Severity) {
				p.fail("write page, ticket or info", "has %q as severity", r.Severity)
			}
		default:
			p.fail(`the order is: "p99 by route > 1s for 5m until < 800ms for 5m over 1m min 20 severity page"`,
				"has %q, which is not understood there", word)
		}
	}
}

const alertHint = `write it as "> 5% for 2m"`
