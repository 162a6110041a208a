package inbound

import (
	"crypto/x509"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/header"
	"sluice/proxy/wire/serving"
	"sluice/tenant/auth"
)

// Head is the head of a client's request. HTTP and Layout belong to the server, and are valid until the request ends.
type Head struct {
	HTTP   *http.Request
	Layout *h1.Layout // of HTTP; nil if the server has none
	Start  time.Time

	// CertificateFields are those of client certificates that name the caller on this listener; zero: none do.
	CertificateFields auth.CertificateFields

	// Set by FindOrigin.
	Origin      Origin
	Conn        *Conn      // nil if the server keeps nothing for a connection
	namedClient netip.Addr // the client that the headers name, if they are not believed

	// Set by Normalize.
	Path              string // normalised, still escaped
	WrittenPath       string // as the client sent it
	KeepsEncodedSlash bool   // the listener passes %2F on as it is
	AsWritten         bool   // and the path has one

	Preflight bool // the router has taken it as a CORS preflight, which has no credential

	server server // nil: the server is another one
}

// server has the methods of the gateway's servers beyond [http.ResponseWriter]. No method blocks.
type server interface {
	RequestLayout() *h1.Layout
	Slot() *serving.Slot
}

// Open begins to read a request. h must be zero.
func (h *Head) Open(w http.ResponseWriter, r *http.Request, now time.Time) {
	h.HTTP, h.Start = r, now
	if own, ok := w.(server); ok {
		h.server, h.Layout = own, own.RequestLayout()
	}
}

// Detach drops the server's request and connection. Only the fields that are values stay valid.
func (h *Head) Detach() {
	h.HTTP, h.Layout = nil, nil
	h.Conn, h.server = nil, nil
}

// Field returns the values of a field. name is canonical.
func (h *Head) Field(name string) []string { return h.Layout.Values(h.HTTP.Header, name) }

// SetField changes the request, as if the client had sent the field with these values.
func (h *Head) SetField(name string, values []string) { h.Layout.Set(h.HTTP.Header, name, values) }

// SetPath replaces the path by a normalised one.
func (h *Head) SetPath(path string) {
	h.Path, h.WrittenPath = path, path
	r := h.HTTP
	r.RequestURI = path
	if r.URL.RawQuery != "" || r.URL.ForceQuery {
		r.RequestURI += "?" + r.URL.RawQuery
	}
	r.URL.RawPath = path
	r.URL.Path, _ = url.PathUnescape(path) // it is normalised
}

// SetQuery replaces the request's query.
func (h *Head) SetQuery(q string) {
	if q == h.HTTP.URL.RawQuery {
		return
	}
	h.HTTP.URL.RawQuery, h.HTTP.URL.ForceQuery = q, false
	target, _, _ := strings.Cut(h.HTTP.RequestURI, "?")
	h.HTTP.RequestURI = WithQuery(target, q)
}

// DropCookies removes the cookies for which drop returns true.
func (h *Head) DropCookies(drop func(name, value string) bool) {
	lines := h.Field("Cookie")
	var rest []string
	for _, line := range lines {
		if others := auth.WithoutPairs(line, ';', drop); others != "" {
			rest = append(rest, others)
		}
	}
	if rest == nil {
		delete(h.HTTP.Header, "Cookie")
		return
	}
	h.SetField("Cookie", rest)
}

// KeepEndToEnd takes fields of the request out of the client's Connection, which would make them fields for one hop
// (RFC 9110 §7.6.1).
func (h *Head) KeepEndToEnd(names ...string) {
	lines := h.Field("Connection")
	if len(names) == 0 || !slices.ContainsFunc(names, h1.NewNameList(lines, h.HTTP.Header).Has) {
		return
	}
	kept := h1.NewNameList(names, h.HTTP.Header)
	options := slices.Collect(h1.Tokens(strings.Join(lines, ",")))
	options = slices.DeleteFunc(options, kept.Has)
	h.SetField("Connection", []string{strings.Join(options, ", ")})
}

// IsFromOtherPage reports whether the request comes from a page that is neither the host's own nor of a trusted
// origin.
func (h *Head) IsFromOtherPage(trusts func(origin string) bool) bool {
	origins := h.Field("Origin")
	if len(origins) == 0 {
		// Browsers send no Origin when a page loads something from its own host, or only shows something, such as
		// an image.
		site := header.Single(h.Field("Sec-Fetch-Site"))
		return site != "" && site != "same-origin" && site != "none"
	}
	origin := header.Single(origins)
	scheme, host, _ := strings.Cut(origin, "://")
	if strings.EqualFold(host, h.Origin.Host) && (scheme == h.Origin.Scheme || h.Origin.Scheme == "http") {
		return false // the host's own page; TLS may end in front of the gateway
	}
	return !trusts(origin)
}

// Upgrade returns the protocols that the request offers to switch to, "" for none. The Upgrade field counts only
// if Connection names it (RFC 9110 §7.8), and not in HTTP/2, which has no upgrades. Another HTTP version and TLS do
// not count either: in such a tunnel, requests would reach the service without passing the pipeline.
func (h *Head) Upgrade() string {
	lines := h.Field("Upgrade")
	if len(lines) == 0 || h.HTTP.ProtoMajor != 1 || !h1.HasToken(h.Field("Connection"), "upgrade") {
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

// ClientCertificate returns the certificate with which the client has connected to this listener, or nil. That of a
// trusted proxy is the proxy's own, and proves nothing about its clients.
func (h *Head) ClientCertificate() *x509.Certificate {
	state := h.HTTP.TLS
	if state == nil || len(state.PeerCertificates) == 0 || h.Origin.Trusted {
		return nil
	}
	return state.PeerCertificates[0]
}
