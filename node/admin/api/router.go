package api

import (
	"net/http"
	"strings"

	"sluice/tenant/auth"
	"sluice/tenant/store"
)

// Group is a group of resources, such as API keys. The listener calls AddRoutes once, before it serves.
type Group interface {
	AddRoutes(Router)
}

// Router adds a route for operators with at least the role needed. pattern is a pattern of http.ServeMux with a
// method. The OpenAPI document must have the same route with the same role.
type Router func(pattern string, needed Role, h Handler)

// Public adds a route that needs no login. Viewer, Operator and Admin add one that needs at least that role.
func (r Router) Public(pattern string, h Handler)   { r(pattern, RoleNone, h) }
func (r Router) Viewer(pattern string, h Handler)   { r(pattern, RoleViewer, h) }
func (r Router) Operator(pattern string, h Handler) { r(pattern, RoleOperator, h) }
func (r Router) Admin(pattern string, h Handler)    { r(pattern, RoleAdmin, h) }

// SetSecurityHeaders sets the headers that keep browsers from caching, framing or reinterpreting a response.
func SetSecurityHeaders(h http.Header) {
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	h.Set("Referrer-Policy", "no-referrer")
}

// RefuseUnrouted responds with 405 if mux has the path for other methods, and otherwise with 404 and the detail.
func RefuseUnrouted(w http.ResponseWriter, r *http.Request, mux *http.ServeMux, detail string) {
	var allowed []string
	for _, method := range methods {
		other := &http.Request{Method: strings.ToUpper(method), URL: r.URL, Host: r.Host}
		if _, pattern := mux.Handler(other); pattern != "/" {
			allowed = append(allowed, other.Method)
		}
	}
	if len(allowed) == 0 {
		Absent(detail).Write(w, r, "")
		return
	}
	w.Header().Set("Allow", strings.Join(allowed, ", "))
	wrongMethod("The path exists, but not for this method; see the Allow header.").Write(w, r, "")
}

// WithTenant returns a handler that passes on the id in the path, if it is valid.
func WithTenant(h func(c *Call, id string) error) Handler {
	return func(c *Call) error {
		id := c.Path("id")
		c.SetSubject(store.KindTenant, id)
		if !auth.ValidTenant(id) {
			return BadParameter("id", "is not 1 to 128 visible ASCII characters without quotes, commas, semicolons "+
				"and brackets; no credential can name such a tenant")
		}
		return h(c, id)
	}
}

// WithTenantAndBody is [WithTenant] and then [WithBody].
func WithTenantAndBody[T any](h func(c *Call, id string, body T) error) Handler {
	return WithTenant(func(c *Call, id string) error {
		return WithBody(func(c *Call, body T) error { return h(c, id, body) })(c)
	})
}
