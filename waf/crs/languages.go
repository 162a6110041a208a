package crs

import (
	"strings"

	"github.com/corazawaf/coraza/v3/experimental/plugins/plugintypes"

	"sluice/waf/prefilter"
	"sluice/waf/transform"
)

// isStatement reports whether a value begins as a statement of SQL or InfluxQL does.
func isStatement(s string) bool {
	isSpace := func(r rune) bool { return r == ' ' || r == '\t' || r == '\r' || r == '\n' }
	s = strings.TrimLeftFunc(s, isSpace)
	for strings.HasPrefix(s, "-- ") { // editors send the comments, too
		_, s, _ = strings.Cut(s, "\n")
		s = strings.TrimLeftFunc(s, isSpace)
	}
	end := strings.IndexFunc(s[:min(len(s), 10)], isSpace)
	return end > 0 && statements.has(strings.ToLower(s[:end]))
}

var statements = set("select insert update delete create alter drop with merge explain show describe grant revoke truncate")

// isScript is isStatement for a place where one is expected. It knows more beginnings, which other values have, too.
func isScript(s string) bool { return isStatement(s) || script().MatchString(s) }

var script = expression(`(?is)^(?:[\s(]|--[^\n]*\n|/\*[^!].*?\*/)*` +
	`(?:select|with|values|call|exec|execute|begin|declare|use|set|pragma|copy|desc|kill|replace|analyze|vacuum)[\s(;*]`)

// isSelect reports whether a value is a complete SQL query. An injection is not one, because it must first end the
// string around it.
func isSelect(s string) bool {
	return len(s) > 6 && s[6] == ' ' && strings.EqualFold(s[:6], "select") && wholeSelect().MatchString(s)
}

var wholeSelect = expression(`(?i)^select [\w., ()*]+ from [\w.]+` +
	`(?: (?:where|order by|group by|limit) [^;#]*)?$`)

// isCondition reports whether a value is an SQL condition that is not valid JavaScript. In JavaScript, one name
// cannot follow another.
func isCondition(s string) bool {
	return !strings.ContainsAny(s, "\r\n\\`/;{}\"") && condition().MatchString(s)
}

var condition = expression(`(?i)^[a-z_][\w.]*\s*(?:=|<>|!=|<=?|>=?)\s*(?:\d+|'[^']*')\s+(?:and|or)\s+[a-z_]|` +
	`^[a-z_][\w.]*\s+(?:not\s+)?` + patternOperator + `\s+'`)

// patternOperator matches the operators with which the dialects of SQL compare a text with a pattern.
const patternOperator = `(?:[ir]?like|regexp|glob|similar\s+to)`

// searchForWord matches a whole condition such as name LIKE '%iris%', whose percent signs libinjection takes for
// arithmetic. It has no room for an attack.
var searchForWord = expression(`(?i)^[a-z_][\w.]* (?:not )?i?like '%\w+(?:[.-]\w+)*%'$`)

// isFilterExpression reports whether a value begins as a condition of any language does, with a name that is compared
// or a function of one, and closes all of its strings. An injection begins with the end of a value.
func isFilterExpression(s string) bool {
	return strings.Count(s, "'")%2 == 0 && strings.Count(s, `"`)%2 == 0 && filterExpression().MatchString(s)
}

var filterExpression = expression(`(?i)^[\s(!]*(?:not\s+)?(?:\w+\(\s*)*[a-z_@{\[][\w./:@{}\[\]-]*\)*` +
	`(?:\s*(?:[=!<>~]=?|[:,])|\s+(?:eq|ne|gt|ge|lt|le|co|sw|ew|pr|in|is|not|like|between|has|contains)\b|` +
	`\s+` + patternOperator + `\s+['"])|^\(+[a-z]+\s+(?:and|or)\s+\pL`)

// isSelector reports whether a value begins like a query of Prometheus or Loki, with names and values of labels.
func isSelector(s string) bool { return s != "" && s[0] == '{' && selector().MatchString(s) }

var selector = expression(`^\{\s*[A-Za-z_]\w*\s*(?:=~?|!=|!~)\s*"`)

// isSeriesQuery reports whether a value is a query of Prometheus or Loki. It has something that only these have, and
// nothing that ends a string or a statement of SQL in single quotes, or runs a command.
func isSeriesQuery(s string) bool {
	if !strings.ContainsAny(s, "({[") {
		return false
	}
	bare := quotedTexts().ReplaceAllString(s, `""`)
	return !strings.ContainsAny(bare, "';`\\&#") && !strings.Contains(bare, "--") && !strings.Contains(bare, "/*") &&
		strings.Count(bare, "(") == strings.Count(bare, ")") && seriesQuery().MatchString(bare)
}

var (
	quotedTexts = expression(`"(?:[^"\\]|\\.)*"|` + "`[^`]*`")
	seriesQuery = expression(`\{\s*\w+\s*(?:=~?|!=|!~)\s*""|\[(?:\d+[smhdwy]\w*|\$\w+)(?::\w*)?\]|` +
		`\b(?:by|without|on|ignoring)\s*\([\w\s,]*\)|` +
		`^[\s\d(*/+-]*(?:sum|avg|min|max|count|topk|bottomk|abs|absent|ceil|floor|round|scalar|vector|time|timestamp|sort|sort_desc|` +
		`ln|log2|log10|exp|sqrt|sgn|clamp\w*|day\w+|hour|minute|month|year|stddev|stdvar|quantile)` +
		`\([\w:\s(),*/+.-]*\)[\w:\s()*/+.<>=!^%-]*$`)
)

// isGraphQL reports whether a value begins as an operation of GraphQL does.
func isGraphQL(s string) bool { return graphQL().MatchString(s) }

var graphQL = expression(`^\s*(?:(?:query|mutation|subscription|fragment)\b[\w\s]*[({]|\{\s*\w+\s*[\w:]*\s*(?:\(\s*\w+\s*:|[{}]))`)

// sqlOperator is @detectSQLi for APIs, see hasSQLInjection.
const sqlOperator = "detectSQLiWithWords"

// hasSQLInjection is libinjection for values that have anything of SQL. By the order of their tokens alone, it takes
// phone numbers, addresses and "50% off -- today only" for a number and a comment.
func hasSQLInjection(s string) bool {
	if !hasSQL(s) {
		return false
	}
	found, _ := prefilter.IsSQLi(plainNames.Replace(transform.FoldLookAlikes(s)))
	return found
}

// plainNames renames the words of max-age and min-fresh, which libinjection takes for functions. Without a parenthesis,
// a database reads them as any other name.
var plainNames = strings.NewReplacer("max-", "mxx-", "Max-", "Mxx-", "min-", "mnn-")

// hasSQL reports whether a value can end a string or a statement, compares, calls a function, has a word of a
// condition, or is one number and a comment.
func hasSQL(s string) bool {
	s = transform.FoldLookAlikes(s)
	if isPlainURL(s) {
		return false
	}
	begin := 0 // of the current word
	for i, c := range []byte(s) {
		if isLetter(c) {
			continue
		}
		switch c {
		case '\'', '"', '`', ';', '=', '|', '\\':
			return true
		case '(', '&', '@', '!':
			calls := c == '(' && i > begin
			if calls || strings.HasPrefix(s[i:], "&&") || strings.HasPrefix(s[i:], "@@") || strings.HasSuffix(s[:i+1], "/*!") {
				return true
			}
		}
		if ofConditions.hasAnyCase(s[begin:i]) {
			return true
		}
		begin = i + 1
	}
	if begin < len(s) {
		return ofConditions.hasAnyCase(s[begin:])
	}
	if s == "" || s[len(s)-1] >= '0' { // it ends with no comment
		return false
	}
	rest := strings.TrimLeft(strings.TrimLeft(s, "-0123456789"), ") ")
	return len(rest) < len(s) && rest != "" && strings.Trim(rest, "-#/* ") == ""
}

// isPlainURL reports whether a value is a URL that libinjection passes, as the tests check. None of its fingerprints
// begins with a word and a colon. It only begins elsewhere for a quote, and only gives up at a comment or a brace.
func isPlainURL(s string) bool {
	return (strings.HasPrefix(s, "https://") || strings.HasPrefix(s, "http://")) && !strings.ContainsAny(s, `'"*{`)
}

var ofConditions = set("and or xor union select having where like rlike regexp between order group limit case " +
	"waitfor exec from into insert update delete drop null declare")

// askForSQLWords gives rule 942100 the operator for APIs, which reads characters outside ASCII itself.
func (f rootFS) askForSQLWords() {
	const next = "\\\n    "
	const actions = `" ` + next + `"id:942100,` + next + "phase:2," + next + "block," + next + "capture," + next + "t:none,"
	f.replace(sqlFile, "@detectSQLi"+actions+"t:utf8toUnicode,", "@"+sqlOperator+actions)
}

// sqlDetector is the operator for the engine.
type sqlDetector struct{}

// Evaluate implements [plugintypes.Operator].
func (sqlDetector) Evaluate(_ plugintypes.TransactionState, value string) bool {
	return hasSQLInjection(value)
}
