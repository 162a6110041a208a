package jsonedit

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"sluice/internal/must"
)

// Kind is what a change does to a member.
type Kind uint8

const (
	inner Kind = iota // nothing itself; changes apply to what is in it
	Remove
	Rename
	Set
)

// Change is one change.
type Change struct {
	Path  string
	Kind  Kind
	Name  string // the new name, for Rename
	Value int    // which of the values to set, for Set
}

// Limits of an [Edit].
const (
	maxSteps = 16
	maxNames = 64 // in one object, so that a word has a bit for each
)

// Edit is a compiled set of changes. It is immutable.
type Edit struct{ root *node }

// node has the changes to one value.
type node struct {
	kind    Kind
	value   int
	name    []byte  // of the member
	to      []byte  // its new name, for Rename
	key     string  // the name that is written, as a JSON text
	named   []*node // members
	every   *node   // what applies to all other members, and to the elements of a list
	renames bool    // some of the members get a new name
}

// New compiles changes. The error says what is wrong with the change at index. No two changes may concern the same
// member, so their order does not matter.
func New(changes []Change) (edit *Edit, index int, err error) {
	root := new(node)
	for i, c := range changes {
		if err := root.add(c); err != nil {
			return nil, i, err
		}
	}
	for i, c := range changes {
		if c.Kind == Rename && root.changes(c) {
			return nil, i, fmt.Errorf("%q, the new name, is changed already", c.Name)
		}
	}
	root.spread()
	return &Edit{root}, 0, nil
}

func (n *node) add(c Change) error {
	steps, err := split(c.Path)
	if err != nil {
		return err
	}
	for i, step := range steps {
		if n.kind != inner {
			return fmt.Errorf("%q is changed already", strings.Join(steps[:i], "."))
		}
		if i == len(steps)-1 {
			if step == "*" {
				return fmt.Errorf("%q does not name a member", c.Path)
			}
			n.renames = n.renames || c.Kind == Rename
		}
		if n, err = n.child(step); err != nil {
			return err
		}
	}
	if n.kind != inner || len(n.named) > 0 || n.every != nil {
		return fmt.Errorf("%q is changed already", c.Path)
	}
	n.kind, n.value = c.Kind, c.Value
	if c.Kind == Rename {
		n.key, n.to = quoted(c.Name), []byte(c.Name)
	}
	return nil
}

// changes reports whether another change concerns the new name of a member.
func (n *node) changes(c Change) bool {
	steps, _ := split(c.Path)
	for _, step := range steps[:len(steps)-1] {
		n, _ = n.child(step)
	}
	at, bit := n.find([]byte(c.Name))
	own, _ := n.child(steps[len(steps)-1])
	return bit != 0 && at != own
}

// child returns the node of a step below n, and makes it if there is none.
func (n *node) child(step string) (*node, error) {
	if step == "*" {
		if n.every == nil {
			n.every = new(node)
		}
		return n.every, nil
	}
	name := []byte(step)
	if at, bit := n.find(name); bit != 0 {
		return at, nil
	}
	if len(n.named) == maxNames {
		return nil, fmt.Errorf("more than %d members of one object", maxNames)
	}
	made := &node{name: name, key: quoted(string(name))}
	n.named = append(n.named, made)
	return made, nil
}

// split splits a path at its dots, except for those after a backslash.
func split(path string) (steps []string, err error) {
	var step strings.Builder
	for i := 0; i <= len(path); i++ {
		switch {
		case i == len(path) || path[i] == '.':
			if step.Len() == 0 {
				return nil, fmt.Errorf("%q has an empty name", path)
			}
			steps = append(steps, step.String())
			step.Reset()
		case path[i] == '\\' && i+1 < len(path) && (path[i+1] == '.' || path[i+1] == '\\'):
			i++
			step.WriteByte(path[i])
		default:
			step.WriteByte(path[i])
		}
	}
	if len(steps) > maxSteps {
		return nil, fmt.Errorf("%q has more than %d names", path, maxSteps)
	}
	return steps, nil
}

func quoted(name string) string { return string(must.JSON(name)) }

// spread adds the changes for every member to those of the named ones, so that one node has all changes to a member.
// A named change wins.
func (n *node) spread() {
	for _, m := range n.named {
		if n.every != nil {
			m.merge(n.every)
		}
		m.spread()
	}
	if n.every != nil {
		n.every.spread()
	}
}

func (n *node) merge(from *node) {
	if n.kind != inner || from.kind != inner {
		return
	}
	for _, m := range from.named {
		if own, bit := n.find(m.name); bit != 0 {
			own.merge(m)
		} else if len(n.named) < maxNames {
			n.named = append(n.named, m.clone())
		}
	}
	n.renames = n.renames || from.renames
	switch {
	case from.every == nil:
	case n.every == nil:
		n.every = from.every.clone()
	default:
		n.every.merge(from.every)
	}
}

func (n *node) clone() *node {
	c := *n
	c.named = slices.Clone(n.named)
	for i, m := range c.named {
		c.named[i] = m.clone()
	}
	if n.every != nil {
		c.every = n.every.clone()
	}
	return &c
}

// find returns the changes to a member and the bit of its name, or nil if there are none.
func (n *node) find(name []byte) (*node, uint64) {
	for i, m := range n.named {
		if bytes.EqualFold(m.name, name) {
			return m, 1 << i
		}
	}
	return n.every, 0
}

// replaces reports whether one of the renamed members takes this name.
func (n *node) replaces(renamed uint64, name []byte) bool {
	if renamed == 0 {
		return false
	}
	for i, m := range n.named {
		if renamed&(1<<i) != 0 && bytes.EqualFold(m.to, name) && !bytes.EqualFold(m.name, name) {
			return true
		}
	}
	return false
}
