package kong

import (
	"cmp"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// service carries over a service with its routes.
func (m *migration) service(v draft.Value, routes []draft.Value) {
	name := v.Get("name").Text()
	if !v.Get("enabled").Bool(true) {
		m.draft.Remark(v.Get("name").Lost("the service is not enabled")...)
		v.Done()
		return
	}
	scheme, host := v.Get("protocol").Text(), v.Get("host").Text()
	port, path := v.Get("port").Text(), v.Get("path").Text()
	if u, err := url.Parse(v.Get("url").Text()); err == nil && u.Host != "" {
		scheme = u.Scheme
		host = u.Hostname()
		port = u.Port()
		path = u.Path
	}
	var s conf.Service
	switch scheme {
	case "grpc":
		scheme = "http"
		s.Protocol = "h2c"
	case "grpcs", "wss":
		scheme = "https"
	case "", "ws":
		scheme = "http"
	case "tcp", "tls", "udp", "tls_passthrough":
		m.draft.Remark(v.Get("protocol", "url").Lost("sluice forwards HTTP only")...)
		v.Done()
		return
	}
	remarks := m.targets(scheme, host, port, strings.TrimRight(path, "/"), &s)
	s.Timeout.Request = cmp.Or(v.Get("read_timeout").Duration(time.Millisecond), conf.Duration(time.Minute))
	if s.Timeout.Request.Std() > time.Minute { // a shorter one would also cut uploads that pause
		s.Timeout.Idle = s.Timeout.Request
	}
	s.Timeout.Connect = min(v.Get("connect_timeout").Duration(time.Millisecond), s.Timeout.Request)
	if tries := v.Get("retries"); tries.Exists() {
		s.Retry.Attempts = int(min(max(tries.Int(), 0)+1, 10))
	}
	if scheme == "https" && !v.Get("tls_verify").Bool(false) {
		s.TLS = &conf.UpstreamTLS{InsecureSkipVerify: true}
	}
	s.Host = m.host(host, s.Upstreams, v, &remarks)
	for _, r := range routes {
		chosen := s
		if r.Get("preserve_host").Bool(false) {
			chosen.Host = ""
		}
		m.route(r, v, m.draft.Service(cmp.Or(name, host), chosen, remarks...))
		remarks = nil // with the first one
	}
	if len(routes) == 0 {
		v.Get("plugins").Done()
		remarks = append(remarks, draft.Remark{Source: v.Get("name").Source(), Why: "no route uses this service"})
		m.draft.Service(cmp.Or(name, host), s, remarks...)
	}
}

// host returns the Host that Kong sends to a service: the one in the settings of its upstream, or the address of the
// target that gets the request.
func (m *migration) host(name string, upstreams []conf.Upstream, service draft.Value, remarks *[]draft.Remark) string {
	if own := m.upstreams[name].Get("host_header").Text(); own != "" {
		return own
	}
	hosts := draft.UpstreamHosts(upstreams)
	if len(hosts) > 1 {
		why := "every target gets the Host " + hosts[0] + ", and not its own name"
		*remarks = append(*remarks, draft.Remark{Source: service.Get("host", "url").Source(), Why: why})
	}
	return cmp.Or(hosts...)
}

// usualWeight is Kong's default for targets.
const usualWeight = 100

// targets sets the upstreams of a service, whose host may be the name of an upstream with targets.
func (m *migration) targets(scheme, host, port, base string, s *conf.Service) (remarks []draft.Remark) {
	standard := map[string]string{"http": "80", "https": "443"}[scheme]
	address := func(host, port string) string {
		hostPort := net.JoinHostPort(host, cmp.Or(port, standard))
		return scheme + "://" + strings.TrimSuffix(hostPort, ":"+standard) + base
	}
	u, ok := m.upstreams[host]
	if !ok {
		s.Upstreams = []conf.Upstream{{URL: address(host, port)}}
		return nil
	}
	m.used[u.Source()] = true
	affinity(u, s)
	s.Upstreams = nil
	for _, t := range m.partsOf(u, "upstream", "targets") {
		host, port, err := net.SplitHostPort(t.Get("target").Text())
		if err != nil {
			host, port = t.Get("target").Text(), "8000" // Kong's default
		}
		weight := t.Get("weight")
		if weight.Exists() && weight.Int() == 0 {
			remarks = append(remarks, t.Get("target").Lost("its weight is 0, so it gets no requests")...)
			continue
		}
		s.Upstreams = append(s.Upstreams, conf.Upstream{
			URL:    address(host, port),
			Weight: cmp.Or(int(weight.Int()), usualWeight),
			Backup: t.Get("failover").Bool(false),
		})
	}
	if !slices.ContainsFunc(s.Upstreams, func(u conf.Upstream) bool { return u.Weight != usualWeight }) {
		for i := range s.Upstreams {
			s.Upstreams[i].Weight = 0
		}
	}
	m.health(u, s)
	return remarks
}

// affinity carries over what keeps a client at one target.
func affinity(u draft.Value, s *conf.Service) {
	if name := u.Get("sticky_sessions_cookie").Text(); name != "" && u.Get("algorithm").Text() == "sticky-sessions" {
		s.Sticky = &conf.Sticky{Cookie: name, Path: u.Get("sticky_sessions_cookie_path").Text()}
	}
	for _, setting := range []string{"hash_on", "hash_fallback"} {
		key := ""
		switch u.Get(setting).Text() {
		case "consumer":
			key = "tenant"
		case "ip":
			key = "address"
		case "header":
			key = "header:" + u.Get(setting+"_header").Text()
		case "query_arg":
			key = "query:" + u.Get(setting+"_query_arg").Text()
		case "path", "uri_capture":
			key = "path"
		case "cookie": // Kong sets it when the client has none
			name := u.Get("hash_on_cookie").Text()
			key = "cookie:" + name
			if setting == "hash_on" {
				// Under the same name, it would replace a cookie that the service may have set.
				s.Sticky = &conf.Sticky{Cookie: name + "-upstream", Path: u.Get("hash_on_cookie_path").Text()}
			}
		}
		if key != "" {
			s.Balance = "hash"
			s.HashOn = append(s.HashOn, key)
		}
	}
}

// health carries over checks over HTTP, and after how many errors of clients an upstream is left out.
func (m *migration) health(u draft.Value, s *conf.Service) {
	checks := u.Get("healthchecks")
	active, passive := checks.Get("active"), checks.Get("passive").Get("unhealthy")
	healthy, unhealthy := active.Get("healthy"), active.Get("unhealthy")
	interval := max(healthy.Get("interval").Duration(time.Second), unhealthy.Get("interval").Duration(time.Second))
	if kind := cmp.Or(active.Get("type").Text(), "http"); interval > 0 && strings.HasPrefix(kind, "http") {
		s.Health = &conf.Health{
			Path:      cmp.Or(active.Get("http_path").Text(), "/"),
			Interval:  interval,
			Timeout:   active.Get("timeout").Duration(time.Second),
			Healthy:   int(min(healthy.Get("successes").Int(), 255)),
			Unhealthy: int(min(unhealthy.Get("http_failures").Int(), 255)),
		}
	} else if interval > 0 {
		m.draft.Note(active.Get("type").Source(), "only health checks over HTTP are carried over; see health")
	}
	for _, kind := range []string{"http_failures", "tcp_failures", "timeouts"} {
		if n := passive.Get(kind).Int(); n > 0 && (s.Eject == nil || int(n) < s.Eject.Errors) {
			s.Eject = &conf.Eject{Errors: int(min(n, 255))}
		}
	}
}
