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

// demandsAllOf reports whether a rule has every condition of another one.
func demandsAllOf(rule, other string) bool { return subset(conditionsOf(other), conditionsOf(rule)) }

// treatsCustomersAlike reports whether a rule asks nothing of a caller but to have a tenant. It may close some paths.
func treatsCustomersAlike(rule string) bool {
	tellsApart := func(token string) bool { return isCallerValue(token) || token == ".headers" }
	return !slices.ContainsFunc(conditionsOf(rule), func(condition string) bool {
		return condition != hasTenant && slices.ContainsFunc(ruleToken.FindAllString(condition, -1), tellsApart)
	})
}
