package transform

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"sluice/internal/weburl"
	"sluice/proxy/body"
	"sluice/proxy/wire/h1"
)

// Request says what the service of a route gets in place of what the client sent.
type Request struct {
	Method  string        // "": the client's
	Headers *FieldChanges // nil: no changes

	path  *Rewrite      // nil: the client's, without strip
	host  *Template     // nil: the service's or the client's
	query *FieldChanges // nil: no changes
	body  *bodyChanges  // nil: no changes
}

// Target is where a changed request goes. The zero value is the client's target.
type Target struct {
	Host     string // "": not changed
	Path     string // "": not changed
	Query    string // if HasQuery
	HasQuery bool
}

// Apply sets the target and changes the body. The caller applies Method and Headers when it builds the request to the
// service. The error is an [*Error], or that of reading the body.
func (c *Request) Apply(v *Values, to *Target, b *body.Request) error {
	if c.path != nil {
		path, err := rewritePath(c.path, v)
		if err != nil {
			return err
		}
		to.Path = path
	}
	if c.host != nil {
		host, missing := c.host.append(nil, v, nil)
		if missing != nil {
			return missingValue(missing)
		}
		to.Host = string(host)
		if !h1.ValidHost(to.Host) {
			return &Error{Detail: "The host for the service, which comes from the request, is not valid."}
		}
	}
	if c.query != nil {
		to.Query, to.HasQuery = v.HTTP.URL.RawQuery, true
		c.query.Apply((*query)(&to.Query), v)
	}
	if c.body != nil && body.Exists(v.HTTP) {
		return c.body.changeRequest(v, b)
	}
	return nil
}

// ServiceMethod returns the method that the service gets. HEAD stays when it would become GET. c may be nil.
func (c *Request) ServiceMethod(method string) string {
	if c == nil || c.Method == "" {
		return method
	}
	if method == http.MethodHead && c.Method == http.MethodGet {
		return method
	}
	return c.Method
}

// rewritePath returns the path for the service. Whatever the client sends, it is one that the route's text describes: a
// value stays within its segment, and is not a dot segment.
func rewritePath(c *Rewrite, v *Values) (string, error) {
	path, missing := c.path(v)
	if missing != nil {
		return "", missingValue(missing)
	}
	if path == "" { // the expression does not match
		path = strings.Clone(v.Path) // the request trace keeps it
	}
	normal, err := weburl.NormalizePath(path)
	malformed := err != nil && !errors.Is(err, weburl.ErrEncodedSlash)
	addsControls := weburl.HasControls(normal) && !weburl.HasControls(v.Path)
	if malformed || addsControls || weburl.EndsInLineFeed(normal) || hasDotSegment(path) {
		return "", &Error{Detail: "The path for the service, which comes from the request, is not valid.", Cause: err}
	}
	if !isReadAlike(c, v, normal) {
		return "", &Error{Kind: Ambiguous}
	}
	return normal, nil
}

// isReadAlike reports whether a service that reads paths in another way gets the path that its reading of the request
// leads to. Otherwise a part of the client's path could reach beyond its place.
func isReadAlike(c *Rewrite, v *Values, rewritten string) bool {
	for _, way := range [...]weburl.Way{weburl.DecodeSeparators, weburl.DropParameters, weburl.DropControls} {
		if way == weburl.DecodeSeparators && v.KeepsEncodedSlash {
			continue
		}
		clientPath, servicePath := way.Read(v.Path), way.Read(rewritten)
		if clientPath == v.Path && servicePath == rewritten {
			continue
		}
		other := *v
		other.Path = clientPath
		expected, missing := c.path(&other)
		expected = cmp.Or(expected, clientPath)
		if missing != nil || way.Read(expected) != servicePath {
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
