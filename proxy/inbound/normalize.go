package inbound

import (
	"errors"
	"net/http"
	"strings"

	"sluice/internal/weburl"
	"sluice/proxy/reject"
	"sluice/proxy/router"
	"sluice/proxy/wire/h1"
	"sluice/telemetry"
)

// Normalize fixes host, method and path once, before anything depends on them, and writes them into the record.
// encodedSlash is the listener's setting: same_route, refuse or keep.
func (h *Head) Normalize(routes *router.Router, encodedSlash string, rec *telemetry.Record) *reject.Rejection {
	r := h.HTTP
	raw := pathOfTarget(r.RequestURI)
	rec.Path, rec.Host = raw, r.Host
	mayLackHost := r.ProtoMajor == 1 && r.ProtoMinor == 0
	if !h1.ValidHost(r.Host) && (r.Host != "" || !mayLackHost) {
		return &reject.Rejection{Code: reject.BadRequest, Detail: "The host of the request is missing or malformed."}
	}
	r.Host, rec.Host = h.Origin.Host, h.Origin.Host
	if method := routes.Method(r.Method); method != r.Method {
		if method == http.MethodHead { // a client that does not write it in capitals waits for a body
			return &reject.Rejection{Code: reject.BadRequest, Detail: "Methods are written in capitals: HEAD."}
		}
		r.Method, rec.Method = method, telemetry.MethodName(method)
	}
	h.KeepsEncodedSlash = encodedSlash == "keep"
	if raw == "*" && r.Method == http.MethodOptions {
		h.Path = raw
		return nil
	}
	path, err := weburl.NormalizePath(raw)
	if weburl.EndsInLineFeed(path) {
		return &reject.Rejection{Code: reject.BadRequest, Detail: finalLineFeedDetail}
	}
	h.Path = path
	switch {
	case err == nil:
	case !errors.Is(err, weburl.ErrEncodedSlash):
		return &reject.Rejection{Code: reject.BadRequest, Cause: err, Detail: "The path of the request is malformed."}
	case encodedSlash == "refuse":
		return &reject.Rejection{Code: reject.BadRequest, Cause: err, Detail: encodedSlashDetail}
	default:
		h.AsWritten = h.KeepsEncodedSlash
	}
	rec.Path, h.WrittenPath = h.Path, raw
	return nil
}

const finalLineFeedDetail = "The path ends in a line feed (%0A), which services read in different ways. " +
	"Remove it, or send such text in the query or the body."

const encodedSlashDetail = "The path contains an encoded slash or backslash, which services read in different ways; " +
	"the setting encoded_slash of this listener decides about it."

// pathOfTarget returns the path of a request-target in any form (RFC 9112 §3.2).
func pathOfTarget(target string) string {
	if !strings.HasPrefix(target, "/") { // absolute-form, or OPTIONS *
		if _, rest, absolute := strings.Cut(target, "://"); absolute {
			target = rest[strings.IndexAny(rest+"/", "/?"):]
		}
	}
	path, _, _ := strings.Cut(target, "?")
	return path
}

// WithQuery returns a path with a query, unless that is empty.
func WithQuery(path, query string) string {
	if query == "" {
		return path
	}
	return path + "?" + query
}

// PathAlone returns a path without query and fragment.
func PathAlone(path string) string {
	if end := strings.IndexAny(path, "?#"); end >= 0 {
		return path[:end]
	}
	return path
}

// WithoutPort returns a host without its port.
func WithoutPort(host string) string {
	if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
		return host[:i]
	}
	return host
}
