package proxy

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/wire/coding"
	"sluice/wire/h1"
	"sluice/wire/header"
)

// compression says which responses of a route are compressed.
type compression struct {
	types   mediaTypes
	minSize int64
}

// compileCompression returns nil if responses are not compressed.
func compileCompression(c *conf.Compress) *compression {
	if c == nil || c.Mode == "off" {
		return nil
	}
	return &compression{types: compileMediaTypes(c.Types), minSize: int64(c.MinSize)}
}

// compressResponse decides whether the response is compressed, prepares its header h for that, and then sets
// req.compressor. It comes after everything else that changes the response. length is that of the body, or -1.
func (g *Gateway) compressResponse(req *request, status int, h http.Header, length int64) {
	c := req.route.compression
	if c == nil || !mayCompress(status, h) || h1.HasToken(req.field("Cache-Control"), "no-transform") {
		return
	}
	if status == http.StatusNotModified {
		c.revalidate(h, req.field("If-None-Match"))
		return
	}
	head := req.r.Method == http.MethodHead
	if head {
		length = -1
		if n, err := strconv.ParseInt(header.Single(h["Content-Length"]), 10, 64); err == nil {
			length = n
		}
	}
	accepted := coding.ParseAccepted(req.field("Accept-Encoding"))
	suitable := (length < 0 || length >= c.minSize) && c.includes(header.MediaType(h))
	wanted := suitable || accepted.RefusesIdentity()
	if length == 0 || !wanted {
		return
	}
	varyBy(h, "Accept-Encoding")
	as := accepted.Best()
	if as == coding.Identity {
		return
	}
	if req.field("Cookie") != nil && req.isForeignPage(req.cors) {
		// A page that makes its visitor's browser ask, and sees how long the encrypted responses are, could guess
		// what is in them (BREACH).
		return
	}
	if !head {
		if !g.compressors.Take(1, maxCompressors) {
			return
		}
		req.compressor = coding.NewCompressor(as, req.w)
	}
	h["Content-Encoding"] = contentEncodings[as]
	delete(h, "Content-Length")
	delete(h, "Accept-Ranges") // a range would be one of the body as the service has it
	if tag := header.Single(h["Etag"]); strings.HasPrefix(tag, `"`) {
		h["Etag"] = []string{"W/" + tag}
	}
}

var contentEncodings = [...][]string{coding.Gzip: {"gzip"}, coding.Zstd: {"zstd"}}

// mayCompress reports whether a response with this header may be compressed, whatever its type and size. A stream
// would be delayed, and a digest is of the body as it is sent (RFC 9530).
func mayCompress(status int, h http.Header) bool {
	switch status {
	case http.StatusNoContent, http.StatusPartialContent, http.StatusSwitchingProtocols:
		return false
	}
	if coding.Of(h) != coding.Identity || h1.HasToken(h["Cache-Control"], "no-transform") {
		return false
	}
	for _, name := range [...]string{"Content-Range", "Content-Digest", "Repr-Digest", "Digest", "Content-Md5"} {
		if h[name] != nil {
			return false
		}
	}
	kind, _ := streamKind(h)
	return kind == ""
}

// includes reports whether responses of this type are compressed.
func (c *compression) includes(media string) bool {
	switch {
	case c.types.has(media):
		return true
	case strings.HasSuffix(media, "+json"):
		return c.types.has("application/json")
	case strings.HasSuffix(media, "+xml"):
		return c.types.has("application/xml")
	}
	return false
}

// revalidate makes the header of a 304 the same as that of the response that the client has (RFC 9110 §15.4.5).
func (c *compression) revalidate(h http.Header, known []string) {
	if media := header.MediaType(h); media != "" && !c.includes(media) {
		return
	}
	varyBy(h, "Accept-Encoding")
	tag := header.Single(h["Etag"])
	hasWeakTag := func(list string) bool { return strings.Contains(list, "W/"+tag) }
	if strings.HasPrefix(tag, `"`) && slices.ContainsFunc(known, hasWeakTag) {
		h["Etag"] = []string{"W/" + tag}
	}
}

// varyBy tells caches that the response depends on a field of the request.
func varyBy(h http.Header, field string) {
	if vary := h["Vary"]; !h1.HasToken(vary, field) && !h1.HasToken(vary, "*") {
		h["Vary"] = append(slices.Clip(vary), field)
	}
}

// maxCompressors bounds the responses that are compressed at the same time, because each holds a compressor until the
// client has read it. Further responses are sent as they are.
const maxCompressors = 256

// releaseCompressor makes the compressor of a response available for others.
func (g *Gateway) releaseCompressor(z *coding.Compressor) {
	z.Release()
	g.compressors.Release(1)
}
