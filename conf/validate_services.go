package conf

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

func (v *validator) services() {
	v.serviceSettingsInRoutes()
	used := v.usedServices()
	for path, name := range members("services", v.doc.Services) {
		s := v.doc.Services[name]
		v.upstreams(path, &s)
		v.balance(path, &s)
		v.timeouts(path, &s)
		v.health(path+".health", s.Health)
		v.grpcHealth(path, &s)
		v.breaker(path, &s)
		if s.Host != "" && !validHostHeader(s.Host) {
			v.invalid(path+".host", s.Host, "is not a host",
				"write a host name, with a port if need be, such as api.internal")
		}
		v.retry(path+".retry", &s.Retry)
		if s.MaxIdle > s.MaxConns && s.MaxConns > 0 && v.given(path+".max_idle") {
			v.warnf(path+".max_idle", "write at most max_connections",
				"there are never more than %d connections, so never %d idle ones", s.MaxConns, s.MaxIdle)
		}
		v.capacity(path+".capacity", s.Capacity)
		v.sharedConnections(path, &s)
		v.openAPI(path+".openapi", s.OpenAPI)
		if used != nil && !used[name] && !v.broken("routes") {
			v.warnf(path, "name it in a route, or remove it", "no route uses this service")
		}
	}
}

// validHostHeader reports whether value is a host with or without a port. An IPv6 address needs brackets.
func validHostHeader(value string) bool {
	if _, _, err := hostPort(value); err != nil && !validHost(value) {
		return false
	}
	name, _, _ := strings.Cut(value, ":")
	return validHost(name) || strings.HasPrefix(value, "[")
}

// usedServices returns the services that routes name. It returns nil when a route names a service that does not
// exist, because any service may have been meant.
func (v *validator) usedServices() map[string]bool {
	used := map[string]bool{}
	for _, a := range v.doc.Authorizers {
		used[a.Service] = true
	}
	for i, rt := range v.doc.Routes {
		if rt.respondsItself() {
			continue
		}
		if _, ok := v.doc.Services[rt.Service]; !ok || v.broken(indexPath("routes", i)) {
			return nil
		}
		for _, name := range rt.Receivers() {
			used[name] = true
		}
	}
	return used
}

func (v *validator) upstreams(path string, s *Service) {
	list := path + ".upstreams"
	seen := map[string]int{}
	anyTLS := false
	for i, up := range s.Upstreams {
		at := indexPath(list, i) + ".url"
		if v.broken(indexPath(list, i)) || v.broken(at) || up.URL == "" {
			anyTLS = true // unknown, so do not warn about it below
			continue
		}
		key := v.upstream(at, up.URL, s)
		if key == "" {
			continue
		}
		anyTLS = anyTLS || strings.HasPrefix(key, "https:")
		if first, ok := seen[key]; ok {
			v.errorf(at, "give it a weight instead", "the upstream is already %s", indexPath(list, first))
			continue
		}
		seen[key] = i
	}
	if s.TLS == nil || v.broken(path+".tls") {
		return
	}
	if !anyTLS && len(s.Upstreams) > 0 {
		v.warnf(path+".tls", "write https:// upstreams, or remove tls", "no upstream is https, so nothing is verified")
	}
	v.keyPair(path+".tls", s.TLS.Cert, s.TLS.Key)
	if s.TLS.InsecureSkipVerify {
		v.warnf(path+".tls.insecure_skip_verify", "name the CA in tls.ca instead",
			"whoever stands between can read and change everything")
	}
}

// foreignSocket matches a Unix socket as a bare path, or as nginx, Caddy, HAProxy and Python write it.
var foreignSocket = regexp.MustCompile(`^(/.*\.sock(et)?$|http://unix:/|unix//|unix@/|http\+unix:)`)

// upstream checks the URL of an upstream, and returns it in its normal form; "" if it cannot be read.
func (v *validator) upstream(at, text string, s *Service) string {
	if strings.HasPrefix(text, "unix:/") {
		v.unixUpstream(at, text)
		return text
	}
	if foreignSocket.MatchString(text) {
		v.invalid(at, text, "is not a URL of an upstream", "write a Unix socket as unix:///run/app/app.sock")
		return ""
	}
	u := v.url(at, text, "http", "https")
	if u == nil {
		return ""
	}
	v.upstreamURL(at, text, u)
	if u.Scheme == "https" && s.Protocol == "h2c" {
		v.errorf(at, "write http://, or remove protocol: h2c",
			"h2c is HTTP/2 without TLS, but the upstream is https")
	}
	return u.Scheme + "://" + strings.ToLower(u.Host) + strings.TrimSuffix(u.Path, "/")
}

func (v *validator) upstreamURL(path, text string, u *url.URL) {
	v.withoutUser(path, u, "set the header in the route: set_headers: {Authorization: ${…}}")
	switch {
	case u.RawQuery != "" || u.ForceQuery:
		v.invalid(path, text, "has a query", "write scheme, host, port and path alone")
	case u.Fragment != "" || strings.HasSuffix(text, "#"):
		v.invalid(path, text, "has a fragment", "write scheme, host, port and path alone")
	case strings.Contains(u.Path, "*") || strings.Contains(u.Path, "{"):
		v.invalid(path, text, "has a pattern in its path",
			"write the plain prefix; the rest of the request's path is added")
	case strings.Contains(u.Path+"/", "/../") || strings.Contains(u.Path+"/", "/./"):
		v.invalid(path, text, "has a dot segment", "write the path that it leads to")
	}
}

func (v *validator) timeouts(path string, s *Service) {
	t := s.Timeout
	if t.Connect > t.Request && t.Request > 0 {
		v.warnf(v.eitherGiven(path+".timeout.connect", path+".timeout.request"),
			"write a shorter connect or a longer request", "connecting may take %v, but the whole request only %v",
			t.Connect, t.Request)
	}
	if t.Header > t.Request && t.Request > 0 {
		v.warnf(v.eitherGiven(path+".timeout.header", path+".timeout.request"),
			"write a shorter header or a longer request",
			"the response header may take %v after the request, but only %v altogether", t.Header, t.Request)
	}
}

// retry checks a section of a service or of a route.
func (v *validator) retry(path string, r *Retry) {
	if r == nil {
		return
	}
	v.unique(path+".on", r.On, same)
	if r.Budget > maxRetryBudget {
		v.warnf(path+".budget", "write at most 20%",
			"%v counts as 20%%, so that retries never overload a service", r.Budget)
	}
}

// maxRetryBudget is the largest budget that has an effect.
const maxRetryBudget = 0.2

func (v *validator) health(path string, h *Health) {
	if h == nil {
		return
	}
	if h.Path != "" && !strings.HasPrefix(h.Path, "/") {
		v.invalid(path+".path", h.Path, "does not begin with a slash", "write /health")
	} else if strings.ContainsAny(h.Path, " #") {
		v.invalid(path+".path", h.Path, "is not a path", "write it as it stands in a URL")
	}
	if h.Timeout > h.Interval && h.Interval > 0 {
		v.warnf(v.eitherGiven(path+".timeout", path+".interval"), "write a shorter timeout or a longer interval",
			"a check may take %v, but the next begins after %v", h.Timeout, h.Interval)
	}
}

// grpcHealth checks a service whose health check asks for gRPC's health service.
func (v *validator) grpcHealth(path string, s *Service) {
	h := s.Health
	if h == nil || !h.IsGRPC() {
		return
	}
	const maxName = 1024
	if len(h.GRPCService) > maxName || !printable(h.GRPCService, " ") {
		v.invalid(path+".health.grpc_service", h.GRPCService, "is not the name of a gRPC service",
			"write up to 1024 characters without spaces, such as shop.Cart")
	}
	if at := path + ".health.path"; v.given(at) && h.Path != GRPCHealthService+"Check" {
		v.warnf(at, "write "+GRPCHealthService+"Check", "a health check of gRPC calls no other method")
	}
	plain := slices.ContainsFunc(s.Upstreams, func(u Upstream) bool { return !strings.HasPrefix(u.URL, "https://") })
	if plain && s.Protocol != "h2c" && !v.broken(path+".protocol") {
		v.warnf(path+".health", "add protocol: h2c to the service", "a health check of gRPC needs HTTP/2")
	}
}

// breaker checks the circuit breaker of a service in both of its spellings.
func (v *validator) breaker(path string, s *Service) {
	at := path + ".eject"
	if s.Eject != nil && s.Breaker != nil && !v.broken(path+".breaker") {
		v.errorf(at, "remove eject", "breaker does the same, and more")
	}
	b := s.CircuitBreaker()
	if b == nil || !b.EjectOnly || v.broken(at) {
		return
	}
	n := len(s.Upstreams)
	hasSpare := slices.ContainsFunc(s.Upstreams, func(u Upstream) bool { return named(u) || u.Backup })
	if n > 0 && float64(b.MaxOpen)*float64(n) < 1 && !hasSpare {
		v.warnf(v.eitherGiven(at+".max", at), "add upstreams, write a larger max, or remove eject",
			"%v of %s is none, so nothing is ever ejected", b.MaxOpen, counted(n, "upstream"))
	}
}

// named reports whether the host of the upstream is a name. A name may have any number of addresses.
func named(u Upstream) bool {
	parsed, err := url.Parse(u.URL)
	return err == nil && parsed.Host != "" && !isAddress(parsed.Hostname())
}

func (v *validator) openAPI(path string, o *OpenAPI) {
	if o == nil || v.broken(path) {
		return
	}
	switch {
	case o.URL != "" && o.File != "":
		v.errorf(path+".file", "keep one of them", "url and file are both given")
	case o.URL == "" && o.File == "" && !v.broken(path+".url") && !v.broken(path+".file"):
		v.errorf(path, "add url or file", "the document is neither at a url nor in a file")
	case o.Path() == "":
		v.withoutUser(path+".url", v.url(path+".url", o.URL, "http", "https"), "leave user and password out")
	case !IsDocumentPath(o.Path()):
		v.invalid(path+".url", o.URL, "is not a plain path at the service's instances",
			"write up to 256 letters, digits and ._~-/ as in /api/v1/openapi.json, or the whole URL")
	}
}

var documentPath = regexp.MustCompile(`^(?:/[\w.~-]+)+/?(?:\?[\w.~=&-]*)?$`)

// IsDocumentPath reports whether a path can be appended to the URL of an instance without leading elsewhere.
func IsDocumentPath(path string) bool {
	return len(path) <= 256 && documentPath.MatchString(path) && !strings.Contains(path, "..")
}
