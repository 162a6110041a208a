package crs

import "strings"

// libinjection takes many texts for SQL, so it does not apply to prose and to conditions. But a sender can put any
// words before an injection, where they are a part of the service's string, or behind it in a comment. This file tells
// such values from the texts that they imitate.

// withBreakout returns the context that a value needs in place of the one for its shape. If the value may end the string
// or the number that a careless statement makes of it, that context includes libinjection. No budget counts the work in
// this file, so it must stay a quick pass over the value.
func withBreakout(context int, s string) int {
	switch {
	case context != inText && context != inSearch && context != inQuery:
		return context
	case !endsString(s, "'") && !endsString(s, `"`) && !endsNumber(s):
		return context
	case context == inQuery:
		return inValue
	}
	return inBreakout
}

// endsString reports whether SQL follows a quote. Between such quotes in a statement, all that the value itself quotes
// is read as SQL. So the first word there that is not SQL makes the statement fail, as the "s" of "it's" does.
func endsString(s, quote string) bool {
	for {
		before, rest, found := strings.Cut(s, quote)
		if !found {
			return false
		}
		quoted, after, closed := strings.Cut(rest, quote)
		if !closed && !endsStatement(rest) {
			return false // the statement's own quote would be left over
		}
		switch token := firstToken(quoted); {
		case token == "":
		case token == "/*": // the comment takes the next quote with it
			isPattern := closed && !strings.Contains(after, "*/") && !endsInWord(before) // '/*.txt'
			return !isPattern
		case followsValue.hasAnyCase(token) && !closed:
			return moreThanWords(quoted)
		case followsValue.hasAnyCase(token):
			isMention := quoted == token && !beginsWithWord(after) // the operator 'or'
			if !isMention && isClause(quoted) {
				return true
			}
		case !strings.ContainsAny(token, sqlPunctuation):
			return false
		case !closed, hasClause(quoted):
			return true
		}
		s = after
	}
}

// isClause reports whether a quoted text that begins with a keyword can be SQL, as 'In progress' cannot. It must deal
// with the string that its closing quote begins.
func isClause(quoted string) bool {
	quoted = strings.TrimSpace(quoted)
	lastWord := quoted[strings.LastIndexFunc(quoted, func(c rune) bool { return c < 'A' })+1:]
	takesValue := followsValue.hasAnyCase(lastWord) || strings.IndexByte("&(*+,-/<=>|~", quoted[len(quoted)-1]) >= 0
	return takesValue || strings.Contains(quoted, "--") || strings.Contains(quoted, "/*") ||
		hasClause(quoted)
}

// endsNumber reports whether a value is a number that SQL follows, with a comparison or a comment.
func endsNumber(s string) bool {
	digits := strings.TrimLeft(s, " -")
	rest := strings.TrimLeft(digits, "0123456789.")
	isItemOfList := strings.HasSuffix(digits[:len(digits)-len(rest)], ".")
	if len(rest) == len(digits) || isItemOfList {
		return false
	}
	token := firstToken(rest)
	continues := token == ";" || followsValue.hasAnyCase(token)
	return continues && (endsStatement(rest) || strings.ContainsAny(rest, "=<>"))
}

// endsStatement reports whether a text has something that makes a database ignore the rest of a statement.
func endsStatement(s string) bool {
	return strings.Contains(s, "--") || strings.Contains(s, "/*") || strings.ContainsAny(s, "#;\x00")
}

// firstToken returns the first word or other character of SQL, behind closing parentheses and closed comments.
func firstToken(s string) string {
	for {
		s = strings.TrimLeft(s, ") \t\n\v\f\r")
		comment, isComment := strings.CutPrefix(s, "/*")
		if !isComment {
			break
		}
		_, rest, closed := strings.Cut(comment, "*/")
		if !closed {
			return "/*"
		}
		s = rest
	}
	end := 0
	for end < len(s) && beginsWithWord(s[end:]) {
		end++
	}
	return s[:min(len(s), max(end, 1))]
}

// beginsWithWord reports whether a text begins with a character of a name or a number.
func beginsWithWord(s string) bool {
	return s != "" && (isLetter(s[0]) || ('0' <= s[0] && s[0] <= '9') || s[0] == '_')
}

func endsInWord(s string) bool { return s != "" && beginsWithWord(s[len(s)-1:]) }

// sqlPunctuation are the characters that may follow a value in SQL.
const sqlPunctuation = "!#%&*+,-/:;<=>^|"

// followsValue are the words that may follow a value in SQL.
var followsValue = set("and or xor not is isnull notnull in like ilike rlike regexp glob between collate " +
	"escape div mod sounds union except intersect where group having order limit into procedure waitfor")

// hasClause matches SQL that does more than the punctuation, option or pattern that a text quotes: '%', '--all'.
var hasClause = linearExpression(`(?is)[\s(/;]select\b|` +
	`\b(?:or|and)\b[^#]*(?:[=<>(]|--|/\*|(?:\d|true|null)\s*#)|^\s*;.*--`)

// moreThanWords matches SQL that does something before its end, unlike the rest of "it has a ' and a # in it".
var moreThanWords = linearExpression(`(?i)^[^#;]*(?:[=<>(\d]|--|/\*|\b(?:select|true|false|null|like)\b)`)
