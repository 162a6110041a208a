package conf

import (
	"regexp"
	"slices"
	"strings"
)

// This file compares the allow rules of routes by their text. It knows only that a && b demands both a and b.

// hasTenant is the condition that every customer meets.
const hasTenant = `tenant!=""`

// rulePart matches a text, a comment, an operator of two characters or any other character in CEL, but no space.
var rulePart = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|//.*|&&|\|\||\w+|\S`)

// conditionsOf returns the operands of the && that joins a rule, without spaces and comments. Any other rule is one
// condition, and an empty one has none.
func conditionsOf(rule string) []string {
	var operands []string
	var operand strings.Builder
	depth := 0
	isConjunction := true
	for _, part := range rulePart.FindAllString(rule, -1) {
		switch {
		case strings.HasPrefix(part, "//"):
			continue
		case part == "&&" && depth == 0:
			operands = append(operands, operand.String())
			operand.Reset()
			continue
		case part == "''":
			part = `""`
		case part == "in":
			part = " in " // it is the only operator that is a word
		case part == "(" || part == "[" || part == "{":
			depth++
		case part == ")" || part == "]" || part == "}":
			depth--
		case (part == "||" || part == "?") && depth == 0:
			isConjunction = false
		}
		operand.WriteString(part)
	}
	if operand.Len() > 0 {
		operands = append(operands, operand.String())
	}
	if !isConjunction {
		return []string{strings.Join(operands, "&&")}
	}
	return operands
}

// allowRule is what the checks know about a rule.
type allowRule struct {
	conditions []string

	// treatsCustomersAlike says that it asks nothing of a caller but to have a tenant. It may close some paths.
	treatsCustomersAlike bool

	// closesAdminPaths says that one of its conditions negates [IsAdminPath], perhaps with exceptions.
	closesAdminPaths bool
}

func readRule(text string) *allowRule {
	conditions := conditionsOf(text)
	namesCaller := func(token string) bool { return isCallerValue(token) || token == ".headers" }
	tellsApart := func(condition string) bool {
		return condition != hasTenant && slices.ContainsFunc(ruleToken.FindAllString(condition, -1), namesCaller)
	}
	closesAdmin := func(condition string) bool {
		return strings.HasPrefix(strings.TrimLeft(condition, "("), "!"+IsAdminPath)
	}
	return &allowRule{
		conditions:           conditions,
		treatsCustomersAlike: !slices.ContainsFunc(conditions, tellsApart),
		closesAdminPaths:     slices.ContainsFunc(conditions, closesAdmin),
	}
}

// demandsAllOf reports whether r has every condition of another rule.
func (r *allowRule) demandsAllOf(other *allowRule) bool {
	return r == other || subset(other.conditions, r.conditions)
}
