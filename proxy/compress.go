package proxy

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sluice/conf"
	"sluice/wire/h1"
)

// compression says which answers of a route are compressed.
type compression struct {
	types   mediaTypes
	minSize int64
}

// compileCompression returns nil if answers are not compressed.
func compileCompression(c *conf.Compress) *compression {
	if c == nil || c.Mode == "off" {
		return nil
	}
	return &compression{types: compileMediaTypes(c.Types), minSize: int64(c.MinSize)}
}

// compressAnswer decides whether the answer is compressed, prepares its header h for that, and then sets
// req.packer. It comes after everything else that changes the answer. length is that of the body, or -1.
func (g *Gateway) compressAnswer(req *request, status int, h http.Header, length int64) {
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
		if n, err := strconv.ParseInt(single(h["Content-Length"]), 10, 64); err == nil {
			length = n
		}
	}
	accepted := parseAccepted(req.field("Accept-Encoding"))
	suitable := (length < 0 || length >= c.minSize) && c.includes(mediaType(h))
	if length == 0 || !suitable && !accepted.refusesIdentity() {
		return
	}
	varyBy(h, "Accept-Encoding")
	as := accepted.best()
	if as == noCoding || req.field("Cookie") != nil && req.isForeignPage(req.cors) {
		// A page that makes its visitor's browser ask, and sees how long the encrypted answers are, could guess
		// what is in them (BREACH).
		return
	}
	if !head {
		if req.packer = g.newPacker(as, req.w); req.packer == nil {
			return
		}
	}
	h["Content-Encoding"] = contentEncodings[as]
	delete(h, "Content-Length")
	delete(h, "Accept-Ranges") // a range would be one of the body as the service has it
	if tag := single(h["Etag"]); strings.HasPrefix(tag, `"`) {
		h["Etag"] = []string{"W/" + tag}
	}
}

var contentEncodings = [...][]string{gzipCoding: {"gzip"}, zstdCoding: {"zstd"}}

// mayCompress reports whether an answer with this header may be compressed, whatever its type and size. A stream
// would be delayed, and a digest is of the body as it is sent (RFC 9530).
func mayCompress(status int, h http.Header) bool {
	switch status {
	case http.StatusNoContent, http.StatusPartialContent, http.StatusSwitchingProtocols:
		return false
	}
	if codingOf(h) != noCoding || h1.HasToken(h["Cache-Control"], "no-transform") {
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

// includes reports whether answers of this type are compressed.
func (c *compression) includes(media string) bool {
	return c.types.has(media) ||
		strings.HasSuffix(media, "+json") && c.types.has("application/json") ||
		strings.HasSuffix(media, "+xml") && c.types.has("application/xml")
}

// revalidate makes the header of a 304 the same as that of the answer that the client has (RFC 9110 §15.4.5).
func (c *compression) revalidate(h http.Header, known []string) {
	if media := mediaType(h); media != "" && !c.includes(media) {
		return
	}
	varyBy(h, "Accept-Encoding")
	if tag := single(h["Etag"]); strings.HasPrefix(tag, `"`) && slices.ContainsFunc(known, func(list string) bool { return strings.Contains(list, "W/"+tag) }) {
		h["Etag"] = []string{"W/" + tag}
	}
}

// varyBy tells caches that the answer depends on a field of the request.
func varyBy(h http.Header, field string) {
	if vary := h["Vary"]; !h1.HasToken(vary, field) && !h1.HasToken(vary, "*") {
		h["Vary"] = append(slices.Clip(vary), field)
	}
}

// acceptedCodings are the weights of codings in Accept-Encoding, in thousandths. -1: it is not named.
type acceptedCodings struct{ gzip, zstd, identity, others int }

func parseAccepted(lines []string) acceptedCodings {
	a := acceptedCodings{-1, -1, -1, -1}
	for _, line := range lines {
		for element := range strings.SplitSeq(line, ",") {
			name, weight := splitWeight(element)
			switch strings.ToLower(name) {
			case "gzip", "x-gzip":
				a.gzip = weight
			case "zstd":
				a.zstd = weight
			case "identity":
				a.identity = weight
			case "*":
				a.others = weight
			}
		}
	}
	return a
}

// splitWeight splits an element of an Accept field (RFC 9110 §12.4.2). What is not a weight counts as 0, because
// the client wanted to say something other than "gladly".
func splitWeight(element string) (name string, thousandths int) {
	name, parameters, _ := strings.Cut(element, ";")
	thousandths = 1000
	for p := range strings.SplitSeq(parameters, ";") {
		key, value, _ := strings.Cut(strings.TrimSpace(p), "=")
		if strings.EqualFold(key, "q") {
			q, err := strconv.ParseFloat(value, 64)
			if thousandths = int(q * 1000); err != nil || !(q >= 0 && q <= 1) {
				thousandths = 0
			}
		}
	}
	return strings.TrimSpace(name), thousandths
}

// refusesIdentity reports whether the client does not take an answer as it is.
func (a acceptedCodings) refusesIdentity() bool {
	return a.identity == 0 || a.identity < 0 && a.others == 0
}

// best returns the coding that the client likes best, and zstd of two that it likes equally. "*" stands for gzip,
// which every client has.
func (a acceptedCodings) best() coding {
	if a.gzip < 0 {
		a.gzip = a.others
	}
	switch {
	case max(a.gzip, a.zstd) <= 0, a.identity > max(a.gzip, a.zstd):
		return noCoding
	case a.zstd >= a.gzip:
		return zstdCoding
	}
	return gzipCoding
}
