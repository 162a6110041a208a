package conf

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// provenance says, by their paths, where the settings of a document came from.
type provenance struct {
	sources   *Sources
	positions map[string]Position
	given     map[string]bool   // paths with a value in the file
	decided   map[string]bool   // paths of settings with an opt-out that the file has, with that or any other value
	written   map[string]string // what the file has where a variable was expanded
	fromFile  map[string]bool   // paths whose value came from ${file:…}
	replaced  map[string]string // by path, the variable or file whose default is in the value
	absent    map[string]bool   // paths whose variable or file is not there; true: the value is a secret or a header's
	undecided map[int]keySet    // by the index of a route, what it leaves out of its wider routes
	needed    map[int]keySet    // by the index of a route, the opt-outs without which the file does not load
	covered   map[int][]string  // by the index of a route, the paths that its opens lacks

	variableLists map[string]bool // paths of lists that have a variable or a file, even an empty one

	// variables returns the name of each value of a variable or a file. It is a function, so that fmt prints no secret.
	variables func() map[string]string
}

// decoder walks a YAML tree and the types of document.go together, and notes where each value came from.
type decoder struct {
	*report
	provenance
	env      func(string) (string, bool)
	findFile func(name string) string // see [fileFinder]
	origin   map[*yaml.Node]string    // the files of the nodes that are not from the main file
	parts    map[*yaml.Node]listPart
	routes   map[string]*yaml.Node // as they are written, by their paths
	names    map[string]Position   // of the names in tables
	suspect  map[string]bool       // paths whose value is probably not what was meant
	defaults bool                  // decoding a default: nothing is recorded
}

// newDecoder returns a decoder for the files of sources. A nil env is an empty environment.
func newDecoder(r *report, sources *Sources, env func(string) (string, bool)) *decoder {
	if env == nil {
		env = func(string) (string, bool) { return "", false }
	}
	variables := map[string]string{}
	return &decoder{
		report: r, env: env, origin: map[*yaml.Node]string{}, parts: map[*yaml.Node]listPart{},
		names: map[string]Position{}, suspect: map[string]bool{}, routes: map[string]*yaml.Node{},
		provenance: provenance{sources: sources, positions: map[string]Position{}, given: map[string]bool{},
			written: map[string]string{}, fromFile: map[string]bool{}, absent: map[string]bool{},
			decided: map[string]bool{}, undecided: map[int]keySet{}, replaced: map[string]string{},
			needed: map[int]keySet{}, covered: map[int][]string{}, variableLists: map[string]bool{},
			variables: func() map[string]string { return variables }},
	}
}

func (d *decoder) pos(n *yaml.Node) Position { return nodePos(cmp.Or(d.origin[n], d.file), n) }

// like returns a copy of n, which has the same position.
func (d *decoder) like(n *yaml.Node) *yaml.Node {
	c := *n
	if file, ok := d.origin[n]; ok {
		d.origin[&c] = file
	}
	return &c
}

// value decodes n into v. f is the field that v is, or that contains it. It reports whether a value was given.
func (d *decoder) value(n *yaml.Node, v reflect.Value, path string, f field) bool {
	n = resolved(n)
	d.record(path, n)
	t := v.Type()
	if t.Kind() == reflect.Pointer {
		v.Set(reflect.New(t.Elem()))
		if given := d.value(n, v.Elem(), path, f); !given {
			v.SetZero()
			return false
		}
		return true
	}
	if t.Kind() == reflect.Interface {
		return d.anyValue(n, v, path, f)
	}
	list := t.Kind() == reflect.Slice && t != hostsType
	composite := list || t.Kind() == reflect.Map || isSection(t) || t == errorBodyType
	if composite && isNull(n) {
		if !f.need { // otherwise the error "is missing" follows
			d.warnAt(d.pos(n), path, "has no value and counts as absent", "remove the key, or give it a value")
		}
		return false
	}
	switch {
	case isSection(t):
		d.section(n, v, path)
	case t.Kind() == reflect.Slice:
		return d.list(n, v, path, f)
	case t.Kind() == reflect.Map:
		d.table(n, v, path, f)
	case t == errorBodyType:
		v.SetString(d.errorBody(n, path))
	default:
		return d.scalar(n, v, path, f)
	}
	return true
}

func (d *decoder) record(path string, n *yaml.Node) {
	if !d.defaults {
		d.positions[path] = d.pos(n)
	}
}

// section decodes a mapping into a struct.
func (d *decoder) section(n *yaml.Node, v reflect.Value, path string) {
	t := v.Type()
	if n.Kind != yaml.MappingNode {
		short, ok := shortField(t)
		if ok && n.Kind == yaml.ScalarNode {
			at := keyPath(path, short.key)
			d.given[at] = d.value(n, v.FieldByIndex(short.index), at, short) && !d.defaults
			if !d.given[at] && short.need {
				d.at(d.pos(n), at, "is empty", "write "+short.hint())
			}
			d.fill(v, path, map[string]bool{short.key: true})
			return
		}
		hint := groupHint(t)
		if _, isLimit := fieldOf(t, "requests"); isLimit && MeansUnlimited(n.Value) {
			hint = unlimitedHint(path)
		}
		d.wrongKind(n, path, "a group of settings", hint)
		return
	}
	if t == routeType {
		d.routes[path] = n
	}
	given := map[string]bool{}
	for _, e := range d.entries(n, path) {
		key := e.key.Value
		f, known := fieldOf(t, key)
		if !known {
			if path != "" || !strings.HasPrefix(key, "x-") { // those are places for anchors
				d.unknownKey(e.key, path, t)
			}
			continue
		}
		at := keyPath(path, key)
		if f.takesAll() && isAll(e.value) {
			d.decided[at] = true
			continue
		}
		if f.optOut != nil && !f.takesAll() && !isNull(resolved(e.value)) { // an empty variable does not say all
			d.decided[at] = true
		}
		if f.takesNone() && d.isNone(e.value, f) {
			continue
		}
		given[key] = d.value(e.value, v.FieldByIndex(f.index), at, f)
		if given[key] && !d.defaults {
			d.given[at] = true
		}
	}
	for _, f := range fieldsOf(t) {
		replaced := slices.ContainsFunc(f.or, func(key string) bool { return given[key] })
		if f.need && !given[f.key] && !replaced {
			d.at(d.pos(n), keyPath(path, f.key), "is missing", "add it: "+f.hint())
		}
	}
	d.fill(v, path, given)
}

// fill sets the fields of struct v that were not given to their defaults.
func (d *decoder) fill(v reflect.Value, path string, given map[string]bool) {
	for _, f := range fieldsOf(v.Type()) {
		at := keyPath(path, f.key)
		if given[f.key] || d.failed[at] {
			continue
		}
		fv := v.FieldByIndex(f.index)
		if f.preset != nil {
			was := d.defaults
			d.defaults = true
			d.value(f.preset, fv, at, f)
			d.defaults = was
		} else if isSection(f.typ) {
			d.fill(fv, at, nil)
		}
	}
}

// groupHint shows how a group of settings is written: with its required settings, or else with its first.
func groupHint(t reflect.Type) string {
	keys := keysOf(t)
	var needed []string
	for _, f := range fieldsOf(t) {
		if f.need {
			needed = append(needed, f.key+": …")
		}
	}
	if needed == nil {
		needed = []string{keys[0] + ": …"}
	}
	return "write {" + strings.Join(needed, ", ") + "}; " + DidYouMean("", "keys here", keys)
}

func (d *decoder) unknownKey(key *yaml.Node, path string, t reflect.Type) {
	hint := ""
	if !d.full() {
		keys := keysOf(t)
		hint = cmp.Or(foreignKeyHint(key.Value, keys), DidYouMean(ourName(key.Value, keys), "keys here", keys))
	}
	d.at(d.pos(key), keyPath(path, key.Value), "unknown key", hint)
}

// table decodes a mapping into a map with names as keys.
func (d *decoder) table(n *yaml.Node, v reflect.Value, path string, f field) {
	if n.Kind != yaml.MappingNode {
		d.wrongKind(n, path, "names with their values", "write `name: value` lines, or {name: value}")
		return
	}
	v.Set(reflect.MakeMap(v.Type()))
	for _, e := range d.entries(n, path) {
		name := e.key.Value
		at := keyPath(path, name)
		if name == "" {
			d.at(d.pos(e.key), at, "the name is empty", "give it a name")
			continue
		}
		if strings.ContainsFunc(name, control) {
			d.at(d.pos(e.key), at, "the name holds a line break or a control character", "give it a plain name")
			continue
		}
		if c, _ := firstInvisible(name); c != 0 {
			d.warnAt(d.pos(e.key), at, "the name has "+invisibleName(c), "type it again")
		} else if strings.Contains(name, "${") {
			d.warnAt(d.pos(e.key), at, "variables are not replaced in names", "write the name itself")
		}
		if !d.defaults {
			d.names[at] = d.pos(e.key)
		}
		item := reflect.New(v.Type().Elem()).Elem()
		if value := resolved(e.value); isNull(value) {
			d.record(at, value)
			d.at(d.pos(e.key), at, "has no value", "give it a value, or remove the name")
		} else {
			d.value(value, item, at, f.element())
		}
		// The name exists even when its value is wrong, so a reference to it is not another problem.
		v.SetMapIndex(reflect.ValueOf(name), item)
	}
}

type entry struct{ key, value *yaml.Node }

// entries returns the pairs of mapping n with its merge keys (<<) expanded. The mapping's own keys take
// precedence, then the first of the merged ones. A key that is twice in one mapping is an error.
func (d *decoder) entries(n *yaml.Node, path string) []entry {
	var own, merged []entry
	seen := map[string]*yaml.Node{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := resolved(n.Content[i]), n.Content[i+1]
		switch {
		case key.Kind != yaml.ScalarNode:
			d.at(d.pos(key), "", "a key must be a word", "write `key: value`")
		case key.ShortTag() == "!!merge":
			merged = append(merged, d.merged(value, path)...)
		case seen[key.Value] != nil:
			d.failed[keyPath(path, key.Value)] = false // report it even when the first one is wrong too
			d.givenTwice(key, seen[key.Value], keyPath(path, key.Value))
		default:
			seen[key.Value] = key
			own = append(own, entry{key, value})
		}
	}
	for _, e := range merged {
		if seen[e.key.Value] == nil {
			seen[e.key.Value] = e.key
			own = append(own, e)
		}
	}
	return own
}

// merged returns the pairs that <<: n adds.
func (d *decoder) merged(n *yaml.Node, path string) (all []entry) {
	for _, item := range itemsOf(n) {
		item = resolved(item)
		if item.Kind == yaml.MappingNode {
			all = append(all, d.entries(item, path)...)
		} else {
			d.at(d.pos(item), "", "<< can only merge groups of settings", "write <<: *name, or <<: [*one, *two]")
		}
	}
	return all
}

// wrongKind reports that n is not of the kind that path needs.
func (d *decoder) wrongKind(n *yaml.Node, path, want, hint string) {
	if strings.HasPrefix(n.Tag, "!include") {
		hint = includeHint
	}
	d.at(d.pos(n), path, "must be "+want+", not "+kindName(n), hint)
}

func lowerFirst(s string) string {
	if len(s) > 1 && s[1] >= 'a' && s[1] <= 'z' {
		return strings.ToLower(s[:1]) + s[1:]
	}
	return s
}
