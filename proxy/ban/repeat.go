package ban

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"sluice/internal/fieldname"
	"sluice/proxy/authz"
	"sluice/proxy/body"
	"sluice/proxy/response"
	"sluice/tenant/auth"
	"sluice/waf/detector"
)

// A customer's job may repeat a request that the service or the firewall rejects. This file identifies such requests,
// so that the detector can tell repeats from new guesses. It hashes only rejected requests.

// ignoredFields are the headers for request ids, tracing and forwarding, in which repeats may differ. The other
// X-Forwarded headers are compared, because some of them carry credentials.
var ignoredFields = slices.Concat(authz.ChangingFields, fieldname.Patterns{
	"Request-Id", "X-Correlation-Id", "X-Amz-Cf-Id", "X-Azure-Ref", "Fly-Request-Id",
	"X-Appgw-Trace-Id", "X-Ms-Client-Request-Id", "X-Trace-Id", "X-Varnish", "X-Vercel-Id",
	"Uber-Trace-Id", "Newrelic", "Elastic-Apm-Traceparent", "X-Request-Start",
	"Forwarded", "X-Forwarded-For", "Via", "X-Real-Ip", "Cf-Connecting-Ip", "True-Client-Ip",
	"Cloudfront-Viewer-Address", "X-Envoy-External-Address",
})

// NoteBlocked identifies a request that the firewall has rejected before any of it was forwarded. If the firewall has
// not read the whole body, or has found an attack in an ignored header, the request cannot be compared, and counts
// every time.
func (c *Check) NoteBlocked(b *body.Request) {
	if found := c.record.WAF; found == nil || slices.ContainsFunc(found.Parts, isIgnoredPart) {
		return
	}
	content, complete := b.Unfiltered()
	whole := complete || !body.Exists(c.head.HTTP)
	if whole && len(c.head.HTTP.Trailer) == 0 && c.caller.IsVerified() {
		c.blocked = c.guessOfHead().With(content)
	}
}

// isIgnoredPart reports whether the part of a request in which a rule has matched is one of ignoredFields.
func isIgnoredPart(part string) bool {
	variable, name, _ := strings.Cut(part, ":")
	return strings.HasPrefix(variable, "REQUEST_HEADERS") && ignoredFields.Has(name)
}

// isRejectedRead reports whether a service has responded with 401 to a GET, a HEAD or a first request of WebDAV, which
// was not for a login. Only a PROPFIND may have a body, and all of that must be known.
func (c *Check) isRejectedRead() bool {
	rec := c.record
	switch {
	case rec.Origin != response.FromUpstream || rec.Status != http.StatusUnauthorized:
		return false
	case rec.Method != http.MethodGet && rec.Method != http.MethodHead && !c.beginsWebDAV():
		return false
	case body.Exists(c.head.HTTP) && !c.hasWholePropfind():
		return false
	}
	return !c.isLoginForAnyMethod(c.head.Path) && !slices.ContainsFunc(c.otherPaths, c.isLoginForAnyMethod)
}

// maxPropfindBytes bounds the list of properties that is kept of a PROPFIND (RFC 4918 §9.1).
const maxPropfindBytes = 4 << 10

// beginsWebDAV reports whether the request is one with which WebDAV clients begin.
func (c *Check) beginsWebDAV() bool {
	method := c.head.HTTP.Method
	return (method == "PROPFIND" || method == http.MethodOptions) && !c.caller.HadCredential() && !c.caller.IsVerified()
}

func (c *Check) hasWholePropfind() bool {
	r := c.head.HTTP
	return c.propfind != nil && int64(len(c.propfind.copied)) == r.ContentLength && len(r.Trailer) == 0
}

// guessOfRead identifies a request for which isRejectedRead holds.
func (c *Check) guessOfRead() detector.Guess {
	if c.propfind == nil {
		return c.guessOfHead()
	}
	return c.guessOfHead().With(c.propfind.copied)
}

// isLoginForAnyMethod also finds paths such as /otp, at which isLogin suspects only a POST.
func (c *Check) isLoginForAnyMethod(path string) bool {
	return c.isLogin(path) || c.rules.detector.IsLogin(http.MethodPost, path)
}

// guessOfHead identifies the head of a request. A verified caller's name stands for its credential, which
// may be renewed. So a verified bearer token is left out; authentication has removed keys and session cookies.
func (c *Check) guessOfHead() detector.Guess {
	r := c.head.HTTP
	who := c.caller
	texts := []string{r.Method, c.head.Origin.Scheme, c.head.Origin.Host, r.Host, r.RequestURI}
	if who.IsVerified() {
		texts = append(texts, who.Tenant, who.Identity.GlobalSubject(), who.KeyID())
	}
	token, _, _ := auth.BearerToken(r.Header) // with an error there is no token
	tokenIsVerified := token != "" && token == who.Credential.Text
	for _, name := range slices.Sorted(maps.Keys(r.Header)) {
		if ignoredFields.Has(name) || (name == "Authorization" && tokenIsVerified) {
			continue
		}
		for _, value := range r.Header[name] {
			texts = append(texts, name, value)
		}
	}
	guess := detector.GuessOf(texts)
	if certificate := c.head.ClientCertificate(); certificate != nil {
		return guess.With(certificate.Raw)
	}
	return guess
}
