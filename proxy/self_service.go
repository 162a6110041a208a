package proxy

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/proxy/body"
	"sluice/proxy/reject"
	"sluice/proxy/response"
	"sluice/proxy/wire/header"
	"sluice/tenant/auth"
)

// Customer is the verified caller of a request to self-service.
type Customer struct {
	Identity  *auth.Identity // its credential names a tenant
	KeyID     string         // "": the credential is no API key
	KeyHash   auth.KeyHash   // of that key's newest text, as far as this node knows
	Address   netip.Addr
	RequestID string
	LogoutURL string // "": the caller has no session
	Settings  *conf.SelfService
	// HasRoute reports whether a route with this name or path is for the tenant. It must not learn of the others.
	HasRoute func(name string) bool
}

// maxSelfServiceBody bounds the body of a request to self-service, in bytes.
const maxSelfServiceBody = 64 << 10

// selfServiceFields are the only fields of a request that self-service gets.
var selfServiceFields = []string{"Accept-Encoding", "Idempotency-Key", "Prefer", "If-Match", "If-None-Match"}

var noTenant = &reject.Rejection{Code: reject.Forbidden, Detail: "The credential names no tenant."}

// selfService compiles the response of the route that self_service adds.
func (c *compiler) selfService() directResponse {
	settings := c.doc.SelfService
	var logo directResponse
	if settings.Page != nil && settings.Page.Logo != "" {
		logo = c.fixedResponse("self_service.page.logo", &conf.Respond{
			Status: http.StatusOK, File: settings.Page.Logo,
			Headers: map[string]string{ // an SVG file can have scripts
				"Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'; sandbox",
				"Cache-Control":           "private, max-age=3600",
			},
		})
	}
	return func(req *request) *reject.Rejection {
		path := strings.TrimPrefix(req.head.Path, settings.Path)
		id := req.caller.Identity
		switch {
		case !id.Authenticated() || id.Tenant == "" || id.TenantSource == auth.TenantFromHeader:
			return noTenant
		case logo != nil && path == "/logo":
			return logo(req)
		}
		return req.serveCustomer(path)
	}
}

// serveCustomer has self-service respond. Payload captures do not get the response, which may have a new API key.
func (req *request) serveCustomer(path string) *reject.Rejection {
	result, err := req.body.ReadAll(maxSelfServiceBody)
	if err != nil {
		return reject.UnreadBody(err)
	}
	if result != body.Complete {
		return reject.BodyOver("the fixed limit of self-service", maxSelfServiceBody)
	}
	r, err := req.selfServiceRequest(path)
	if err != nil {
		return reject.Because(reject.BadRequest, err)
	}
	began := time.Now()
	req.gateway.deps.SelfService(selfServiceResponse{req}, r, req.customer())
	req.delay += time.Since(began) // it waits for the database and for other nodes
	return responded
}

// selfServiceRequest returns a request without credentials that shares no memory with the client's connection.
func (req *request) selfServiceRequest(escapedPath string) (*http.Request, error) {
	u := &url.URL{RawPath: strings.Clone(escapedPath), RawQuery: strings.Clone(req.head.HTTP.URL.RawQuery)}
	var err error
	u.Path, err = url.PathUnescape(u.RawPath)
	if err != nil {
		return nil, err
	}
	r := &http.Request{
		Method: strings.Clone(req.head.HTTP.Method), URL: u, Header: http.Header{},
		Body: io.NopCloser(bytes.NewReader(req.body.Bytes())),
	}
	for _, name := range selfServiceFields {
		if value := header.Single(req.head.Field(name)); value != "" {
			r.Header.Set(name, strings.Clone(value))
		}
	}
	return r.WithContext(req.head.HTTP.Context()), nil
}

func (req *request) customer() Customer {
	snap := req.snapshot
	tenant, tier := req.caller.Tenant, req.caller.Tier
	customer := Customer{
		Identity: req.caller.Identity, KeyID: req.record.KeyID, Address: req.head.Origin.Client,
		RequestID: strings.Clone(req.record.RequestID), Settings: snap.doc.SelfService,
		HasRoute: func(name string) bool {
			found := snap.findRoute(func(rt *route) bool {
				return rt.isNamed(name) && snap.isForTenant(&snap.doc.Routes[rt.index], tenant, tier)
			})
			return found != nil
		},
	}
	if key := req.caller.Key; key != nil {
		customer.KeyHash = key.Hash
	}
	if req.caller.HasSession() {
		customer.LogoutURL = req.caller.Login.App.WayOut()
	}
	return customer
}

// isForTenant reports whether a route is open to the tenant and its tier, at a host that is no other tenant's domain.
func (s *snapshot) isForTenant(rt *conf.Route, tenant, tier string) bool {
	isAmong := func(names []string, name string) bool { return len(names) == 0 || slices.Contains(names, name) }
	isOpen := func(host string) bool {
		owner := s.callers.TenantOfDomain(host)
		return owner == "" || owner == tenant
	}
	return isAmong(rt.Tenants, tenant) && isAmong(rt.Tiers, tier) && slices.ContainsFunc(conf.OrAny(rt.Hosts), isOpen)
}

// selfServiceResponse is the [http.ResponseWriter] of self-service. It adds the fields of every response.
type selfServiceResponse struct{ req *request }

func (w selfServiceResponse) Header() http.Header { return w.req.response.Header() }

func (w selfServiceResponse) WriteHeader(status int) {
	w.req.sendHead(status, response.FromRoute)
}

func (w selfServiceResponse) Write(p []byte) (int, error) {
	if !w.req.response.WroteHead {
		w.WriteHeader(http.StatusOK)
	}
	n, err := w.req.response.HTTP.Write(p)
	w.req.response.BodyBytes += int64(n)
	return n, err
}

// explanationURL returns where the page of self-service explains the request, or "" if its caller could not see that.
func (req *request) explanationURL(rej *reject.Rejection) string {
	settings := req.snapshot.doc.SelfService
	if settings == nil || settings.Page == nil {
		return ""
	}
	hasTenant := req.record.Tenant != "" && req.caller.Identity.Authenticated()
	if !hasTenant || req.route.selfService || rej.Code == reject.Suspended {
		return ""
	}
	host := req.selfServiceHost(settings)
	if host == "" {
		return ""
	}
	page := req.head.Origin.Scheme + "://" + host + settings.Path
	return page + "/?request=" + url.QueryEscape(req.record.RequestID)
}

// selfServiceHost returns the host of the request if self-service is there, or else the first name that it has, or "".
func (req *request) selfServiceHost(settings *conf.SelfService) string {
	name, _, err := net.SplitHostPort(req.head.Origin.Host)
	if err != nil {
		name = req.head.Origin.Host
	}
	if req.listener.gateway == nil && settings.Serves(conf.CanonicalHost(name)) {
		return req.head.Origin.Host
	}
	for _, host := range settings.Hosts {
		if !strings.HasPrefix(host, "*") {
			return host
		}
	}
	return ""
}
