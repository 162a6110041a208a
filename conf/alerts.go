package conf

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// AlertRule is the parsed condition of an alert.
type AlertRule struct {
	Name     string
	Kind     string // what is measured: a key of alertKinds
	Text     string // the condition as the operator wrote it
	Severity string // page, ticket or info

	By   string // route, tenant, operation or tenant,route: one alert for each; empty: one for all traffic
	Only string // only this route or tenant

	Fire, Clear AlertBound
	Share       bool // for kinds with both units: a share of requests, not a rate

	Over     time.Duration // how far back requests count
	Requests uint64        // with fewer requests in that time, the rule does not apply
}

// AlertBound is a bound of a value, and how long the value has to be beyond it.
type AlertBound struct {
	Below, Equal bool
	Value        float64 // shares as 0.05, times in seconds
	For          time.Duration
}

// Matches reports whether v is beyond the bound.
func (b *AlertBound) Matches(v float64) bool {
	switch {
	case v == b.Value:
		return b.Equal
	case b.Below:
		return v < b.Value
	}
	return v > b.Value
}

// AlertSeverities are the severities of alerts, lowest first.
var AlertSeverities = []string{"info", "ticket", "page"}

// alertKind says what a rule of one kind may contain.
type alertKind struct {
	units    string // of the bound, as hints show them; empty: a plain number
	scoped   bool   // may have by and of, over and min
	fallback string // the bound when none is given; empty: a bound is required
}

var alertKinds = map[string]alertKind{
	"error_rate":       {units: "%", scoped: true},
	"p50":              {units: "ms", scoped: true},
	"p90":              {units: "ms", scoped: true},
	"p95":              {units: "ms", scoped: true},
	"p99":              {units: "ms", scoped: true},
	"traffic":          {units: "%"},
	"auth_failures":    {units: "%, /s", scoped: true},
	"limit_violations": {units: "%, /s", scoped: true},
	"upstream_down":    {fallback: "> 0"},
	"node_lost":        {fallback: "> 0"},
	"redis_down":       {fallback: "> 0"},
	"store_down":       {fallback: "> 0"},
	"certificate":      {units: "d"},
	"acme":             {fallback: "> 0"},
	"domain_given_up":  {fallback: "> 0"},
	"disk":             {units: "%"},

	"error_rise":        {units: "%", scoped: true},
	"latency_rise":      {units: "%", scoped: true},
	"client_errors":     {units: "%"},
	"auth_rise":         {units: "%"},
	"attacks":           {fallback: "> 0"},
	"bans":              {fallback: "> 0"},
	"credential_banned": {fallback: "> 0"},
	"bypass":            {units: "h"},
	"memory":            {units: "%"},
	"open_files":        {units: "%"},
	"config_refused":    {fallback: "> 0"},
	"logs_dropped":      {fallback: "> 0"},
	"limits_alone":      {fallback: "> 0"},
	"budget":            {units: "%"},
}

// DefaultAlertRules apply unless the configuration has rules with the same names.
var DefaultAlertRules = map[string]string{
	"error_rate":       "by route > 5% for 2m until < 2.5% for 2m severity page",
	"p99":              "by route > 5s for 5m until < 4s for 5m severity ticket",
	"traffic_high":     "traffic > 300% for 10m until < 200% for 10m severity ticket",
	"traffic_low":      "traffic < 25% for 10m until > 50% for 10m severity ticket",
	"auth_failures":    "> 20% for 5m until < 10% for 5m severity ticket",
	"limit_violations": "by tenant > 20% for 5m until < 10% for 5m severity info",
	"upstream_down":    "> 0 for 1m severity page",
	"node_lost":        "> 0 for 1m severity page",
	"redis_down":       "> 0 for 1m severity ticket",
	"store_down":       "> 0 for 1m severity ticket",
	"certificate":      "< 7d for 10m severity ticket",
	"acme":             "> 0 for 5m severity ticket",
	"domain_given_up":  "> 0 severity ticket",
	"disk":             "> 90% for 10m until < 85% for 10m severity page",

	"tenant_errors":     "error_rate by tenant,route > 5% for 2m until < 2.5% severity ticket",
	"operation_errors":  "error_rate by operation > 5% for 2m until < 2.5% severity ticket",
	"error_rise":        "> 500% for 2m until < 200% for 1m severity ticket",
	"latency_rise":      "> 200% for 3m until < 150% for 2m severity ticket",
	"client_errors":     "> 20% for 1m until < 10% for 5m severity ticket",
	"auth_rise":         "> 500% for 1m until < 200% for 5m severity ticket",
	"attacks":           "> 10 for 1m until < 5 for 5m severity ticket",
	"bans":              "> 10 for 1m until < 5 for 5m severity ticket",
	"credential_banned": "> 0 severity page",
	"bypass":            "> 1h severity ticket",
	"memory":            "> 90% for 5m until < 85% for 5m severity page",
	"open_files":        "> 80% for 5m until < 70% for 5m severity page",
	"config_refused":    "> 0 for 1m severity ticket",
	"logs_dropped":      "> 0 for 1m severity ticket",
	"limits_alone":      "> 0 for 1m severity ticket",
	"budget":            "> 90% for 1m until < 80% severity info",
}

// defaultSeverity returns the severity of the default rule called name. A rule that replaces it keeps this
// severity unless it has its own.
func defaultSeverity(name string) string {
	if _, severity, ok := strings.Cut(DefaultAlertRules[name], "severity "); ok {
		return severity
	}
	return "ticket"
}

// Limits of a rule, which keep its alerts small enough to be sent to every node.
const (
	maxAlertName = 64
	maxAlertText = 256
	maxAlertOver = 24 * time.Hour
)

// AlertOff is the text of a rule that disables the default rule of the same name.
const AlertOff = "off"

const alertHint = `write it as "> 5% for 2m"`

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
	if bound := p.peek(); bound != "" && strings.ContainsAny(bound[:1], "<>") {
		err = p.bound(&r, &r.Fire, kind)
	} else if kind.fallback != "" {
		d := alertParser{words: strings.Fields(kind.fallback)}
		err = d.bound(&r, &r.Fire, kind)
	} else {
		return r, &valueError{"has no bound", alertHint}
	}
	if err != nil {
		return r, err
	}
	if r.Fire.For, err = p.during(); err != nil {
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
		var word string
		var ok bool
		if quoted, begins := strings.CutPrefix(rest, "'"); begins {
			if word, rest, ok = strings.Cut(quoted, "'"); !ok || word == "" {
				return nil, &valueError{"has a quote that is not closed, or nothing in it", "write 'the name'"}
			}
		} else if word, rest, ok = strings.Cut(rest, " "); !ok {
			rest = ""
		}
		words = append(words, word)
	}
	return words, nil
}

func unknownAlertKind(name, word string) *valueError {
	kinds := sortedKeys(alertKinds)
	what := fmt.Sprintf("measures nothing that is known: %q is not a kind of alert", name)
	if word != "" && !strings.ContainsAny(word[:1], "<>") {
		what = fmt.Sprintf("measures nothing that is known: neither %q nor %q is a kind of alert", name, word)
	}
	return &valueError{what, `begin it with one, as in "p99 > 1s for 5m": ` + strings.Join(kinds, ", ")}
}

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
		if r.Only = p.next(); r.Only == "" || strings.ContainsAny(r.Only[:1], "<>") {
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
	switch op {
	case ">":
	case ">=":
		b.Equal = true
	case "<":
		b.Below = true
	case "<=":
		b.Below, b.Equal = true, true
	default:
		return &valueError{fmt.Sprintf("has %q where a comparison is due", word), "write >, >=, < or <="}
	}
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
func (p *alertParser) during() (time.Duration, *valueError) {
	if !p.take("for") {
		return 0, nil
	}
	return p.duration("for")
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
	if b := p.peek(); b == "" || !strings.ContainsAny(b[:1], "<>") {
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
	if p.peek() == "for" {
		var err *valueError
		if b.For, err = p.during(); err != nil {
			return err
		}
	}
	r.Clear = b
	return nil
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
