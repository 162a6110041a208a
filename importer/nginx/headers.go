package nginx

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/conf"
	"sluice/importer/draft"
)

// placeholders are what sluice has in place of nginx's variables.
var placeholders = map[string]string{
	"remote_addr": "client_ip", "realip_remote_addr": "client_ip", "scheme": "scheme", "host": "host",
	"http_host": "host", "request_method": "method",
	"request_id": "request_id", "request_uri": "uri", "proxy_add_x_forwarded_for": "client_ip",
	"proxy_protocol_addr": "client_ip",
	"req_id":              "request_id", // of ingress-nginx
	wholePath:             "path",
}

// wholePath is the name of a variable for the client's path, which nginx has not.
const wholePath = "whole_path"

// template replaces the variables of nginx that sluice has, too. ok is false when there are others.
func (m *migration) template(r *request, text string) (_ string, ok bool) {
	text = strings.NewReplacer("${{", "${", "{{path.", "{path.").Replace(draft.Plain(m.resolve(r, text)))
	s := r.server
	ok = true
	alone := variable.FindString(text) == text
	text = variable.ReplaceAllStringFunc(text, func(v string) string {
		name := strings.Trim(v, "${}")
		word := placeholders[name]
		for _, kind := range [][2]string{{"http_", "header."}, {"cookie_", "cookie."}, {"arg_", "query."}} {
			if rest, found := strings.CutPrefix(name, kind[0]); found && word == "" {
				if word = kind[1] + rest; kind[0] == "http_" {
					word = kind[1] + strings.ReplaceAll(rest, "_", "-")
				}
				if !alone {
					word += ":-"
				}
			}
		}
		switch {
		case name == "server_name" && s.plainlyNamed():
			return s.names[0]
		case name == "server_name":
			word = "host"
		case name == "server_port":
			return cmp.Or(s.port(true), s.port(false)) // one route serves both
		case word == "" || slices.ContainsFunc(conf.GatewayFields, func(own string) bool {
			return strings.EqualFold("header."+own, strings.TrimSuffix(word, ":-"))
		}):
			ok = false
			return "<" + name + ">" // for the user to replace
		}
		return "{" + word + "}"
	})
	return text, ok
}

// requestHeaders carries over what is set on requests to the service.
func (m *migration) requestHeaders(r *request, e *draft.Route) {
	within := r.scope
	for _, d := range within.all("proxy_set_header", "grpc_set_header") {
		if len(d.Args) != 2 || strings.EqualFold(d.Args[0], "host") {
			continue
		}
		name := d.Args[0]
		if m.resolve(r, d.Args[1]) == "$http_"+strings.ToLower(strings.ReplaceAll(name, "-", "_")) &&
			!strings.EqualFold(name, "X-Forwarded-Port") {
			m.use(d) // the client's own or the authorizer's, which sluice forwards
			continue
		}
		text, ok := m.template(r, d.Args[1])
		if !ok || draft.Forgeable(name, text) {
			text = ""
			if draft.SentByGateway(name) {
				if m.use(d); !draft.Framing(name) && !strings.EqualFold(name, "X-Request-ID") {
					m.lose(e, d, "the service gets what sluice finds; see listeners[].trusted_proxies")
				}
				continue
			}
			why := "sluice has no such variable; " + name + " is removed, so that no client can forge it"
			if strings.Contains(d.Args[1], "$ssl_client") {
				why = "the service gets the certificate in Client-Cert"
			}
			m.lose(e, d, why)
		}
		m.carry(e, d, draft.SetRequest(&e.Value, name, text))
	}
	if method := within.value(m, "proxy_method"); method != "" && !strings.Contains(method, "$") {
		draft.Ensure(&e.Value.Request).Method = strings.ToUpper(method)
	}
}

// responses carries over changes to the headers of responses, and their compression.
func (m *migration) responses(r *request, e *draft.Route) {
	s := r.scope
	m.cors(r, e)
	for _, d := range s.all("add_header") {
		if len(d.Args) < 2 || m.done[originOf(d)] && strings.HasPrefix(strings.ToLower(d.Args[0]), "access-control-") {
			continue
		}
		value, ok := m.template(r, d.Args[1])
		why := "sluice has no such variable"
		if ok && value == "" { // nginx adds no empty header
			why = ""
		} else if ok {
			why = draft.AddResponse(&e.Value, d.Args[0], value)
		}
		if strings.EqualFold(d.Args[0], "Cache-Control") && strings.Contains(value, "max-age") &&
			!slices.Contains(d.Args, "always") {
			why = cmp.Or(why, cachedErrors)
		}
		m.carry(e, d, why)
	}
	for _, name := range []string{"proxy_hide_header", "grpc_hide_header", "more_clear_headers"} {
		for _, d := range s.all(name) {
			for _, header := range d.Args {
				m.carry(e, d, draft.SetResponse(&e.Value, header, ""))
			}
			m.use(d)
		}
	}
	m.moreHeaders(r, e)
	m.expires(s, e)
	if s.value(m, "gzip") != "on" {
		return
	}
	c := &conf.Compress{Mode: "on", Types: []string{"text/html"}}
	if types := s.one("gzip_types"); types != nil {
		m.use(types)
		if c.Types = append(c.Types, types.Args...); slices.Contains(types.Args, "*") {
			c.Types = []string{"text/html", "*/*"}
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

// cachedErrors says what is different where nginx adds a header to successful answers only.
const cachedErrors = "errors of the service get this, too, so clients may keep them"

// expires carries over how long clients may keep answers.
func (m *migration) expires(s *scope, e *draft.Route) {
	d := s.one("expires")
	if d == nil || len(d.Args) == 0 {
		return
	}
	value := ""
	switch wait := draft.Duration(strings.Join(d.Args, "")); {
	case d.Args[0] == "off":
	case d.Args[0] == "epoch" || strings.HasPrefix(d.Args[0], "-"):
		value = "no-cache"
	case d.Args[0] == "max":
		value = "max-age=315360000"
	case wait > 0 || d.Args[0] == "0":
		value = "max-age=" + strconv.Itoa(int(wait.Std().Seconds()))
		if wait > 0 {
			m.lose(e, d, cachedErrors)
		}
	default:
		m.lose(e, d, "write response.headers: {set: {Cache-Control: …}}")
	}
	if m.use(d); value != "" {
		draft.SetResponse(&e.Value, "Cache-Control", value)
	}
}

// cors carries over the headers that tell browsers which pages may read an answer. They may also stand in an if for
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
			found[name], used = cmp.Or(found[name], d), append(used, d)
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
		Methods: strings.Split(value("allow-methods"), ","), Headers: strings.Split(value("allow-headers"), ","),
		Expose: strings.Split(value("expose-headers"), ","), Credentials: value("allow-credentials") == "true",
	}
	c.MaxAge = draft.Duration(value("max-age"))
	c.Origins = m.origins(value("allow-origin"))
	origin := source(found["allow-origin"])
	if e.Value.CORS = draft.CORS(e, origin, c); e.Value.CORS == nil {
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
