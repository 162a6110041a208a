package header

import (
	"net/http"
	"slices"
	"time"

	"sluice/proxy/wire/h1"
)

// VaryBy tells caches that a response depends on a field of the request.
func VaryBy(h http.Header, field string) {
	if vary := h["Vary"]; !h1.HasToken(vary, field) && !h1.HasToken(vary, "*") {
		h["Vary"] = append(slices.Clip(vary), field)
	}
}

// Seconds rounds a time up to whole seconds, so that a client that waits this long is never too early.
func Seconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }
