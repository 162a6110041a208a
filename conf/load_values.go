package conf

import (
	"reflect"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"sluice/internal/resources"
)

// ParseTree reads data with the syntax of a configuration: one YAML or JSON document whose top is a mapping,
// possibly an empty one. It may be larger than a configuration where there is memory for that.
func ParseTree(file string, data []byte) (*yaml.Node, Problems) {
	r := newReport(file)
	sources := newSources(file)
	root := parseSettings(r, sources, file, data, max(maxNodes, int(resources.Share(1024, int64(len(data))))))
	nameInvisible(r.problems, sources)
	return root, r.finish()
}

// Plain returns the value of n as encoding/json would give it for a value of type t. Where t has a text, the
// result is the text as typed: a date stays a date, and 0500 keeps its four digits. Members that t does not
// have are kept, so that the reader can refuse them.
func Plain(file string, n *yaml.Node, t reflect.Type) (any, Problems) {
	d := newDecoder(newReport(file), new(Sources), nil)
	v := d.plain(n, t, "")
	return v, d.finish()
}

var timeType = reflect.TypeFor[time.Time]()

func (d *decoder) plain(n *yaml.Node, t reflect.Type, path string) any {
	n = resolved(n)
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch n.Kind {
	case yaml.MappingNode:
		values := map[string]any{}
		for _, e := range d.entries(n, path) {
			if c, _ := firstInvisible(e.key.Value); c != 0 {
				d.warnAt(d.pos(e.key), keyPath(path, e.key.Value), "the name has "+invisibleName(c), "type it again")
			}
			values[e.key.Value] = d.plain(e.value, memberType(t, e.key.Value), keyPath(path, e.key.Value))
		}
		return values
	case yaml.SequenceNode:
		var element reflect.Type
		if t != nil && t.Kind() == reflect.Slice {
			element = t.Elem()
		}
		values := make([]any, len(n.Content))
		for i, item := range n.Content {
			values[i] = d.plain(item, element, indexPath(path, i))
		}
		return values
	}
	return d.plainScalar(n, t, path)
}

func (d *decoder) plainScalar(n *yaml.Node, t reflect.Type, path string) any {
	text := t != nil && (t.Kind() == reflect.String || reflect.PointerTo(t).Implements(textUnmarshaler))
	switch tag := n.ShortTag(); {
	case tag == "!!null":
		return nil
	case tag == "!!timestamp" && t == timeType:
		var at time.Time
		if n.Decode(&at) == nil {
			return at.Format(time.RFC3339Nano)
		}
	case tag == "!!bool" && !text:
		return strings.EqualFold(n.Value, "true")
	case (tag == "!!int" || tag == "!!float") && t != nil && reflect.Zero(t).CanInt() && !text:
		whole := reflect.New(reflect.TypeFor[int64]()).Elem()
		d.integer(scalarText{n: n, text: n.Value, tag: tag}, whole, path, field{})
		return whole.Int()
	case (tag == "!!int" || tag == "!!float") && t != nil && reflect.Zero(t).CanFloat() && !text:
		var amount Amount
		if amount.UnmarshalText([]byte(n.Value)) == nil {
			return float64(amount)
		}
	}
	if c, _ := firstInvisible(n.Value); c != 0 {
		d.warnAt(d.pos(n), path, "the value has "+invisibleName(c), "type it again")
	} else if unexpanded.MatchString(n.Value) {
		d.warnAt(d.pos(n), path, "variables are not replaced in this file",
			"write the value itself, or pass the file through envsubst")
	}
	return n.Value
}

// memberType returns the type of the member of t that JSON calls name, or nil when there is none.
func memberType(t reflect.Type, name string) reflect.Type {
	switch {
	case t == nil:
		return nil
	case t.Kind() == reflect.Map:
		return t.Elem()
	case t.Kind() != reflect.Struct:
		return nil
	}
	for _, f := range reflect.VisibleFields(t) {
		if key, _, _ := strings.Cut(f.Tag.Get("json"), ","); key == name {
			return f.Type
		}
	}
	return nil
}
