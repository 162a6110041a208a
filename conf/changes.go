package conf

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/internal/humanize"
	"sluice/internal/must"
)

// Change is a setting that differs between two documents. Its values are YAML on one line, as [Public] shows them, so
// both are the same for a secret. Texts have the names of their variables. An absent setting has none.
type Change struct {
	Path string `json:"path"` // an item of a list is named by its first setting: routes[admin].path
	Old  string `json:"old,omitempty"`
	New  string `json:"new,omitempty"`
}

const (
	maxChangeBytes = 400 // of a path or a value
	shortList      = 8   // a list of up to so many plain values is shown as a whole
)

// Changes returns the settings that differ between two documents.
func Changes(was, now *Document) []Change { return compare("", settingOf(was), settingOf(now)) }

// Outline returns the settings that the file of d has, as YAML that [OutlineChanges] can compare with that of another
// process. It has no secrets, and no defaults, which may differ between versions.
func Outline(d *Document) string {
	written := withoutDefaults(encoder{doc: d, redact: true, public: true, concealer: d.Concealer()}.tree())
	return string(must.Get(marshal(written)))
}

// OutlineChanges returns the settings that differ between two results of [Outline]. It returns none if one is damaged.
func OutlineChanges(was, now string) []Change {
	var before, after yaml.Node
	err := cmp.Or(yaml.Unmarshal([]byte(was), &before), yaml.Unmarshal([]byte(now), &after))
	if err != nil || len(before.Content) == 0 || len(after.Content) == 0 {
		return nil
	}
	return compare("", setting{before.Content[0], before.Content[0]}, setting{after.Content[0], after.Content[0]})
}

// setting is a part of a document in two forms, of which only the first may be shown. The zero value is absent.
type setting struct{ public, plain *yaml.Node }

func settingOf(d *Document) setting {
	return setting{encoder{doc: d, redact: true, public: true, concealer: d.Concealer()}.tree(), encoder{doc: d}.tree()}
}

func compare(path string, was, now setting) (changes []Change) {
	if was.plain != nil && now.plain != nil && sameTree(was.plain, now.plain) {
		return nil
	}
	whole := func(path, before, after string) Change {
		short := func(text string) string { return humanize.Shorten(text, maxChangeBytes) }
		return Change{short(path), short(before), short(after)}
	}
	if !was.hasParts() || !now.hasParts() || (was.isShortList() && now.isShortList()) {
		return []Change{whole(path, was.text(), now.text())}
	}
	oldPaths, oldParts := was.parts(path)
	newPaths, newParts := now.parts(path)
	var kept []string // in the old order
	for _, at := range oldPaths {
		changes = append(changes, compare(at, oldParts[at], newParts[at])...)
		if newParts[at].public != nil {
			kept = append(kept, at)
		}
	}
	moved := false
	for _, at := range newPaths {
		if oldParts[at].public == nil {
			changes = append(changes, compare(at, setting{}, newParts[at])...)
			continue
		}
		if at != kept[0] && !moved {
			changes = append(changes, whole(at, "after "+kept[0], "before "+kept[0]))
			moved = true
		}
		kept = kept[1:]
	}
	return changes
}

func sameTree(a, b *yaml.Node) bool {
	return a.Kind == b.Kind && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, sameTree)
}

// hasParts reports whether s is a section, a table or a list that is not redacted as a whole.
func (s setting) hasParts() bool {
	return s.public != nil && s.public.Kind != yaml.ScalarNode && len(s.public.Content) == len(s.plain.Content)
}

func (s setting) isShortList() bool {
	return s.public.Style == yaml.FlowStyle && len(s.public.Content) <= shortList
}

// parts returns the paths of the parts of s in their order, and the parts. Items of a list are not named by their
// index, so that the others do not seem to change when one is removed.
func (s setting) parts(path string) (paths []string, byPath map[string]setting) {
	byPath = map[string]setting{}
	namesakes := map[string]int{}
	for i, n := range s.public.Content {
		var at string
		switch {
		case s.public.Kind == yaml.MappingNode && i%2 == 0:
			continue
		case s.public.Kind == yaml.MappingNode:
			at = keyPath(path, s.public.Content[i-1].Value)
		case len(n.Content) > 1:
			at = path + "[" + cmp.Or(n.Content[1].Value, strconv.Itoa(i)) + "]"
		default:
			at = path + "[" + n.Value + "]"
		}
		namesakes[at]++
		if namesakes[at] > 1 {
			at += "#" + strconv.Itoa(namesakes[at])
		}
		paths = append(paths, at)
		byPath[at] = setting{n, s.plain.Content[i]}
	}
	return paths, byPath
}

// text returns s as YAML on one line.
func (s setting) text() string {
	if s.public == nil {
		return ""
	}
	list := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: []*yaml.Node{withoutDefaults(s.public)}}
	line := strings.TrimSpace(string(must.Get(marshal(list))))
	return line[1 : len(line)-1]
}

// withoutDefaults returns a copy of n that has no comments, and only the settings that the file has.
func withoutDefaults(n *yaml.Node) *yaml.Node {
	c := &yaml.Node{Kind: n.Kind, Tag: n.Tag, Value: n.Value}
	for i, child := range n.Content {
		part := withoutDefaults(child)
		onlyDefaults := len(child.Content) > 0 && len(part.Content) == 0
		if n.Kind == yaml.MappingNode && i%2 == 1 && (child.LineComment == "default" || onlyDefaults) {
			c.Content = c.Content[:len(c.Content)-1] // its key
			continue
		}
		c.Content = append(c.Content, part)
	}
	return c
}
