// Package yamltext writes large YAML documents in pieces. The library's encoder holds every event of a document until
// its end, which takes about a hundred times the size of the text. The result is the same, byte for byte.
package yamltext

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"io"
	"math"

	"go.yaml.in/yaml/v3"
)

// pieceNodes is about how many nodes are encoded at once.
const pieceNodes = 1000

// Write writes a tree with an indentation of 2. It must have no aliases and no foot comments.
func Write(out io.Writer, root *yaml.Node) error {
	w := writer{out: out, limit: pieceNodes}
	return w.writeTree(root)
}

// WriteJSON writes a JSON value as YAML, in its order, and without the braces and quotes that YAML does not need.
func WriteJSON(out io.Writer, text []byte) error {
	w := writer{out: out, limit: pieceNodes}
	return w.writeJSON(text)
}

// writer builds a document node by node, and removes what it has written.
type writer struct {
	out   io.Writer
	limit int

	root  *yaml.Node
	open  []*yaml.Node // the collections that get further members, the innermost last
	added int          // nodes since the last piece
	known int          // bytes at the start of the root's text that only stand for what has been written
	err   error
}

func (w *writer) writeTree(root *yaml.Node) error {
	w.addTree(root)
	return w.flush()
}

func (w *writer) addTree(n *yaml.Node) {
	if len(n.Content) == 0 || n.Style&yaml.FlowStyle != 0 {
		w.add(n)
		return
	}
	empty := *n
	empty.Content = nil
	w.begin(&empty)
	if n.LineComment != "" { // the encoder moves it to some later line, so the rest must be one piece
		w.limit = math.MaxInt
	}
	for _, child := range n.Content {
		w.addTree(child)
	}
	w.end()
}

func (w *writer) writeJSON(text []byte) error {
	dec := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for w.root == nil || len(w.open) > 0 {
		token, err := dec.ReadToken()
		if err != nil {
			return err
		}
		switch token.Kind() {
		case '{':
			w.begin(&yaml.Node{Kind: yaml.MappingNode})
		case '[':
			w.begin(&yaml.Node{Kind: yaml.SequenceNode})
		case '}', ']':
			w.end()
		case '"':
			w.add(&yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: token.String()})
		default:
			w.add(&yaml.Node{Kind: yaml.ScalarNode, Value: token.String()})
		}
	}
	return w.flush()
}

func (w *writer) begin(collection *yaml.Node) {
	w.add(collection)
	w.open = append(w.open, collection)
}

func (w *writer) end() { w.open = w.open[:len(w.open)-1] }

func (w *writer) add(n *yaml.Node) {
	if w.root == nil {
		w.root = n
		return
	}
	parent := w.open[len(w.open)-1]
	isBetweenMembers := len(parent.Content) > 0 && len(parent.Content)%memberNodes(parent) == 0
	if isBetweenMembers && w.added >= w.limit {
		w.cut(parent)
	}
	parent.Content = append(parent.Content, n)
	w.added++
}

// memberNodes returns how many nodes make a member of a collection.
func memberNodes(collection *yaml.Node) int {
	if collection.Kind == yaml.MappingNode {
		return 2
	}
	return 1
}

// cut writes a piece. It leaves the way to the innermost collection, and one short member in that. So the encoder
// indents the next piece itself, which matters for texts of several lines.
func (w *writer) cut(innermost *yaml.Node) {
	w.err = w.flush()
	for _, n := range w.open {
		n.Content = n.Content[len(n.Content)-memberNodes(n):]
	}
	for i := range innermost.Content {
		innermost.Content[i] = &yaml.Node{Kind: yaml.ScalarNode, Value: "x"}
	}
	w.known = len(w.encode())
	w.added = 0
}

func (w *writer) flush() error {
	text := w.encode()
	if w.err != nil {
		return w.err
	}
	_, err := w.out.Write(text[w.known:])
	return err
}

func (w *writer) encode() []byte {
	var text bytes.Buffer
	enc := yaml.NewEncoder(&text)
	enc.SetIndent(2)
	w.err = cmp.Or(w.err, enc.Encode(w.root), enc.Close())
	return text.Bytes()
}
