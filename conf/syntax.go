package conf

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"sort"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"sluice/internal/textfile"
)

const (
	// maxDepth is far above the depth of the deepest setting, which is six levels.
	maxDepth = 64
	// maxNodes limits the size of the document with its aliases expanded, so that a few lines of nested aliases
	// cannot become gigabytes.
	maxNodes = 1 << 19
)

// parseSyntax reads data as exactly one YAML document whose top is a mapping. When it cannot, it reports the
// error and returns nil. An empty document is an empty mapping, so that all defaults apply.
func parseSyntax(r *report, file string, data []byte, maxNodes int) *yaml.Node {
	if !checkText(r, file, data) {
		return nil
	}
	docs, err := parseYAML(withoutComments(data))
	if err != nil {
		if pos, message, ok := locateInJSON(file, data); ok {
			r.at(pos, "", message, "put names and texts in double quotes, and commas between values")
			return nil
		}
		pos, message, hint := locateSyntax(file, data, err)
		r.at(pos, "", message, hint)
		return nil
	}
	if len(docs) > 1 {
		n := docs[1]
		r.at(Position{file, max(n.Line, 1), max(n.Column, 1)}, "", "a second document begins here", "keep one document in the file: remove the --- line, or split the file")
		return nil
	}
	if len(docs) == 0 {
		return &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: 1, Column: 1}
	}
	root := docs[0].Content[0]
	if root.Kind != yaml.MappingNode {
		r.at(nodePos(file, root), "", "the file holds "+kindName(root)+", not settings", "write settings as `key: value`, beginning with listeners, services and routes")
		return nil
	}
	c := treeCheck{r: r, file: file, max: maxNodes, active: map[*yaml.Node]bool{}}
	if !c.walk(root, 1) {
		return nil
	}
	return root
}

// withoutComments returns JSON with comments in a form that is also YAML, and any other text as it is.
func withoutComments(data []byte) []byte {
	if plain := textfile.PlainJSON(data); json.Valid(plain) {
		return plain
	}
	return data
}

// locateInJSON says where and why data is not JSON, if its name or its comments show that it is meant to be. A parser of
// YAML would take a comment for the error.
func locateInJSON(file string, data []byte) (pos Position, message string, ok bool) {
	plain := textfile.PlainJSON(data)
	commented := bytes.Count(plain, []byte("/")) < bytes.Count(data, []byte("/"))
	wrong, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(plain, new(json.RawMessage)))
	if !ok || plain == nil || !commented && !strings.HasSuffix(file, ".json") {
		return pos, "", false
	}
	before := plain[:max(wrong.Offset-1, 0)]
	column := utf8.RuneCount(before[bytes.LastIndexByte(before, '\n')+1:]) + 1
	return Position{file, bytes.Count(before, []byte("\n")) + 1, column}, "this is not JSON: " + wrong.Error(), true
}

// checkText refuses data that is not UTF-8 text.
func checkText(r *report, file string, data []byte) bool {
	line, column := 1, 1
	for rest := data; len(rest) > 0; {
		c, n := utf8.DecodeRune(rest)
		message := ""
		switch {
		case len(rest) == len(data) && (bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))):
			message = "the file is UTF-16 text whose end is cut off"
		case c == utf8.RuneError && n == 1:
			message = fmt.Sprintf("the file is not UTF-8 text: the byte 0x%02X here is none, but %q in Latin-1", rest[0], rune(rest[0]))
		case c == 0:
			message = "the file holds a NUL byte; it may be UTF-16 text"
		case c < ' ' && c != '\t' && c != '\n' && c != '\r', c == 0x7f:
			message = fmt.Sprintf("the file holds the control character U+%04X", c)
		}
		if message != "" {
			r.at(Position{file, line, column}, "", message, "save it as plain UTF-8 text, or name another file")
			return false
		}
		if c == '\n' {
			line, column = line+1, 1
		} else {
			column++
		}
		rest = rest[n:]
	}
	return true
}

// parseYAML returns the first two documents in data that are not empty.
func parseYAML(data []byte) ([]*yaml.Node, error) {
	docs, err := parseDocuments(data)
	if err == nil || !strings.Contains(err.Error(), "Unicode character escape") {
		return docs, err
	}
	joined, typed := joinSurrogates(data)
	if len(typed) == 0 {
		return nil, err
	}
	if docs, err = parseDocuments(joined); err != nil {
		return nil, err
	}
	var pairs []string
	for escape, pair := range typed {
		pairs = append(pairs, escape, pair)
	}
	back := strings.NewReplacer(pairs...)
	for _, n := range docs {
		restore(n, back)
	}
	return docs, nil
}

// parseDocuments is parseYAML without support for JSON's escapes. It turns a panic of the parser, which has had
// some, into an error.
func parseDocuments(data []byte) (docs []*yaml.Node, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the text cannot be read as YAML")
		}
	}()
	dec := yaml.NewDecoder(bytes.NewReader(data))
	for len(docs) < 2 {
		var n yaml.Node
		if err := dec.Decode(&n); err == io.EOF {
			break
		} else if err != nil {
			return nil, err
		}
		if len(n.Content) > 0 && !isNull(n.Content[0]) { // --- may be at either end
			docs = append(docs, &n)
		}
	}
	return docs, nil
}

// treeCheck limits depth and size with aliases expanded, so that all later code can follow aliases freely.
type treeCheck struct {
	r      *report
	file   string
	max    int
	active map[*yaml.Node]bool // the nodes around the current one
}

func (c *treeCheck) walk(n *yaml.Node, depth int) bool {
	if c.r.nodes++; c.r.nodes > c.max {
		c.r.at(nodePos(c.file, n), "", "the document grows too large through its aliases", fmt.Sprintf("keep it below %d values; repeat less with *aliases", c.max))
		return false
	}
	if depth > maxDepth {
		c.r.at(nodePos(c.file, n), "", fmt.Sprintf("the document is nested more than %d levels deep", maxDepth), "close the brackets that were opened by mistake")
		return false
	}
	if c.active[n] {
		c.r.at(nodePos(c.file, n), "", fmt.Sprintf("the anchor &%s contains itself", n.Anchor), "use the alias outside of what it names")
		return false
	}
	c.active[n] = true
	defer delete(c.active, n)
	if n.Kind == yaml.AliasNode {
		return c.walk(n.Alias, depth+1)
	}
	for _, child := range n.Content {
		if !c.walk(child, depth+1) {
			return false
		}
	}
	return true
}

// resolved follows an alias to its node. An alias never refers to another alias.
func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

func nodePos(file string, n *yaml.Node) Position { return Position{file, n.Line, n.Column} }

// kindName returns a noun for n that users understand.
func kindName(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a group of settings"
	case yaml.SequenceNode:
		return "a list"
	}
	switch n.ShortTag() {
	case "!!int", "!!float":
		return "a number"
	case "!!bool":
		return "true or false"
	case "!!null":
		return "nothing"
	}
	return "text"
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
	l := locator{lines: bytes.SplitAfter(data, []byte("\n")), err: err, budget: searchBytes}
	message := strings.TrimPrefix(err.Error(), "yaml: ")
	if rest, ok := strings.CutPrefix(message, "line "); ok {
		_, message, _ = strings.Cut(rest, ": ")
	}
	if len(data) > maxLocateBytes {
		return Position{file, 1, 1}, "this is not YAML: " + message, syntaxHint(message)
	}
	line := l.sameFault()
	var column int
	if foundWhileReading(message) {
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
			return Position{file, n + 1, len(l.text(n)) - len(indented) + 1}, "this is not a comment in YAML", "begin a comment with #"
		}
	}
	if above := l.text(max(line-1, 0)); strings.Contains(message, "mapping values") && line > 0 &&
		strings.IndexByte(text, ':') == column-1 && !strings.Contains(above, ":") && !blankLine(above) {
		indent := len(above) - len(strings.TrimLeft(above, " -"))
		return Position{file, line, indent + 1}, "this is not YAML: there is no colon in this line", "write `key: value`"
	}
	hint := syntaxHint(message)
	if unquotedVariable.MatchString(text) && strings.Contains(message, "expected ',' or") {
		hint = `inside braces and brackets put quotes around a variable: "${NAME}"`
	}
	return Position{file, line + 1, column}, "this is not YAML: " + message, hint
}

// unquotedVariable matches ${ where YAML takes its brace as the beginning of a mapping.
var unquotedVariable = regexp.MustCompile(`[{\[].*[^"'\w]\$\{`)

// maxLocateBytes limits the text in which an error is searched for, because each step parses a prefix of it
// again.
const maxLocateBytes = 256 << 10

// foundWhileReading reports whether the parser finds this error while it reads, and not only at the end of a
// construct.
func foundWhileReading(message string) bool {
	for _, part := range []string{"escape", "cannot start any token", "unknown anchor", "mapping values", "hexdecimal", "alphabetic"} {
		if strings.Contains(message, part) {
			return true
		}
	}
	return false
}

type locator struct {
	lines  [][]byte
	err    error
	budget int // bytes that may still be parsed
}

// searchBytes limits the search to a fraction of a second.
const searchBytes = 16 << 20

func (l *locator) parse(text []byte) error {
	if l.budget -= len(text); l.budget < 0 {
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

func (l *locator) good(text []byte) bool {
	return l.parse(text) == nil
}

func (l *locator) same(text []byte) bool {
	err := l.parse(text)
	return err != nil && err.Error() == l.err.Error()
}

// sameFault returns the line, from 0, at the end of the shortest prefix of lines with the error.
func (l *locator) sameFault() int {
	n := sort.Search(len(l.lines), func(n int) bool { return l.same(l.prefix(n, 0)) })
	return max(n-1, 0)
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
	for i, c := range []byte(line) {
		if c == '\t' {
			return i + 1
		}
		if c != ' ' && c != '-' {
			break
		}
	}
	return 0
}

func syntaxHint(message string) string {
	for _, h := range []struct{ part, hint string }{
		{"mapping values are not allowed", "put a value that holds \": \" in quotes, or begin a new line"},
		{"expected ',' or", "close the bracket or brace, and put commas between its values"},
		{"unexpected end of stream", "close the quote"},
		{"could not find expected ':'", "write `key: value`"},
		{"did not find expected key", "indent the line like its neighbours"},
		{"did not find expected '-'", "indent the line like its neighbours"},
		{"unknown anchor", "define it with &name in this file before it is used as *name; put a value that begins with * in quotes"},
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
