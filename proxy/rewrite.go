package proxy

import (
	"cmp"
	"net/http"
	"strings"

	"sluice/proxy/body"
	"sluice/proxy/router"
	"sluice/proxy/upstream"
	"sluice/wire/coding"
	"sluice/wire/h1"
	"sluice/wire/header"
)

// prepareRequest builds what is sent to the upstream. This is a new request, not the client's with changes.
func (g *Gateway) prepareRequest(req *request) *refusal {
	r, rt := req.r, req.route
	out := &req.out
	if req.hasLooped() {
		return refuse(codeLoop)
	}
	out.Method = req.serviceMethod()
	out.Target = req.target()
	// A client that asks for the prefix without a slash behind it gets what the upstream has at its own path.
	out.Bare = rt.strip != "" && req.sent.Path == "" && strings.Count(req.path, "/") == strings.Count(rt.strip, "/")
	out.Host = cmp.Or(req.sent.Host, req.service.host, req.origin.host)
	out.Header, out.Layout = r.Header, req.layout
	out.Drop = rt.drop
	out.Set = req.setFields[:0]
	req.setForwarded()
	req.setIdentity()
	if req.listener.asksCertificate || req.origin.trusted {
		req.setCertificate()
	}
	if req.decided != nil {
		req.decided.setHeaders(req)
	}
	for _, f := range rt.setHeaders {
		(*requestHeader)(req).Set(f.Name, f.Value) // in place of what the gateway would say
	}
	if accepted := req.field("Accept-Encoding"); accepted != nil && req.firewallPolicy().Responses != nil {
		(*requestHeader)(req).Set("Accept-Encoding", coding.AcceptDecodable(accepted))
	}
	if rt.request != nil && rt.request.Headers != nil {
		rt.request.Headers.Apply((*requestHeader)(req), req.values())
	}
	if rt.response != nil {
		rt.response.PrepareRequest(r.Header, (*requestHeader)(req))
	}
	out.Upgrade = req.upgrade()
	if !body.Exists(r) {
		return nil
	}
	return req.setBody()
}

// target returns the request-target for the upstream: the path without the route's prefix, and the query.
func (req *request) target() string {
	path := req.sent.Path
	whole := path
	if path == "" {
		whole = req.forwardedPath()
		path = router.Strip(whole, req.route.strip)
	}
	if req.sent.HasQuery {
		return withQuery(path, req.sent.Query)
	}
	if q := req.r.URL.RawQuery; q != "" || req.r.URL.ForceQuery {
		// If the path is unchanged, the target is a part of the request line and needs no new string.
		if uri := req.r.RequestURI; len(uri) == len(whole)+1+len(q) && uri[:len(whole)] == whole && strings.HasSuffix(whole, path) {
			return uri[len(whole)-len(path):]
		}
		return path + "?" + q
	}
	return path
}

// forwardedValues are the values of X-Forwarded-For, X-Real-IP and Forwarded.
type forwardedValues struct{ hops, client, forwarded string }

// composeForwarded continues the list in which a trusted proxy named the client. Everything else is what the gateway
// found out itself.
func (req *request) composeForwarded() forwardedValues {
	o := &req.origin
	b := req.scratch[:0]
	if o.inForwardedFor {
		b = appendList(b, req.field("X-Forwarded-For"))
	} else if o.client != o.peer {
		b = append(o.client.AppendTo(b), ", "...)
	}
	if o.peer.IsValid() {
		b = o.peer.AppendTo(b)
	}
	forEnd := len(b)
	b = o.client.AppendTo(b)
	clientEnd := len(b)
	b = o.appendForwarded(b)
	text := string(b) // one allocation for all of them
	return forwardedValues{text[:forEnd], text[forEnd:clientEnd], text[clientEnd:]}
}

// setForwarded writes the forwarding fields: that of RFC 7239, and the older ones.
func (req *request) setForwarded() {
	o, values := &req.origin, req.forwarded()
	req.setField("X-Forwarded-For", values.hops)
	req.setField("X-Forwarded-Proto", o.scheme)
	req.setField("X-Forwarded-Host", o.host)
	req.setField("X-Real-Ip", values.client) // for services that do not read lists
	req.setField("Forwarded", values.forwarded)
	if req.route.strip != "" {
		req.setField("X-Forwarded-Prefix", req.route.strip)
	}
	if req.service.via {
		req.setField("Via", viaOf(req.r))
	}
	if port := req.field("X-Forwarded-Port"); port != nil && !o.trusted && !isUsualPort(header.Single(port), o.host) {
		req.setField("X-Forwarded-Port", "") // services put it into the links that they send to others
	}
	req.markLoop()
}

// isUsualPort reports whether a port is one at which the host is reached anyway.
func isUsualPort(port, host string) bool {
	if port == "80" || port == "443" {
		return true
	}
	return port != "" && strings.HasSuffix(host, ":"+port)
}

// viaOf returns the Via field with this hop (RFC 9110 §7.6.3): the protocol version of the request, and a name
// that reveals nothing about the network.
func viaOf(r *http.Request) string {
	hop := "1.1 sluice"
	switch {
	case r.ProtoMajor == 2:
		hop = "2.0 sluice"
	case r.ProtoMinor == 0:
		hop = "1.0 sluice"
	}
	if before := r.Header["Via"]; before != nil {
		return strings.Join(before, ", ") + ", " + hop
	}
	return hop
}

// setIdentity tells the service who sent the request. A field that does not apply is removed, so that services can
// also rely on its absence.
func (req *request) setIdentity() {
	req.setField("X-Request-Id", req.record.RequestID)
	tenant, tier := req.forwardedTenant()
	req.setField(req.snapshot.tenantHeader, tenant)
	if tenant != "" {
		req.setField("X-Tenant-Tier", tier)
	}
	if req.identity != nil && req.identity.Subject != "" {
		req.setField("X-Auth-Subject", req.identity.Subject)
	}
}

func (req *request) setField(name, value string) {
	req.out.Set = append(req.out.Set, upstream.Field{Name: name, Value: value})
}

// appendList appends the lines of a list header, each followed by a comma.
func appendList(b []byte, lines []string) []byte {
	for _, l := range lines {
		if elements := strings.Trim(l, " \t,"); elements != "" {
			b = append(append(b, elements...), ", "...)
		}
	}
	return b
}

// upgrade returns the protocols that the request offers to switch to, "" for none. The Upgrade field counts only
// if Connection names it (RFC 9110 §7.8), and not in HTTP/2, which has no upgrades. Another HTTP version and TLS do
// not count either: in such a tunnel, requests would reach the service without passing the pipeline.
func (req *request) upgrade() string {
	lines := req.field("Upgrade")
	if len(lines) == 0 || req.r.ProtoMajor != 1 || !h1.HasToken(req.field("Connection"), "upgrade") {
		return ""
	}
	asked := strings.Join(lines, ", ")
	for protocol := range h1.Tokens(asked) {
		name, _, _ := strings.Cut(protocol, "/")
		switch strings.ToLower(name) {
		case "h2c", "h2", "http", "tls":
			return ""
		}
	}
	return asked
}
