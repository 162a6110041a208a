package openapi

import (
	"slices"
	"strings"
	"unicode/utf8"

	"sluice/internal/weburl"
)

// Found is the result for a method and a path.
type Found struct {
	Operation *Operation // nil: it is not in the document
	Allow     string     // the methods of the path, if only the method is not in the document

	document *Document
	values   []string // the values of the path's parameters
	readings []Found  // of a path that has several: all that have an operation, see [Found.WithReadings]
}

// Find returns the operation of a request. path is normalised and still escaped. Find tries it with and without the
// path of each server of the document, and then with or without the trailing slash, because frameworks redirect. A HEAD
// request falls back to GET.
func (d *Document) Find(method, path string) Found {
	s := search{method: method}
	other := path + "/"
	if strings.HasSuffix(path, "/") {
		other = strings.TrimRight(path, "/")
	}
	for _, s.wide = range []bool{false, true} {
		if f := d.findAtServers(path, &s); f.Operation != nil {
			return f
		}
		if f := d.findAtServers(other, &s); f.Operation != nil {
			return f
		}
	}
	slices.Sort(s.others)
	return Found{Allow: strings.Join(slices.Compact(s.others), ", "), document: d}
}

func (d *Document) findAtServers(path string, s *search) Found {
	find := func(path string) Found {
		op, values := d.paths.find(path, nil, s, -1)
		return Found{Operation: op, document: d, values: values}
	}
	found := find(path)
	for _, base := range d.bases {
		if rest, ok := cutRoot(path, base); ok {
			found = closer(found, find(rest))
		}
	}
	return found
}

// WithReadings returns f, which is the result of Find, or an operation that fits better to the path as FastAPI reads
// it, together with the operations of [Found.otherReadings]. Only the service knows which of them it runs, so a request
// must be valid for each. The result is named after the one that fits best. stripped is the prefix that the gateway has
// removed. FastAPI may remove it again as its root path, even if the document has no such server.
func (f *Found) WithReadings(method, path, stripped string) Found {
	found := f.orAlias(method, path, stripped)
	// An alias must not decide this alone, because the sender can choose it within a parameter.
	if f.Operation != nil && f.Operation.expectsSemicolons() && found.Operation.expectsSemicolons() {
		return found
	}
	readings := found.otherReadings(path)
	if len(readings) == 0 {
		return found
	}
	// Servlet containers cut a value only at a plain semicolon, so a client can encode one that belongs to the value.
	cutsValues := strings.Contains(path, ";")
	var all []Found
	if found.Operation != nil {
		all = append(all, found)
	}
	for _, reading := range readings {
		if reading == "" {
			continue
		}
		other := f.document.Find(method, reading)
		other = other.orAlias(method, reading, stripped)
		isSame := func(known Found) bool {
			return known.Operation == other.Operation && (!cutsValues || slices.Equal(known.values, other.values))
		}
		if other.Operation != nil && !slices.ContainsFunc(all, isSame) {
			all = append(all, other)
			found = closer(found, other)
		}
	}
	found.readings = all
	return found
}

// otherReadings returns the other paths that a request with the result f must be valid for. An invalid path is "". If
// the path has an operation, its escapes belong to values, because a client has no other way to send those characters.
func (f *Found) otherReadings(path string) []string {
	switch {
	case f.Operation == nil && weburl.HasOtherReadings(path):
		return new(weburl.Enumerator).All([]string{path})[1:]
	case f.Operation != nil && strings.Contains(path, ";"):
		return []string{weburl.DropPlainParameters.Read(path)}
	}
	return nil
}

// orAlias returns f, or an operation that fits better to the path as FastAPI reads it. FastAPI decodes slashes,
// overlooks a final line feed, and removes its root path.
func (f *Found) orAlias(method, path, root string) Found {
	found := *f
	alias := weburl.DropFinalLineFeed.Apply(weburl.DecodeSlashes.Apply(path))
	if alias != path {
		found = closer(found, f.document.Find(method, alias))
	}
	if rest, ok := cutRoot(alias, root); ok {
		found = closer(found, f.document.Find(method, rest))
	}
	return found
}

// expectsSemicolons reports whether the document puts semicolons into the path of an operation. Its service then does
// not drop them.
func (op *Operation) expectsSemicolons() bool {
	return strings.Contains(op.Template, ";") || slices.ContainsFunc(op.parameters, (*parameter).expectsSemicolons)
}

func (p *parameter) expectsSemicolons() bool {
	if p.in != "path" || p.schema == nil {
		return p.matrix
	}
	rules := p.schema.text
	return rules != nil && rules.pattern != nil && strings.Contains(rules.pattern.text, ";")
}

// isCertain reports whether all readings of the path that have an operation have the same.
func (f *Found) isCertain() bool {
	return !slices.ContainsFunc(f.readings, func(other Found) bool { return other.Operation != f.Operation })
}

// TakesRepeatedSlashes reports whether a path as it was written differs from its normal form only by repeated slashes
// in a parameter that takes any text. The check of the normal form then holds for it, too. stripped is as for
// [Found.WithReadings].
func (d *Document) TakesRepeatedSlashes(method, normal, written, stripped string) bool {
	mayBeSeparator := func(c rune) bool { return c == '\\' || c >= utf8.RuneSelf }
	if strings.ContainsFunc(written, mayBeSeparator) || !slices.Equal(segmentsOf(written), segmentsOf(normal)) {
		return false
	}
	checked := d.Find(method, normal)
	checked = checked.WithReadings(method, normal, stripped)
	sent := d.findAtServers(written, &search{method: method, wide: true})
	if sent.Operation == nil || sent.Operation != checked.Operation || !checked.isCertain() {
		return false
	}
	for i, takesAnyText := range sent.Operation.wide {
		if !takesAnyText && sent.values[i] != checked.values[i] {
			return false
		}
	}
	return true
}

// segmentsOf returns the decoded segments of a path that are not empty.
func segmentsOf(path string) []string {
	return strings.FieldsFunc(weburl.DecodePath(path), func(c rune) bool { return c == '/' })
}

// cutRoot returns the part of a path below a root, which has no trailing slash.
func cutRoot(path, root string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(path, root)
	return rest, ok && root != "" && strings.HasPrefix(rest, "/")
}

// closer chooses between two readings of a path. It returns the one that leaves less to parameters, so that /{page}
// hides no other operation. Of equal ones it returns the first.
func closer(first, second Found) Found {
	switch {
	case second.Operation == nil, second.Operation == first.Operation:
		return first
	case first.Operation == nil, second.valueBytes() < first.valueBytes():
		return second
	}
	return first
}

func (f *Found) valueBytes() (n int) {
	for _, value := range f.values {
		n += len(value)
	}
	return n
}
