package draft

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
	"go.yaml.in/yaml/v3"
)

// maxTOMLSigns limits the signs that can begin a table or a value, each of which is built twice.
const maxTOMLSigns = 200_000

// parseTOML returns a TOML document as the tree that its YAML would have. The error begins with its line and column.
func parseTOML(text []byte) (*yaml.Node, error) {
	signs := 0
	for _, sign := range ",.=[{" {
		signs += bytes.Count(text, []byte{byte(sign)})
	}
	if signs > maxTOMLSigns {
		return nil, fmt.Errorf("1:1: the file has more than %d keys and values", maxTOMLSigns)
	}
	// The decoder finds mistakes that the parser alone does not, such as keys that are defined twice.
	if err := toml.Unmarshal(text, new(map[string]any)); err != nil {
		if e, ok := errors.AsType[*toml.DecodeError](err); ok {
			line, column := e.Position()
			return nil, fmt.Errorf("%d:%d: %s", line, column, strings.TrimPrefix(e.Error(), "toml: "))
		}
		return nil, err
	}
	root := Mapping(1)
	table := root
	var p unstable.Parser
	p.Reset(text)
	for p.NextExpression() {
		switch e := p.Expression(); e.Kind {
		case unstable.Table:
			table, _ = descend(&p, root, e.Key())
		case unstable.ArrayTable:
			list, line := descend(&p, root, e.Key())
			table = Mapping(line)
			*list = *Sequence(list.Line, append(list.Content, table)...)
		case unstable.KeyValue:
			addTOML(&p, table, e)
		}
	}
	return root, p.Error()
}

// descend returns the node that a key names below n, and the line of the key. What is missing becomes a table. Of an
// array on the way, the last element is meant.
func descend(p *unstable.Parser, n *yaml.Node, key unstable.Iterator) (_ *yaml.Node, line int) {
	for key.Next() {
		name := string(key.Node().Data)
		line = p.Shape(key.Node().Raw).Start.Line
		if n.Kind == yaml.SequenceNode {
			n = n.Content[len(n.Content)-1]
		}
		at := 0
		for at < len(n.Content) && n.Content[at].Value != name {
			at += 2
		}
		if at == len(n.Content) {
			n.Content = append(n.Content, Scalar(line, name), Mapping(line))
		}
		n = n.Content[at+1]
	}
	return n, line
}

// addTOML adds a key with its value to a table. A dotted key names tables on the way.
func addTOML(p *unstable.Parser, table *yaml.Node, e *unstable.Node) {
	value, line := descend(p, table, e.Key())
	*value = *valueTOML(p, e.Value(), line)
}

func valueTOML(p *unstable.Parser, n *unstable.Node, line int) *yaml.Node {
	switch n.Kind {
	case unstable.Array:
		list := Sequence(line)
		for children := n.Children(); children.Next(); {
			list.Content = append(list.Content, valueTOML(p, children.Node(), line))
		}
		return list
	case unstable.InlineTable:
		table := Mapping(line)
		for children := n.Children(); children.Next(); {
			addTOML(p, table, children.Node())
		}
		return table
	}
	return Scalar(line, string(n.Data)) // a [Value] reads numbers and truth from their text
}
