package nginx

import (
	"cmp"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
	"sluice/internal/regex"
)

// forward carries over where a request goes, and how.
func (m *migration) forward(r *request, pass *crossplane.Directive, e *draft.Route) {
	m.use(pass)
	for i, t := range m.targets(r, pass.Args[0]) {
		name, incomplete := m.service(r, pass, t.address, e)
		if incomplete != "" {
			e.Incomplete = true
			e.Note(source(pass), incomplete)
		}
		if i == 0 {
			e.Value.Service = name
		} else if name != e.Value.Service {
			e.Value.Split = append(e.Value.Split, conf.Split{Service: name, Weight: t.weight, Headers: t.headers})
		}
	}
	m.requestHeaders(r, e)
	for _, s := range r.scopes() {
		if limit := s.value(m, "client_max_body_size"); limit != "0" {
			n, ok := size(limit)
			if !ok || n <= 0 {
				n = 1 << 20 // nginx's default
			}
			e.Value.MaxBody = min(n, cmp.Or(e.Value.MaxBody, n))
		}
	}
}

// target is an address to which some of the requests go.
type target struct {
	address string
	weight  conf.Percent
	headers map[string]string
}

// targets returns the addresses that an argument of proxy_pass stands for, that for all other requests first. It may
// have a variable of split_clients, or a map of a header.
func (m *migration) targets(r *request, address string) []target {
	address = m.resolve(r, address)
	for _, v := range variable.FindAllString(address, -1) {
		name := nameOf(v)
		d := m.variables[name]
		if d == nil {
			continue
		}
		header, byHeader := strings.CutPrefix(d.Args[0], "$http_")
		mapsHeader := d.Directive == "map" && byHeader && keyHeader(d) == ""
		if d.Directive != "split_clients" && !mapsHeader {
			continue
		}
		targets := []target{{}}
		for _, choice := range d.Block {
			if len(choice.Args) != 1 {
				continue
			}
			t := target{address: m.resolve(r, replaceVariable(address, name, choice.Args[0]))}
			if d.Directive == "map" {
				t.headers = map[string]string{headerName(header): choice.Directive}
			}
			weight, err := conf.ParsePercent(choice.Directive)
			switch {
			case choice.Directive == "*" || choice.Directive == "default":
				targets[0].address = t.address
				continue
			case d.Directive == "split_clients" && err == nil:
				t.weight = weight
			case strings.HasPrefix(choice.Directive, "~") || choice.Directive == "":
				return []target{{address: address}}
			}
			targets = append(targets, t)
		}
		if targets[0].address != "" {
			m.useAll(d)
			return targets
		}
	}
	return []target{{address: address}}
}

// service returns the name of the service for an address in proxy_pass, and why it cannot be used.
func (m *migration) service(r *request, pass *crossplane.Directive, address string, e *draft.Route) (name, off string) {
	scheme, rest, found := strings.Cut(address, "://")
	if !found { // grpc_pass needs no scheme
		scheme, rest = "grpc", address
	}
	host, uri := rest, ""
	if i := beginsPath.FindStringIndex(rest); i != nil && i[0] > 0 {
		host, uri = rest[:i[0]], rest[i[0]:]
	}
	var s conf.Service
	switch scheme {
	case "grpc":
		scheme = "http"
		s.Protocol = "h2c"
	case "grpcs":
		scheme = "https"
	}
	switch {
	case !constant(host + scheme):
		off = "name the service: sluice has no variables for it"
		scheme, host = "http", "name-the-service"
	case strings.HasPrefix(rest, "unix:"):
		off = "write the socket as the upstream of the service: unix:///PATH"
		host, uri = "127.0.0.1", ""
	}
	c, ok := m.change(r, pass, uri, e)
	if !ok {
		off = "sluice cannot change the path in this way; see request.path"
	}
	c.To(&e.Value)
	m.parameters(r, pass, e)
	s.Upstreams = m.upstreamsOf(scheme, host, c.Base, &s, e)
	m.host(r, scheme, host, &s, e)
	m.timeouts(r.scope, pass, &s)
	m.retries(r.scope, pass, &s, e)
	if scheme == "https" {
		m.upstreamTLS(r.scope, pass, &s)
	}
	m.health(r.scope, &s)
	m.addresses(r.scope, e)
	if bare, _, err := net.SplitHostPort(host); err == nil && bare != "localhost" && net.ParseIP(bare) == nil {
		host = bare // an address is told apart by its port
	}
	return m.draft.Service(host, s), off
}

// change returns how the path changes on the way to the service: by rewrites, and by uri, the path in proxy_pass.
func (m *migration) change(r *request, pass *crossplane.Directive, uri string, e *draft.Route) (draft.Change, bool) {
	path := r.path
	rest, below := strings.CutPrefix(r.path, r.at.path)
	switch {
	case uri == "":
	case strings.Contains(pass.Args[0], "$"): // then it is the whole path
		*r = m.moved(*r, pass, uri)
		r.partial = nil
		path = r.path
	case r.stopped:
	case r.at.kind == regexpMatch || !below:
		return draft.Change{}, false
	case rest == "" || strings.HasSuffix(uri, "/") || strings.HasPrefix(rest, "/"):
		path = strings.ReplaceAll(uri+rest, "//", "/")
	default:
		path = uri + "/" + rest
		why := "nginx puts no slash between " + uri + " and what follows " + r.at.path + "; sluice does"
		e.Note(source(pass), why)
	}
	if r.partial != nil {
		return draft.Change{Path: r.partial}, path == r.original()
	}
	path, ok := m.template(r, path)
	return draft.ChangeTo(r.route.Path, path), ok
}

// parameters carries over those that rewrites have added to the query.
func (m *migration) parameters(r *request, pass *crossplane.Directive, e *draft.Route) {
	for _, name := range slices.Sorted(maps.Keys(r.query)) {
		text, ok := m.template(r, r.query[name])
		if !ok {
			e.Note(source(pass), "the service does not get the parameter "+name+"; see request.query")
			continue
		}
		draft.SetParameter(&e.Value, name, text)
	}
}

// beginsPath matches where the path begins in an address: at a slash, or a variable that has one.
var beginsPath = regexp.MustCompile(`/|\$\{?(?:request_uri|[0-9])`)

var usualPorts = map[string]string{"http": ":80", "https": ":443"}

// clientHosts are the ways to say that the service gets the client's Host.
var clientHosts = []string{"$server_name", "$host", "$http_host", "$host:$server_port", "$host:$http_port"}

// host carries over the Host of requests to the service. Without a word about it, nginx sends the name in proxy_pass.
func (m *migration) host(r *request, scheme, host string, service *conf.Service, e *draft.Route) {
	service.Host = strings.TrimSuffix(host, usualPorts[scheme]) // nginx leaves them out
	for _, d := range r.scope.all("proxy_set_header", "grpc_set_header") {
		if len(d.Args) != 2 || !strings.EqualFold(d.Args[0], "host") {
			continue
		}
		m.use(d)
		value := m.resolve(r, d.Args[1])
		switch {
		case value == "$proxy_host", value == "$proxy_host:$proxy_port":
		case value == "$server_name" && r.server.plainlyNamed():
			service.Host = r.server.names[0]
		case slices.Contains(clientHosts, value):
			service.Host = ""
		case strings.Contains(value, "$"):
			service.Host = ""
			e.Note(source(d), "the service gets the client's Host")
		default:
			service.Host = value
		}
	}
}

// upstreamDirective returns proxy_NAME or grpc_NAME, whichever applies to pass, or nil. As in nginx, that of the other
// module has no effect, so it gets no remark either.
func (m *migration) upstreamDirective(s *scope, pass *crossplane.Directive, name string) *crossplane.Directive {
	proxy, grpc := s.one("proxy_"+name), s.one("grpc_"+name)
	m.use(proxy, grpc)
	if pass.Directive == "grpc_pass" {
		return grpc
	}
	if !strings.HasPrefix(pass.Args[0], "grpc") {
		return proxy
	}
	// Only an Ingress has proxy_pass grpc://. Its annotations become proxy_NAME, and its snippets have grpc_NAME. Since
	// 1.11, ingress-nginx writes the annotations' timeouts for gRPC too, and they override those of a server snippet.
	if strings.HasSuffix(name, "_timeout") {
		return cmp.Or(proxy, grpc)
	}
	return cmp.Or(grpc, proxy)
}

// upstreamSetting returns the first argument of the upstreamDirective, or "".
func (m *migration) upstreamSetting(s *scope, pass *crossplane.Directive, name string) string {
	d := m.upstreamDirective(s, pass, name)
	if d == nil || len(d.Args) == 0 {
		return ""
	}
	return d.Args[0]
}

// defaultTimeout is how long nginx waits for a service.
const defaultTimeout = conf.Duration(time.Minute)

func (m *migration) timeouts(s *scope, pass *crossplane.Directive, service *conf.Service) {
	t := &service.Timeout
	t.Request = cmp.Or(draft.Duration(m.upstreamSetting(s, pass, "read_timeout")), defaultTimeout)
	if t.Request != defaultTimeout {
		t.Idle = t.Request
	}
	t.Connect = min(draft.Duration(m.upstreamSetting(s, pass, "connect_timeout")), t.Request)
}

// retryConditions has the conditions of retry.on for each argument of proxy_next_upstream.
var retryConditions = map[string][]string{
	"error":          {"connect", "reset"},
	"timeout":        {"timeout"},
	"http_500":       {"500"},
	"http_502":       {"502"},
	"http_503":       {"503"},
	"http_504":       {"504"},
	"invalid_header": {},
	"off":            {},
}

// retries carries over when a request goes to the next upstream, and how often. As in nginx, off overrides the
// number of tries.
func (m *migration) retries(s *scope, pass *crossplane.Directive, service *conf.Service, e *draft.Route) {
	if n, err := strconv.Atoi(m.upstreamSetting(s, pass, "next_upstream_tries")); err == nil && n > 0 {
		service.Retry.Attempts = min(n, 10)
	}
	d := m.upstreamDirective(s, pass, "next_upstream")
	if d == nil {
		return
	}
	for _, word := range d.Args {
		on, known := retryConditions[word]
		if !known {
			m.lose(e, d, "sluice does not retry for "+word)
		}
		service.Retry.On = append(service.Retry.On, on...)
	}
	if slices.Contains(d.Args, "off") {
		service.Retry = conf.Retry{Attempts: 1}
	}
}

// upstreamTLS carries over how certificates of services are checked, and which one they get. Without a word, nginx
// checks nothing.
func (m *migration) upstreamTLS(s *scope, pass *crossplane.Directive, service *conf.Service) {
	value := func(name string) string { return m.upstreamSetting(s, pass, "ssl_"+name) }
	t := conf.UpstreamTLS{Cert: m.file(value("certificate")), Key: m.file(value("certificate_key"))}
	if name := value("name"); !strings.Contains(name, "$") {
		t.ServerName = name
	} else {
		m.lose(m.draft, m.upstreamDirective(s, pass, "ssl_name"), "tls.server_name has no variables")
	}
	ca := m.file(value("trusted_certificate"))
	if value("verify") == "on" {
		t.CA = ca
	} else {
		t.InsecureSkipVerify = true
	}
	if t != (conf.UpstreamTLS{}) {
		service.TLS = &t
	}
}

// addresses carries over how the service's own addresses in Location and Set-Cookie are rewritten.
func (m *migration) addresses(s *scope, e *draft.Route) {
	response := draft.Ensure(&e.Value.Response)
	for _, d := range s.all("proxy_redirect") {
		m.use(d)
		rule := prefixRewrite(d.Args)
		switch {
		case slices.Equal(d.Args, []string{"off"}):
			e.Value.Rewrites = []string{}
		case slices.Equal(d.Args, []string{"default"}):
		case rule == nil || response.Location != nil:
			m.lose(e, d, reasons["proxy_redirect"])
		default:
			response.Location = rule
		}
	}
	for _, d := range s.all("proxy_cookie_path") {
		m.use(d)
		rule := prefixRewrite(d.Args)
		if rule == nil || strings.Contains(d.Args[1], ";") || response.Cookies.Path != nil {
			m.lose(e, d, "see response.cookies; sluice does not add attributes")
			continue
		}
		response.Cookies.Path = rule
	}
	for _, d := range s.all("proxy_cookie_domain") {
		m.use(d)
		literal := len(d.Args) == 2 && !strings.HasPrefix(d.Args[0], "~") && !variable.MatchString(d.Args[1])
		if !literal || response.Cookies.Domain != nil {
			m.lose(e, d, "see response.cookies")
			continue
		}
		response.Cookies.Domain = &conf.Rewrite{Match: regexp.QuoteMeta(d.Args[0]), To: draft.Plain(d.Args[1])}
	}
	if draft.Same(*response, conf.ResponseChanges{}) {
		e.Value.Response = nil
	}
}

// prefixRewrite returns the rule for arguments that replace the beginning of an address, or what an expression matches.
// It returns nil when sluice has no such rule.
func prefixRewrite(args []string) *conf.Rewrite {
	if len(args) != 2 {
		return nil
	}
	from, to := args[0], args[1]
	to = replaceVariable(to, "scheme", "{scheme}")
	to = replaceVariable(to, "http_host", "{host}")
	to = replaceVariable(to, "host", "{host}")
	match, isExpression := strings.CutPrefix(from, "~")
	switch {
	case isExpression:
		match = strings.TrimPrefix(match, "*")
		match = strings.TrimPrefix(match, "^")
		match = strings.TrimSuffix(match, "$")
		if _, err := regex.Compile(match); err != nil {
			return nil
		}
		to = groups.ReplaceAllString(to, "{match.$1}")
	case variable.MatchString(from):
		return nil
	default:
		match = regexp.QuoteMeta(from) + "(.*)"
		to += "{match.1}"
	}
	if variable.MatchString(to) {
		return nil
	}
	return &conf.Rewrite{Match: match, To: to}
}

var groups = regexp.MustCompile(`\$(\d)`)
