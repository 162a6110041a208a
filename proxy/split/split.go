// Package split chooses among the services of a route: by tenant, by tier, by a header, or for a share of the callers.
// A caller gets the same service on every node and in every request.
package split

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"

	"github.com/cespare/xxhash/v2"

	"sluice/conf"
	"sluice/proxy/caller"
	"sluice/proxy/router"
)

// Service is a service of the caller of this package.
type Service interface {
	Name() string
	AllDrained() bool // must not block
}

// Rules choose among the services of one route.
type Rules[S Service] struct {
	usual    S
	byTenant map[string]S
	byTier   map[string]S
	splits   []split[S] // nil: none
}

// split sends some of a route's requests to another service.
type split[S Service] struct {
	service S
	headers router.Headers // nil: none
	share   float64        // of the callers that no split before has taken

	byShare, byHeader string // reasons for the choice
}

// Reasons for the choice of a service, for explanations.
const (
	chosenByTenant = "service_for names the tenant"
	chosenByTier   = "service_for names the tier"
	chosenByRest   = "no split applies to the caller"
	chosenByDrain  = "all instances of the split's service are drained"
	ChosenAtRandom = "a caller without a tenant gets a random service, and a cookie keeps it"
)

// Cookie is the name of the cookie that keeps an anonymous browser at its service.
const Cookie = "sluice-split"

// Compile compiles the choice for a route whose own service is usual. find returns the service with a name, which is at
// a path below the route.
func Compile[S Service](r *conf.Route, usual S, find func(path, name string) S) Rules[S] {
	named := func(path string, names map[string]string) (services map[string]S) {
		for who, name := range names {
			if services == nil {
				services = make(map[string]S, len(names))
			}
			services[who] = find(path+"."+who, name)
		}
		return services
	}
	out := Rules[S]{
		usual:    usual,
		byTenant: named("service_for.tenants", r.ServiceFor.Tenants),
		byTier:   named("service_for.tiers", r.ServiceFor.Tiers),
	}
	rest := 1.0
	for i, s := range r.Split {
		at := fmt.Sprintf("split[%d]", i)
		one := split[S]{service: find(at+".service", s.Service), headers: router.CompileHeaders(s.Headers)}
		one.byHeader = at + " names a header of the request"
		one.byShare = fmt.Sprintf("%s has %v of the callers, this one included", at, s.Weight)
		if s.Weight > 0 && rest > 0 {
			// Of two splits, a larger first one takes callers from all others in proportion. The second one gets its
			// own share of the rest.
			one.share = float64(s.Weight) / rest
			rest -= float64(s.Weight)
		}
		out.splits = append(out.splits, one)
	}
	return out
}

// Choice is the service for a request.
type Choice[S Service] struct {
	Service S
	Reason  string // for explanations; "": the route has no other service
	bySplit bool
	cookie  string // new, and not sent to the caller yet; "": none
}

// Choose returns the service for a request with the header h. A caller who has no tenant, subject or cookie yet gets a
// cookie, unless the request is a dry run.
func (r *Rules[S]) Choose(c *caller.Caller, h http.Header, dryRun bool) Choice[S] {
	if tenant, tier := c.Routed(); tenant != "" {
		if s, ok := r.byTenant[tenant]; ok {
			return Choice[S]{Service: s, Reason: chosenByTenant}
		}
		if s, ok := r.byTier[tier]; ok {
			return Choice[S]{Service: s, Reason: chosenByTier}
		}
	}
	if r.splits == nil {
		return Choice[S]{Service: r.usual}
	}
	weighted := false
	for i := range r.splits {
		s := &r.splits[i]
		if s.headers != nil && s.headers.Match(h) {
			return Choice[S]{Service: s.service, Reason: s.byHeader, bySplit: true}
		}
		weighted = weighted || s.share > 0
	}
	choice := Choice[S]{Service: r.usual, Reason: chosenByRest}
	if !weighted {
		return choice
	}
	key := keyOf(c, h)
	if key == "" && dryRun {
		choice.Reason = ChosenAtRandom
		return choice
	}
	if key == "" {
		key = newKey()
		choice.cookie = key
	}
	for i := range r.splits {
		if s := &r.splits[i]; lot(s.service.Name(), key) < s.share {
			choice.Service, choice.Reason = s.service, s.byShare
			choice.bySplit = true
			break
		}
	}
	return choice
}

// AroundDrains returns c with the route's own service, if a split has chosen one whose instances are all drained.
func (r *Rules[S]) AroundDrains(c Choice[S]) Choice[S] {
	if c.bySplit && c.Service.AllDrained() {
		c.Service, c.Reason = r.usual, chosenByDrain
	}
	return c
}

// keyOf returns the value that identifies a caller from one request to the next: its tenant, subject or cookie.
func keyOf(c *caller.Caller, h http.Header) string {
	tenant, _ := c.Routed()
	if key := cmp.Or(tenant, c.Subject()); key != "" {
		return key
	}
	cookie, err := (&http.Request{Header: h}).Cookie(Cookie)
	if err != nil {
		return ""
	}
	return cookie.Value
}

func newKey() string {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// lot returns a number from 0 up to 1 that a caller always draws for a service, on every node. A larger share
// therefore only adds callers, and each service gets other callers.
func lot(service, caller string) float64 {
	var d xxhash.Digest
	d.Reset()
	_, _ = d.WriteString(service) // a hash accepts everything
	_, _ = d.WriteString("\x00")
	_, _ = d.WriteString(caller)
	return float64(d.Sum64()>>11) / (1 << 53)
}

// SetCookie adds the caller's cookie to the header of the response, if it got a new one.
func (c *Choice[S]) SetCookie(h http.Header, scheme string) {
	if c.cookie == "" {
		return
	}
	cookie := http.Cookie{
		Name: Cookie, Value: c.cookie, Path: "/", MaxAge: 30 * 24 * 3600,
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: scheme == "https",
	}
	h["Set-Cookie"] = append(slices.Clip(h["Set-Cookie"]), cookie.String())
}
