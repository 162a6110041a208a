package crs

import "strings"

// longestArithmetic bounds the values that are taken for arithmetic.
const longestArithmetic = 256

// mathFunctions neither read anything, nor wait, nor choose.
var mathFunctions = set("sin cos tan cot sinh cosh tanh asin acos atan atan2 arcsin arccos arctan sqrt cbrt exp ln lg " +
	"log log2 log10 pow power abs sign sgn floor ceil ceiling round trunc mod min max sum avg average mean median " +
	"count std stdev stddev var pi rand random radians degrees now")

// isArithmetic reports whether a value is a formula of numbers, variables and mathematical functions: sqrt(a^2+b^2).
// It has no string, no comment, and no two words in a row.
func isArithmetic(s string) bool {
	opens := strings.Count(s, "(")
	if opens == 0 || len(s) > longestArithmetic || opens != strings.Count(s, ")") || strings.Contains(s, "--") {
		return false
	}
	if strings.Contains(s, "<(") || strings.Contains(s, ">(") { // a shell runs what follows
		return false
	}
	if strings.Contains(s, "=(") && !strings.ContainsAny(s, "+-*/^,") { // an assignment, which computes nothing
		return false
	}
	if inner := strings.Trim(s, "$"); s[0] == '$' && s[len(s)-1] == '$' && inner[0] != '(' { // TeX
		s = inner
	}
	s = strings.TrimPrefix(s, "=")
	for {
		rest, ok := cutTerm(s)
		if !ok || rest == "" {
			return ok
		}
		s, ok = cutOperator(rest)
		if !ok {
			return false
		}
	}
}

// cutTerm removes a number or a variable, with the signs, calls and parentheses around it.
func cutTerm(s string) (rest string, ok bool) {
	for {
		s = strings.TrimLeft(s, "+-( ")
		end := 0
		for end < len(s) && isOfOperand(s[end]) {
			end++
		}
		operand, rest := s[:end], strings.TrimLeft(s[end:], " ")
		isCall := strings.HasPrefix(rest, "(")
		switch {
		case operand == "", strings.Contains(operand, ".."), isCall && !isMathFunction(operand):
			return "", false
		case !isCall:
			return strings.TrimLeft(rest, ") "), true
		case strings.HasPrefix(rest, "()"):
			return strings.TrimLeft(rest[1:], ") "), true
		}
		s = rest
	}
}

func isOfOperand(c byte) bool {
	return isLetter(c) || ('0' <= c && c <= '9') || c == '.' || c == '_' || c >= 0x80
}

// isMathFunction reports whether a word before a parenthesis is a factor, a function such as f or sin, or both.
func isMathFunction(word string) bool {
	name := strings.TrimLeft(word, "0123456789.")
	return len(name) <= 1 || mathFunctions.has(strings.ToLower(name))
}

// cutOperator removes the operator between two terms.
func cutOperator(s string) (rest string, ok bool) {
	for _, long := range [...]string{"**", "<=", ">=", "==", "!="} {
		if rest, found := strings.CutPrefix(s, long); found {
			return rest, true
		}
	}
	return s[1:], strings.IndexByte("+-*/^%,:=<>", s[0]) >= 0
}
