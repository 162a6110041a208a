package proxy

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"sluice/internal/jsonedit"
	"sluice/internal/problem"
	"sluice/proxy/router"
	"sluice/wire/h1"
)

// requestChanges say what the service of a route gets in place of what the client sent.
type requestChanges struct {
	path    *rewrite      // nil: the client's, without strip
	method  string        // "": the client's
	host    *template     // nil: the service's or the client's
	headers *fieldChanges // nil: no changes
	query   *fieldChanges // nil: no changes
	body    *bodyChanges  // nil: no changes
}

// sentRequest is what a service gets in place of what the client sent.
type sentRequest struct {
	path        string // "": the client's, without strip
	query       string // if hasQuery
	hasQuery    bool
	host        string // "": not changed
	bodyChanged bool
	mustBeCall  bool  // the body is not changed because it is called a call of gRPC
	clientBytes int64 // length of the client's body, if it was changed
}

// transform changes path, query, host and body as the route says. It comes before the quota, because it may refuse,
// and after the firewall, which looks at what the client sent. The service's OpenAPI document describes what the
// service gets, so the request is checked against that afterwards.
func (g *Gateway) transform(req *request) *refusal {
	c := req.route.request
	if c == nil {
		return nil
	}
	if c.path != nil {
		if ref := req.rewritePath(c.path); ref != nil {
			return ref
		}
	}
	if c.host != nil {
		host, missing := c.host.append(nil, req, nil)
		if missing != nil {
			return missing.refuse()
		}
		if req.sent.host = string(host); !h1.ValidHost(req.sent.host) {
			return &refusal{code: codeBadRequest, detail: "The host for the service, which comes from the request, is not valid."}
		}
	}
	if c.query != nil {
		req.sent.query, req.sent.hasQuery = req.r.URL.RawQuery, true
		c.query.apply((*requestQuery)(req), req)
	}
	if c.body != nil {
		return req.changeBody(c.body)
	}
	return nil
}

// refuse refuses a request without a proper value for a placeholder in the path or host.
func (p *templatePart) refuse() *refusal {
	return &refusal{code: codeBadRequest, detail: "The address of the service needs " + p.name + ", and the request has no proper value for it."}
}

// rewritePath sets the path for the service. Whatever the client sends, it is one that the route's text describes: a
// value stays within its segment, and is not a dot segment.
func (req *request) rewritePath(c *rewrite) *refusal {
	path, missing := c.path(req)
	if missing != nil {
		return missing.refuse()
	}
	if path == "" { // the expression does not match
		path = strings.Clone(req.path) // the request trace keeps it
	}
	normal, err := router.Normalize(path)
	switch {
	case hasDotSegment(path), err != nil && !errors.Is(err, router.ErrEncodedSlash),
		router.HasControls(normal) && !router.HasControls(req.path):
		return &refusal{code: codeBadRequest, cause: err, detail: "The path for the service, which comes from the request, is not valid."}
	case !req.isReadAlike(c, normal):
		return refusedAmbiguous
	}
	req.sent.path = normal
	return nil
}

// isReadAlike reports whether a service that reads paths in another way, as router.Readings has them, gets the path that
// its reading of the request leads to. Otherwise a part of the client's path could reach beyond its place.
func (req *request) isReadAlike(c *rewrite, path string) bool {
	own := req.path
	defer func() { req.path = own }()
	for _, read := range router.Readings(req.listener.encodedSlash == "keep") {
		as := read(path)
		if req.path = read(own); as == path && req.path == own {
			continue
		}
		other, missing := c.path(req)
		if other == "" {
			other = req.path
		}
		if missing != nil || read(other) != as {
			return false
		}
	}
	return true
}

func hasDotSegment(path string) bool {
	for segment := range strings.SplitSeq(path, "/") {
		if strings.HasPrefix(segment, ".") || strings.HasPrefix(segment, "%") {
			if text, _ := url.PathUnescape(segment); text == "." || text == ".." {
				return true
			}
		}
	}
	return false
}

// servicePath returns the path that the service gets, without the prefix of its URL.
func (req *request) servicePath() string {
	switch {
	case req.sent.path != "":
		return req.sent.path
	case req.route.strip != "":
		return router.Strip(req.path, req.route.strip)
	}
	return req.path
}

// serviceQuery returns the query that the service gets.
func (req *request) serviceQuery() string {
	if req.sent.hasQuery {
		return req.sent.query
	}
	return req.r.URL.RawQuery
}

// serviceMethod returns the method that the service gets. HEAD stays when it would become GET, and a preflight stays
// one.
func (req *request) serviceMethod() string {
	c, method := req.route.request, req.r.Method
	if c == nil || c.method == "" || req.preflight || method == http.MethodHead && c.method == http.MethodGet {
		return method
	}
	return c.method
}

// bodyChanges are compiled changes to a JSON body.
type bodyChanges struct {
	edit   *jsonedit.Edit
	set    []jsonTemplate
	max    int
	passes bool   // what cannot be changed is forwarded as it is
	tag    string // what entity tags get in addition, because the changed body is another one
}

// jsonTemplate is the value of a member: a text with placeholders, or a JSON text.
type jsonTemplate struct {
	text *template // nil: literal
	json string
}

// change returns the changed text.
func (c *bodyChanges) change(req *request, text []byte) ([]byte, error) {
	return c.edit.Append(make([]byte, 0, len(text)+256), text, func(b []byte, i int) ([]byte, bool) {
		v := &c.set[i]
		if v.text == nil {
			return append(b, v.json...), true
		}
		text, ok := v.text.text(req)
		if !ok {
			return b, false
		}
		return problem.AppendString(b, text), true
	})
}

// changeBody changes a JSON body. Many services do not look at Content-Type, so what looks like an object or a list is
// changed, whatever its type. Otherwise a client could keep a member from being changed.
func (req *request) changeBody(c *bodyChanges) *refusal {
	r, held := req.r, &req.buffered
	media := mediaType(r.Header)
	labelled := isJSON(media) || len(r.Header["Content-Type"]) == 0 // FastAPI takes a body without a type for JSON
	if !hasBody(r) {
		return nil
	}
	if strings.HasPrefix(media, "application/grpc") { // its client may wait for an answer before it sends anything
		req.sent.mustBeCall = !c.passes
		return nil
	}
	held.notInspected = "" // the limit of an earlier stage was another one
	var ref *refusal
	if labelled {
		ref = req.readBody(c.max)
	} else {
		ref = req.readWhile(c.max, mayBeObject)
	}
	if ref != nil {
		return ref
	}
	switch {
	case held.notInspected != "":
		if held.rest != nil || held.pooled == nil {
			held.notInspected = "" // later stages may read on
		}
		return c.unchangeable(refusedSize)
	case held.rest != nil, !labelled && !mayBeObject(held.buf):
		return nil
	}
	text := held.buf
	if coding := codingOf(r.Header); coding != noCoding {
		var err error
		if text = held.decoded; text == nil && coding != unknownCoding {
			text, err = coding.unpack(held.buf, c.max)
		}
		switch {
		case err != nil:
			return c.unchangeable(refusedSize)
		case text == nil:
			return c.unchangeable(refuse(codeMediaType))
		}
	}
	changed, err := c.change(req, text)
	if err != nil {
		if !labelled && bytes.IndexByte(text, 0) < 0 { // it only looked like JSON; in UTF-16 it might be
			return nil
		}
		return c.unchangeable(&refusal{code: codeBadRequest, detail: "The body is not JSON in UTF-8.", cause: err})
	}
	// The payload log, and an inspection beside the request, get what the client sent.
	length, _ := io.Copy(io.Discard, req.clientBody()) // from memory, so it never fails
	held.buf, held.off, held.decoded = changed, 0, nil
	req.sent.bodyChanged, req.sent.clientBytes = true, length
	return nil
}

// unchangeable returns the refusal, or nil if the route forwards what cannot be changed.
func (c *bodyChanges) unchangeable(ref *refusal) *refusal {
	if c.passes {
		return nil
	}
	return ref
}

// beforeJSON has the bytes of white space and byte-order marks, in any of the encodings of Unicode.
const beforeJSON = " \t\r\n\x00\xef\xbb\xbf\xfe\xff"

// mayBeObject reports whether a text begins like a JSON object or list, in any of the encodings of Unicode.
func mayBeObject(b []byte) bool {
	for _, c := range b {
		if strings.IndexByte(beforeJSON, c) < 0 {
			return c == '{' || c == '['
		}
	}
	return true // too early to tell
}

// goneWithBody are the fields that describe the bytes of a body, and are wrong for a changed one.
var goneWithBody = [...]string{"Content-Encoding", "Content-Md5", "Digest", "Content-Digest", "Repr-Digest"}
