package transform

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"sluice/internal/memory"
	"sluice/proxy/body"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/header"
)

// Response says what the client of a route gets in place of the service's response.
type Response struct {
	Headers *FieldChanges // nil: no changes

	status                             map[int]int // by status, or by the first digit of a class
	location, cookiePath, cookieDomain *Rewrite    // nil: no changes
	body                               *bodyChanges
}

// PrepareRequest changes the header for the service, so that its response can be changed. client is the client's.
func (c *Response) PrepareRequest(client http.Header, service Fields) {
	if c.body == nil {
		return
	}
	if accepted := client["Accept-Encoding"]; accepted != nil {
		service.Set("Accept-Encoding", coding.AcceptDecodable(accepted))
	}
	service.Set("Range", "") // a part of a JSON text cannot be changed
	service.Set("If-Range", "")
	for _, name := range [...]string{"If-Match", "If-None-Match"} {
		if tags := strings.Join(client[name], ", "); strings.Contains(tags, c.body.tag) {
			service.Set(name, strings.ReplaceAll(tags, c.body.tag+`"`, `"`))
		}
	}
}

// Status returns the status for the client.
func (c *Response) Status(status int) int {
	if to, ok := c.status[status]; ok {
		return to
	}
	// These two are not complete by themselves, so a class does not cover them.
	incomplete := status == http.StatusPartialContent || status == http.StatusNotModified
	if to, ok := c.status[status/100]; ok && !incomplete {
		return to
	}
	return status
}

// Location returns the new value of the field Location. ok is false if the route does not change this one.
func (c *Response) Location(v *Values, location string) (_ string, ok bool) {
	if c.location == nil || location == "" {
		return location, false
	}
	return c.location.url(v, location)
}

// ChangesCookiePaths reports whether the route says what the Path of cookies becomes.
func (c *Response) ChangesCookiePaths() bool { return c.cookiePath != nil }

// ChangeCookies changes the Path and Domain attributes. Those that a cookie does not have are not added.
func (c *Response) ChangeCookies(v *Values, h http.Header) {
	if c.cookiePath == nil && c.cookieDomain == nil {
		return
	}
	header.ChangeCookies(h, func(attribute, value string) (to string, ok bool) {
		var missing *templatePart
		switch {
		case strings.EqualFold(attribute, "Path") && c.cookiePath != nil:
			to, ok, missing = c.cookiePath.replace(v, value)
		case strings.EqualFold(attribute, "Domain") && c.cookieDomain != nil:
			to, ok, missing = c.cookieDomain.replace(v, value)
			to, _, _ = strings.Cut(to, ":") // a cookie is for all ports
		}
		return to, ok && missing == nil
	})
}

// ChangesBody reports whether responses are read ahead to be changed. c may be nil.
func (c *Response) ChangesBody() bool { return c != nil && c.body != nil }

// ChangeBody changes a JSON body and the fields that describe it, and reports whether it has replaced the body. Then h
// has no Content-Length. The error is an [*Error], or that of reading the body.
func (c *Response) ChangeBody(v *Values, status int, h http.Header, b *body.Response) (replaced bool, err error) {
	if c.body == nil {
		return false, nil
	}
	markEntityTag(h, c.body.tag)
	if !header.IsJSON(header.MediaType(h)) {
		return false, nil
	}
	delete(h, "Accept-Ranges")
	if b.DeclaredEmpty() { // also a response to HEAD
		delete(h, "Content-Length")
		return false, nil
	}
	if status == http.StatusPartialContent {
		return false, c.withheld("the response is partial")
	}
	err = b.ReadAll(body.Limits{Size: c.body.max})
	if errors.Is(err, body.ErrTooLarge) {
		return false, c.withheld("the response is larger than max")
	}
	if err != nil {
		return false, err
	}

	in := coding.Of(h)
	err = c.body.changeResponse(v, b, in)
	if err == memory.ErrShort || errors.Is(err, context.Canceled) {
		return false, err
	}
	if err != nil {
		return false, c.withheld(err.Error())
	}
	for _, name := range BodyFields {
		delete(h, name)
	}
	delete(h, "Content-Length")
	if in == coding.Gzip {
		h["Content-Encoding"] = []string{"gzip"}
	}
	return true, nil
}

// withheld returns the error for a response that cannot be changed, or nil if the route forwards that.
func (c *Response) withheld(why string) error {
	return c.body.unchangeable(&Error{
		Kind:   BadResponse,
		Detail: "The service's response cannot be changed as the route says.",
		Cause:  errors.New("response.body: " + why),
	})
}

// markEntityTag marks the entity tag of a response, so that it differs from that of the service's own body, and changes
// with the configuration. PrepareRequest removes the mark again.
func markEntityTag(h http.Header, mark string) {
	if tag, ok := strings.CutSuffix(header.Single(h["Etag"]), `"`); ok {
		h["Etag"] = []string{tag + mark + `"`}
	}
}
