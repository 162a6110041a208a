package conf

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"sluice/internal/regex"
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
	v.selfService()
	v.routes()
	v.authorizers()
	v.logins()
	v.browser()
	v.waf()
	v.logs()
	v.alerts()
	v.usage()
	v.notices()
	v.misreadRoutes()
	v.mcp()
	v.addressLists()
	v.uploadsInQueues()
	v.unreachable()
	v.lostProtection()
	v.unservedNames()
	v.emptiedRules()
	v.tests()
}

type validator struct {
	doc *Document
	dec *decoder

	ofPolicy bool         // the only route is that of a RoutePolicy
	patterns regex.Budget // for all regular expressions

	namedRoutes map[string]bool // the names and paths by which other settings select routes
}

// errorf reports an error, unless path has one already. So a check need not ask [validator.broken] about its own path.
func (v *validator) errorf(path, hint, format string, args ...any) {
	v.dec.at(v.doc.Pos(path), path, fmt.Sprintf(format, args...), hint)
}

func (v *validator) warnf(path, hint, format string, args ...any) {
	if !v.broken(path) {
		v.dec.warnAt(v.doc.Pos(path), path, fmt.Sprintf(format, args...), hint)
	}
}

// advisef warns of a setting that a released version has found ready for production, which it therefore remains.
func (v *validator) advisef(path, hint, format string, args ...any) {
	if v.broken(path) {
		return
	}
	v.dec.add(v.doc.Advice(path, fmt.Sprintf(format, args...), hint))
}

// keyErrorf is errorf for the name of a value in a table, not for the value.
func (v *validator) keyErrorf(path, hint, format string, args ...any) {
	v.dec.at(cmp.Or(v.dec.names[path], v.doc.Pos(path)), path, fmt.Sprintf(format, args...), hint)
}

// broken reports whether path already has an error. Its value in the document is then not the one in the file.
func (v *validator) broken(path string) bool { return v.dec.failed[path] }

// given reports whether the file has a value at path.
func (v *validator) given(path string) bool { return v.dec.given[path] }

// expanded reports whether the value at path has a variable, so that no message may show it.
func (v *validator) expanded(path string) bool { return v.dec.written[path] != "" }

// eitherGiven returns the first of two paths that the file has.
func (v *validator) eitherGiven(one, two string) string {
	if v.given(one) {
		return one
	}
	return two
}

// quote quotes the value at path as a message may show it: see scalarText.shown.
func (v *validator) quote(path, value string) string {
	if written, ok := v.dec.written[path]; ok {
		return strconv.Quote(written)
	}
	return strconv.Quote(userInfo.ReplaceAllString(value, "://"+redacted+"@"))
}

// invalid reports an error whose message begins with the value at path.
func (v *validator) invalid(path, value, what, hint string) {
	v.errorf(path, hint, "%s %s", v.quote(path, value), what)
}

// syntax reports err, which may be nil, about the value at path.
func (v *validator) syntax(path, value string, err *valueError) {
	if err != nil {
		v.invalid(path, value, err.Message, err.Hint)
	}
}

// url checks the URL at path. It returns nil when there is none, or it is wrong.
func (v *validator) url(path, text string, schemes ...string) *url.URL {
	if text == "" {
		return nil
	}
	u, err := webURL(text, schemes...)
	v.syntax(path, text, err)
	return u
}

// withoutUser refuses a URL, which may be nil, that has a user or a password.
func (v *validator) withoutUser(path string, u *url.URL, hint string) {
	if u != nil && u.User != nil {
		v.errorf(path, hint, "the URL holds a user or a password")
	}
}

// texts yields the path and the text of each item of a list that could be read.
func (v *validator) texts(path string, list []string) iter.Seq2[string, string] {
	return func(yield func(at, text string) bool) {
		for i, text := range list {
			if at := indexPath(path, i); text != "" && !v.broken(at) && !yield(at, text) {
				return
			}
		}
	}
}

// members yields the path and the name of each member of a table, in the order of the names.
func members[V any](path string, table map[string]V) iter.Seq2[string, string] {
	return func(yield func(at, name string) bool) {
		for _, name := range sortedKeys(table) {
			if !yield(keyPath(path, name), name) {
				return
			}
		}
	}
}

// reference checks that name is one of the names of something.
func (v *validator) reference(path, name, noun string, names []string) {
	section := noun + "s"
	if v.broken(path) || v.broken(section) || name == "" || slices.Contains(names, name) {
		return
	}
	var hint string
	switch {
	case v.dec.full():
	case v.expanded(path):
		hint = DidYouMean("", section, names)
	default:
		hint = DidYouMean(name, section, names)
	}
	v.errorf(path, hint, "there is no %s %s", noun, v.quote(path, name))
}

// routeReference checks that name is the name or the path of a route.
func (v *validator) routeReference(path, name string) {
	v.noteNamedRoute(name)
	var paths []string
	for _, rt := range v.doc.Routes {
		if rt.Name == name {
			return
		}
		paths = append(paths, rt.Path)
	}
	v.reference(path, name, "route", slices.Compact(paths))
}

func (v *validator) noteNamedRoute(name string) {
	if v.namedRoutes == nil {
		v.namedRoutes = map[string]bool{}
	}
	v.namedRoutes[name] = true
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// unique reports the second of two equal elements of a list, compared by fold.
func (v *validator) unique(path string, list []string, fold func(string) string) {
	first := map[string]string{}
	for at, text := range v.texts(path, list) {
		if first[fold(text)] == "" {
			first[fold(text)] = at
		} else {
			v.invalid(at, text, "stands here twice, first as "+first[fold(text)], "remove one of them")
		}
	}
}

func same(s string) string { return s }
