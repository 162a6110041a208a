package nginx

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// upstreamsOf returns the upstreams of a host, which may be the name of an upstream block.
func (m *migration) upstreamsOf(scheme, host, base string, s *conf.Service, e *draft.Route) (list []conf.Upstream) {
	add := func(address string, weight int, backup bool) {
		address = scheme + "://" + address + base
		if i := slices.IndexFunc(list, func(u conf.Upstream) bool { return u.URL == address }); i >= 0 {
			list[i].Weight = max(list[i].Weight, 1) + max(weight, 1)
			list[i].Backup = list[i].Backup && backup
			return
		}
		list = append(list, conf.Upstream{URL: address, Weight: weight, Backup: backup})
	}
	block := m.upstreams[host]
	if block == nil {
		add(host, 0, false)
		return list
	}
	m.use(block)
	for _, d := range block.Block {
		switch d.Directive {
		case "server":
			switch {
			case len(d.Args) == 0:
				continue
			case strings.HasPrefix(d.Args[0], "unix:"):
				m.lose(e, d, "add it to the upstreams yourself, as unix:///PATH")
				continue
			case slices.Contains(d.Args, "down"):
				m.lose(e, d, "it is down")
				continue
			}
			m.use(d)
			weight, _ := strconv.Atoi(option(d.Args, "weight")) // 0: the default
			address := d.Args[0]
			if u, err := url.Parse(scheme + "://" + address); err == nil && u.Port() == "" {
				address += usualPorts[scheme] // nginx's default is 80 for both
			}
			add(address, weight, slices.Contains(d.Args, "backup"))
			carried := []string{"weight", "backup", "max_conns"}
			if errors, _ := strconv.Atoi(option(d.Args, "max_fails")); errors != 0 {
				s.Eject = &conf.Eject{Errors: errors, For: draft.Duration(option(d.Args, "fail_timeout"))}
				carried = append(carried, "max_fails", "fail_timeout")
			}
			m.omitOptions(d, d.Args[1:], carried...)
			if most, err := strconv.Atoi(option(d.Args, "max_conns")); err == nil && most > 0 {
				s.MaxConns = most
			}
		case "ip_hash":
			m.use(d)
			s.Balance = "hash"
			s.HashOn = conf.OneOrMore{"address"}
		case "hash":
			m.hash(d, s, e)
		case "sticky":
			m.sticky(d, s, e)
		}
	}
	if len(list) == 0 {
		e.Incomplete = true
		add("name-the-service", 0, false)
	}
	return list
}

// hash carries over by what requests stay at one upstream.
func (m *migration) hash(d *crossplane.Directive, s *conf.Service, e *draft.Route) {
	m.use(d)
	s.Balance = "hash"
	found := variable.FindAllString(strings.Join(d.Args, " "), -1)
	for _, v := range found {
		if key := hashKey(nameOf(v)); key != "" {
			draft.Add(&s.HashOn, key)
		}
	}
	if len(found) != 1 || len(s.HashOn) != 1 {
		m.lose(e, d, "sluice takes the first value of hash_on that a request has, or else its address")
	}
}

// hashKey returns what hash_on has for a variable, or "".
func hashKey(name string) string {
	switch name {
	case "remote_addr", "binary_remote_addr", "http_x_forwarded_for", "http_x_real_ip":
		return "address"
	case "host", "http_host":
		return "host"
	case "uri", "document_uri":
		return "path"
	case "request_uri":
		return "uri"
	}
	kind, rest, _ := strings.Cut(name, "_")
	switch kind {
	case "http":
		return "header:" + headerName(rest)
	case "cookie", "arg":
		return fieldKinds[kind] + ":" + rest
	}
	return ""
}

// sticky carries over the cookie of nginx, or of the module of this name, that keeps a client at one upstream.
func (m *migration) sticky(d *crossplane.Directive, s *conf.Service, e *draft.Route) {
	m.use(d)
	s.Sticky = &conf.Sticky{
		Cookie:   cmp.Or(option(d.Args, "name"), "route"),
		Path:     option(d.Args, "path"),
		Domain:   option(d.Args, "domain"),
		SameSite: strings.ToLower(option(d.Args, "samesite")),
		Secure:   slices.Contains(d.Args, "secure"),
		For:      draft.Duration(option(d.Args, "expires")),
	}
	switch {
	case len(d.Args) > 1 && d.Args[0] == "cookie":
		s.Sticky.Cookie = d.Args[1]
	case len(d.Args) > 0 && (d.Args[0] == "learn" || d.Args[0] == "route"):
		s.Sticky = new(conf.Sticky)
		m.lose(e, d, "sluice sets a cookie of its own")
	}
}

// mirrors carries over the services that get copies of a request.
func (m *migration) mirrors(r *request, e *draft.Route) {
	for _, d := range r.scope.all("mirror") {
		m.use(d)
		if isOff(d) {
			continue
		}
		l := r.server.locations.find(strings.Join(d.Args, ""))
		// A location with conditions copies some requests only.
		if len(d.Args) == 0 || l == nil || pass(l.scope) == nil || len(l.scope.own("if")) > 0 {
			m.lose(e, d, reasons["mirror"])
			continue
		}
		copied := r.subrequest(l, d.Args[0])
		for _, set := range l.scope.own("set") {
			copied = m.set(copied, set)
		}
		to := &draft.Route{Value: conf.Route{Path: r.route.Path}}
		proxyPass := pass(l.scope)
		name, incomplete := m.service(&copied, proxyPass, m.resolve(&copied, proxyPass.Args[0]), to)
		if incomplete != "" || to.Incomplete || slices.Contains(e.Value.Services(), name) {
			m.lose(e, d, reasons["mirror"])
			continue
		}
		rewritesPath := e.Value.Request != nil && e.Value.Request.Path != nil
		if rewritesPath || to.Value.Strip != e.Value.Strip || to.Value.Request != nil {
			m.lose(e, d, "the copy has the path that the service gets")
		}
		m.use(proxyPass)
		e.Value.Mirror = append(e.Value.Mirror, conf.Mirror{Service: name})
	}
}

// health carries over the active checks of nginx Plus.
func (m *migration) health(s *scope, service *conf.Service) {
	for _, d := range s.own("health_check") {
		m.use(d)
		m.omitOptions(d, d.Args, "uri", "interval", "fails", "passes")
		h := &conf.Health{Path: cmp.Or(option(d.Args, "uri"), "/")}
		h.Interval = draft.Duration(option(d.Args, "interval"))
		h.Unhealthy, _ = strconv.Atoi(option(d.Args, "fails"))
		h.Healthy, _ = strconv.Atoi(option(d.Args, "passes"))
		service.Health = h
	}
}
