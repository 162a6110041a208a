package rewrite

import (
	"strconv"

	"sluice/proxy/body"
	"sluice/proxy/transform"
	"sluice/proxy/upstream"
	"sluice/proxy/wire/header"
)

// ChangesResponseBody reports whether the route reads responses ahead to change them.
func (rt *Route) ChangesResponseBody() bool { return rt.response.ChangesBody() }

// Response applies the route's changes to the service's response, whose header is that of w. The error is a
// [*transform.Error], or that of reading the body.
func (r *Request) Response(in *upstream.Response, b *body.Response, w transform.Fields) error {
	c, h := r.route.response, in.Header
	if c == nil {
		r.rewriteLocations(in.Status, h)
		return nil
	}
	v := r.Values()
	replaced, err := c.ChangeBody(v, in.Status, h, b)
	if err != nil {
		return err
	}
	if replaced && len(in.Trailer) == 0 {
		h["Content-Length"] = []string{strconv.FormatInt(b.Length(), 10)}
	}
	location, relocated := c.Location(v, header.Single(h["Location"]))
	r.rewriteLocations(in.Status, h)
	if relocated {
		h["Location"] = []string{location}
	}
	c.ChangeCookies(v, h)
	r.ResponseFields(w)
	in.Status = c.Status(in.Status)
	return nil
}

// ResponseFields applies only the route's changes of the response's header.
func (r *Request) ResponseFields(w transform.Fields) {
	if c := r.route.response; c != nil && c.Headers != nil {
		c.Headers.Apply(w, r.Values())
	}
}
