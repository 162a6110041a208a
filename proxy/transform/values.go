package transform

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"sluice/proxy/router"
	"sluice/tenant/auth"
)

// Values are what placeholders say about a request. One goroutine uses them.
type Values struct {
	HTTP         *http.Request // for the method, the query and the header
	Path         string        // normalised, still escaped
	Scheme, Host string
	Client       netip.Addr
	RequestID    string
	Tenant, Tier string
	Identity     *auth.Identity // nil: anonymous

	Preflight         bool // a CORS preflight, which has no caller
	KeepsEncodedSlash bool // the listener says that services take %2F for a part of a segment

	Scratch []byte // storage for building texts; may be nil
}

// URI returns the path with the query.
func (v *Values) URI() string {
	if query := v.HTTP.URL.RawQuery; query != "" {
		return v.Path + "?" + query
	}
	return v.Path
}

// ValueOf returns the function that takes the value of a placeholder, such as header and the name of a field. conf has
// checked the source.
func ValueOf(source, name string) func(*Values) string {
	switch source {
	case "tenant":
		return func(v *Values) string { return v.Tenant }
	case "tier":
		return func(v *Values) string { return v.Tier }
	case "subject":
		return (*Values).subject
	case "claim":
		return func(v *Values) string { return v.Identity.Claim(name) }
	case "client_ip":
		return (*Values).clientIP
	case "request_id":
		return func(v *Values) string { return v.RequestID }
	case "method":
		return func(v *Values) string { return v.HTTP.Method }
	case "scheme":
		return func(v *Values) string { return v.Scheme }
	case "host":
		return func(v *Values) string { return v.Host }
	case "uri":
		return (*Values).URI
	case "url":
		return func(v *Values) string { return v.Scheme + "://" + v.Host + v.URI() }
	case "query":
		return func(v *Values) string { return firstParameter(v.HTTP.URL.RawQuery, name) }
	case "header":
		canonical := http.CanonicalHeaderKey(name)
		return func(v *Values) string { return strings.Join(v.HTTP.Header[canonical], ", ") }
	case "cookie":
		return func(v *Values) string { return v.cookie(name) }
	}
	panic("BUG: no value for the placeholder " + source)
}

func (v *Values) subject() string {
	if v.Identity == nil {
		return ""
	}
	return v.Identity.Subject
}

func (v *Values) clientIP() string {
	if !v.Client.IsValid() {
		return ""
	}
	return v.Client.String()
}

func (v *Values) cookie(name string) string {
	for _, line := range v.HTTP.Header["Cookie"] {
		for pair := range strings.SplitSeq(line, ";") {
			if key, value, ok := strings.Cut(strings.Trim(pair, " \t"), "="); ok && key == name {
				return value
			}
		}
	}
	return ""
}

// pathValue returns the function for the whole path, for its rest (*) or for one of its segments. The first two are
// escaped as in a URL, and so is a segment that goes into one.
func pathValue(pattern, name string, inURL bool) func(*Values) string {
	switch name {
	case "":
		return func(v *Values) string { return v.Path }
	case "*":
		prefix := strings.TrimSuffix(pattern, "/*")
		return func(v *Values) string { return strings.TrimPrefix(router.Strip(v.Path, prefix), "/") }
	}
	segments := strings.Split(pattern, "/")
	before := strings.Join(segments[:max(0, slices.Index(segments, "{"+name+"}"))], "/")
	return func(v *Values) string {
		segment, _, _ := strings.Cut(router.Strip(v.Path, before)[1:], "/")
		if inURL || strings.IndexByte(segment, '%') < 0 {
			return segment
		}
		text, _ := url.PathUnescape(segment) // the path is normalised
		return text
	}
}
