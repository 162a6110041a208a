package proxy

import (
	"bytes"
	"maps"
	"mime"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/proxy/reject"
	"sluice/proxy/sentfile"
	"sluice/proxy/upstream"
)

// directResponse answers a request in place of a service.
type directResponse func(*request) *reject.Rejection

// respondDirectly answers the requests of routes that need no service. They have passed the same checks as others,
// except for preflights, which so get nothing of a protected route.
func (req *request) respondDirectly() *reject.Rejection {
	preflightForService := req.head.Preflight && req.service() != nil
	if req.route.direct == nil || preflightForService {
		return nil
	}
	route := &req.snapshot.doc.Routes[req.route.index]
	if req.head.Preflight && isProtected(route) {
		req.sendEmptyPreflightResponse(route.Respond)
		return responded
	}
	return req.route.direct(req)
}

// sendEmptyPreflightResponse sends only the CORS fields of a fixed response, which may be nil.
func (req *request) sendEmptyPreflightResponse(fixed *conf.Respond) {
	if fixed != nil {
		for name, value := range fixed.Headers {
			name = http.CanonicalHeaderKey(name)
			if name == "Vary" || strings.HasPrefix(name, "Access-Control-") {
				req.response.Set(name, value)
			}
		}
	}
	req.sendDirect(http.StatusNoContent, nil)
}

// isProtected reports whether a route's response depends on a check of the caller.
func isProtected(r *conf.Route) bool {
	needsCredential := r.Auth != "none" && r.Auth != "optional"
	hasCondition := len(r.Tenants)+len(r.Tiers)+len(r.Require) > 0 || r.Allow != "" || r.Authorizer != ""
	return r.SelfService || needsCredential || hasCondition
}

// directResponse compiles the response of a route. It returns nil if a service answers.
func (c *compiler) directResponse(path string, r *conf.Route) directResponse {
	switch {
	case r.GatewayRule != nil && r.GatewayRule.Unusable != "":
		return unusableRule(r.GatewayRule)
	case r.GatewayRule != nil && r.GatewayRule.Location != nil:
		return c.ruleRedirect(path, r)
	case r.SelfService:
		return c.selfService()
	case r.Maintained != nil:
		return c.maintenance(path+".maintenance", r.Maintained)
	case r.Redirect != nil:
		return c.redirect(r)
	case r.Respond != nil:
		return c.fixedResponse(path+".respond", r.Respond)
	}
	return nil
}

func (c *compiler) maintenance(path string, m *conf.Maintenance) directResponse {
	rej := &reject.Rejection{Code: reject.Maintenance, Detail: m.Message, Retry: m.RetryAfter.Std()}
	if m.Page != "" {
		var err error
		rej.Page, err = reject.OpenPage(m.Page, c.g.deps.Log)
		c.fault(path+".page", err)
	}
	return func(*request) *reject.Rejection { return rej }
}

// sentFile opens the file of a fixed response. Unchanged content is shared with the configuration in force, or a reload
// would need the memory for all files twice.
func (c *compiler) sentFile(path string) (*sentfile.File[[]byte], error) {
	file, err := sentfile.Open(path, func(text []byte) ([]byte, error) { return text, nil }, c.g.deps.Log)
	if err != nil {
		return file, err
	}
	if old := c.g.live().files[path]; old != nil && bytes.Equal(old.Content(), file.Content()) {
		file = old
	}
	c.out.files[path] = file
	return file, nil
}

// fixedResponse compiles a response from the configuration.
func (c *compiler) fixedResponse(path string, a *conf.Respond) directResponse {
	body := func() []byte { return nil }
	media := a.Type
	switch {
	case a.File != "":
		file, err := c.sentFile(a.File)
		c.fault(path+".file", err)
		body = file.Content
		if media == "" {
			media = mime.TypeByExtension(filepath.Ext(a.File))
		}
		if media == "" && err == nil {
			media = http.DetectContentType(body())
		}
	case a.Text != "":
		text := []byte(a.Text)
		body = func() []byte { return text }
		if media == "" {
			media = "text/plain; charset=utf-8"
		}
	}
	var fields []upstream.Field
	if media != "" {
		fields = append(fields, upstream.Field{Name: "Content-Type", Value: media})
	}
	for _, name := range slices.Sorted(maps.Keys(a.Headers)) {
		fields = append(fields, upstream.Field{Name: http.CanonicalHeaderKey(name), Value: a.Headers[name]})
	}
	return func(req *request) *reject.Rejection {
		for _, f := range fields {
			req.response.Set(f.Name, f.Value)
		}
		req.sendDirect(a.Status, body())
		return responded
	}
}
