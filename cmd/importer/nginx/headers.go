package nginx

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// placeholders are what sluice has in place of nginx's variables.
var placeholders = map[string]string{
	"remote_addr":               "client_ip",
	"realip_remote_addr":        "client_ip",
	"proxy_add_x_forwarded_for": "client_ip",
	"proxy_protocol_addr":       "client_ip",
	"scheme":                    "scheme",
	"host":                      "host",
	"http_host":                 "host",
	"request_method":            "method",
	"request_uri":               "uri",
	"request_id":                "request_id",
	"req_id":                    "request_id", // of ingress-nginx
	wholePath:                   "path",
}

// wholePath is the name of a variable for the client's path, which nginx has not.
const wholePath = "whole_path"

// template replaces the variables of nginx that sluice has, too. ok is false when there are others.
func (m *migration) template(r *request, text string) (_ string, ok bool) {
	text = draft.Plain(m.resolve(r, text))
	text = strings.NewReplacer("${{", "${", "{{path.", "{path.").Replace(text) // these braces are not literal
	alone := variable.FindString(text) == text
	s := r.server
	ok = true
	text = variable.ReplaceAllStringFunc(text, func(v string) string {
		name := nameOf(v)
		switch {
		case name == "server_name" && s.plainlyNamed():
			return s.names[0]
		case name == "server_name":
			return "{host}"
		case name == "server_port":
			return cmp.Or(s.port(true), s.port(false)) // one route serves both
		case placeholders[name] != "":
			return "{" + placeholders[name] + "}"
		}
		field := requestField(name)
		switch {
		case field == "":
			ok = false
			return "<" + name + ">" // for the user to replace
		case alone:
			return "{" + field + "}"
		}
		return "{" + field + ":-}" // as in nginx, it is empty when the request lacks it
	})
	return text, ok
}

// requestField returns the placeholder's name for a variable with a header, a cookie or a query parameter, or "". There
// is none for the headers that sluice writes itself.
func requestField(name string) string {
	kind, rest, found := strings.Cut(name, "_")
	if kind == "http" {
		rest = strings.ReplaceAll(rest, "_", "-")
	}
	isOwn := slices.ContainsFunc(conf.GatewayFields, func(own string) bool { return strings.EqualFold(own, rest) })
	if !found || fieldKinds[kind] == "" || (kind == "http" && isOwn) {
		return ""
	}
	return fieldKinds[kind] + "." + rest
}

// fieldKinds has sluice's names for the prefixes of variables such as $arg_id.
var fieldKinds = map[string]string{"http": "header", "cookie": "cookie", "arg": "query"}

// requestHeaders carries over what is set on requests to the service.
func (m *migration) requestHeaders(r *request, e *draft.Route) {
	for _, d := range r.scope.all("proxy_set_header", "grpc_set_header") {
		if len(d.Args) == 2 && !strings.EqualFold(d.Args[0], "host") {
			m.requestHeader(r, d, e)
		}
	}
	switch method := r.scope.value(m, "proxy_method"); {
	case method == "", method == "$request_method":
	case strings.Contains(method, "$"):
		m.lose(e, r.scope.one("proxy_method"), "the service gets the client's method")
	default:
		draft.Ensure(&e.Value.Request).Method = strings.ToUpper(method)
	}
}

// requestHeader carries over one proxy_set_header or grpc_set_header.
func (m *migration) requestHeader(r *request, d *crossplane.Directive, e *draft.Route) {
	m.use(d)
	name, value := d.Args[0], d.Args[1]
	unchanged := m.resolve(r, value) == "$http_"+strings.ToLower(strings.ReplaceAll(name, "-", "_"))
	if unchanged && !strings.EqualFold(name, "X-Forwarded-Port") {
		return // the client's own or the authorizer's, which sluice forwards
	}
	if text, ok := m.template(r, value); ok && !draft.Forgeable(name, text) {
		m.carry(e, d, draft.SetRequest(&e.Value, name, text))
		return
	}
	if draft.SentByGateway(name) {
		if !draft.Framing(name) && !strings.EqualFold(name, "X-Request-ID") {
			m.lose(e, d, "the service gets what sluice finds; see listeners[].trusted_proxies")
		}
		return
	}
	why := "sluice has no such variable; " + name + " is removed, so that no client can forge it"
	if strings.Contains(value, "$ssl_client") {
		why = "the service gets the certificate in Client-Cert"
	}
	m.lose(e, d, why)
	m.carry(e, d, draft.SetRequest(&e.Value, name, ""))
}

// responses carries over changes to the headers of responses, and their compression.
func (m *migration) responses(r *request, e *draft.Route) {
	m.cors(r, e)
	m.addedHeaders(r, e)
	m.hiddenHeaders(r.scope, e)
	m.moreHeaders(r, e)
	m.expires(r.scope, e)
	m.gzip(r.scope, e)
}

// addedHeaders carries over add_header.
func (m *migration) addedHeaders(r *request, e *draft.Route) {
	for _, d := range r.scope.all("add_header") {
		if len(d.Args) < 2 {
			continue
		}
		name := d.Args[0]
		if isCORSHeader(name) && m.done[originOf(d)] {
			continue
		}
		value, ok := m.template(r, d.Args[1])
		why := ""
		if !ok {
			why = "sluice has no such variable"
		} else if value != "" { // nginx adds no empty header
			why = draft.AddResponse(&e.Value, name, value)
		}
		allowsCaching := strings.EqualFold(name, "Cache-Control") && strings.Contains(value, "max-age")
		if allowsCaching && !slices.Contains(d.Args, "always") {
			why = cmp.Or(why, cachedErrors)
		}
		m.carry(e, d, why)
	}
}

func isCORSHeader(name string) bool {
	return strings.HasPrefix(strings.ToLower(name), "access-control-")
}

// hiddenHeaders carries over which headers of the service clients do not get.
func (m *migration) hiddenHeaders(s *scope, e *draft.Route) {
	for _, name := range []string{"proxy_hide_header", "grpc_hide_header", "more_clear_headers"} {
		for _, d := range s.all(name) {
			for _, header := range d.Args {
				m.carry(e, d, draft.SetResponse(&e.Value, header, ""))
			}
			m.use(d)
		}
	}
}

// gzip carries over which responses are compressed.
func (m *migration) gzip(s *scope, e *draft.Route) {
	if s.value(m, "gzip") != "on" {
		return
	}
	c := &conf.Compress{Mode: "on", Types: []string{"text/html"}}
	if types := s.one("gzip_types"); types != nil {
		m.use(types)
		if slices.Contains(types.Args, "*") {
			c.Types = append(c.Types, "*/*")
		} else {
			c.Types = append(c.Types, types.Args...)
		}
		slices.Sort(c.Types)
		c.Types = slices.Compact(c.Types)
	}
	if n, err := strconv.Atoi(s.value(m, "gzip_min_length")); err == nil && n > 0 {
		c.MinSize = conf.Size(n)
	}
	e.Value.Compress = c
}

// moreHeaders carries over more_set_headers, unless it is for some statuses or types only. Unlike other directives, it
// adds to those of the blocks around it.
func (m *migration) moreHeaders(r *request, e *draft.Route) {
	var all crossplane.Directives
	for s := r.scope; s != nil; s = s.around {
		all = append(s.own("more_set_headers"), all...)
	}
	for _, d := range all {
		if slices.ContainsFunc(d.Args, func(arg string) bool { return strings.HasPrefix(arg, "-") }) {
			continue
		}
		for _, header := range d.Args {
			name, value, _ := strings.Cut(header, ":")
			why := "sluice has no such variable"
			if text, ok := m.template(r, strings.TrimSpace(value)); ok {
				why = draft.SetResponse(&e.Value, strings.TrimSpace(name), text)
			}
			m.carry(e, d, why)
		}
		m.use(d)
	}
}

// cachedErrors says what is different where nginx adds a header to successful responses only.
const cachedErrors = "errors of the service get this, too, so clients may cache them"

// expires carries over how long clients may cache responses.
func (m *migration) expires(s *scope, e *draft.Route) {
	d := s.one("expires")
	if d == nil || len(d.Args) == 0 {
		return
	}
	value := ""
	lifetime := draft.Duration(strings.Join(d.Args, ""))
	switch {
	case d.Args[0] == "off":
	case d.Args[0] == "epoch" || strings.HasPrefix(d.Args[0], "-"):
		value = "no-cache"
	case d.Args[0] == "max":
		value = "max-age=315360000"
	case lifetime > 0 || d.Args[0] == "0":
		value = "max-age=" + strconv.Itoa(int(lifetime.Std().Seconds()))
		if lifetime > 0 {
			m.lose(e, d, cachedErrors)
		}
	default:
		m.lose(e, d, "write response.headers: {set: {Cache-Control: …}}")
	}
	m.use(d)
	if value != "" {
		draft.SetResponse(&e.Value, "Cache-Control", value)
	}
}

// cors carries over the headers that tell browsers which pages may read a response. They may also stand in an if for
// preflights.
func (m *migration) cors(r *request, e *draft.Route) {
	s := r.scope
	var headers, used crossplane.Directives
	for _, d := range r.at.scope.own("if") {
		if slices.Equal(d.Args, []string{"$request_method", "=", "OPTIONS"}) {
			headers = append(headers, s.inner(d).own("add_header")...)
		}
	}
	found := map[string]*crossplane.Directive{} // the first of each name
	for _, d := range append(headers, s.all("add_header")...) {
		if len(d.Args) < 2 {
			continue
		}
		if name, ok := strings.CutPrefix(strings.ToLower(d.Args[0]), "access-control-"); ok {
			found[name] = cmp.Or(found[name], d)
			used = append(used, d)
		}
	}
	if found["allow-origin"] == nil {
		return
	}
	value := func(name string) string {
		if found[name] == nil {
			return ""
		}
		return m.resolve(r, found[name].Args[1])
	}
	c := conf.CORS{
		Methods:     strings.Split(value("allow-methods"), ","),
		Headers:     strings.Split(value("allow-headers"), ","),
		Expose:      strings.Split(value("expose-headers"), ","),
		Credentials: value("allow-credentials") == "true",
		MaxAge:      draft.Duration(value("max-age")),
		Origins:     m.origins(value("allow-origin")),
	}
	origin := source(found["allow-origin"])
	e.Value.CORS = draft.CORS(e, origin, c)
	if e.Value.CORS == nil {
		e.Note(origin, "name the origins in cors")
	}
	m.use(used...)
}

// origins returns the origins that a value stands for: a text, the client's own, or those in a map.
func (m *migration) origins(value string) (list []string) {
	switch d := m.variables[strings.Trim(value, "${}")]; {
	case value == "$http_origin":
		return []string{"*"}
	case d != nil && d.Directive == "map" && d.Args[0] == "$http_origin":
		m.useAll(d)
		for _, choice := range d.Block {
			switch {
			case len(choice.Args) != 1 || choice.Args[0] == "" || choice.Args[0] == "0":
			case choice.Directive == "default":
				list = append(list, strings.Replace(choice.Args[0], "$http_origin", "*", 1))
			default:
				list = append(list, strings.TrimPrefix(strings.TrimPrefix(choice.Directive, "~"), "*"))
			}
		}
		return list
	case strings.Contains(value, "$"):
		return nil
	}
	return []string{value}
}
