package traefik

import (
	"errors"
	"fmt"
	"strings"
)

// matcher is one condition of a rule, such as Host(`api.example.com`).
type matcher struct {
	name string
	args []string
	not  bool
}

// maxAlternatives limits how many routes one rule can become.
const maxAlternatives = 64

// parseRule returns a rule as alternatives, each of which is a list of conditions that hold together.
func parseRule(text string) ([][]matcher, error) {
	p := ruleParser{rest: text}
	all, err := p.either(0)
	if err != nil {
		return nil, err
	}
	if p.space(); p.rest != "" {
		return nil, fmt.Errorf("unexpected %q", p.rest)
	}
	return all, nil
}

type ruleParser struct{ rest string }

func (p *ruleParser) space() { p.rest = strings.TrimLeft(p.rest, " \t\r\n") }

func (p *ruleParser) take(word string) bool {
	p.space()
	rest, found := strings.CutPrefix(p.rest, word)
	if found {
		p.rest = rest
	}
	return found
}

func (p *ruleParser) either(depth int) (all [][]matcher, err error) {
	for {
		part, err := p.both(depth)
		if err != nil {
			return nil, err
		}
		if last := len(all) - 1; last >= 0 && address(all[last]) && len(part) == 1 && address(part[0]) {
			all[last][0].args, part = append(all[last][0].args, part[0][0].args...), nil // a route has one list
		}
		if all = append(all, part...); len(all) > maxAlternatives {
			return nil, errors.New("the rule has too many alternatives")
		}
		if !p.take("||") {
			return all, nil
		}
	}
}

// address reports whether conditions are one about the address of the client.
func address(conditions []matcher) bool {
	return len(conditions) == 1 && !conditions[0].not && strings.EqualFold(conditions[0].name, "ClientIP")
}

func (p *ruleParser) both(depth int) ([][]matcher, error) {
	all := [][]matcher{nil}
	for {
		part, err := p.single(depth)
		if err != nil {
			return nil, err
		}
		if len(all)*len(part) > maxAlternatives {
			return nil, errors.New("the rule has too many alternatives")
		}
		var next [][]matcher
		for _, one := range all {
			for _, other := range part {
				next = append(next, append(one[:len(one):len(one)], other...))
			}
		}
		all = next
		if !p.take("&&") {
			return all, nil
		}
	}
}

func (p *ruleParser) single(depth int) ([][]matcher, error) {
	if depth > 50 {
		return nil, errors.New("the rule has too many brackets")
	}
	switch {
	case p.take("!"):
		inner, err := p.single(depth + 1)
		if err != nil {
			return nil, err
		}
		var not []matcher // not (a or b) is not a and not b
		for _, one := range inner {
			if len(one) != 1 {
				return nil, errors.New("sluice has no rule for what a request must not be")
			}
			not = append(not, matcher{one[0].name, one[0].args, !one[0].not})
		}
		return [][]matcher{not}, nil
	case p.take("("):
		inner, err := p.either(depth + 1)
		if err == nil && !p.take(")") {
			err = errors.New("a bracket is not closed")
		}
		return inner, err
	}
	name, _, found := strings.Cut(p.rest, "(")
	if !found || strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ ") != "" {
		return nil, fmt.Errorf("%q is not a condition", p.rest)
	}
	p.rest = p.rest[len(name)+1:]
	m := matcher{name: strings.TrimSpace(name)}
	for {
		p.space()
		if p.rest == "" || !strings.ContainsRune("`\"'", rune(p.rest[0])) {
			return nil, fmt.Errorf("%s has an argument without quotes", m.name)
		}
		value, rest, closed := strings.Cut(p.rest[1:], p.rest[:1])
		if !closed {
			return nil, fmt.Errorf("%s has an argument that is not closed", m.name)
		}
		m.args, p.rest = append(m.args, value), rest
		if p.take(",") {
			continue
		}
		if !p.take(")") {
			return nil, fmt.Errorf("%s is not closed", m.name)
		}
		return [][]matcher{{m}}, nil
	}
}
