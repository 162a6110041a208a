package transform

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"sluice/conf"
	"sluice/internal/jsonedit"
	"sluice/internal/must"
	"sluice/internal/regex"
)

// Compiler compiles settings that conf has checked. Its methods take the path of the setting in the document.
type Compiler struct {
	// Patterns bounds the regular expressions of the route that is compiled. nil: each is bounded alone.
	Patterns *regex.Budget
	// Problem reports an error in a setting.
	Problem func(path string, err error)
	// Claims gets the claims that placeholders name, which the verifier of tokens must then provide.
	Claims []string
}

// Route is what changes need to know of their route.
type Route struct {
	Path     string                 // its pattern
	Reserves func(name string) bool // reports whether only the gateway may write a header
}

// URL compiles the template of a URL on a route with this pattern.
func (c *Compiler) URL(text, pattern string) *Template { return c.template(text, inURL, pattern, nil) }

// Path compiles the rewrite of a request's path on a route with this pattern. It returns nil for nil.
func (c *Compiler) Path(path string, r *conf.Rewrite, pattern string) *Rewrite {
	return c.rewrite(path, r, inPath, pattern)
}

// SetHeaders compiles changes that only set headers, by name.
func (c *Compiler) SetHeaders(texts map[string]string) *FieldChanges {
	return c.fieldChanges(&conf.FieldChanges{Set: texts}, Route{}, true)
}

// Request compiles what a route changes in its requests. It returns nil for nil.
func (c *Compiler) Request(path string, r *conf.RequestChanges, rt Route) *Request {
	if r == nil {
		return nil
	}
	out := &Request{
		Method:  r.Method,
		Headers: c.fieldChanges(r.Headers, rt, true),
		path:    c.Path(path+".path", r.Path, rt.Path),
		query:   c.fieldChanges(r.Query, rt, false),
		body:    c.bodyChanges(path+".body", r.Body, rt),
	}
	if r.Host != "" {
		out.host = c.URL(r.Host, rt.Path)
	}
	return out
}

// Response compiles what a route changes in its responses. It returns nil for nil.
func (c *Compiler) Response(path string, r *conf.ResponseChanges, rt Route) *Response {
	if r == nil {
		return nil
	}
	out := &Response{
		Headers:      c.fieldChanges(r.Headers, rt, true),
		status:       make(map[int]int, len(r.Status)),
		location:     c.rewrite(path+".location", r.Location, inURL, rt.Path),
		cookiePath:   c.rewrite(path+".cookies.path", r.Cookies.Path, inURL, rt.Path),
		cookieDomain: c.rewrite(path+".cookies.domain", r.Cookies.Domain, inURL, rt.Path),
		body:         c.bodyChanges(path+".body", r.Body, rt),
	}
	for from, to := range r.Status {
		out.status[must.Get(strconv.Atoi(strings.TrimSuffix(from, "xx")))] = to // conf has checked it
	}
	return out
}

func (c *Compiler) compilePattern(expression string) (*regexp.Regexp, error) {
	if c.Patterns == nil {
		return regex.Compile(expression)
	}
	return c.Patterns.Compile(expression)
}

func (c *Compiler) rewrite(path string, r *conf.Rewrite, place *charset, pattern string) *Rewrite {
	if r == nil {
		return nil
	}
	out := &Rewrite{rest: strings.HasSuffix(r.To, "/{path.*}")}
	var groups groupFinder
	if r.Match != "" {
		expression, err := c.compilePattern(`^(?:` + r.Match + `)$`)
		if err != nil {
			c.Problem(path+".match", err)
			return nil
		}
		out.match = expression
		groups = func(name string) int {
			if n, err := strconv.Atoi(name); err == nil {
				return n
			}
			return expression.SubexpIndex(name)
		}
	}
	out.to = c.template(r.To, place, pattern, groups)
	return out
}

func (c *Compiler) bodyChanges(path string, b *conf.BodyChanges, rt Route) *bodyChanges {
	if b == nil {
		return nil
	}
	edit, _, err := jsonedit.New(b.Changes())
	if err != nil {
		c.Problem(path, err)
	}
	out := &bodyChanges{
		edit: edit, max: int(b.Max), passes: b.Over == "pass",
		tag: fmt.Sprintf("-%06x", xxhash.Sum64String(fmt.Sprint(*b))&0xffffff),
	}
	for _, name := range slices.Sorted(maps.Keys(b.Set)) {
		member := jsonTemplate{json: string(b.Set[name])}
		if text, ok := b.Set[name].Text(); ok {
			member.text = c.template(text, inText, rt.Path, nil)
		}
		out.set = append(out.set, member)
	}
	return out
}

// fieldChanges compiles changes to headers, or to the parameters of a query.
func (c *Compiler) fieldChanges(f *conf.FieldChanges, rt Route, isHeader bool) *FieldChanges {
	if f == nil {
		return nil
	}
	canonical := func(name string) string {
		if isHeader {
			return http.CanonicalHeaderKey(name)
		}
		return name
	}
	templates := func(texts map[string]string) (out []fieldTemplate) {
		for _, written := range slices.Sorted(maps.Keys(texts)) {
			name := canonical(written)
			out = append(out, fieldTemplate{name, c.template(texts[written], placeOf(name, isHeader), rt.Path, nil)})
		}
		return out
	}
	out := &FieldChanges{set: templates(f.Set), add: templates(f.Add), append: templates(f.Append)}
	for _, name := range f.Remove {
		out.remove = append(out.remove, canonical(name))
	}
	for _, written := range slices.Sorted(maps.Keys(f.Rename)) {
		from := canonical(written)
		out.rename = append(out.rename, renaming{from, canonical(f.Rename[written]), isHeader && rt.Reserves(from)})
	}
	return out
}

// placeOf returns the characters that a value may have in a field.
func placeOf(name string, isHeader bool) *charset {
	switch {
	case !isHeader:
		return inText // parameters are escaped as a whole
	case name == "Cookie" || name == "Set-Cookie":
		return inCookie
	}
	return inHeader
}
