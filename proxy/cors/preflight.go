package cors

import (
	"cmp"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"sluice/proxy/body"
	"sluice/proxy/wire/h1"
)

// IsPreflight reports whether r is a CORS preflight, which the browser sends on its own before the page's request.
func IsPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && len(r.Header["Origin"]) == 1 &&
		len(r.Header["Access-Control-Request-Method"]) == 1
}

// IsPlainPreflight reports whether a preflight is as browsers send it. A request with a body, a credential or an upgrade
// is meant for the service, and is authenticated like any other.
func IsPlainPreflight(r *http.Request) bool {
	h := r.Header
	return h["Authorization"] == nil && h["Cookie"] == nil && h["Upgrade"] == nil && !body.Exists(r)
}

// contentFields describe the content of a response or stand for it, as a redirect to a signed URL does. Browsers use
// none of them in the response to a preflight.
var contentFields = []string{
	"Content-Digest", "Content-Disposition", "Content-Encoding", "Content-Length", "Content-Location", "Content-Range",
	"Etag", "Last-Modified", "Link", "Location", "Refresh", "Set-Cookie", "Trailer", "X-Accel-Redirect", "X-Sendfile",
}

// RemoveContent makes h the header of a response with this status and without content.
func RemoveContent(h http.Header, status int) {
	for _, name := range contentFields {
		delete(h, name)
	}
	if status != http.StatusNoContent && status != http.StatusNotModified {
		h.Set("Content-Length", "0")
	}
}

// AnswerPreflight sets in h the response to a preflight with the header asked. With several policies, each must allow
// the request. A nil policy allows nothing. It returns the [Objection] of the first policy that has one.
func AnswerPreflight(policies []*Policy, h, asked http.Header) (objection string) {
	h["Vary"] = varyPreflight
	if len(policies) == 1 {
		policies[0].answerPreflight(h, asked)
		return Objection(http.StatusNoContent, h, asked)
	}
	if common := intersect(policies, asked); common != nil {
		common.answerPreflight(h, asked)
		return ""
	}
	for _, p := range policies {
		alone := http.Header{}
		if p != nil {
			p.answerPreflight(alone, asked)
		}
		objection = cmp.Or(objection, Objection(http.StatusNoContent, alone, asked))
	}
	return objection
}

// answerPreflight sets the headers of the response to a preflight. An origin that is not allowed gets none, which
// makes the browser block the request.
func (p *Policy) answerPreflight(h, asked http.Header) {
	if !p.allowOrigin(h, asked) {
		return
	}
	if p.methods == "*" { // with credentials, browsers take * for the name of a method
		h.Set("Access-Control-Allow-Methods", asked["Access-Control-Request-Method"][0])
	} else if p.methods != "" {
		h.Set("Access-Control-Allow-Methods", p.methods)
	}
	if p.filter && p.expose != "" {
		h.Set("Access-Control-Expose-Headers", p.expose)
	}
	if p.headers != "" {
		h.Set("Access-Control-Allow-Headers", p.headers)
	} else if want := asked["Access-Control-Request-Headers"]; len(want) > 0 && !p.noHeaders {
		h.Set("Access-Control-Allow-Headers", strings.Join(want, ", "))
	}
	h.Set("Access-Control-Max-Age", strconv.FormatInt(p.maxAge, 10))
}

// intersect returns a policy that allows only the announced request, or nil unless all policies allow that. More would
// be wrong, because the permissions of one policy do not apply to the routes of the others.
func intersect(policies []*Policy, asked http.Header) *Policy {
	strictest := &Policy{any: true, credentials: true, maxAge: math.MaxInt64}
	for _, p := range policies {
		if p == nil || !p.allowsRequest(asked) {
			return nil
		}
		strictest.any = strictest.any && p.any
		strictest.credentials = strictest.credentials && p.credentials
		strictest.maxAge = min(strictest.maxAge, p.maxAge)
	}
	strictest.methods = asked["Access-Control-Request-Method"][0]
	strictest.exact = map[string]bool{strings.ToLower(asked["Origin"][0]): true}
	return strictest
}

// varyPreflight lists the fields on which the response to a preflight depends, for caches.
var varyPreflight = []string{"Origin", "Access-Control-Request-Method", "Access-Control-Request-Headers"}

// allowsRequest reports whether a browser would send the announced request if p were the only policy (Fetch
// standard, §4.8).
func (p *Policy) allowsRequest(asked http.Header) bool {
	method := asked["Access-Control-Request-Method"][0]
	listed := p.methods == "*" || slices.Contains(strings.Split(p.methods, ", "), method)
	allowsMethod := isSafelisted(method) || listed
	if !allowsMethod || !p.Allows(asked["Origin"][0]) {
		return false
	}
	for _, line := range asked["Access-Control-Request-Headers"] {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.TrimSpace(name)
			unlisted := p.headers != "" && !h1.HasToken([]string{p.headers}, name)
			if p.noHeaders || unlisted {
				return false
			}
		}
	}
	return true
}
