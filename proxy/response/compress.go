package response

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/internal/memory"
	"sluice/proxy/body"
	"sluice/proxy/cors"
	"sluice/proxy/inbound"
	"sluice/proxy/wire/coding"
	"sluice/proxy/wire/h1"
	"sluice/proxy/wire/header"
)

// Compression has the settings by which the responses of a route are compressed.
type Compression struct {
	types   header.MediaTypes
	minSize int64
}

// compressorBytes is what a [coding.Compressor] holds until the client has read the response.
const compressorBytes = 800 << 10

// CompileCompression returns nil if responses are not compressed.
func CompileCompression(c *conf.Compress) *Compression {
	if c == nil || c.Mode == "off" {
		return nil
	}
	return &Compression{types: header.NewMediaTypes(c.Types), minSize: int64(c.MinSize)}
}

// Compress decides whether the body is compressed, and changes the header accordingly. It comes after all other changes
// of the response. policy is that of the route, and length that of the body, or -1. If the account has no memory for
// a compressor, the body is sent as it is.
func (w *Writer) Compress(
	c *Compression, req *inbound.Head, policy *cors.Policy, status int, length int64, account memory.Account,
) {
	h := w.Header()
	if !mayCompress(status, h) || h1.HasToken(req.Field("Cache-Control"), "no-transform") {
		return
	}
	if status == http.StatusNotModified {
		c.revalidate(h, req.Field("If-None-Match"))
		return
	}
	head := req.HTTP.Method == http.MethodHead
	if head {
		length = -1
		if n, err := strconv.ParseInt(header.Single(h["Content-Length"]), 10, 64); err == nil {
			length = n
		}
	}
	accepted := coding.ParseAccepted(req.Field("Accept-Encoding"))
	suitable := (length < 0 || length >= c.minSize) && c.includes(header.MediaType(h))
	wanted := suitable || accepted.RefusesIdentity()
	if length == 0 || !wanted {
		return
	}
	header.VaryBy(h, "Accept-Encoding")
	as := accepted.Best()
	if as == coding.Identity {
		return
	}
	if req.Field("Cookie") != nil && req.IsFromOtherPage(policy.SharesCookiesWith) {
		// A page that makes its visitor's browser send requests, and sees the lengths of the encrypted responses, could
		// guess their content (BREACH).
		return
	}
	if !head {
		w.memory = account.Reservation()
		if !w.memory.Resize(compressorBytes, memory.Compression) {
			return
		}
		w.compressor = coding.NewCompressor(as, w.HTTP)
	}
	h["Content-Encoding"] = contentEncodings[as]
	delete(h, "Content-Length")
	delete(h, "Accept-Ranges") // a range would be one of the body as the service has it
	if tag := header.Single(h["Etag"]); strings.HasPrefix(tag, `"`) {
		h["Etag"] = []string{"W/" + tag}
	}
}

// Compresses reports whether the body is compressed.
func (w *Writer) Compresses() bool { return w.compressor != nil }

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
	return body.StreamOf(h) == body.NoStream
}

// includes reports whether responses of this type are compressed.
func (c *Compression) includes(media string) bool {
	switch {
	case c.types.Has(media):
		return true
	case strings.HasSuffix(media, "+json"):
		return c.types.Has("application/json")
	case strings.HasSuffix(media, "+xml"):
		return c.types.Has("application/xml")
	}
	return false
}

// revalidate makes the header of a 304 the same as that of the response that the client has (RFC 9110 §15.4.5).
func (c *Compression) revalidate(h http.Header, known []string) {
	if media := header.MediaType(h); media != "" && !c.includes(media) {
		return
	}
	header.VaryBy(h, "Accept-Encoding")
	tag := header.Single(h["Etag"])
	hasWeakTag := func(list string) bool { return strings.Contains(list, "W/"+tag) }
	if strings.HasPrefix(tag, `"`) && slices.ContainsFunc(known, hasWeakTag) {
		h["Etag"] = []string{"W/" + tag}
	}
}
