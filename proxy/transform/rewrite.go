package transform

import (
	"regexp"
	"strings"
)

// Rewrite replaces a text, or only one that matches.
type Rewrite struct {
	match *regexp.Regexp // nil: any text
	to    *Template
	rest  bool // to ends with the rest of the path
}

// replace returns the new text for another one. ok is false if that does not match.
func (r *Rewrite) replace(v *Values, text string) (replaced string, ok bool, missing *templatePart) {
	m := match{text: text}
	if r.match != nil {
		m.groups = r.match.FindStringSubmatchIndex(text)
		if m.groups == nil {
			return text, false, nil
		}
	}
	b, missing := r.to.append(v.Scratch[:0], v, &m)
	return string(b), true, missing
}

// Path returns the new path. It is "" if the expression does not match, or if a placeholder has no value.
func (r *Rewrite) Path(v *Values) string {
	path, _ := r.path(v)
	return path
}

func (r *Rewrite) path(v *Values) (path string, missing *templatePart) {
	path, ok, missing := r.replace(v, v.Path)
	if !ok || missing != nil {
		return "", missing
	}
	if r.rest && !strings.HasSuffix(v.Path, "/") {
		path = strings.TrimSuffix(path, "/") // /docs is not /docs/
	}
	if !strings.HasPrefix(path, "/") {
		path = "/" + path
	}
	return path, nil
}

// url returns the new URL for one in a response. ok is false if that stays.
func (r *Rewrite) url(v *Values, location string) (_ string, ok bool) {
	to, ok, missing := r.replace(v, location)
	if !ok || missing != nil {
		return location, false
	}
	if plain := r.to.parts[0].text; strings.HasPrefix(plain, "/") && !strings.HasPrefix(plain, "//") {
		to = LocalPath(to)
	}
	return to, true
}

// LocalPath makes a path begin with one slash, because two would begin a host.
func LocalPath(path string) string { return "/" + strings.TrimLeft(path, `/\`) }
