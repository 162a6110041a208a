package conf

import (
	"cmp"
	"encoding"
	"reflect"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
)

// field has the tags of one struct field.
type field struct {
	owner string // name of the struct
	name  string // of the struct field
	key   string
	enum  []string
	need  bool
	or    []string // keys that may stand in place of a needed one
	short bool
	lines bool   // a text that may have several lines
	file  string // not empty for the name of a file
	empty string // the hint for a list without items; "": it may have none
	min   string
	max   string
	index []int
	typ   reflect.Type

	preset     *yaml.Node // the default; nil: none
	presetText string     // as the tag has it
	optOut     *yaml.Node // nil: it has none
	retired    bool       // it is accepted, but not offered
}

// element returns the field for an item of a list or a table.
func (f field) element() field {
	return field{owner: f.owner, key: f.key, enum: f.enum, file: f.file, typ: f.typ.Elem()}
}

var fieldCache sync.Map // reflect.Type → []field

// fieldsOf returns the settings of struct t in their order, including those of inline structs. Other types have none.
func fieldsOf(t reflect.Type) []field {
	if t.Kind() != reflect.Struct {
		return nil
	}
	if fs, ok := fieldCache.Load(t); ok {
		return fs.([]field)
	}
	var fs []field
	for sf := range t.Fields() {
		key, option, _ := strings.Cut(sf.Tag.Get("yaml"), ",")
		if option == "inline" {
			for _, f := range fieldsOf(sf.Type) {
				f.index = slices.Concat(sf.Index, f.index)
				if f.need { // an inline struct can set another minimum for what it needs
					f.min = cmp.Or(sf.Tag.Get("min"), f.min)
				}
				fs = append(fs, f)
			}
			continue
		}
		if key == "" {
			continue
		}
		fs = append(fs, newField(t, sf, key))
	}
	fieldCache.Store(t, fs)
	return fs
}

func newField(owner reflect.Type, sf reflect.StructField, key string) field {
	tag := sf.Tag.Get
	f := field{
		owner:      owner.Name(),
		name:       sf.Name,
		key:        key,
		index:      sf.Index,
		typ:        sf.Type,
		need:       tag("need") != "",
		or:         strings.Split(tag("or"), "|"),
		short:      tag("short") != "",
		lines:      tag("lines") != "",
		file:       tag("file"),
		retired:    tag("retired") != "",
		empty:      tag("empty"),
		min:        tag("min"),
		max:        tag("max"),
		presetText: tag("default"),
	}
	if words := tag("enum"); words != "" {
		f.enum = strings.Split(words, "|")
	}
	if f.presetText != "" {
		f.preset = must.Get(parseYAML([]byte(f.presetText)))[0].Content[0]
	}
	if text := tag("optout"); text != "" {
		f.optOut = must.Get(parseYAML([]byte(text)))[0].Content[0]
	}
	return f
}

// fieldOf returns the setting of struct t named key.
func fieldOf(t reflect.Type, key string) (field, bool) {
	for _, f := range fieldsOf(t) {
		if f.key == key {
			return f, true
		}
	}
	return field{}, false
}

// keysOf returns the keys that struct t offers, in their order.
func keysOf(t reflect.Type) (keys []string) {
	for _, f := range fieldsOf(t) {
		if !f.retired {
			keys = append(keys, f.key)
		}
	}
	return keys
}

// shortField returns the setting that a plain text in place of struct t sets.
func shortField(t reflect.Type) (field, bool) {
	for _, f := range fieldsOf(t) {
		if f.short {
			return f, true
		}
	}
	return field{}, false
}

var (
	textUnmarshaler = reflect.TypeFor[encoding.TextUnmarshaler]()
	secretType      = reflect.TypeFor[Secret]()
	oneOrMoreType   = reflect.TypeFor[OneOrMore]()
)

// oneOrMore reports whether t is a list whose only item needs no list around it.
func oneOrMore(t reflect.Type) bool { return t == oneOrMoreType || t == hostsType }

// holdsTexts reports whether the items of list t can be written as plain values.
func holdsTexts(t reflect.Type) bool {
	_, short := shortField(t.Elem())
	return short || !isSection(t.Elem())
}

// isCollection reports whether t is a list or a table.
func isCollection(t reflect.Type) bool { return t.Kind() == reflect.Slice || t.Kind() == reflect.Map }

// innermost returns the type of the values in t, through all pointers, lists and tables.
func innermost(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer || isCollection(t) {
		t = t.Elem()
	}
	return t
}

// isUnit reports whether values of t are read by their own UnmarshalText.
func isUnit(t reflect.Type) bool { return reflect.PointerTo(t).Implements(textUnmarshaler) }

// isSection reports whether t is a struct of settings.
func isSection(t reflect.Type) bool { return t.Kind() == reflect.Struct && !isUnit(t) }

// unitForm says how values of a unit type are written.
type unitForm struct {
	noun    string
	example string
	pattern string // ECMA 262, for the schema
}

var unitForms = map[reflect.Type]unitForm{
	reflect.TypeFor[Duration](): {"a duration", "500ms, 30s, 5m, 1h30m or 14d",
		`^(0|([0-9]+(\.[0-9]*)?(d|h|m|s|ms|us|µs|ns))+)$`},
	reflect.TypeFor[Period](): {"a period", "1m, 1h, 30d, day, week or month",
		`^((([0-9]+(\.[0-9]*)?(d|h|m|s|ms|us|µs|ns))+)|day|week|month)$`},
	reflect.TypeFor[Size](): {"a size", "512B, 64KiB, 1MiB or 10GB",
		`^(0|[0-9]+(\.[0-9]*)?(B|[kKMGT]B|[KMGT]iB))$`},
	reflect.TypeFor[Rate]():    {"a rate", "50/s, 600/m or 1000/h", `^[0-9]+(\.[0-9]*)?/[smhd]$`},
	reflect.TypeFor[Percent](): {"a share", "20% or 0.2", `^[0-9]+(\.[0-9]*)?%?$`},
	reflect.TypeFor[Amount]():  {"an amount", "20, 0.15 or 1_000_000", `^[0-9][0-9_]*(\.[0-9]*)?$`},
	reflect.TypeFor[Time](): {"a time", "2026-11-26T12:00:00Z",
		`^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]+)?(Z|[+-][0-9]{2}:[0-9]{2})$`},
	reflect.TypeFor[Prefix](): {"a network", "10.0.0.0/8, 2001:db8::/32 or a single address",
		`^[0-9a-fA-F:.]+(/[0-9]{1,3})?$`},
}

const anyName = ":NAME"

// enumWord returns the word of an enum that stands for a text, such as cookie:NAME for cookie:session.
func enumWord(text string) string {
	if kind, _, named := strings.Cut(text, ":"); named {
		return kind + anyName
	}
	return text
}
