package proxy

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"sluice/auth"
	"sluice/conf"
	"sluice/proxy/transform"
	"sluice/proxy/upstream"
)

// affinity says which requests to a service belong at the same endpoint.
type affinity struct {
	hashed bool          // balance: hash
	keys   []hashKey     // the first that a request has is hashed; without any, its client's address
	sticky *stickyCookie // nil: none
}

// hashKey returns the part of a request that hash_on names, or "".
type hashKey func(*request) string

// stickyCookie names the endpoint of a client. Its value is the endpoint's id, which is the same on every node.
type stickyCookie struct {
	cookie http.Cookie // without a value
	place  auth.TokenLocations
}

var sameSites = map[string]http.SameSite{
	"lax": http.SameSiteLaxMode, "strict": http.SameSiteStrictMode, "none": http.SameSiteNoneMode,
}

func compileAffinity(service string, s *conf.Service) affinity {
	a := affinity{hashed: s.Balance == "hash"}
	names := s.HashOn
	if len(names) == 0 {
		names = []string{"tenant"}
	}
	for _, name := range names {
		if name == "address" { // every request has one
			break
		}
		a.keys = append(a.keys, compileHashKey(name))
	}
	if c := s.Sticky; c != nil {
		name := cmp.Or(c.Cookie, fmt.Sprintf("sluice-%08x", uint32(xxhash.Sum64String(service))))
		a.sticky = &stickyCookie{place: auth.TokenLocations{Cookies: []string{name}}, cookie: http.Cookie{
			Name: name, Path: c.Path, Domain: c.Domain, MaxAge: int(c.For.Std() / time.Second), HttpOnly: c.HTTPOnly,
			SameSite: sameSites[c.SameSite],
			Secure:   c.Secure || c.SameSite == "none", // browsers refuse None without it
		}}
	}
	return a
}

func compileHashKey(key string) hashKey {
	kind, name, _ := strings.Cut(key, ":")
	var place auth.TokenLocations
	switch kind {
	case "tenant":
		return func(req *request) string { return req.tenant }
	case "subject", "host", "header":
		value := transform.ValueOf(kind, name)
		return func(req *request) string { return value(req.values()) }
	case "path":
		return func(req *request) string { return req.path }
	case "uri":
		return func(req *request) string { return req.out.Target }
	case "cookie":
		place.Cookies = []string{name}
	case "query":
		place.Query = []string{name}
	}
	return func(req *request) string {
		value, _ := place.Find(req.r.Header, req.r.URL.RawQuery)
		return value
	}
}

// pickEndpoint chooses the endpoint for a try: the one in the client's cookie if that can serve, else the one that
// the balancing chooses. It returns nil when all circuits are open.
func (req *request) pickEndpoint() *upstream.Endpoint {
	svc := req.service
	if svc.affinity.sticky == nil {
		return svc.Pick(req.hashFor(svc), &req.tried)
	}
	value, _ := svc.affinity.sticky.place.Find(req.r.Header, "")
	if id, err := strconv.ParseUint(value, 16, 64); err == nil {
		if e := svc.Find(id, &req.tried); e != nil {
			return e
		}
	}
	req.stickTo = svc.Pick(req.hashFor(svc), &req.tried)
	return req.stickTo
}

// hashFor returns the value by which balance: hash chooses an endpoint. Every node computes the same value,
// before and after an upgrade.
func (req *request) hashFor(svc *service) uint64 {
	a := &svc.affinity
	if !a.hashed {
		return 0
	}
	for _, key := range a.keys {
		if value := key(req); value != "" {
			return xxhash.Sum64String(value)
		}
	}
	address := req.origin.client.As16()
	return xxhash.Sum64(address[:])
}

// setStickyCookie tells the client which endpoint has answered, unless its cookie names that one already.
func (req *request) setStickyCookie(h http.Header) {
	if req.stickTo == nil || req.in.Status == 0 {
		return
	}
	c := req.service.affinity.sticky.cookie
	c.Value = strconv.FormatUint(req.stickTo.ID(), 16)
	c.Secure = c.Secure || req.origin.scheme == "https"
	lines := h["Set-Cookie"]
	h["Set-Cookie"] = append(lines[:len(lines):len(lines)], c.String()) // the storage behind lines is the upstream's
}
