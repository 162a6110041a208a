package h1

import "net/http"

// spellings has the field names whose specifications spell them differently from Go: first in the order of the
// IANA registry, then unregistered ones. Names are compared without case (RFC 9110 §5.1), but some WebSocket
// servers, SOAP services and scripts recognise only one spelling.
var spellings = [...]string{
	"A-IM", "Accept-CH", "ALPN", "AMP-Cache-Transform", "Cal-Managed-ID", "CalDAV-Timezones", "CDN-Cache-Control",
	"CDN-Loop", "Content-ID", "Content-MD5", "DASL", "DAV", "Differential-ID", "DPoP", "DPoP-Nonce", "EDIINT-Features",
	"ETag", "Expect-CT", "HTTP2-Settings", "IM", "Include-Referred-Token-Binding-ID", "Last-Event-ID", "MIME-Version",
	"NEL", "OData-EntityId", "OData-Isolation", "OData-MaxVersion", "OData-Version", "Optional-WWW-Authenticate",
	"OSCORE", "OSLC-Core-Version", "P3P", "PICS-Label", "RateLimit", "RateLimit-Policy", "Repeatability-Client-ID",
	"Repeatability-Request-ID", "Sec-GPC", "Sec-WebSocket-Accept", "Sec-WebSocket-Extensions", "Sec-WebSocket-Key",
	"Sec-WebSocket-Protocol", "Sec-WebSocket-Version", "SLUG", "SOAPAction", "Status-URI", "TCN", "TE", "TTL",
	"WWW-Authenticate",

	"baggage", "traceparent", "tracestate", // W3C Trace Context: lower case
	"DNT", "Sec-CH-UA", "Sec-CH-UA-Arch", "Sec-CH-UA-Bitness", "Sec-CH-UA-Full-Version-List", "Sec-CH-UA-Mobile",
	"Sec-CH-UA-Model", "Sec-CH-UA-Platform", "Sec-CH-UA-Platform-Version", "SourceMap",
	"RateLimit-Limit", "RateLimit-Remaining", "RateLimit-Reset",
	"X-API-Key", "X-B3-ParentSpanId", "X-B3-SpanId", "X-B3-TraceId", "X-Client-IP", "X-Correlation-ID", "X-CSRF-Token",
	"X-DNS-Prefetch-Control", "X-HTTP-Method-Override", "X-RateLimit-Limit", "X-RateLimit-Remaining",
	"X-RateLimit-Reset", "X-Real-IP", "X-Request-ID", "X-Tenant-ID", "X-UA-Compatible", "X-XSRF-TOKEN",
	"X-XSS-Protection",
}

// canonicalSpellings has the same names in the form that an [net/http.Header] uses.
var canonicalSpellings = func() (c [len(spellings)]string) {
	for i, name := range spellings {
		c[i] = http.CanonicalHeaderKey(name)
	}
	return c
}()

// spellingTable finds a spelling by the hash of its canonical name.
var spellingTable = hashTable(canonicalSpellings[:])

// hasSpelling has, for each length, a set of the first letters of the names in spellings. It excludes most
// other names with one lookup.
var hasSpelling = func() (t [64]uint32) {
	for _, name := range canonicalSpellings {
		t[len(name)%64] |= 1 << (name[0] % 32)
	}
	return t
}()

// Spelling returns a canonical field name as HTTP/1.1 writes it: Sec-WebSocket-Key for Sec-Websocket-Key.
func Spelling(name string) string {
	if name == "" || hasSpelling[len(name)%64]>>(name[0]%32)&1 == 0 {
		return name
	}
	for slot := nameHash(name); spellingTable[slot] != 0; slot = (slot + 1) % nameSlots {
		if i := spellingTable[slot] - 1; canonicalSpellings[i] == name {
			return spellings[i]
		}
	}
	return name
}
