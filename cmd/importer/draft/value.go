package draft

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/yamlsize"
)

// Value is a part of a YAML, JSON or TOML file. It remembers which members were read, so that the others can be listed.
// The zero Value is absent, and so is each of its members.
type Value struct {
	node *yaml.Node
	tree *tree
	key  string // with which it is a member
	file string
	line int
}

type tree struct {
	files map[*yaml.Node]string // where a node begins another file than that of its parent
	read  map[*yaml.Node]bool
}

// Parse returns the content of a file in YAML, JSON or TOML that has this text.
func Parse(file string, text []byte) (Value, error) {
	if yamlsize.Nodes(text) > maxNodes {
		return Value{}, fmt.Errorf("%s has more than %d values", file, maxNodes/2)
	}
	if strings.HasSuffix(file, ".toml") {
		node, err := parseTOML(text)
		if err != nil {
			return Value{}, fmt.Errorf("%s:%w", file, err)
		}
		return NewValue(file, node), nil
	}
	node, problems := conf.ParseTree(file, text)
	if err := problems.Err(); err != nil {
		return Value{}, err
	}
	return NewValue(file, node), nil
}

// NewValue returns a tree that was read from file.
func NewValue(file string, node *yaml.Node) Value {
	return Value{node: node, tree: &tree{read: map[*yaml.Node]bool{}}, file: file, line: node.Line}
}

// Mapping returns an empty mapping, for a tree that is made from another kind of file.
func Mapping(line int) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: line}
}

// Sequence is [Mapping] for a list.
func Sequence(line int, items ...*yaml.Node) *yaml.Node {
	return &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq", Line: line, Content: items}
}

// Scalar is [Mapping] for a text.
func Scalar(line int, text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Line: line, Value: text}
}

// Contested is the only member of a middleware about which the parts of a [Merge] disagree.
const Contested = "defined twice"

// Merge returns one tree with the members of several. Of two values at the same place, the first one counts,
// but for lists of certificates, which are joined. ignored has the second ones that differ.
func Merge(parts []Value) (all Value, ignored []Value) {
	all = NewValue("", Mapping(0))
	all.tree.files = map[*yaml.Node]string{}
	var merge func(to *yaml.Node, from Value)
	merge = func(to *yaml.Node, from Value) {
		for _, m := range from.members() {
			others := all.child(to, "", 0).members()
			i := slices.IndexFunc(others, func(other Value) bool { return strings.EqualFold(other.key, m.key) })
			switch {
			case i < 0:
				to.Content = append(to.Content, Scalar(m.line, m.key), m.node)
				all.tree.files[m.node] = m.file
			case others[i].node.Kind == yaml.MappingNode:
				before := len(ignored)
				merge(others[i].node, m)
				if len(ignored) > before && strings.EqualFold(from.key, "middlewares") {
					others[i].node.Content = []*yaml.Node{Scalar(others[i].line, Contested), Mapping(m.line)}
				}
			case others[i].node.Kind == yaml.SequenceNode && m.key == "certificates":
				others[i].node.Content = append(others[i].node.Content, m.node.Content...)
			case oneLine(others[i].node) != oneLine(m.node):
				ignored = append(ignored, m)
			}
		}
	}
	for _, part := range parts {
		merge(all.node, part)
	}
	return all, ignored
}

func (v Value) child(n *yaml.Node, key string, line int) Value {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	return Value{node: n, tree: v.tree, key: key, file: cmp.Or(v.tree.files[n], v.file), line: line}
}

// members returns the members of a mapping, with those of merge keys after its own.
func (v Value) members() (list []Value) {
	if v.node == nil || v.node.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i+1 < len(v.node.Content); i += 2 {
		key, value := v.node.Content[i], v.node.Content[i+1]
		if key.ShortTag() != "!!merge" {
			list = append(list, v.child(value, key.Value, key.Line))
			continue
		}
		merged := v.child(value, "", key.Line)
		list = append(list, merged.members()...)
		for _, one := range merged.List() {
			list = append(list, one.members()...)
		}
	}
	return list
}

// Get returns a member by one of its names. As in Go's decoders, which the other gateways use, case does not matter.
func (v Value) Get(names ...string) Value {
	for _, name := range names {
		for _, m := range v.members() {
			if strings.EqualFold(m.key, name) {
				v.tree.read[m.node] = true
				if m.node.ShortTag() == "!!null" {
					return Value{}
				}
				return m
			}
		}
	}
	return Value{}
}

// Members returns all members of a mapping, to be read by name.
func (v Value) Members() []Value {
	list := v.members()
	for _, m := range list {
		v.tree.read[m.node] = true
	}
	return list
}

// Keys returns the names of a mapping's members, which do not count as read.
func (v Value) Keys() (keys []string) {
	for _, m := range v.members() {
		keys = append(keys, m.key)
	}
	return keys
}

// List returns the elements of a list.
func (v Value) List() (list []Value) {
	if v.node == nil || v.node.Kind != yaml.SequenceNode {
		return nil
	}
	for _, n := range v.node.Content {
		list = append(list, v.child(n, "", n.Line))
	}
	return list
}

// Key returns the name of a member.
func (v Value) Key() string { return v.key }

// Exists reports whether there is a value.
func (v Value) Exists() bool { return v.node != nil }

// Text returns a scalar as text, or "".
func (v Value) Text() string {
	if v.node == nil || v.node.Kind != yaml.ScalarNode {
		return ""
	}
	return v.node.Value
}

// ListTag marks a text that may be a list with commas, such as the labels of containers have.
const ListTag = "!list"

// Texts returns the scalars of a list, or a single one.
func (v Value) Texts() (texts []string) {
	if text := v.Text(); text != "" {
		if v.node.Tag != ListTag {
			return []string{text}
		}
		for part := range strings.SplitSeq(text, ",") {
			texts = append(texts, strings.TrimSpace(part))
		}
	}
	for _, e := range v.List() {
		texts = append(texts, e.Text())
	}
	return texts
}

// Int returns a whole number, or 0.
func (v Value) Int() int64 {
	f, err := strconv.ParseFloat(v.Text(), 64) // JSON may have 10.0
	if err != nil || f < -1<<53 || f > 1<<53 {
		return 0
	}
	return int64(f)
}

// Duration returns so many units of time, or 0.
func (v Value) Duration(unit time.Duration) conf.Duration {
	return conf.Duration(time.Duration(min(max(v.Int(), 0), 1<<31)) * unit)
}

// Duration reads a time such as 30s, 1m, 500ms or 2w. A number without a unit is in seconds. 0 stands for none.
func Duration(text string) conf.Duration {
	if strings.Trim(text, "0123456789") == "" {
		text += "s"
	}
	for unit, days := range map[string]int{"w": 7, "M": 30, "y": 365} {
		if n, err := strconv.Atoi(strings.TrimSuffix(text, unit)); err == nil && strings.HasSuffix(text, unit) {
			text = strconv.Itoa(n*days) + "d"
		}
	}
	d, _ := conf.ParseDuration(strings.ReplaceAll(text, " ", ""))
	return d
}

// Bool returns whether the value is true, or otherwise when there is none.
func (v Value) Bool(otherwise bool) bool {
	if value, err := strconv.ParseBool(strings.TrimSpace(v.Text())); err == nil {
		return value
	}
	return otherwise
}

// Unused returns a remark for every member of v that was not read.
func (v Value) Unused(why string) (remarks []Remark) {
	for _, m := range v.members() {
		if !m.wasRead() {
			remarks = append(remarks, m.Lost(why)...)
		}
	}
	return remarks
}

// Done marks the value and all below it as read, so nothing in it gets a remark. It is for values that have one.
func (v Value) Done() {
	if v.node == nil {
		return
	}
	v.tree.read[v.node] = true
	for _, part := range append(v.members(), v.List()...) {
		part.Done()
	}
}

// Source returns where the value is.
func (v Value) Source() Source {
	if v.node == nil {
		return Source{}
	}
	text := v.key
	values := strings.Join(v.Texts(), ", ")
	if strings.Trim(values, ", ") != "" && !Secret(v.key) {
		text += ": " + values
	}
	return Source{File: v.file, Line: v.line, Text: text, column: v.node.Column}
}

// Secret reports whether a setting of this name holds a credential, which must not be in a comment.
func Secret(name string) bool { return secretName.MatchString(name) }

var secretName = regexp.MustCompile(`(?i)secret|password|key|token|users|credential|authorization|cookie_`)

// Lost returns a remark about the value, which counts as read.
func (v Value) Lost(why string) []Remark {
	if v.node == nil {
		return nil
	}
	v.Done()
	return []Remark{{Source: v.Source(), Why: why}}
}

// Omit returns the remark that the setting of this name, which stands in v, is [Omitted].
func (v Value) Omit(name string) Remark {
	return Remark{Source: Source{File: v.file, Line: v.line, Text: name}, Why: Omitted}
}

// Unread returns a remark for every member below v that was not read. reasons says why, by the name of the member;
// an empty reason means that nothing is lost. The names are in lower case.
func (v Value) Unread(reasons map[string]string) (remarks []Remark) {
	for _, m := range v.members() {
		why, known := reasons[strings.ToLower(m.key)]
		switch {
		case m.wasRead():
			remarks = append(remarks, m.Unread(reasons)...)
		case m.node.ShortTag() == "!!null", m.node.Kind == yaml.SequenceNode && len(m.node.Content) == 0: // unset
		case !known:
			m.Done()
			remarks = append(remarks, m.Omit(m.key))
		case why != "":
			remarks = append(remarks, m.Lost(why)...)
		}
	}
	for _, e := range v.List() {
		if e.node.Kind != yaml.MappingNode || slices.ContainsFunc(e.members(), Value.wasRead) {
			remarks = append(remarks, e.Unread(reasons)...)
			continue
		}
		title := strings.TrimSpace(v.key + " " + e.Get("name").Text())
		remarks = append(remarks, Remark{
			Source: Source{File: v.file, Line: e.line, Text: title},
			Why:    cmp.Or(reasons[strings.ToLower(v.key)], "not used here"),
		})
		e.Done()
	}
	return remarks
}

func (v Value) wasRead() bool { return v.tree.read[v.node] }
