package serving

import (
	"net/http"

	"sluice/proxy/wire/h1"
)

// Request is the storage of one request after another. It is ready to use after Reset.
type Request struct {
	Head h1.Request
	HTTP http.Request // what the handler gets
	Ctx  *Context

	// template is an empty request with Ctx in it. Assigning it before each use also resets net/http's private fields
	// (path values), without the allocation of WithContext.
	template http.Request
}

// Build makes r.HTTP from the parsed head, without a version and a body, and returns it.
func (r *Request) Build(c *Conn) *http.Request {
	r.HTTP = r.template
	m, out := &r.Head, &r.HTTP
	out.Method = m.Method
	out.URL = &m.URL
	out.Header = m.Header
	out.Host = m.Host
	out.RequestURI = m.Target
	out.RemoteAddr = c.Remote
	out.TLS = c.TLS
	out.Body = http.NoBody
	return out
}

// End ends the request, after the handler has returned and everything is written.
func (r *Request) End() {
	if r.HTTP.MultipartForm != nil {
		_ = r.HTTP.MultipartForm.RemoveAll() // failure only leaves temporary files behind
	}
	if !r.Ctx.End() {
		r.Ctx = nil // other code may hold it
	}
}

// Reset clears the data of the last request.
func (r *Request) Reset() {
	r.Head.Reset()
	r.HTTP = http.Request{}
	if r.Ctx == nil {
		r.Ctx = new(Context)
		r.template = *new(http.Request).WithContext(r.Ctx)
	}
}
