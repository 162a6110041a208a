package conf

import (
	"iter"

	"go.yaml.in/yaml/v3"
)

// An opt-out, such as require: [] or limit: none, says that a route does without a setting on purpose. It means the
// same as no value, so a [Route] does not show it, and only warnings and printed configurations depend on it.

// noValue is the opt-out of sections whose empty mapping is an error, or turns them on.
const noValue = "none"

func (f field) takesNone() bool { return f.optOut != nil && f.optOut.Value == noValue }

// allValue is the opt-out of lists that admit everybody when they are absent.
const allValue = "all"

func (f field) takesAll() bool { return f.optOut != nil && f.optOut.Value == allValue }

// isAll reports whether n is the word all itself. In a variable, that word is a list with one item.
func isAll(n *yaml.Node) bool {
	n = resolved(n)
	return n.Kind == yaml.ScalarNode && n.Value == allValue
}

// isNone reports whether n is the word none, also in a variable, as in maintenance: ${MAINTENANCE:-none}.
func (d *decoder) isNone(n *yaml.Node, f field) bool {
	text, _, fault := d.expansion(f).expand(resolved(n).Value, 0)
	return fault == nil && text == noValue
}

// optOutMember returns the key of f and its opt-out, for a mapping.
func (f field) optOutMember() []*yaml.Node {
	return []*yaml.Node{{Kind: yaml.ScalarNode, Value: f.key}, new(*f.optOut)}
}

// optOut returns the member for the empty setting at path if the file has written it, and otherwise nil.
func (e encoder) optOut(path string, f field) []*yaml.Node {
	if e.doc == nil || !e.doc.decided[path] {
		return nil
	}
	return f.optOutMember()
}

// MissingOptOuts yields the position of each route that leaves out settings of its wider routes, with the keys and the
// values that would say that this is meant.
func (d *Document) MissingOptOuts() iter.Seq2[Position, []*yaml.Node] {
	return func(yield func(Position, []*yaml.Node) bool) {
		for i, keys := range d.undecided {
			if !yield(d.Pos(indexPath("routes", i)), keys.optOuts()) {
				return
			}
		}
	}
}
