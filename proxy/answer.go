package proxy

import (
	"maps"
	"mime"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"

	"sluice/conf"
	"sluice/proxy/upstream"
)

// ownAnswer answers a request in place of a service.
type ownAnswer func(*Gateway, *request) *refusal

// answerRoute answers the requests of routes that need no service. They have passed the same checks as others.
func (g *Gateway) answerRoute(req *request) *refusal {
	if req.route.answer == nil || req.preflight && req.service != nil {
		return nil
	}
	return req.route.answer(g, req)
}

// ownAnswer compiles the answer of a route. It returns nil if a service answers.
func (c *compiler) ownAnswer(path string, r *conf.Route) ownAnswer {
	switch {
	case r.Rule != nil && r.Rule.Unusable != "":
		return unusableRule(r.Rule)
	case r.Rule != nil && r.Rule.Location != nil:
		return c.ruleRedirect(path, r)
	case r.Maintained != nil:
		return c.maintenance(path+".maintenance", r.Maintained)
	case r.Redirect != nil:
		return c.redirect(r)
	case r.Respond != nil:
		return c.fixedAnswer(path+".respond", r.Respond)
	}
	return nil
}

func (c *compiler) maintenance(path string, m *conf.Maintenance) ownAnswer {
	ref := &refusal{code: codeMaintenance, detail: m.Message, retry: m.RetryAfter.Std()}
	if m.Page != "" {
		file, err := newSentFile(m.Page, parsePage, c.g.deps.Log)
		c.fault(path+".page", err)
		ref.page = &errorPage{template: file.content}
	}
	return func(*Gateway, *request) *refusal { return ref }
}

// fixedAnswer compiles an answer from the configuration.
func (c *compiler) fixedAnswer(path string, a *conf.Respond) ownAnswer {
	body := func() []byte { return nil }
	media := a.Type
	switch {
	case a.File != "":
		file, err := newSentFile(a.File, func(text []byte) ([]byte, error) { return text, nil }, c.g.deps.Log)
		c.fault(path+".file", err)
		body = file.content
		if media == "" {
			if media = mime.TypeByExtension(filepath.Ext(a.File)); media == "" && err == nil {
				media = http.DetectContentType(body())
			}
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
	return func(g *Gateway, req *request) *refusal {
		for _, f := range fields {
			req.headerValues.set(req.w.Header(), f.Name, f.Value)
		}
		g.answer(req, a.Status, body())
		return answered
	}
}

// answer sends an answer of the gateway with the header in req.w.
func (g *Gateway) answer(req *request, status int, body []byte) {
	h := req.w.Header()
	req.setResponseHeaders(h)
	if status != http.StatusNoContent && status != http.StatusNotModified {
		h["Content-Length"] = []string{strconv.Itoa(len(body))}
	}
	g.compressAnswer(req, status, h, int64(len(body)))
	req.respond(status, originAnswer)
	if req.r.Method == http.MethodHead || len(body) == 0 {
		return
	}
	n, _ := req.responseWriter().Write(body) // the server notices when a client has gone
	req.bytesOut += int64(n)
	if p := req.packer; p != nil {
		_ = p.encoder.Close() // it fails only when the client has gone
		req.bytesOut = p.sent
	}
}

// originAnswer is the origin of a response that a route gives without a service.
const originAnswer = "answer"
