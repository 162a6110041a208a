package conf

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// validate checks what the types cannot express: references between settings, combinations, and texts with a
// syntax of their own. Values that could not be decoded are already reported and are skipped.
func validate(d *Document, dec *decoder) {
	v := &validator{doc: d, dec: dec}
	v.listeners()
	v.admin()
	v.dependencies()
	v.kubernetes()
	v.auth()
	v.limits()
	v.services()
	v.routes()
	v.authorizers()
	v.logins()
	v.browser()
	v.waf()
	v.observability()
	v.misreadRoutes()
	v.unreachable()
}

type validator struct {
	doc *Document
	dec *decoder
}

func (v *validator) errorf(path, hint, format string, args ...any) {
	v.dec.at(v.pos(path), path, fmt.Sprintf(format, args...), hint)
}

func (v *validator) warnf(path, hint, format string, args ...any) {
	if !v.broken(path) {
		v.dec.warnAt(v.pos(path), path, fmt.Sprintf(format, args...), hint)
	}
}

// keyErrorf is errorf for the name of a value in a table, not for the value.
func (v *validator) keyErrorf(path, hint, format string, args ...any) {
	pos, ok := v.dec.names[path]
	if !ok {
		pos = v.pos(path)
	}
	v.dec.at(pos, path, fmt.Sprintf(format, args...), hint)
}

func (v *validator) pos(path string) Position { return v.doc.Pos(path) }

// broken reports whether path already has an error. Its value in the document is then not the one in the file.
func (v *validator) broken(path string) bool { return v.dec.failed[path] }

// given reports whether the file has a value at path.
func (v *validator) given(path string) bool { return v.dec.given[path] }

// quote quotes the value at path as a message may show it: see scalarText.shown.
func (v *validator) quote(path, value string) string {
	if written, ok := v.dec.written[path]; ok {
		return strconv.Quote(written)
	}
	return strconv.Quote(userInfo.ReplaceAllString(value, "://"+redacted+"@"))
}

// syntax reports err about the value at path.
func (v *validator) syntax(path, value string, err *valueError) {
	if err != nil {
		v.errorf(path, err.Hint, "%s %s", v.quote(path, value), err.Message)
	}
}

// reference checks that name is one of the names of something.
func (v *validator) reference(path, name, noun, section string, names []string) {
	if v.broken(path) || v.broken(section) || name == "" || slices.Contains(names, name) {
		return
	}
	hint := DidYouMean(name, noun+"s", names)
	if _, ok := v.dec.written[path]; ok {
		hint = DidYouMean("", noun+"s", names) // the name came from the environment
	}
	v.errorf(path, hint, "there is no %s %s", noun, v.quote(path, name))
}

// routeReference checks that name is the name or the path of a route.
func (v *validator) routeReference(path, name string) {
	var paths []string
	for _, rt := range v.doc.Routes {
		if rt.Name == name {
			return
		}
		paths = append(paths, rt.Path)
	}
	v.reference(path, name, "route", "routes", slices.Compact(paths))
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// unique reports the second of two equal elements of a list, compared by fold.
func (v *validator) unique(path string, list []string, fold func(string) string) {
	seen := map[string]int{}
	for i, s := range list {
		at := indexPath(path, i)
		if v.broken(at) || s == "" {
			continue
		}
		if first, ok := seen[fold(s)]; ok {
			v.errorf(at, "remove one of them", "%s stands here twice, first as %s", v.quote(at, s), indexPath(path, first))
			continue
		}
		seen[fold(s)] = i
	}
}

func same(s string) string { return s }
