package conf

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Limits of all files of a configuration together.
const (
	maxFiles    = 10_000
	maxAllBytes = 64 << 20
	maxNetworks = 2_000_000 // of the address lists in variables and files, each time that one is named
)

// settingsFiles are the files that count when a folder is included.
var settingsFiles = []string{"*.yaml", "*.yml", "*.json"}

// includer reads the files that a configuration includes.
type includer struct {
	*decoder
	roots []*yaml.Node    // of all files, without their key include
	seen  map[string]bool // the files, with their links resolved
	bytes int
	whole bool // every file could be read
}

// withIncluded returns the settings of the main file, whose tree is root, and of all included files as one tree. whole
// is false when a file is missing from it.
func (d *decoder) withIncluded(root *yaml.Node) (merged *yaml.Node, whole bool) {
	in := includer{decoder: d, seen: map[string]bool{realPath(d.file): true}, whole: true}
	in.add(root, d.file)
	return d.merge(in.roots, reflect.TypeFor[Document](), ""), in.whole
}

// add adds the tree of a file, and then the files that it includes.
func (i *includer) add(root *yaml.Node, file string) {
	own := i.like(root)
	own.Content = nil
	i.roots = append(i.roots, own)
	var items []*yaml.Node
	for _, e := range i.entries(root, "") {
		if e.key.Value == "include" {
			items = itemsOf(e.value)
		} else {
			own.Content = append(own.Content, e.key, e.value)
		}
	}
	for _, item := range items {
		for _, included := range i.filesOf(resolved(item), filepath.Dir(file)) {
			i.read(resolved(item), included)
		}
	}
}

// fail reports that the files of item are missing.
func (i *includer) fail(item *yaml.Node, message, hint string) {
	i.whole = false
	i.report.add(Problem{Position: i.pos(item), Path: "include", Message: message, Hint: hint})
}

// filesOf returns the files that one item of include names. A relative name counts from folder.
func (i *includer) filesOf(item *yaml.Node, folder string) []string {
	var name string
	delete(i.failed, "include") // each item has its own errors
	i.scalar(item, reflect.ValueOf(&name).Elem(), "include", field{key: "include", typ: reflect.TypeFor[string]()})
	if i.failed["include"] {
		i.whole = false
	}
	if name == "" {
		return nil
	}
	dir, base := filepath.Split(name)
	if _, err := filepath.Match(base, ""); err != nil || strings.ContainsAny(dir, "*?") || strings.Contains(base, "{") {
		i.fail(item, "this is no pattern for the files of one folder",
			"write conf.d/*.yaml, or a list of such patterns")
		return nil
	}
	if !filepath.IsAbs(name) {
		name = filepath.Join(folder, name)
	}
	pattern := filePattern{filepath.Dir(name), []string{base}}
	if base == "" || IsFolder(name) {
		pattern = filePattern{filepath.Clean(name), settingsFiles}
	} else if !strings.ContainsAny(base, "*?[") {
		return []string{name}
	}
	i.sources.patterns = append(i.sources.patterns, pattern)
	files, err := pattern.files()
	if err != nil {
		i.fail(item, "the folder cannot be read: "+pathless(err).Error(),
			"create it; a relative name counts from the folder of this file")
	}
	return files
}

// read adds a file, unless it was added before.
func (i *includer) read(item *yaml.Node, file string) {
	if i.bytes > maxAllBytes || i.nodes > maxNodes || i.lines > maxLines || len(i.seen) > maxFiles {
		return // it was reported
	}
	data, err := i.sources.read(file)
	real := realPath(file)
	if i.seen[real] {
		return
	}
	i.seen[real] = true
	i.bytes += len(data)
	switch {
	case os.IsNotExist(err):
		i.fail(item, "there is no file "+file, "create it; a relative name counts from the folder of this file")
	case err != nil:
		i.fail(item, file+" cannot be read: "+pathless(err).Error(), "name files that the gateway's user may read")
	case i.bytes > maxAllBytes || len(i.seen) > maxFiles:
		i.fail(item, fmt.Sprintf("there are more than %d files, or more than %v in them", maxFiles, Size(maxAllBytes)),
			"include fewer")
	default:
		root := parseSettings(i.report, i.sources, file, data, maxNodes)
		if root == nil {
			i.whole = false
			return
		}
		Walk(root, func(n *yaml.Node) { i.origin[n] = file })
		i.add(root, file)
	}
}

func realPath(file string) string {
	if abs, err := filepath.Abs(file); err == nil {
		file = abs
	}
	if real, err := filepath.EvalSymlinks(file); err == nil {
		return real
	}
	return file
}

// merge returns one node for the values of type t that several files have at path. Lists are joined, and sections and
// tables get the keys of all files. No file overrides another: a second value is an error, and so is a second service
// or tier with the same name. t is nil for a value that cannot be merged.
func (d *decoder) merge(values []*yaml.Node, t reflect.Type, path string) *yaml.Node {
	first := values[0]
	values = slices.DeleteFunc(values, isNull)
	switch {
	case len(values) == 0:
		return first
	case len(values) == 1:
		return values[0]
	}
	for t != nil && t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	all := func(kind yaml.Kind) bool {
		return t != nil && !slices.ContainsFunc(values, func(n *yaml.Node) bool { return n.Kind != kind })
	}
	merged := d.like(values[0])
	merged.Content = nil
	switch {
	case all(yaml.SequenceNode) && t.Kind() == reflect.Slice:
		for _, n := range values {
			merged.Content = append(merged.Content, n.Content...)
		}
	case all(yaml.MappingNode) && (isSection(t) || t.Kind() == reflect.Map):
		merged.Content = d.mergeKeys(values, t, path)
	default:
		d.givenTwice(values[1], values[0], path)
		return values[0]
	}
	return merged
}

// mergeKeys returns the keys and values of several mappings.
func (d *decoder) mergeKeys(mappings []*yaml.Node, t reflect.Type, path string) (content []*yaml.Node) {
	var order []string
	byKey := map[string][]entry{}
	for _, n := range mappings {
		for _, e := range d.entries(n, path) {
			if byKey[e.key.Value] == nil {
				order = append(order, e.key.Value)
			}
			byKey[e.key.Value] = append(byKey[e.key.Value], e)
		}
	}
	for _, key := range order {
		entries, at := byKey[key], keyPath(path, key)
		value := entries[0].value
		if t.Kind() == reflect.Map {
			if len(entries) > 1 {
				d.givenTwice(entries[1].key, entries[0].key, at)
			}
		} else if f, known := fieldOf(t, key); known {
			values := make([]*yaml.Node, len(entries))
			for i, e := range entries {
				values[i] = resolved(e.value)
			}
			value = d.merge(values, f.typ, at)
		}
		content = append(content, entries[0].key, value)
	}
	return content
}

func (d *decoder) givenTwice(second, first *yaml.Node, path string) {
	d.at(d.pos(second), path, "is given twice", "remove this one, or the one in "+d.pos(first).from(d.pos(second)))
}
