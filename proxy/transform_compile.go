package proxy

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"sluice/conf"
	"sluice/internal/jsonedit"
	"sluice/internal/must"
)

// rewrite replaces a text, or only one that matches.
type rewrite struct {
	match *regexp.Regexp // nil: any text
	to    *template
	rest  bool // to ends with the rest of the path
}

// replace returns the new text for another one. ok is false if that does not match.
func (r *rewrite) replace(req *request, text string) (replaced string, ok bool, missing *templatePart) {
	m := match{text: text}
	if r.match != nil {
		if m.groups = r.match.FindStringSubmatchIndex(text); m.groups == nil {
			return text, false, nil
		}
	}
	b, missing := r.to.append(req.scratch[:0], req, &m)
	return string(b), true, missing
}

// path returns the new path, or "" if the client's stays.
func (r *rewrite) path(req *request) (path string, missing *templatePart) {
	path, ok, missing := r.replace(req, req.path)
	switch {
	case !ok || missing != nil:
		return "", missing
	case r.rest && !strings.HasSuffix(req.path, "/"):
		path = strings.TrimSuffix(path, "/") // /docs is not /docs/
	}
	if !strings.HasPrefix(path, "/") {
		path = "/" + path
	}
	return path, nil
}

func (c *compiler) rewrite(path string, r *conf.Rewrite, keep *charset, rt *route) *rewrite {
	if r == nil {
		return nil
	}
	out := &rewrite{rest: strings.HasSuffix(r.To, "/{path.*}")}
	var groups groupFinder
	if r.Match != "" {
		var err error
		if out.match, err = regexp.Compile(`^(?:` + r.Match + `)$`); err != nil {
			c.fault(path+".match", err)
			return nil
		}
		groups = func(name string) int {
			if n, err := strconv.Atoi(name); err == nil {
				return n
			}
			return out.match.SubexpIndex(name)
		}
	}
	out.to = c.template(r.To, keep, rt.path, groups)
	return out
}

// requestChanges compiles what a route changes in its requests.
func (c *compiler) requestChanges(path string, r *conf.RequestChanges, rt *route) *requestChanges {
	if r == nil {
		return nil
	}
	out := &requestChanges{
		path:    c.rewrite(path+".path", r.Path, inPath, rt),
		method:  r.Method,
		headers: c.fieldChanges(r.Headers, rt, true),
		query:   c.fieldChanges(r.Query, rt, false),
		body:    c.bodyChanges(path+".body", r.Body, rt),
	}
	if r.Host != "" {
		out.host = c.template(r.Host, inURL, rt.path, nil)
	}
	return out
}

// bodyChanges compiles changes to a JSON body.
func (c *compiler) bodyChanges(path string, b *conf.BodyChanges, rt *route) *bodyChanges {
	if b == nil {
		return nil
	}
	out := &bodyChanges{max: int(b.Max), passes: b.Over == "pass", tag: fmt.Sprintf("-%06x", xxhash.Sum64String(fmt.Sprint(*b))&0xffffff)}
	for _, name := range slices.Sorted(maps.Keys(b.Set)) {
		v := jsonTemplate{json: string(b.Set[name])}
		if text, ok := b.Set[name].Text(); ok {
			v.text = c.template(text, inText, rt.path, nil)
		}
		out.set = append(out.set, v)
	}
	var err error
	out.edit, _, err = jsonedit.New(b.Changes())
	c.fault(path, err)
	return out
}

// writtenFields returns the names of all request headers that the route writes, also if a client may send them.
func (f *fieldChanges) writtenFields() (names []string) {
	for _, r := range f.rename {
		names = append(names, r.to)
	}
	for _, t := range slices.Concat(f.set, f.add, f.append) {
		names = append(names, t.name)
	}
	return names
}

// droppedFields returns the names of the request headers that a client cannot send to the service, not even in a
// trailer.
func (f *fieldChanges) droppedFields() (names []string) {
	names = append(names, f.remove...)
	for _, r := range f.rename {
		names = append(names, r.from)
		if r.own {
			names = append(names, r.to)
		}
	}
	for _, t := range f.set {
		names = append(names, t.name)
	}
	return names
}

// responseChanges compiles what a route changes in its answers.
func (c *compiler) responseChanges(path string, r *conf.ResponseChanges, rt *route) *responseChanges {
	if r == nil {
		return nil
	}
	out := &responseChanges{
		location:     c.rewrite(path+".location", r.Location, inURL, rt),
		cookiePath:   c.rewrite(path+".cookies.path", r.Cookies.Path, inURL, rt),
		cookieDomain: c.rewrite(path+".cookies.domain", r.Cookies.Domain, inURL, rt),
		headers:      c.fieldChanges(r.Headers, rt, true),
		body:         c.bodyChanges(path+".body", r.Body, rt),
	}
	if len(r.Status) > 0 {
		out.status = make(map[int]int)
	}
	for from, to := range r.Status {
		out.status[must.Get(strconv.Atoi(strings.TrimSuffix(from, "xx")))] = to // conf has checked it
	}
	return out
}
