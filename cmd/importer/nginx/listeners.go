package nginx

import (
	"cmp"
	"net"
	"slices"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// listeners makes the listeners of the servers. scheme is a directive that reads X-Forwarded-Proto, or nil.
func (m *migration) listeners(servers []*server, scheme *crossplane.Directive) {
	type place struct {
		socket
		server *server
	}
	var all []place
	for _, s := range servers {
		for _, sock := range s.sockets {
			all = append(all, place{sock, s})
		}
	}
	for _, places := range draft.Groups(all, func(p place) string { return p.port }) {
		var l conf.Listener
		var hosts []string
		for _, p := range places {
			draft.Add(&hosts, p.host)
			l.ProxyProtocol = l.ProxyProtocol || p.proxy
			if p.tls {
				m.certificates(p.server, draft.Ensure(&l.TLS))
			}
		}
		trusts := func(p place) bool { return p.server.scope.one("set_real_ip_from") != nil }
		trusting := places[max(slices.IndexFunc(places, trusts), 0)]
		remarks := m.trusted(trusting.server.scope, scheme, &l)
		if l.TLS != nil && slices.ContainsFunc(l.TLS.Certificates, fromCertbot) {
			remarks = append(remarks, draft.Remark{Why: "sluice is neither nginx nor a web root, so " + renewal})
		}
		if slices.Contains(hosts, "") {
			hosts = []string{""}
		}
		for _, host := range hosts {
			l.Address = net.JoinHostPort(host, places[0].port)
			m.draft.Listeners = append(m.draft.Listeners, &draft.Element[conf.Listener]{Value: l, Remarks: remarks})
		}
	}
}

func fromCertbot(c conf.Certificate) bool { return strings.Contains(c.Cert, "letsencrypt/") }

// certificates adds the certificates of a server to those of its listener.
func (m *migration) certificates(srv *server, t *conf.TLS) {
	s := srv.scope
	certs, keys := s.all("ssl_certificate"), s.all("ssl_certificate_key")
	m.use(certs...)
	m.use(keys...)
	for i := range min(len(certs), len(keys)) {
		if len(certs[i].Args) == 0 || len(keys[i].Args) == 0 {
			continue
		}
		draft.Add(&t.Certificates, conf.Certificate{Cert: m.file(certs[i].Args[0]), Key: m.file(keys[i].Args[0])})
	}
	if verify := s.value(m, "ssl_verify_client"); verify == "on" || verify == "optional" {
		// Other servers on the port may need no certificate, so it is the routes that require one.
		ca := m.file(s.value(m, "ssl_client_certificate"))
		switch {
		case ca == "":
		case t.Client == nil:
			crl := m.file(s.value(m, "ssl_crl"))
			t.Client = &conf.ClientTLS{CA: ca, CRL: crl, Mode: "optional", Subject: "common_name"}
		case t.Client.CA != ca:
			srv.addUnsupportedGuard(s.one("ssl_client_certificate"),
				"a listener has one CA file, which is "+t.Client.CA)
		}
	}
	if p := s.one("ssl_protocols"); p != nil {
		m.use(p)
		m.omitOptions(p, p.Args, "TLSv1.2", "TLSv1.3")
		if slices.Equal(p.Args, []string{"TLSv1.3"}) {
			t.MinVersion = "1.3"
		}
	}
}

// trusted carries over from which load balancers the address of the client is taken.
func (m *migration) trusted(s *scope, scheme *crossplane.Directive, l *conf.Listener) []draft.Remark {
	for _, d := range s.all("set_real_ip_from") {
		if len(d.Args) != 1 {
			continue
		}
		if p, err := conf.ParsePrefix(d.Args[0]); err == nil {
			l.TrustedProxies = append(l.TrustedProxies, p)
			m.use(d)
		}
	}
	if len(l.TrustedProxies) == 0 {
		if scheme == nil {
			return nil
		}
		const why = "write the networks of your load balancer in trusted_proxies; " +
			"from others, sluice ignores its headers"
		return []draft.Remark{{Source: source(scheme), Why: why}}
	}
	header := cmp.Or(s.value(m, "real_ip_header"), "X-Real-IP")
	if header == "proxy_protocol" {
		if !l.ProxyProtocol { // on this port, nginx takes the address from no header
			l.TrustedHeaders = []string{"X-Forwarded-Proto"}
		}
		return nil
	}
	i := slices.IndexFunc(addressHeaders, func(name string) bool { return strings.EqualFold(name, header) })
	l.TrustedHeaders = []string{addressHeaders[max(i, 0)]}
	if scheme != nil {
		l.TrustedHeaders = append(l.TrustedHeaders, "X-Forwarded-Proto")
	}
	if i < 0 {
		const why = "sluice does not read this header; see trusted_headers"
		return []draft.Remark{{Source: source(s.one("real_ip_header")), Why: why}}
	}
	return nil
}

// addressHeaders are those from which sluice can take the address of a client.
var addressHeaders = []string{"X-Forwarded-For", "X-Real-IP", "X-Client-IP", "True-Client-IP", "CF-Connecting-IP",
	"Fastly-Client-IP", "Fly-Client-IP", "DO-Connecting-IP", "X-Azure-SocketIP", "X-Envoy-External-Address"}

// mention returns the first directive that has a variable in its arguments, or nil.
func mention(block crossplane.Directives, variable string) *crossplane.Directive {
	for _, d := range flat(block) {
		if slices.ContainsFunc(d.Args, func(arg string) bool { return strings.Contains(arg, variable) }) {
			return d
		}
	}
	return nil
}
