package h1

import (
	"net/http"
	"testing"
)

// The expected names come from RFC 6455, RFC 9110, RFC 9449, the draft of RateLimit and the project's docs.
func TestSpelling(t *testing.T) {
	for _, name := range []string{
		"Sec-WebSocket-Key", "Sec-WebSocket-Accept", "Sec-WebSocket-Protocol", "ETag", "WWW-Authenticate", "TE", "DPoP",
		"X-RateLimit-Limit", "RateLimit", "RateLimit-Policy", "X-Request-ID", "X-Tenant-ID", "X-API-Key", "traceparent",
		"Content-Type", "Last-Modified", "X-Own", "X-Forwarded-For", "Retry-After", "A",
	} {
		if got := Spelling(http.CanonicalHeaderKey(name)); got != name {
			t.Errorf("%s is written %s", name, got)
		}
	}
	if got := Spelling(""); got != "" {
		t.Errorf("no name is written %q", got)
	}
	// Each spelling is found, and a name that already has it does not change.
	for i, name := range spellings {
		if got := Spelling(canonicalSpellings[i]); got != name {
			t.Errorf("%s is written %s", name, got)
		}
		if got := Spelling(name); got != name {
			t.Errorf("%s becomes %s", name, got)
		}
	}
}

func BenchmarkSpelling(b *testing.B) {
	names := []string{
		"Content-Type", "Content-Length", "Accept-Encoding", "Authorization", "Cookie", "User-Agent", "Etag", "Vary",
	}
	for b.Loop() {
		for _, name := range names {
			Spelling(name)
		}
	}
}
