package proxy

import (
	"net"
	"net/http"
	"slices"

	"sluice/conf"
	"sluice/telemetry"
)

const httpPort, httpsPort = "80", "443" // what a URL without a port means

// redirectToHTTPS sends the client to the same URL over TLS (308 keeps method and body, RFC 9110 §15.4.9), unless it
// has come that way to a trusted proxy.
func (g *Gateway) redirectToHTTPS(req *request) *refusal {
	cameByHTTPS := req.origin.scheme == "https" && req.listener.servesHTTPS
	if !req.listener.redirect || cameByHTTPS {
		return nil
	}
	return req.sendToHTTPS()
}

// requireHTTPS redirects a plain request if one of the routes that may answer it is for HTTPS only.
func (req *request) requireHTTPS() *refusal {
	secure := req.origin.scheme == "https" && (req.r.TLS != nil || req.listener.servesHTTPS)
	for _, i := range req.match.Candidates() {
		if req.snapshot.routes[i].httpsOnly && !secure {
			return req.sendToHTTPS()
		}
	}
	return nil
}

func (req *request) sendToHTTPS() *refusal {
	if name := claimsHTTPS(req.r.Header); name != "" && req.origin.trusted {
		req.record.ProxyMismatch = telemetry.ProxyMismatch{Kind: telemetry.UnreadScheme, Header: name}
	}
	host := req.origin.host
	if host == "" { // HTTP/1.0
		return &refusal{code: codeBadRequest, detail: "The request names no host to be redirected to."}
	}
	target := "https://" + secureAuthority(host, req.listener.port, req.listener.tlsPort) + req.publicTarget(req.path)
	h := req.w.Header()
	h["Location"] = []string{target}
	req.setResponseHeaders(h)
	req.respond(http.StatusPermanentRedirect, "redirect")
	return responded
}

// believesScheme reports whether a listener that redirects takes the word of its proxies for https. Where a listener
// with TLS admits only clients with a certificate, that word leads around it. It then counts only if trusted_headers
// says that no client can have written it.
func believesScheme(l *conf.Listener, all []conf.Listener) bool {
	return len(l.TrustedHeaders) > 0 || !slices.ContainsFunc(all, func(other conf.Listener) bool {
		return other.Gateway == nil && other.TLS != nil && other.TLS.Client != nil && other.TLS.Client.Mode != "optional"
	})
}

var anySchemeHeader = append(proxyHeaders("X-Forwarded-Proto"), schemeHeaders...)

// claimsHTTPS returns the name of a header that says that the request came by https, or "".
func claimsHTTPS(h http.Header) string {
	for _, p := range anySchemeHeader {
		if p.scheme(h) == "https" {
			return p.name
		}
	}
	if hop, _ := parseForwarded(lastElement(h["Forwarded"])); webScheme(hop.proto) == "https" {
		return "Forwarded"
	}
	return ""
}

// tlsPort returns the port for redirects: 443 if TLS listens there or nowhere, else the port of the first listener
// with TLS.
func tlsPort(listeners []conf.Listener) string {
	var ports []string
	for i := range listeners {
		if listeners[i].TLS != nil && listeners[i].Gateway == nil {
			_, port, _ := net.SplitHostPort(listeners[i].Address)
			ports = append(ports, port)
		}
	}
	if len(ports) == 0 || slices.Contains(ports, httpsPort) {
		return httpsPort
	}
	return ports[0]
}

// secureAuthority returns the host and port to which a client is redirected from host, on the listener with this
// port. If host names another port than the listener's, something maps ports in front of the gateway. The mapped
// TLS port is unknown then, and 443 is assumed.
func secureAuthority(host, port, tlsPort string) string {
	name := withoutPort(host)
	named := httpPort
	if name != host {
		named = host[len(name)+1:]
	}
	if named != port || tlsPort == httpsPort {
		return name
	}
	return name + ":" + tlsPort
}
