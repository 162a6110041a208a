package conf

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const secretWords = `(?i)(?:toke?n|secret|passw|pwd|credential|private|api[_-]?key|webhook|dsn|authorization|cookie)`

var (
	// secretName matches keys whose values should not be shown, wherever they are: a misspelt or misplaced
	// secret is still a secret.
	secretName = regexp.MustCompile(secretWords)
	// secretLine is secretName for a text that is not YAML: everything after the colon is masked.
	secretLine = regexp.MustCompile(secretWords + `[\w-]*["']?\s*:\s*(\S.*)`)
	// userInfo is the user and password in a URL. It matches too much rather than too little, because people
	// write such passwords unescaped.
	userInfo = regexp.MustCompile(`://([^"']+)@`)
	// query is the query of a URL, which may contain tokens.
	query = regexp.MustCompile(`://[^\s"'?]*\?([^\s"'#,}\]]+)`)
	// onlyVariable is a value that names a secret and does not contain one.
	onlyVariable = regexp.MustCompile(`^\$\{(?:(?:env:)?[A-Za-z_]\w*|file:[\w./-]+)\}$`)
)

// secretSpans returns, by line, the parts of source that an excerpt must not show.
func secretSpans(source []byte) map[int][]span {
	m := masker{lines: strings.Split(string(source), "\n"), spans: map[int][]span{}, seen: map[typedNode]bool{}}
	for i, line := range m.lines {
		users, queries := userInfo.FindAllStringSubmatchIndex(line, -1), query.FindAllStringSubmatchIndex(line, -1)
		for _, at := range append(users, queries...) {
			m.add(i+1, utf8.RuneCountInString(line[:at[2]]), utf8.RuneCountInString(line[:at[3]]))
		}
	}
	docs, err := parseYAML(withoutComments(source))
	if err != nil {
		for i, line := range m.lines {
			if at := secretLine.FindStringSubmatchIndex(line); at != nil {
				m.add(i+1, utf8.RuneCountInString(line[:at[2]]), -1)
			}
		}
		return m.spans
	}
	for _, doc := range docs {
		Walk(doc, func(n *yaml.Node) { m.begin = append(m.begin, [2]int{n.Line, n.Column}) })
	}
	slices.SortFunc(m.begin, byPlace)
	for _, doc := range docs {
		m.typed(doc, reflect.TypeFor[Document](), 0)
	}
	return m.spans
}

type masker struct {
	lines []string
	spans map[int][]span
	begin [][2]int           // line and column of every node, sorted
	seen  map[typedNode]bool // so that each alias is followed only once
}

func byPlace(a, b [2]int) int { return slices.Compare(a[:], b[:]) }

// typedNode is a node that was visited as a value of some type.
type typedNode struct {
	node *yaml.Node
	typ  reflect.Type
}

// first reports whether n is visited as a t for the first time. It is false for a node that is nested too deeply.
func (m *masker) first(n *yaml.Node, t reflect.Type, depth int) bool {
	if depth > maxDepth || m.seen[typedNode{n, t}] {
		return false
	}
	m.seen[typedNode{n, t}] = true
	return true
}

func (m *masker) add(line, start, end int) { m.spans[line] = append(m.spans[line], span{start, end}) }

// typed walks n together with its expected type and masks what is a secret by type or by name. It tolerates
// errors: for a secret in the wrong place it assumes the type that was probably meant.
func (m *masker) typed(n *yaml.Node, t reflect.Type, depth int) {
	n = resolved(n)
	if !m.first(n, t, depth) {
		return
	}
	scalar := n.Kind == yaml.ScalarNode
	for t.Kind() == reflect.Pointer || (scalar && isCollection(t)) {
		t = t.Elem()
	}
	if t == secretType || (scalar && holdsSecret(t)) {
		m.hide(n, depth)
		return
	}
	if t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	switch n.Kind {
	case yaml.SequenceNode, yaml.DocumentNode:
		for _, c := range n.Content {
			m.typed(c, t, depth+1)
		}
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			key, value := n.Content[i], n.Content[i+1]
			switch f, known := fieldOf(t, key.Value); {
			case known:
				m.typed(value, f.typ, depth+1)
			case key.ShortTag() == "!!merge":
				m.typed(value, t, depth+1)
			case secretName.MatchString(key.Value):
				m.hide(value, depth)
			case t.Kind() == reflect.Map:
				m.typed(value, t.Elem(), depth+1)
			default:
				m.typed(value, t, depth+1)
			}
		}
	}
}

// holdsSecret reports whether t is a section with a key that is a secret.
func holdsSecret(t reflect.Type) bool {
	return slices.ContainsFunc(fieldsOf(t), func(f field) bool { return f.typ == secretType })
}

// hide masks n and everything in it.
func (m *masker) hide(n *yaml.Node, depth int) {
	n = resolved(n)
	if !m.first(n, nil, depth) {
		return
	}
	for _, c := range n.Content {
		m.hide(c, depth+1)
	}
	// Only a scalar has a value.
	if n.Value == "" || onlyVariable.MatchString(n.Value) || n.Line < 1 || n.Line > len(m.lines) {
		return
	}
	line := []rune(strings.TrimSuffix(m.lines[n.Line-1], "\r"))
	start := n.Column - 1
	if start > len(line) {
		return
	}
	rest := line[start:]
	if strings.HasPrefix(string(rest), n.Value) {
		m.add(n.Line, start, start+utf8.RuneCountInString(n.Value))
		return
	}
	if length := tokenLength(rest); length > 1 && (rest[0] == '"' || rest[0] == '\'') && rest[length-1] == rest[0] {
		m.add(n.Line, start, start+length)
		return
	}
	// The value has several lines, or a tag or an anchor before it: mask everything up to the next value.
	i, _ := slices.BinarySearchFunc(m.begin, [2]int{n.Line, n.Column + 1}, byPlace)
	last := len(m.lines)
	if i < len(m.begin) {
		last = max(n.Line, m.begin[i][0]-1)
	}
	m.add(n.Line, start, -1)
	for l := n.Line + 1; l <= last; l++ {
		m.add(l, 0, -1)
	}
}
