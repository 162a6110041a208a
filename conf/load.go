package conf

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"
	"strings"

	"sluice/internal/step"
)

// maxBytes limits a configuration file. The largest one known is a hundredth of it, so a larger file is the
// wrong file.
const maxBytes = 8 << 20

// Load reads the file at path, expands the variables of the process's environment, fills in defaults and checks
// the result. The document is nil exactly when one of the problems is an error. All problems are returned at once,
// sorted by position.
func Load(path string) (*Document, Problems) {
	d, _, problems := LoadSources(path, os.LookupEnv)
	return d, problems
}

// LoadSources is [Load] with variables from env. It also returns the files that it has read or tried to read, even when
// there are errors.
func LoadSources(path string, env func(string) (string, bool)) (d *Document, sources *Sources, problems Problems) {
	sources = newSources(path)
	unread := &Document{file: path}
	failure := unread.Step("load", func() { d, problems = whole(parseFile(sources, env)) })
	return d, sources, append(problems, failure...)
}

// Step runs a step of loading or applying d. If a bug stops it, the result has an error about the whole file.
func (d *Document) Step(name string, f func()) Problems {
	if err := step.Do(name, f); err != nil {
		return Problems{{Position: Position{File: d.file}, Message: err.Error()}}
	}
	return nil
}

// LoadText is [Load], with variables from env, for the content that the file at path has or is about to get.
func LoadText(path string, content []byte, env func(string) (string, bool)) (*Document, Problems) {
	return whole(parse(newSources(path), content, env, fileFinder(path)))
}

// LoadSettings loads the file at path for a caller that needs only a few of its settings, such as
// admin.address. The other settings must not be used, and errors in them are not reported. So a client can
// reach a gateway while somebody edits its routes, and without the variables that have its secrets.
func LoadSettings(path string, settings ...string) (*Document, Problems) {
	sources := newSources(path)
	d, problems := parseFile(sources, os.LookupEnv)
	if d != nil {
		problems = slices.DeleteFunc(problems, func(p Problem) bool {
			return !slices.ContainsFunc(settings, func(s string) bool {
				if section, _, _ := strings.Cut(s, "."); p.Path == "" && p.Position.File != path {
					// An included file is not YAML, and may have the setting.
					return strings.Contains("\n"+string(sources.Text(p.Position.File)), "\n"+section+":")
				}
				return strings.HasPrefix(s+".", p.Path+".")
			})
		})
	}
	if problems.Err() != nil {
		return nil, problems
	}
	return d, problems
}

// parseFile is parse for the content of the main file.
func parseFile(sources *Sources, env func(string) (string, bool)) (*Document, Problems) {
	data, err := sources.read(sources.main)
	if err != nil {
		p := Problem{Position: Position{File: sources.main}, Message: pathless(err).Error(),
			Hint: "name a configuration file that can be read"}
		switch {
		case errors.Is(err, fs.ErrNotExist):
			p.Message, p.Hint = "there is no such file", "name another file, or write one with: sluice init"
		case errors.Is(err, fs.ErrPermission):
			p.Hint = "run this as the gateway's user, or as root"
		case IsFolder(sources.main):
			p.Hint = "name a file; one with the line include: FOLDER has the settings of all files in a folder"
		}
		return nil, Problems{p}
	}
	return parse(sources, data, env, fileFinder(sources.main))
}

// pathless removes the path from err, because the position of the problem has it.
func pathless(err error) error {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err
	}
	return err
}

// whole completes a document without errors. With errors it returns no document.
func whole(d *Document, ps Problems) (*Document, Problems) {
	if ps.Err() != nil {
		return nil, ps
	}
	d.hash = hash(d)
	return d, ps
}

// parse returns what could be read, even when there are errors, or nil when data, the content of the main file, is not
// YAML. find resolves the names of the files in the document.
func parse(sources *Sources, data []byte, env func(string) (string, bool), find func(string) string) (
	d *Document, _ Problems,
) {
	file := sources.main
	r := newReport(file)
	if len(data) > maxBytes {
		r.at(Position{File: file}, "", fmt.Sprintf("the file is larger than %v", Size(maxBytes)),
			"name a configuration file")
		return nil, r.problems
	}
	if root := parseSettings(r, sources, file, data, maxNodes); root != nil {
		dec := newDecoder(r, sources, env)
		d = &Document{file: file, provenance: dec.provenance}
		dec.findFile = find
		root, whole := dec.withIncluded(root)
		dec.value(root, reflect.ValueOf(d).Elem(), "", field{})
		deriveDefaults(d)
		if d.Store != nil {
			d.Store.URL = findInURL(d.Store.URL, func(name string) string { return dec.nameFile("store.url", name, false) })
		}
		if whole { // otherwise every name that the missing file defines would be another error
			validate(d, dec)
		}
	}
	nameInvisible(r.problems, sources)
	return d, r.finish()
}

// Sources returns the files that d was read from.
func (d *Document) Sources() *Sources { return d.sources }

// File returns the name that d was parsed under.
func (d *Document) File() string { return d.file }

// Empty reports whether the file sets nothing: it is empty, or has only comments.
func (d *Document) Empty() bool { return len(d.given) == 0 }

// Given reports whether the file has a value at a path, such as waf.mode.
func (d *Document) Given(path string) bool { return d.given[path] }

// Pos returns the position of the setting at path, such as listeners[1].tls.certificates[0].cert. A setting
// that is not in the file has the position of the nearest section around it.
func (d *Document) Pos(path string) Position {
	for p := path; ; p = parentPath(p) {
		if pos, ok := d.positions[p]; ok {
			return pos
		}
		if p == "" {
			return Position{File: d.file}
		}
	}
}

// Hash returns twelve hexadecimal digits that change whenever the effective configuration does. Nodes with the
// same file have the same hash, because the names, addresses and files in which they differ are not part of it.
// The tests are not part of it either, and a secret only through a keyed and stretched hash.
func (d *Document) Hash() string { return d.hash }

// Same reports whether o means the same as d on this node.
func (d *Document) Same(o *Document) bool { return d.digest() == o.digest() }
