package conf

import (
	"regexp"
	"slices"
	"strings"
)

// This file compares the allow rules of routes by their text. It knows only &&, || and parentheses.

// hasTenant is the condition that every customer meets.
const hasTenant = `tenant!=""`

// rulePart matches a text, a comment, an operator of two characters or any other character in CEL, but no space.
var rulePart = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|//.*|&&|\|\||\w+|\S`)

// ruleText is a rule or a part of one, without spaces and comments.
type ruleText []string

func splitRule(rule string) (e ruleText) {
	for _, part := range rulePart.FindAllString(rule, -1) {
		switch {
		case strings.HasPrefix(part, "//"):
			continue
		case part == "''":
			part = `""`
		case part == "in":
			part = " in " // it is the only operator that is a word
		}
		e = append(e, part)
	}
	return e
}

func (e ruleText) String() string { return strings.Join(e, "") }

// operands splits e at an operator, outside of all brackets.
func (e ruleText) operands(operator string) (all []ruleText) {
	start, depth := 0, 0
	for i, part := range e {
		depth += bracketDepth[part]
		if part == operator && depth == 0 {
			all = append(all, e[start:i])
			start = i + 1
		}
	}
	return append(all, e[start:])
}

var bracketDepth = map[string]int{"(": 1, "[": 1, "{": 1, ")": -1, "]": -1, "}": -1}

func (e ruleText) has(operator string) bool { return len(e.operands(operator)) > 1 }

// isInParentheses reports whether the first part of e is closed by its last.
func (e ruleText) isInParentheses() bool {
	depth := 0
	for i, part := range e {
		depth += bracketDepth[part]
		if depth == 0 {
			return e[0] == "(" && i == len(e)-1
		}
	}
	return false
}

// maxRuleLevels keeps the time linear. What lies deeper in a rule counts as one condition.
const maxRuleLevels = 8

// conditions returns the parts of e that must all be true. An empty rule has none.
func (e ruleText) conditions(levels int) (all []ruleText) {
	switch {
	case len(e) == 0:
		return nil
	case levels > 0 && e.isInParentheses():
		return e[1 : len(e)-1].conditions(levels - 1)
	case levels == 0 || e.has("||") || e.has("?") || !e.has("&&"):
		return []ruleText{e}
	}
	for _, operand := range e.operands("&&") {
		all = append(all, operand.conditions(levels-1)...)
	}
	return all
}

// closesAdminPaths reports whether a condition negates [IsAdminPath], by itself or with exceptions behind ||.
func (e ruleText) closesAdminPaths() bool {
	negates := func(operand ruleText) bool { return operand.String() == "!"+IsAdminPath }
	return !e.has("?") && slices.ContainsFunc(e.operands("||"), negates)
}

// allowRule is what the checks know about a rule.
type allowRule struct {
	conditions []string

	// treatsCustomersAlike says that it asks nothing of a caller but to have a tenant. It may close some paths.
	treatsCustomersAlike bool

	closesAdminPaths bool // one of its conditions does
}

func readRule(text string) *allowRule {
	rule := &allowRule{treatsCustomersAlike: true}
	namesCaller := func(token string) bool { return isCallerValue(token) || token == ".headers" }
	for _, condition := range splitRule(text).conditions(maxRuleLevels) {
		text := condition.String()
		rule.conditions = append(rule.conditions, text)
		if text != hasTenant && slices.ContainsFunc(ruleToken.FindAllString(text, -1), namesCaller) {
			rule.treatsCustomersAlike = false
		}
		if condition.closesAdminPaths() {
			rule.closesAdminPaths = true
		}
	}
	return rule
}

// demandsAllOf reports whether r has every condition of another rule.
func (r *allowRule) demandsAllOf(other *allowRule) bool {
	return r == other || subset(other.conditions, r.conditions)
}
