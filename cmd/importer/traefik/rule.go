package traefik

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sluice/cmd/importer/draft"
)

// matcher is one condition of a rule, such as Host(`api.example.com`).
type matcher struct {
	name string
	args []string
	not  bool
}

// redacted returns the condition for a remark: without the arguments, if they may be credentials.
func (m matcher) redacted() string {
	if strings.HasPrefix(m.name, "Header") || strings.HasPrefix(m.name, "Query") {
		return m.name
	}
	return m.name + "(`" + strings.Join(m.args, "`, `") + "`)"
}

// maxAlternatives limits how many routes one rule can become.
const maxAlternatives = 64

// parseRule returns a rule as alternatives, each of which is a list of conditions that hold together.
func parseRule(text string) ([][]matcher, error) {
	p := ruleParser{rest: text}
	all := p.either(0)
	p.space()
	if p.rest != "" {
		p.fail("unexpected %q", p.rest)
	}
	return all, p.err
}

// ruleParser reads a rule. The first error ends its text.
type ruleParser struct {
	rest string
	err  error
}

func (p *ruleParser) fail(format string, args ...any) [][]matcher {
	p.rest = ""
	p.err = cmp.Or(p.err, fmt.Errorf(format, args...))
	return nil
}

func (p *ruleParser) space() { p.rest = strings.TrimLeft(p.rest, " \t\r\n") }

func (p *ruleParser) take(word string) (found bool) {
	p.space()
	p.rest, found = strings.CutPrefix(p.rest, word)
	return found
}

func (p *ruleParser) either(depth int) (all [][]matcher) {
	for more := true; more; more = p.take("||") {
		part := p.both(depth)
		last := len(all) - 1
		if last >= 0 && address(all[last]) && len(part) == 1 && address(part[0]) {
			// A route has one list of addresses.
			list := &all[last][0]
			list.args = append(list.args, part[0][0].args...)
			continue
		}
		all = append(all, part...)
		if len(all) > maxAlternatives {
			return p.fail("the rule has too many alternatives")
		}
	}
	return all
}

// address reports whether conditions are one about the address of the client.
func address(conditions []matcher) bool {
	return len(conditions) == 1 && !conditions[0].not && strings.EqualFold(conditions[0].name, "ClientIP")
}

func (p *ruleParser) both(depth int) [][]matcher {
	all := [][]matcher{nil}
	for more := true; more; more = p.take("&&") {
		part := p.single(depth)
		if len(all)*len(part) > maxAlternatives {
			return p.fail("the rule has too many alternatives")
		}
		all = draft.Pairs(all, part, func(one, other []matcher) []matcher { return slices.Concat(one, other) })
	}
	return all
}

func (p *ruleParser) single(depth int) [][]matcher {
	switch {
	case depth > 50:
		return p.fail("the rule has too many brackets")
	case p.take("!"):
		var not []matcher // not (a or b) is not a and not b
		for _, one := range p.single(depth + 1) {
			if len(one) != 1 {
				return p.fail("sluice has no rule for what a request must not be")
			}
			not = append(not, matcher{name: one[0].name, args: one[0].args, not: !one[0].not})
		}
		return [][]matcher{not}
	case p.take("("):
		inner := p.either(depth + 1)
		if !p.take(")") {
			return p.fail("a bracket is not closed")
		}
		return inner
	}
	return p.condition()
}

// condition reads a name with its arguments in brackets.
func (p *ruleParser) condition() [][]matcher {
	name, rest, found := strings.Cut(p.rest, "(")
	if !found || strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ ") != "" {
		return p.fail("%q is not a condition", p.rest)
	}
	p.rest = rest
	m := matcher{name: strings.TrimSpace(name)}
	for more := true; more; more = p.take(",") {
		p.space()
		if strings.IndexAny(p.rest, "`\"'") != 0 {
			return p.fail("%s has an argument without quotes", m.name)
		}
		value, rest, closed := strings.Cut(p.rest[1:], p.rest[:1])
		if !closed {
			return p.fail("%s has an argument that is not closed", m.name)
		}
		m.args = append(m.args, value)
		p.rest = rest
	}
	if !p.take(")") {
		return p.fail("%s is not closed", m.name)
	}
	return [][]matcher{{m}}
}
