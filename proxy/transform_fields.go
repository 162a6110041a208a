package proxy

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/proxy/upstream"
)

// fieldChanges are compiled changes to headers or to the parameters of a query.
type fieldChanges struct {
	remove           []string
	rename           []renaming
	set, add, append []fieldTemplate
}

type renaming struct {
	from, to string
	own      bool // the gateway alone writes from, so a client's own to is removed even without it
}

type fieldTemplate struct {
	name string
	text *template
}

// fields are headers or parameters that can be changed.
type fields interface {
	// get returns the values of a name, which must not be changed.
	get(name string) []string
	// set replaces all values of a name; with "" it removes them.
	set(name, value string)
	// more adds a value after set.
	more(name, value string)
}

func (c *fieldChanges) apply(f fields, req *request) {
	for _, name := range c.remove {
		f.set(name, "")
	}
	for i := range c.rename {
		r := &c.rename[i]
		values := f.get(r.from)
		if len(values) == 0 && !r.own {
			continue
		}
		values = slices.Clone(values)
		f.set(r.from, "")
		replace(f, r.to, values)
	}
	for i := range c.set {
		f.set(c.set[i].name, c.set[i].text.orEmpty(req))
	}
	for i := range c.add {
		if text := c.add[i].text.orEmpty(req); text != "" && len(f.get(c.add[i].name)) == 0 {
			f.set(c.add[i].name, text)
		}
	}
	for i := range c.append {
		if text := c.append[i].text.orEmpty(req); text != "" {
			replace(f, c.append[i].name, append(slices.Clone(f.get(c.append[i].name)), text))
		}
	}
}

func replace(f fields, name string, values []string) {
	f.set(name, "")
	for i, v := range values {
		if i == 0 {
			f.set(name, v)
		} else {
			f.more(name, v)
		}
	}
}

// requestHeader is the header that a service gets: what the client sent, and what the gateway sets.
type requestHeader request

func (h *requestHeader) get(name string) (values []string) {
	found := false
	for i := range h.out.Set {
		if f := &h.out.Set[i]; f.Name == name {
			if found = true; f.Value != "" {
				values = append(values, f.Value)
			}
		}
	}
	if found || h.route.ownFields.Has(name) {
		return values
	}
	return h.r.Header[name]
}

func (h *requestHeader) set(name, value string) {
	found := false
	for i := range h.out.Set {
		if f := &h.out.Set[i]; f.Name == name {
			f.Value, value, found = value, "", true
		}
	}
	if !found {
		h.more(name, value)
	}
}

func (h *requestHeader) more(name, value string) {
	h.out.Set = append(h.out.Set, upstream.Field{Name: name, Value: value})
}

// responseHeader is the header of a service's answer.
type responseHeader request

func (h *responseHeader) get(name string) []string { return h.in.Header[name] }

func (h *responseHeader) set(name, value string) {
	if value == "" {
		delete(h.in.Header, name)
		return
	}
	h.headerValues.set(h.in.Header, name, value)
}

func (h *responseHeader) more(name, value string) {
	h.in.Header[name] = append(slices.Clip(h.in.Header[name]), value)
}

// requestQuery is the query that a service gets. What is not changed keeps its text and its order.
type requestQuery request

func (q *requestQuery) get(name string) (values []string) {
	for pair := range strings.SplitSeq(q.sent.query, "&") {
		if key, value := parameter(pair); key == name && pair != "" {
			values = append(values, value)
		}
	}
	return values
}

func (q *requestQuery) set(name, value string) {
	kept := make([]byte, 0, len(q.sent.query)+len(name)+len(value)+2)
	for pair := range strings.SplitSeq(q.sent.query, "&") {
		if key, _ := parameter(pair); key != name {
			if len(kept) > 0 {
				kept = append(kept, '&')
			}
			kept = append(kept, pair...)
		}
	}
	q.sent.query = string(kept)
	if value != "" {
		q.more(name, value)
	}
}

func (q *requestQuery) more(name, value string) {
	b := []byte(q.sent.query)
	if len(b) > 0 {
		b = append(b, '&')
	}
	b = append(inURL.append(b, name), '=')
	q.sent.query = string(inURL.append(b, value))
}

// parameter decodes name and value of a pair in a query. Malformed escapes stay as they are, as in Python and PHP.
func parameter(pair string) (name, value string) {
	name, value, _ = strings.Cut(pair, "=")
	decode := func(s string) string {
		if text, err := url.QueryUnescape(s); err == nil {
			return text
		}
		return s
	}
	return decode(name), decode(value)
}

// firstParameter returns the first value of a parameter.
func firstParameter(query, name string) string {
	for pair := range strings.SplitSeq(query, "&") {
		if key, value := parameter(pair); key == name && pair != "" {
			return value
		}
	}
	return ""
}

// fieldChanges compiles changes to headers or parameters of a route.
func (c *compiler) fieldChanges(f *conf.FieldChanges, rt *route, isHeader bool) *fieldChanges {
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
			name, keep := canonical(written), inText // parameters are escaped as a whole
			switch {
			case !isHeader:
			case name == "Cookie" || name == "Set-Cookie":
				keep = inCookie
			default:
				keep = inHeader
			}
			out = append(out, fieldTemplate{name, c.template(texts[written], keep, rt.path, nil)})
		}
		return out
	}
	out := &fieldChanges{set: templates(f.Set), add: templates(f.Add), append: templates(f.Append)}
	for _, name := range f.Remove {
		out.remove = append(out.remove, canonical(name))
	}
	for _, from := range slices.Sorted(maps.Keys(f.Rename)) {
		own := isHeader && (rt.ownFields.Has(canonical(from)) || rt.deciders.reserves(from))
		out.rename = append(out.rename, renaming{canonical(from), canonical(f.Rename[from]), own})
	}
	return out
}
