package forward

import (
	"cmp"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"sluice/conf"
	"sluice/proxy/response"
	"sluice/proxy/rewrite"
	"sluice/proxy/transform"
	"sluice/proxy/upstream"
	"sluice/tenant/auth"
)

// affinity selects the requests to a service that belong at the same endpoint.
type affinity struct {
	hashed bool          // balance: hash
	keys   []hashKey     // the first that a request has is hashed; without any, its client's address
	sticky *stickyCookie // nil: none
}

// hashKey returns the part of a request that hash_on names, or "".
type hashKey func(*rewrite.Request) string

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
			Secure:   c.Secure || c.SameSite == "none", // browsers reject None without it
		}}
	}
	return a
}

func compileHashKey(key string) hashKey {
	kind, name, _ := strings.Cut(key, ":")
	var place auth.TokenLocations
	switch kind {
	case "tenant":
		return func(r *rewrite.Request) string {
			tenant, _ := r.Caller.Routed()
			return tenant
		}
	case "subject", "host", "header":
		value := transform.ValueOf(kind, name)
		return func(r *rewrite.Request) string { return value(r.Values()) }
	case "path":
		return func(r *rewrite.Request) string { return r.Head.Path }
	case "uri":
		return func(r *rewrite.Request) string { return r.Out.Target }
	case "cookie":
		place.Cookies = []string{name}
	case "query":
		place.Query = []string{name}
	}
	return func(r *rewrite.Request) string {
		value, _ := place.Find(r.Head.HTTP.Header, r.Head.HTTP.URL.RawQuery)
		return value
	}
}

// pickEndpoint chooses the endpoint for a try: the one in the client's cookie if that can serve, else the one that
// the balancing chooses. It returns nil when all circuits are open.
func (x *Exchange) pickEndpoint() *upstream.Endpoint {
	svc := x.service
	if x.pinned != nil {
		return x.pinned
	}
	hasAffinity := svc.affinity.hashed || svc.affinity.sticky != nil
	if hasAffinity && x.out.NewConn { // a closed idle connection must not move a session
		return x.last
	}
	if svc.affinity.sticky == nil {
		return svc.Pick(svc.Hash(x.Request), &x.tried)
	}
	value, _ := svc.affinity.sticky.place.Find(x.Head.HTTP.Header, "")
	if id, err := strconv.ParseUint(value, 16, 64); err == nil {
		if e := svc.Find(id, &x.tried); e != nil {
			return e
		}
	}
	x.stickTo = svc.Pick(svc.Hash(x.Request), &x.tried)
	return x.stickTo
}

// Pin sends all tries to the endpoint that has the request's session. It returns false if that endpoint is gone.
func (x *Exchange) Pin(endpoint uint64) bool {
	x.pinned = x.service.FindReachable(endpoint)
	return x.pinned != nil
}

// Endpoint returns the id of the endpoint that has responded, for Pin.
func (x *Exchange) Endpoint() uint64 { return x.last.ID() }

// Hash returns the value by which balance: hash chooses an endpoint. Every node computes the same value,
// before and after an upgrade.
func (s *Service) Hash(r *rewrite.Request) uint64 {
	a := &s.affinity
	if !a.hashed {
		return 0
	}
	for _, key := range a.keys {
		if value := key(r); value != "" {
			return xxhash.Sum64String(value)
		}
	}
	address := r.Head.Origin.Client.As16()
	return xxhash.Sum64(address[:])
}

// SetStickyCookie tells the client which endpoint has answered, unless its cookie names that one already.
func (x *Exchange) SetStickyCookie(h http.Header) {
	if x.stickTo == nil || x.In.Status == 0 {
		return
	}
	c := x.service.affinity.sticky.cookie
	c.Value = strconv.FormatUint(x.stickTo.ID(), 16)
	c.Secure = c.Secure || x.Head.Origin.Scheme == "https"
	response.AddCookie(h, c.String())
}
