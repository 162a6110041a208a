package conf

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"

	"go.yaml.in/yaml/v3"

	"sluice/internal/textfile"
	"sluice/internal/yamlsize"
)

const (
	// maxDepth is far above the depth of the deepest setting, which is six levels.
	maxDepth = 64
	// maxNodes limits the size of the document with its aliases expanded, so that a few lines of nested aliases
	// cannot become gigabytes.
	maxNodes = 1 << 19
	// maxLines limits the lines of all files, which are kept for the excerpts of problems.
	maxLines = 1 << 21
)

// parseSettings is [parseSyntax] for the bytes of a file. It adds their text to sources.
func parseSettings(r *report, sources *Sources, file string, data []byte, maxNodes int) *yaml.Node {
	text, err := textfile.Decode(data)
	sources.addSettings(file, text)
	if wrong, ok := errors.AsType[*textfile.EncodingError](err); ok {
		r.at(Position{file, wrong.Line, wrong.Column}, "", wrong.Why, "save the file as UTF-8 text")
		return nil
	}
	return parseSyntax(r, file, text, maxNodes)
}

// parseSyntax reads data as exactly one YAML document whose top is a mapping. When it cannot, it reports the
// error and returns nil. An empty document is an empty mapping, so that all defaults apply.
func parseSyntax(r *report, file string, data []byte, maxNodes int) *yaml.Node {
	if !checkControls(r, file, data) {
		return nil
	}
	r.lines += bytes.Count(data, []byte("\n"))
	if most := max(maxLines, maxNodes); r.lines > most {
		r.at(Position{File: file}, "", fmt.Sprintf("the document has more than %d lines", most),
			"name a configuration file")
		return nil
	}
	plain := withoutComments(data)
	if yamlsize.Nodes(plain) > 2*(maxNodes-r.nodes) {
		r.at(Position{File: file}, "", "the document has too many values",
			fmt.Sprintf("keep it below %d values; commas, colons and brackets in texts count, too", maxNodes))
		return nil
	}
	docs, err := parseYAML(plain)
	if err != nil {
		pos, message, hint := locateSyntax(file, data, err)
		r.at(pos, "", message, hint)
		return nil
	}
	if len(docs) > 1 {
		n := docs[1]
		r.at(Position{file, max(n.Line, 1), max(n.Column, 1)}, "", "a second document begins here",
			"keep one document in the file: remove the --- line, or split the file")
		return nil
	}
	if len(docs) == 0 {
		return &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: 1, Column: 1}
	}
	root := docs[0].Content[0]
	if root.Kind != yaml.MappingNode {
		r.at(nodePos(file, root), "", "the file holds "+kindName(root)+", not settings",
			"write settings as `key: value`, beginning with listeners, services and routes")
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

// checkControls rejects control characters, for which the YAML parser names no position.
func checkControls(r *report, file string, data []byte) bool {
	line, column := 1, 1
	for _, c := range string(data) {
		switch {
		case c == '\n':
			line, column = line+1, 1
		case c < ' ' && c != '\t' && c != '\r', c == 0x7f:
			r.at(Position{file, line, column}, "", fmt.Sprintf("the file holds the control character U+%04X", c),
				"save it as plain UTF-8 text, or name another file")
			return false
		default:
			column++
		}
	}
	return true
}

// parseYAML returns the first two documents in data that are not empty.
func parseYAML(data []byte) ([]*yaml.Node, error) {
	docs, err := parseDocuments(data)
	if err == nil || !strings.Contains(err.Error(), "Unicode character escape") {
		return docs, err
	}
	joined, back := joinSurrogates(data)
	docs, err = parseDocuments(joined)
	for _, doc := range docs {
		Walk(doc, func(n *yaml.Node) {
			if n.Kind == yaml.ScalarNode && n.Style&yaml.DoubleQuotedStyle == 0 { // a backslash is a plain character
				n.Value = back.Replace(n.Value)
			}
		})
	}
	return docs, err
}

// surrogates matches a character outside the basic plane in the JSON escape form.
var surrogates = regexp.MustCompile(`\\u[dD][89abAB][0-9a-fA-F]{2}\\u[dD][c-fC-F][0-9a-fA-F]{2}`)

// joinSurrogates replaces each pair in data by the single escape that YAML has for it. back undoes that.
func joinSurrogates(data []byte) (joined []byte, back *strings.Replacer) {
	var typed []string
	joined = surrogates.ReplaceAllFunc(data, func(pair []byte) []byte {
		high, _ := strconv.ParseUint(string(pair[2:6]), 16, 16) // the expression admits digits only
		low, _ := strconv.ParseUint(string(pair[8:]), 16, 16)
		escape := fmt.Sprintf(`\U%08x`, utf16.DecodeRune(rune(high), rune(low)))
		typed = append(typed, string(pair), escape)
		return []byte(escape)
	})
	slices.Reverse(typed) // of two spellings of a pair, the last one counts
	return joined, strings.NewReplacer(typed...)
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
		c.r.at(nodePos(c.file, n), "", "the document grows too large through its aliases",
			fmt.Sprintf("keep it below %d values; repeat less with *aliases", c.max))
		return false
	}
	c.r.textBytes += len(n.Value)
	if c.r.textBytes > max(maxAllBytes, c.max) {
		c.r.at(nodePos(c.file, n), "", "the document grows too large through its aliases",
			fmt.Sprintf("keep its texts below %v; repeat less with *aliases", Size(maxAllBytes)))
		return false
	}
	if depth > maxDepth {
		c.r.at(nodePos(c.file, n), "", fmt.Sprintf("the document is nested more than %d levels deep", maxDepth),
			"close the brackets that were opened by mistake")
		return false
	}
	if c.active[n] {
		c.r.at(nodePos(c.file, n), "", fmt.Sprintf("the anchor &%s contains itself", n.Anchor),
			"use the alias outside of what it names")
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

// Walk visits n and then all nodes in it, in the order of the text. It does not follow aliases.
func Walk(n *yaml.Node, visit func(*yaml.Node)) {
	visit(n)
	for _, child := range n.Content {
		Walk(child, visit)
	}
}

// itemsOf returns the items of a list, or any other node as the only one.
func itemsOf(n *yaml.Node) []*yaml.Node {
	n = resolved(n)
	if n.Kind == yaml.SequenceNode {
		return n.Content
	}
	return []*yaml.Node{n}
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
