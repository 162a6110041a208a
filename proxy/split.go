package proxy

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net/http"

	"github.com/cespare/xxhash/v2"

	"sluice/conf"
	"sluice/proxy/router"
)

// split sends some of a route's requests to another service.
type split struct {
	service *service
	headers router.Headers // nil: none
	share   float64        // of the callers that no split before has taken
	byShare string         // why a caller gets the service; see request.chooseService
	byHead  string
}

// Reasons for the choice of a service, for explanations.
const (
	chosenByTenant = "service_for names the tenant"
	chosenByTier   = "service_for names the tier"
	chosenByRest   = "no split applies to the caller"
	chosenAtRandom = "a caller without a tenant gets a random service, and a cookie keeps it"
)

// splitCookie keeps an anonymous browser at its service.
const splitCookie = "sluice-split"

func (c *compiler) splits(path string, list []conf.Split) (out []split) {
	rest := 1.0
	for i, s := range list {
		at := fmt.Sprintf("%s.split[%d]", path, i)
		one := split{service: c.serviceNamed(at+".service", s.Service), headers: router.CompileHeaders(s.Headers)}
		one.byHead = fmt.Sprintf("split[%d] names a header of the request", i)
		one.byShare = fmt.Sprintf("split[%d] has %v of the callers, this one included", i, s.Weight)
		if s.Weight > 0 && rest > 0 {
			// Of two splits, a larger first one takes callers from all others in proportion. The second one gets its
			// own share of what is left.
			one.share = float64(s.Weight) / rest
			rest -= float64(s.Weight)
		}
		out = append(out, one)
	}
	return out
}

// chooseService returns the service for the caller, and why it is that one; "" when the route has no other. h is the
// header of the request. A caller who has no tenant, subject or cookie yet gets a cookie if fresh is set.
func (req *request) chooseService(h http.Header, fresh bool) (*service, string) {
	r := req.route
	if req.tenant != "" {
		if s, ok := r.byTenant[req.tenant]; ok {
			return s, chosenByTenant
		}
		if s, ok := r.byTier[req.tierName()]; ok {
			return s, chosenByTier
		}
	}
	if r.splits == nil {
		return r.service, ""
	}
	weighted := false
	for i := range r.splits {
		s := &r.splits[i]
		if s.headers != nil && s.headers.Match(h) {
			return s.service, s.byHead
		}
		weighted = weighted || s.share > 0
	}
	if !weighted {
		return r.service, chosenByRest
	}
	caller := req.callerKey(h)
	if caller == "" {
		if !fresh {
			return r.service, chosenAtRandom
		}
		caller = newCallerKey()
		req.splitCookie = caller
	}
	for i := range r.splits {
		if s := &r.splits[i]; lot(s.service.Name(), caller) < s.share {
			return s.service, s.byShare
		}
	}
	return r.service, chosenByRest
}

// callerKey returns what identifies the caller from one request to the next: the tenant, the subject or the cookie.
func (req *request) callerKey(h http.Header) string {
	if req.tenant != "" {
		return req.tenant
	}
	if req.identity != nil && req.identity.Subject != "" {
		return req.identity.Subject
	}
	c, err := (&http.Request{Header: h}).Cookie(splitCookie)
	if err != nil {
		return ""
	}
	return c.Value
}

func newCallerKey() string {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// lot returns a number from 0 up to 1 that a caller always draws for a service, on every node. A larger share
// therefore only adds callers, and each service tries its novelties on others.
func lot(service, caller string) float64 {
	var d xxhash.Digest
	d.Reset()
	_, _ = d.WriteString(service) // a hash accepts everything
	_, _ = d.WriteString("\x00")
	_, _ = d.WriteString(caller)
	return float64(d.Sum64()>>11) / (1 << 53)
}

// setSplitCookie sends the caller its cookie, if it got a new one.
func (req *request) setSplitCookie(h http.Header) {
	if req.splitCookie == "" {
		return
	}
	c := http.Cookie{
		Name: splitCookie, Value: req.splitCookie, Path: "/", MaxAge: 30 * 24 * 3600,
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: req.origin.scheme == "https",
	}
	h["Set-Cookie"] = append(h["Set-Cookie"], c.String())
}
