package nginx

import (
	"cmp"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/conf"
	"sluice/importer/draft"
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
		if d.Directive != "split_clients" && (d.Directive != "map" || !byHeader || keyHeader(d) != "") {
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
			switch weight, err := conf.ParsePercent(choice.Directive); {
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
		scheme, s.Protocol = "http", "h2c"
	case "grpcs":
		scheme = "https"
	}
	switch {
	case !constant(host + scheme):
		off = "name the service: sluice has no variables for it"
		scheme, host = "http", "name-the-service"
	case strings.HasPrefix(rest, "unix:"):
		off = "let the service listen on a port: sluice has no connections to Unix sockets"
		host, uri = "127.0.0.1", ""
	}
	c, ok := m.change(r, pass, uri, e)
	if !ok {
		off = "sluice cannot change the path in this way; see request.path"
	}
	c.To(&e.Value)
	m.parameters(r, pass, e)
	scope := r.scope
	s.Upstreams = m.upstreamsOf(scheme, host, c.Base, &s, e)
	m.host(r, scheme, host, &s, e)
	m.timeouts(scope, &s, e)
	if scheme == "https" {
		m.upstreamTLS(scope, &s)
	}
	m.health(scope, &s)
	m.addresses(scope, e)
	if bare, _, err := net.SplitHostPort(host); err == nil && bare != "localhost" && net.ParseIP(bare) == nil {
		host = bare // an address is told apart by its port
	}
	return m.draft.Service(host, s), off
}

// change returns how the path changes on the way to the service: by rewrites, and by uri, the path in proxy_pass.
func (m *migration) change(r *request, pass *crossplane.Directive, uri string, e *draft.Route) (draft.Change, bool) {
	path := r.path
	switch rest, below := strings.CutPrefix(r.path, r.at.path); {
	case uri == "":
	case strings.Contains(pass.Args[0], "$"): // then it is the whole path
		*r = m.moved(*r, pass, uri)
		path, r.partial = r.path, nil
	case r.stopped:
	case r.at.kind == "~" || !below:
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

// host carries over the Host of requests to the service. Without a word about it, nginx sends the name in proxy_pass.
func (m *migration) host(r *request, scheme, host string, service *conf.Service, e *draft.Route) {
	service.Host = strings.TrimSuffix(host, usualPorts[scheme]) // nginx leaves them out
	for _, d := range r.scope.all("proxy_set_header", "grpc_set_header") {
		if len(d.Args) != 2 || !strings.EqualFold(d.Args[0], "host") {
			continue
		}
		m.use(d)
		switch value := m.resolve(r, d.Args[1]); {
		case slices.Contains([]string{"$proxy_host", "$proxy_host:$proxy_port"}, value):
		case value == "$server_name" && r.server.plainlyNamed():
			service.Host = r.server.names[0]
		case value == "$server_name",
			slices.Contains([]string{"$host", "$http_host", "$host:$server_port", "$host:$http_port"}, value):
			service.Host = ""
		case strings.Contains(value, "$"):
			service.Host = ""
			e.Note(source(d), "the service gets the client's Host")
		default:
			service.Host = value
		}
	}
}

// upstreamSetting returns the value of proxy_NAME or grpc_NAME.
func (m *migration) upstreamSetting(s *scope, name string) string {
	return cmp.Or(s.value(m, "proxy_"+name), s.value(m, "grpc_"+name))
}

// defaultWait is how long nginx waits for a service.
const defaultWait = 60 * 1e9

func (m *migration) timeouts(s *scope, service *conf.Service, e *draft.Route) {
	t := &service.Timeout
	if t.Request = cmp.Or(draft.Duration(m.upstreamSetting(s, "read_timeout")), defaultWait); t.Request != defaultWait {
		t.Idle = t.Request
	}
	t.Connect = min(draft.Duration(m.upstreamSetting(s, "connect_timeout")), t.Request)
	for _, name := range []string{"proxy_next_upstream", "grpc_next_upstream"} {
		d := s.one(name)
		if d == nil {
			continue
		}
		words := map[string][]string{
			"error": {"connect", "reset"}, "timeout": {"timeout"}, "http_500": {"500"}, "http_502": {"502"},
			"http_503": {"503"}, "http_504": {"504"},
			"invalid_header": {}, "off": {},
		}
		for _, word := range d.Args {
			on, known := words[word]
			if !known {
				m.lose(e, d, "sluice does not retry for "+word)
			}
			service.Retry.On = append(service.Retry.On, on...)
		}
		if slices.Contains(d.Args, "off") {
			service.Retry = conf.Retry{Attempts: 1}
		}
		m.use(d)
	}
	if n, err := strconv.Atoi(m.upstreamSetting(s, "next_upstream_tries")); err == nil && n > 0 {
		service.Retry.Attempts = min(n, 10)
	}
}

// upstreamTLS carries over how certificates of services are checked, and which one they get. Without a word, nginx
// checks nothing.
func (m *migration) upstreamTLS(s *scope, service *conf.Service) {
	value := func(name string) string { return m.upstreamSetting(s, "ssl_"+name) }
	t := conf.UpstreamTLS{Cert: m.file(value("certificate")), Key: m.file(value("certificate_key"))}
	if name := value("name"); !strings.Contains(name, "$") {
		t.ServerName = name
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

// addresses carries over how the service's own addresses in its answers are changed.
func (m *migration) addresses(s *scope, e *draft.Route) {
	response := draft.Ensure(&e.Value.Response)
	for _, d := range s.all("proxy_redirect") {
		switch {
		case slices.Equal(d.Args, []string{"off"}):
			e.Value.Rewrites = []string{}
		case slices.Equal(d.Args, []string{"default"}):
		case len(d.Args) == 2 && response.Location == nil && m.prefix(d, &response.Location):
		default:
			m.lose(e, d, reasons["proxy_redirect"])
		}
		m.use(d)
	}
	for _, d := range s.all("proxy_cookie_path") {
		if len(d.Args) != 2 || strings.Contains(d.Args[1], ";") || response.Cookies.Path != nil ||
			!m.prefix(d, &response.Cookies.Path) {
			m.lose(e, d, "see response.cookies; sluice does not add attributes")
		}
		m.use(d)
	}
	for _, d := range s.all("proxy_cookie_domain") {
		if len(d.Args) != 2 || variable.MatchString(d.Args[1]) || strings.HasPrefix(d.Args[0], "~") ||
			response.Cookies.Domain != nil {
			m.lose(e, d, "see response.cookies")
		} else {
			response.Cookies.Domain = &conf.Rewrite{Match: regexp.QuoteMeta(d.Args[0]), To: draft.Plain(d.Args[1])}
		}
		m.use(d)
	}
	if draft.Same(*response, conf.ResponseChanges{}) {
		e.Value.Response = nil
	}
}

// prefix carries over a rule that replaces the beginning of an address, or what an expression matches.
func (m *migration) prefix(d *crossplane.Directive, to **conf.Rewrite) bool {
	from, replacement := d.Args[0], d.Args[1]
	for _, name := range []string{"scheme", "http_host", "host"} {
		word := map[string]string{"http_host": "host"}[name]
		replacement = replaceVariable(replacement, name, "{"+cmp.Or(word, name)+"}")
	}
	match := regexp.QuoteMeta(from) + "(.*)"
	switch expression, isExpression := strings.CutPrefix(from, "~"); {
	case isExpression:
		match = strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(expression, "*"), "^"), "$")
		if _, err := regexp.Compile(match); err != nil {
			return false
		}
		replacement = groups.ReplaceAllString(replacement, "{match.$1}")
	case variable.MatchString(from):
		return false
	default:
		replacement += "{match.1}"
	}
	if variable.MatchString(replacement) {
		return false
	}
	*to = &conf.Rewrite{Match: match, To: replacement}
	return true
}

var groups = regexp.MustCompile(`\$(\d)`)
