package conf

import (
	"encoding"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"sluice/internal/weburl"
)

// scalar decodes a single value: it expands variables and then reads the value by the type of v. It reports
// whether there is a value; an empty text is none.
func (d *decoder) scalar(n *yaml.Node, v reflect.Value, path string, f field) bool {
	t := v.Type()
	if n.Kind != yaml.ScalarNode {
		noun, hint := scalarForm(t, f)
		d.wrongKind(n, path, noun, hint)
		return true
	}
	part, used := d.parts[n]
	text, fromFile := part.text, part.fromFile
	if !used {
		e := d.expansion(f)
		e.unquoted = e.unquoted || t.Kind() != reflect.String
		var ok bool
		if text, ok = d.expanded(e, n, path); !ok {
			return true
		}
		used, fromFile = e.used, e.fromFile
		if e.replaced != "" {
			d.replaced[path] = e.replaced
		}
	}
	if used && t != secretType {
		d.written[path], d.fromFile[path] = n.Value, fromFile
	}
	plain := n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) == 0
	tag := n.ShortTag()
	if used && (plain || t.Kind() != reflect.String) {
		// The content of a variable has the type that it would have in the file.
		tag = (&yaml.Node{Kind: yaml.ScalarNode, Value: text}).ShortTag()
	}
	switch {
	case strings.HasPrefix(tag, "!") && !strings.HasPrefix(tag, "!!"), tag == "!!binary":
		d.at(d.pos(n), path, "the tag "+tag+" is not supported", tagHint(tag))
		return true
	case tag == "!!null" && !(t.Kind() == reflect.String && text == "" && used):
		if f.need && !used {
			return false // the error "is missing" follows
		}
		d.at(d.pos(n), path, "has no value", "give it a value, or remove the key")
		return true
	}
	s := scalarText{n: n, text: text, tag: tag, used: used}
	if t.Kind() == reflect.String || used {
		d.foreignText(s, path, f)
	}
	switch {
	case t == secretType:
		return d.secret(s, v, path, f)
	case isUnit(t):
		d.unit(s, v, path, f)
	case t == jsonValueType:
		d.jsonValue(s, v, path)
	case t.Kind() == reflect.String:
		return d.text(s, v, path, f)
	case t.Kind() == reflect.Bool:
		d.boolean(s, v, path)
	default:
		d.integer(s, v, path, f)
	}
	return true
}

// scalarText is a scalar after expansion.
type scalarText struct {
	n    *yaml.Node
	text string
	tag  string
	used bool // a variable was expanded
}

// shown quotes the value as a message may show it. A value from the environment may be a secret, so the text in
// the file is quoted instead.
func (s scalarText) shown() string {
	if s.used {
		return strconv.Quote(s.n.Value)
	}
	return strconv.Quote(s.text)
}

// expansion returns the expansion for a value of f.
func (d *decoder) expansion(f field) *expansion {
	return &expansion{
		env: d.env, file: d.sources.value, bytes: &d.textBytes, names: d.variables(),
		secret: f.typ == secretType, lines: f.lines, verbatim: f.setsHeaders(),
		unquoted: f.enum != nil || slices.Contains(hostKeys, f.key) || f.key == "path",
	}
}

// expanded returns the text of scalar n with its variables replaced, or reports why it has none.
func (d *decoder) expanded(e *expansion, n *yaml.Node, path string) (text string, ok bool) {
	text, offset, fault := e.expand(n.Value, 0)
	if fault != nil {
		absent := e.absent && path != "include" // without a part of the settings, nothing can be checked
		if absent {
			d.absent[path] = e.secret || e.verbatim
		}
		pos := d.sources.offsetPos(d.pos(n), n.Value, offset)
		d.addFirst(Problem{Position: pos, Path: path, Message: fault.Message, Hint: fault.Hint, Absent: absent})
		return "", false
	}
	for _, w := range e.warnings {
		d.misread(n, path, w.Message, w.Hint)
	}
	return text, true
}

// encodedLetter matches a URL whose password has the escape of a letter, a digit or a control character. No program
// writes these, so the password was probably not escaped at all.
var encodedLetter = regexp.MustCompile(`(?i)^[^/]*//[^/@:]*:[^@]*%([01][0-9a-f]|3[0-9]|[46][1-9a-f]|[57][0-9a])[^@]*@`)

func (d *decoder) secret(s scalarText, v reflect.Value, path string, f field) bool {
	if match := bareVariable.FindStringSubmatch(s.n.Value); match != nil && !d.defaults {
		name := "NAME" // a password that begins with $ must not be shown
		if _, set := d.env(match[1]); set {
			name = match[1]
		}
		d.warnAt(d.pos(s.n), path, "the secret is the text $"+name+" itself, not what a variable holds",
			"write ${"+name+"}, with braces, for the variable")
	}
	switch {
	case s.text == "":
		d.at(d.pos(s.n), path, "the secret is empty", "give it a value, or remove the key")
	case strings.ContainsFunc(s.text, control):
		d.at(d.pos(s.n), path, "the secret holds a line break or a control character", "write it on one line")
	case f.key == "url":
		address := weburl.Escaped(s.text)
		if encodedLetter.MatchString(address) {
			d.warnAt(d.pos(s.n), path,
				"the password in the URL has % and two digits, which are the escape of one character there",
				"if the password itself has the %, write it as %25")
		}
		v.SetString(asciiURL(address))
	default:
		v.SetString(s.text)
	}
	return true
}

// switchWords has the words that programs with YAML 1.1, such as Helm, Ansible and kubectl, write as true and false.
var switchWords = map[string]string{"true": "on", "false": "off"}

func (d *decoder) text(s scalarText, v reflect.Value, path string, f field) bool {
	if word := switchWords[s.text]; s.tag == "!!bool" && slices.Contains(f.enum, word) {
		s.text = word
	}
	switch {
	case s.text == "":
		return false
	case strings.ContainsFunc(s.text, func(c rune) bool { return control(c) && !(f.lines && c == '\n') }):
		d.at(d.pos(s.n), path, "the value holds a line break or a control character", "write it on one line")
		return true
	case f.enum != nil && !slices.Contains(f.enum, enumWord(s.text)):
		hint := "write one of " + strings.Join(f.enum, ", ")
		if len(f.enum) == 1 {
			hint = "write " + f.enum[0]
		}
		if !s.used && strings.Trim(s.text, "0123456789") != "" {
			if word := suggest(s.text, f.enum); word != "" {
				hint = fmt.Sprintf("did you mean %q? (%s)", word, strings.Join(f.enum, ", "))
			}
		}
		d.at(d.pos(s.n), path, "unknown value "+s.shown(), hint)
		return true
	}
	if f.file != "" {
		s.text = d.nameFile(path, s.text, f.file == "start")
	}
	v.SetString(asciiNames(f.key, s.text))
	return true
}

// control reports whether c ends a line or controls a terminal. No setting needs such a character, and it would
// get into logs, headers and metrics.
func control(c rune) bool {
	if c == '\t' {
		return false
	}
	return unicode.IsControl(c) || c == '\u2028' || c == '\u2029'
}

func (d *decoder) boolean(s scalarText, v reflect.Value, path string) {
	if s.tag != "!!bool" {
		hint := "write true or false"
		switch strings.ToLower(s.text) {
		case "yes", "on", "y", "true":
			hint = "write true, without quotes"
		case "no", "off", "n", "false":
			hint = "write false, without quotes"
		}
		d.wrong(s, path, "true or false", hint)
		return
	}
	v.SetBool(strings.EqualFold(s.text, "true"))
}

const (
	largeLimitHint = "for no limit in practice, write {requests: 1000000000, per: 1m}"
	freeRouteHint  = "for a health check, write `limit: none, cost: 0`: a cost of 0 exempts a route from the rate " +
		"limits of tiers and anonymous callers"
)

// unlimitedHint says how to do without the limit at path. A route's own limit only adds to the others.
func unlimitedHint(path string) string {
	if strings.HasPrefix(path, "routes[") {
		return "remove limit; " + freeRouteHint
	}
	return largeLimitHint
}

// MeansUnlimited reports whether text is a word that people try in place of a number of requests.
func MeansUnlimited(text string) bool {
	return slices.Contains([]string{"unlimited", "infinite", "infinity", "inf", "none"}, strings.ToLower(text))
}

func (d *decoder) integer(s scalarText, v reflect.Value, path string, f field) {
	number := strings.ReplaceAll(s.text, "_", "")
	value, err := strconv.ParseInt(number, 0, 64)
	float, notFloat := strconv.ParseFloat(number, 64)
	if s.tag == "!!float" && notFloat == nil && float == math.Trunc(float) && math.Abs(float) <= 1<<53 {
		// Templates write 1000.0 and 1e+06.
		value, err = int64(float), nil
		s.tag = "!!int"
	}
	plainDigits := strings.Trim(number, digits) == ""
	switch {
	case s.tag == "!!str" && plainDigits && s.text != "":
		d.wrong(s, path, "a whole number", "remove the quotes")
	case s.tag == "!!str" && strings.Trim(s.text, "0123456789,") == "":
		d.wrong(s, path, "a whole number", "write it without commas; 1_000 is fine")
	case plainDigits && len(number) > 1 && number[0] == '0':
		d.at(d.pos(s.n), path, s.shown()+" begins with a zero", "remove the zero: YAML takes such a number as octal")
	case errors.Is(err, strconv.ErrRange), err == nil && v.OverflowInt(value):
		d.at(d.pos(s.n), path, s.shown()+" is too large", "write a smaller number")
	case f.key == "requests" && MeansUnlimited(s.text):
		d.wrong(s, path, "a whole number", unlimitedHint(path))
	case err != nil || s.tag != "!!int":
		d.wrong(s, path, "a whole number", "write digits only, such as 1000 or 1_000")
	default:
		v.SetInt(value)
		d.bounds(s, v, path, f)
	}
}

func (d *decoder) unit(s scalarText, v reflect.Value, path string, f field) {
	err := v.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(s.text))
	if err != nil {
		noun, hint := scalarForm(v.Type(), f)
		message := s.shown() + " is not " + noun
		if why := faultOf(err); why != nil && !s.used {
			message, hint = why.Message, why.Hint
		}
		d.at(d.pos(s.n), path, message, hint)
		return
	}
	if p, ok := v.Addr().Interface().(*Prefix); ok {
		d.warnMasked(s, *p, path)
	}
	d.bounds(s, v, path, f)
}

// warnMasked warns about a network whose address has bits beyond its mask: 10.1.2.3/8 means all of 10.0.0.0/8,
// which may not be intended.
func (d *decoder) warnMasked(s scalarText, p Prefix, path string) {
	if q, err := parseUnmasked(s.text); err == nil && q != p.Prefix {
		network, host := "the network "+p.String(), fmt.Sprintf("%s/%d", q.Addr(), q.Addr().BitLen())
		if s.used {
			network, host = "a whole network", "a single address"
		}
		d.warnAt(d.pos(s.n), path, s.shown()+" has bits beyond its mask and means "+network,
			"write the network itself, or "+host+" for one address")
	}
}

// bounds checks v against the min and max tags of f.
func (d *decoder) bounds(s scalarText, v reflect.Value, path string, f field) {
	if !v.CanInt() {
		return
	}
	if p, ok := v.Interface().(Period); ok && p.Calendar() {
		return
	}
	bound := func(tag string) int64 {
		n, err := strconv.ParseInt(tag, 10, 64)
		if unit := reflect.New(v.Type()); isUnit(v.Type()) {
			err = unit.Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(tag))
			n = unit.Elem().Int()
		}
		if err != nil {
			panic("BUG: bad bound " + tag + " of " + path)
		}
		return n
	}
	if f.min != "" && v.Int() < bound(f.min) {
		d.at(d.pos(s.n), path, s.shown()+" is too little", "write at least "+f.min)
	} else if f.max != "" && v.Int() > bound(f.max) {
		d.at(d.pos(s.n), path, s.shown()+" is too much", "write at most "+f.max)
	}
}

func (d *decoder) wrong(s scalarText, path, want, hint string) {
	got := kindName(&yaml.Node{Kind: yaml.ScalarNode, Tag: s.tag})
	if s.tag == "!!float" {
		got = "a fraction"
	}
	if form := foreignFormOf(s, field{}); form != nil {
		got, hint = form.what, form.hint
	}
	d.at(d.pos(s.n), path, "must be "+want+", not "+got, hint)
}

// scalarForm returns a noun for a value of type t, and how it is written.
func scalarForm(t reflect.Type, f field) (noun, hint string) {
	switch form, unit := unitForms[t]; {
	case unit:
		return form.noun, "write it as " + form.example
	case len(f.enum) > 0:
		return "text", "write one of " + strings.Join(f.enum, ", ")
	case t.Kind() == reflect.Bool:
		return "true or false", "write true or false"
	case t.Kind() == reflect.String:
		return "text", "write a single value after the key"
	}
	return "a whole number", "write digits only, such as 1000"
}
