package conf

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"sort"
	"strings"
	"unicode/utf8"

	"sluice/internal/textfile"
)

// locateInJSON says where and why data is not JSON, if its name or its comments show that it is meant to be. A parser
// of YAML would take a comment for the error.
func locateInJSON(file string, data []byte) (pos Position, message string, ok bool) {
	plain := textfile.PlainJSON(data)
	commented := bytes.Count(plain, []byte("/")) < bytes.Count(data, []byte("/"))
	meantAsJSON := commented || strings.HasSuffix(file, ".json")
	wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(plain, new(json.RawMessage)))
	if !ok || plain == nil || !meantAsJSON {
		return pos, "", false
	}
	before := plain[:max(wrong.Offset-1, 0)]
	column := utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]) + 1
	return Position{file, bytes.Count(before, []byte("\n")) + 1, column}, "this is not JSON: " + wrong.Error(), true
}

// locateSyntax says where and why data is not YAML. At best the parser reports a line, which is
// often that of the construct around the error. So locateSyntax finds the error by parsing
// prefixes. The parser reads from the start, so every prefix that contains the error fails with
// the same message.
//
//   - An error that the parser finds while it reads (a bad escape) is at the end of the shortest
//     such prefix.
//   - An error that it finds only later (a bracket that is never closed) is at the end of the
//     longest prefix that still parses.
func locateSyntax(file string, data []byte, err error) (Position, string, string) {
	if pos, message, ok := locateInJSON(file, data); ok {
		return pos, message, "put names and texts in double quotes, and commas between values"
	}
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	if rest, ok := strings.CutPrefix(message, "line "); ok {
		_, message, _ = strings.Cut(rest, ": ")
	}
	if len(data) > maxLocateBytes {
		return Position{file, 1, 1}, "this is not YAML: " + message, syntaxHint(message)
	}
	l := locator{lines: bytes.SplitAfter(data, []byte("\n")), err: err, budget: searchBytes}
	// The line, from 0, at the end of the shortest prefix of lines with the error.
	line := max(sort.Search(len(l.lines), func(n int) bool { return l.same(l.prefix(n, 0)) })-1, 0)
	var column int
	if foundWhileReading.MatchString(message) {
		column = l.firstFault(line)
	} else {
		line = l.lastGood(line)
		column = l.lastGoodColumn(line)
	}
	text := l.text(line)
	if tab := tabInIndent(text); tab > 0 {
		return Position{file, line + 1, tab}, "a tab indents this line", "indent with spaces"
	}
	for _, n := range []int{max(line-1, 0), line} {
		if indented := strings.TrimLeft(l.text(n), " "); strings.HasPrefix(indented, "//") {
			column = len(l.text(n)) - len(indented) + 1
			return Position{file, n + 1, column}, "this is not a comment in YAML", "begin a comment with #"
		}
	}
	if above := l.text(max(line-1, 0)); strings.Contains(message, "mapping values") && line > 0 &&
		strings.IndexByte(text, ':') == column-1 && !strings.Contains(above, ":") && !blankLine(above) {
		column = len(above) - len(strings.TrimLeft(above, " -")) + 1
		return Position{file, line, column}, "this is not YAML: there is no colon in this line", "write `key: value`"
	}
	hint := syntaxHint(message)
	if unquotedVariable.MatchString(text) && strings.Contains(message, "expected ',' or") {
		hint = `inside braces and brackets put quotes around a variable: "${NAME}"`
	}
	return Position{file, line + 1, column}, "this is not YAML: " + message, hint
}

// unquotedVariable matches ${ where YAML takes its brace as the beginning of a mapping.
var unquotedVariable = regexp.MustCompile(`[{\[].*[^"'\w]\$\{`)

// foundWhileReading matches the errors that the parser finds while it reads, and not only at the end of a construct.
var foundWhileReading = regexp.MustCompile(
	`escape|cannot start any token|unknown anchor|mapping values|hexdecimal|alphabetic`)

// maxLocateBytes limits the text in which an error is searched for, because each step parses a prefix of it
// again.
const maxLocateBytes = 256 << 10

type locator struct {
	lines  [][]byte
	err    error
	budget int // bytes that may still be parsed
}

// searchBytes limits the search to a fraction of a second.
const searchBytes = 16 << 20

func (l *locator) parse(text []byte) error {
	l.budget -= len(text)
	if l.budget < 0 {
		return errors.New("out of budget")
	}
	_, err := parseYAML(text)
	return err
}

// prefix returns the first n lines, and from the next one the given number of runes.
func (l *locator) prefix(n, runes int) []byte {
	p := bytes.Join(l.lines[:n], nil)
	if runes > 0 {
		p = append(p, string([]rune(l.text(n))[:runes])...)
	}
	return p
}

func (l *locator) text(line int) string { return strings.TrimRight(string(l.lines[line]), "\r\n") }

func (l *locator) good(text []byte) bool { return l.parse(text) == nil }

func (l *locator) same(text []byte) bool {
	err := l.parse(text)
	return err != nil && err.Error() == l.err.Error()
}

// firstFault returns the column in line at which the error appears.
func (l *locator) firstFault(line int) int {
	runes := []rune(l.text(line))
	if _, name, ok := strings.Cut(l.err.Error(), "unknown anchor '"); ok {
		name, _, _ = strings.Cut(name, "'")
		if before, _, ok := strings.Cut(string(runes), "*"+name); ok {
			return utf8.RuneCountInString(before) + 1
		}
	}
	n := sort.Search(len(runes), func(n int) bool { return l.same(l.prefix(line, n)) })
	for n > 1 && n <= len(runes) && runes[n-1] == ' ' {
		n-- // the space after a colon decides what the colon means
	}
	if n > 1 && n <= len(runes) && runes[n-2] == '\\' {
		n--
	}
	return max(n, 1)
}

// lastGood returns the line after the longest prefix of lines that parses,
// looking back from line.
func (l *locator) lastGood(line int) int {
	n := line
	for n > 0 && n > line-200 && !l.good(l.prefix(n, 0)) {
		n--
	}
	for n < len(l.lines)-1 && blankLine(l.text(n)) {
		n++
	}
	return n
}

// lastGoodColumn returns the column after which line no longer parses.
func (l *locator) lastGoodColumn(line int) int {
	text := l.text(line)
	runes := []rune(text)
	indent := len(text) - len(strings.TrimLeft(text, " "))
	for n := min(len(runes), 400); n > indent; n-- {
		if l.good(l.prefix(line, n)) {
			return min(n+1, max(len(runes), 1))
		}
	}
	return indent + 1
}

func blankLine(line string) bool {
	t := strings.TrimSpace(line)
	return t == "" || t[0] == '#'
}

// tabInIndent returns the column of a tab before the first word of line, or 0.
func tabInIndent(line string) int {
	indent := len(line) - len(strings.TrimLeft(line, " -\t"))
	return strings.IndexByte(line[:indent], '\t') + 1
}

func syntaxHint(message string) string {
	for _, h := range []struct{ part, hint string }{
		{"mapping values are not allowed", "put a value that holds \": \" in quotes, or begin a new line"},
		{"expected ',' or", "close the bracket or brace, and put commas between its values"},
		{"unexpected end of stream", "close the quote"},
		{"could not find expected ':'", "write `key: value`"},
		{"did not find expected key", "indent the line like its neighbours"},
		{"did not find expected '-'", "indent the line like its neighbours"},
		{"unknown anchor",
			"define it with &name in this file before it is used as *name; put a value that begins with * in quotes"},
		{"cannot start any token", "put the value in quotes"},
		{"alphabetic or numeric", "put a value that begins with * or & in quotes"},
		{"escape", "use single quotes, in which a backslash is only a backslash"},
		{"exceeded max depth", "close the brackets that were opened by mistake"},
	} {
		if strings.Contains(message, h.part) {
			return h.hint
		}
	}
	return "write settings as `key: value`, indented with spaces"
}
