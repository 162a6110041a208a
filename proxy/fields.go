package proxy

import (
	"net/http"
	"strings"
)

func single(values []string) string {
	if len(values) == 1 {
		return values[0]
	}
	return ""
}

// hasBody reports whether there is a body, or may be one.
func hasBody(r *http.Request) bool {
	return r.Body != nil && r.Body != http.NoBody && r.ContentLength != 0
}

// mediaType returns the media type in a header, in lower case, without parameters. It returns "" for two fields,
// because the gateway and the service could each read another one.
func mediaType(h http.Header) string {
	media, _, _ := strings.Cut(single(h["Content-Type"]), ";")
	return strings.ToLower(strings.TrimSpace(media))
}

func isJSON(media string) bool {
	return media == "application/json" || strings.HasPrefix(media, "application/") && strings.HasSuffix(media, "+json")
}
