package seclang

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// Directive is one directive with its unparsed arguments.
type Directive struct {
	Name string // in lower case: secrule, secaction, secmarker…
	Args string
	Raw  string // the joined line
	File string
	Line int // the directive's last line, as the engine counts
}

// Rule is a SecRule or SecAction with its chained rules.
type Rule struct {
	ID      int // 0 in a chained rule
	File    string
	Line    int
	Raw     string   // without the chained rules
	Targets []Target // empty for a SecAction, which always matches
	Op      Operator
	Actions []Action
	Chain   []*Rule // the chained rules, in order; only on the first

	actionsAt int // where the actions begin in Raw
}

// Target is one variable that a rule checks or excludes.
type Target struct {
	Name    string // in upper case
	Key     string // "": the whole collection; for a regular expression, the text between the slashes
	Regex   bool
	Count   bool // &NAME: the number of values, instead of the values
	Exclude bool // !NAME: excluded
}

// String returns the target in the syntax of rules.
func (t Target) String() string {
	s, key := t.Name, t.Key
	if t.Regex {
		key = "/" + key + "/"
	}
	if key != "" {
		s += ":" + key
	}
	if t.Count {
		s = "&" + s
	}
	if t.Exclude {
		s = "!" + s
	}
	return s
}

// Operator is the test of a rule.
type Operator struct {
	Name    string // as written, without @
	Arg     string
	Negated bool
}

// Action is one action, such as t:lowercase or nolog.
type Action struct{ Name, Value string }

// Split returns the directives of a file.
func Split(file, text string) ([]Directive, error) {
	var out []Directive
	var joined strings.Builder
	n := 0
	for line := range strings.Lines(text) {
		n++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if strings.HasSuffix(line, "`") {
			return nil, fmt.Errorf("%s:%d: lists in backticks are not supported: use a file and @pmFromFile", file, n)
		}
		if rest, more := strings.CutSuffix(line, `\`); more {
			joined.WriteString(rest)
			continue
		}
		joined.WriteString(line)
		raw := joined.String()
		joined.Reset()
		name, args, _ := strings.Cut(raw, " ")
		out = append(out, Directive{Name: strings.ToLower(name), Args: args, Raw: raw, File: file, Line: n})
	}
	if joined.Len() > 0 {
		return nil, fmt.Errorf("%s:%d: the last line ends in a backslash", file, n)
	}
	return out, nil
}

// Rules returns the rules among the directives, with their chains.
func Rules(ds []Directive) ([]*Rule, error) {
	var out []*Rule
	var open *Rule // a chain that is not complete
	for _, d := range ds {
		if d.Name != "secrule" && d.Name != "secaction" {
			continue
		}
		r, err := parseRule(d)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", d.File, d.Line, err)
		}
		switch {
		case open != nil:
			open.Chain = append(open.Chain, r)
		case r.ID == 0:
			return nil, fmt.Errorf("%s:%d: the rule has no id", d.File, d.Line)
		default:
			out, open = append(out, r), r
		}
		if !r.Has("chain") {
			open = nil
		}
	}
	if open != nil {
		return nil, fmt.Errorf("%s:%d: the chain of rule %d has no end", open.File, open.Line, open.ID)
	}
	return out, nil
}

func parseRule(d Directive) (*Rule, error) {
	r := &Rule{File: d.File, Line: d.Line, Raw: d.Raw}
	actions := d.Args
	if d.Name == "secrule" {
		vars, rest, ok := strings.Cut(strings.Trim(d.Args, " "), " ")
		if !ok {
			return nil, fmt.Errorf("a rule needs variables and an operator")
		}
		op, rest, err := quoted(strings.TrimLeft(rest, " "))
		if err != nil {
			return nil, err
		}
		if r.Targets, err = ParseTargets(vars); err != nil {
			return nil, err
		}
		r.Op = parseOperator(strings.ReplaceAll(op, `\"`, `"`))
		actions = strings.TrimLeft(rest, " ")
	}
	r.actionsAt = strings.LastIndex(d.Raw, actions)
	r.Actions = parseActions(unquoted(actions, '"'))
	if id, ok := r.Value("id"); ok {
		n, err := strconv.Atoi(id)
		if err != nil {
			return nil, fmt.Errorf("the id %q is not a number", id)
		}
		r.ID = n
	}
	return r, nil
}

// unquoted returns s without the quotes around it, if it has them.
func unquoted(s string, quote byte) string {
	if n := len(s); n >= 2 && s[0] == quote && s[n-1] == quote {
		return s[1 : n-1]
	}
	return s
}

// quoted splits off the string in double quotes at the beginning of s.
func quoted(s string) (inner, rest string, err error) {
	if s == "" || s[0] != '"' {
		return "", "", fmt.Errorf("an operator in double quotes is missing")
	}
	end := closing(s)
	if end < 0 {
		return "", "", fmt.Errorf("the operator has no closing quote")
	}
	return s[1:end], s[end+1:], nil
}

func parseOperator(s string) Operator {
	s, negated := strings.CutPrefix(s, "!")
	name, arg := "rx", s
	if named, ok := strings.CutPrefix(s, "@"); ok {
		name, arg, _ = strings.Cut(named, " ")
	}
	return Operator{strings.TrimSpace(name), strings.TrimSpace(arg), negated}
}

// ParseTargets parses VARIABLE|!VARIABLE:key|&VARIABLE:/regex/.
func ParseTargets(s string) ([]Target, error) {
	var out []Target
	for s != "" {
		var t Target
		for s != "" && (s[0] == '!' || s[0] == '&') {
			t.Exclude = t.Exclude || s[0] == '!'
			t.Count = t.Count || s[0] == '&'
			s = s[1:]
		}
		end := strings.IndexAny(s+"|", ":|")
		t.Name, s = strings.ToUpper(s[:end]), s[end:]
		if t.Name == "" {
			return nil, fmt.Errorf("a variable without a name")
		}
		if strings.HasPrefix(s, ":") {
			var quote bool
			s, quote = strings.CutPrefix(s[1:], "'")
			if strings.HasPrefix(s, "/") && t.Name != "XML" && t.Name != "JSON" {
				end := closing(s)
				if end < 0 {
					return nil, fmt.Errorf("the key of %s has no closing slash", t.Name)
				}
				t.Key = s[1:end]
				t.Regex = true
				s = s[end+1:]
			} else {
				end := strings.IndexByte(s+"|", '|')
				t.Key, s = s[:end], s[end:]
				if quote {
					t.Key = strings.TrimSuffix(t.Key, "'")
				}
			}
			if quote {
				s = strings.TrimPrefix(s, "'")
			}
		}
		out = append(out, t)
		if s != "" && s[0] != '|' {
			return nil, fmt.Errorf("unexpected %q after the variable %s", s, t.Name)
		}
		s = strings.TrimPrefix(s, "|")
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("a rule without variables")
	}
	return out, nil
}

// closing returns the index of the quote or slash that ends what s begins with, or -1. A backslash escapes one.
func closing(s string) int {
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case s[0]:
			return i
		}
	}
	return -1
}

func parseActions(s string) []Action {
	parts := splitActions(s)
	out := make([]Action, 0, len(parts))
	for _, part := range parts {
		if a := parseAction(part); a.Name != "" {
			out = append(out, a)
		}
	}
	return out
}

func parseAction(s string) Action {
	name, value, _ := strings.Cut(s, ":")
	return Action{strings.ToLower(strings.TrimSpace(name)), unquoted(strings.TrimSpace(value), '\'')}
}

// splitActions splits a list of actions at commas outside of single quotes.
func splitActions(s string) []string {
	out := make([]string, 0, strings.Count(s, ",")+1)
	begin, inQuotes := 0, false
	for i := 0; i < len(s); i++ {
		switch {
		case i > 0 && s[i-1] == '\\':
		case s[i] == '\'':
			inQuotes = !inQuotes
		case s[i] == ',' && !inQuotes:
			out = append(out, s[begin:i])
			begin = i + 1
		}
	}
	return append(out, s[begin:])
}

// WithActions returns Raw with other actions. replace returns the new text of an action, or "" if it stays.
func (r *Rule) WithActions(replace func(Action) string) string {
	head, tail := r.Raw[:r.actionsAt], r.Raw[r.actionsAt:]
	list := unquoted(tail, '"')
	parts := splitActions(list)
	for i, part := range parts {
		parts[i] = cmp.Or(replace(parseAction(part)), part)
	}
	return head + strings.Replace(tail, list, strings.Join(parts, ","), 1)
}

// Has reports whether the rule has an action of this name.
func (r *Rule) Has(action string) bool {
	_, ok := r.Value(action)
	return ok
}

// Value returns the argument of the first action of this name.
func (r *Rule) Value(action string) (string, bool) {
	for _, a := range r.Actions {
		if a.Name == action {
			return a.Value, true
		}
	}
	return "", false
}

// Values returns the arguments of all actions of this name, in order.
func (r *Rule) Values(action string) []string {
	var out []string
	for _, a := range r.Actions {
		if a.Name == action {
			out = append(out, a.Value)
		}
	}
	return out
}

// Links returns the rule and its chained rules.
func (r *Rule) Links() []*Rule { return append([]*Rule{r}, r.Chain...) }

// Transformations returns the names of the transformations before the operator. t:none removes those before it.
func (r *Rule) Transformations() []string {
	var out []string
	for _, name := range r.Values("t") {
		name = strings.ToLower(name)
		if name == "none" {
			out = out[:0]
		} else {
			out = append(out, name)
		}
	}
	return out
}
