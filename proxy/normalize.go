package proxy

import (
	"errors"
	"net/http"
	"strings"

	"sluice/auth"
	"sluice/proxy/router"
	"sluice/telemetry"
	"sluice/wire/h1"
)

// normalize fixes host, method and path once, before anything depends on them. Routes, rules and the log all get
// the same ones.
func (req *request) normalize() *refusal {
	r, rec := req.r, &req.record
	raw := r.RequestURI
	if !strings.HasPrefix(raw, "/") { // absolute-form, or OPTIONS *
		if _, rest, absolute := strings.Cut(raw, "://"); absolute {
			raw = rest[strings.IndexAny(rest+"/", "/?"):]
		}
	}
	raw, _, _ = strings.Cut(raw, "?")
	rec.Path, rec.Host = raw, r.Host
	if !h1.ValidHost(r.Host) && (r.Host != "" || r.ProtoMajor != 1 || r.ProtoMinor != 0) {
		return &refusal{code: codeBadRequest, detail: "The host of the request is missing or malformed."}
	}
	r.Host, rec.Host = req.origin.host, req.origin.host
	if method := req.snapshot.router.Method(r.Method); method != r.Method {
		if method == http.MethodHead { // a client that does not write it in capitals waits for a body
			return &refusal{code: codeBadRequest, detail: "Methods are written in capitals: HEAD."}
		}
		r.Method, rec.Method = method, telemetry.MethodName(method)
	}
	if raw == "*" && r.Method == http.MethodOptions {
		req.path = raw
		return nil
	}
	var err error
	req.path, err = router.Normalize(raw)
	switch {
	case err == nil:
	case errors.Is(err, router.ErrEncodedSlash) && req.listener.encodedSlash != "refuse":
		req.match.AsWritten = req.listener.encodedSlash == "keep"
	case errors.Is(err, router.ErrEncodedSlash):
		return &refusal{code: codeBadRequest, cause: err, detail: "The path contains an encoded slash or backslash, which services read in different ways; " +
			"the setting encoded_slash of this listener decides about it."}
	default:
		return &refusal{code: codeBadRequest, cause: err, detail: "The path of the request is malformed."}
	}
	rec.Path, req.writtenPath = req.path, raw
	if prefix := req.snapshot.keyPrefix; prefix != "" {
		rec.Path = auth.WithoutSecrets(rec.Path, prefix)
	}
	if p := req.listener.gateway; p != nil {
		return req.enterScope(p)
	}
	return nil
}
