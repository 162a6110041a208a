package proxy

import (
	"net"
	"net/http"
	"slices"

	"sluice/conf"
	"sluice/proxy/inbound"
	"sluice/proxy/reject"
	"sluice/telemetry"
)

const httpPort, httpsPort = "80", "443" // the default ports of URLs

// redirectToHTTPS sends the client to the same URL over TLS (308 keeps method and body, RFC 9110 §15.4.9), unless it
// has come that way to a trusted proxy.
func (req *request) redirectToHTTPS() *reject.Rejection {
	cameByHTTPS := req.head.Origin.Scheme == "https" && req.listener.servesHTTPS
	if !req.listener.redirect || cameByHTTPS {
		return nil
	}
	return req.sendToHTTPS()
}

// requireHTTPS redirects a plain request if one of the routes that may answer it is for HTTPS only.
func (req *request) requireHTTPS() *reject.Rejection {
	secure := req.head.Origin.Scheme == "https" && (req.head.HTTP.TLS != nil || req.listener.servesHTTPS)
	for _, i := range req.match.Candidates() {
		if req.snapshot.routes[i].httpsOnly && !secure {
			return req.sendToHTTPS()
		}
	}
	return nil
}

func (req *request) sendToHTTPS() *reject.Rejection {
	if name := inbound.ClaimsHTTPS(req.head.HTTP.Header); name != "" && req.head.Origin.Trusted {
		req.record.ProxyMismatch = telemetry.ProxyMismatch{Kind: telemetry.UnreadScheme, Header: name}
	}
	host := req.head.Origin.Host
	if host == "" { // HTTP/1.0
		return &reject.Rejection{Code: reject.BadRequest, Detail: "The request names no host to be redirected to."}
	}
	authority := secureAuthority(host, req.listener.port, req.listener.tlsPort)
	target := "https://" + authority + req.caller.PublicTarget(req.head.Path)
	req.response.Set("Location", target)
	req.sendHead(http.StatusPermanentRedirect, "redirect")
	return responded
}

// believesScheme reports whether a listener that redirects takes the word of its proxies for https. Where a listener
// with TLS admits only clients with a certificate, that word leads around it. It then counts only if trusted_headers
// ensures that no client can have written it.
func believesScheme(l *conf.Listener, all []conf.Listener) bool {
	return len(l.TrustedHeaders) > 0 || !slices.ContainsFunc(all, func(other conf.Listener) bool {
		asks := other.Gateway == nil && other.TLS != nil && other.TLS.Client != nil
		return asks && other.TLS.Client.Mode != "optional"
	})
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
	name := inbound.WithoutPort(host)
	named := httpPort
	if name != host {
		named = host[len(name)+1:]
	}
	if named != port || tlsPort == httpsPort {
		return name
	}
	return name + ":" + tlsPort
}
