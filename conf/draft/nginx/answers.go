package nginx

import (
	"cmp"
	"net/textproto"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/conf"
	"sluice/conf/draft"
)

// notFound is the answer where nginx looked for a file. Without it, another route could match the requests.
func notFound() *conf.Respond { return &conf.Respond{Status: 404} }

// answer carries over a location that answers by return. It returns nil when there is none, or when sluice cannot give
// the answer.
func (im *importer) answer(l *location, pattern string) *element {
	found := l.scope.own("return")
	if len(found) == 0 || len(found[0].Args) == 0 {
		return nil
	}
	args := found[0].Args
	status, err := strconv.Atoi(args[0])
	text := args[len(args)-1]
	if err != nil {
		status = 302 // return URL
	} else if len(args) == 1 {
		text = ""
	}
	e := &element{Value: conf.Route{Path: pattern}}
	switch {
	case slices.Contains([]int{301, 302, 303, 307, 308}, status):
		to, ok := im.redirect(l, pattern, text)
		if !ok {
			return nil
		}
		e.Value.Redirect = &conf.Redirect{To: to, Status: strconv.Itoa(status)}
	case status == 444: // nginx closes the connection
		e.Value.Respond = &conf.Respond{Status: 403}
	case status < 200 || status > 599 || variable.MatchString(text):
		return nil
	default:
		e.Value.Respond = &conf.Respond{Status: status, Text: text}
		if status < 400 || text != "" {
			im.answerHeaders(l.scope, e.Value.Respond)
		}
	}
	im.use(found[0])
	if l.block.Directive == "location" {
		im.use(l.block)
	}
	im.access(l.scope, e)
	return e
}

// errorPages carries over the pages of a server for errors of its own, when their files are here.
func (im *importer) errorPages(s *server) {
	for _, d := range s.scope.all("error_page") {
		if len(d.Args) < 2 || !strings.HasPrefix(d.Args[len(d.Args)-1], "/") {
			continue
		}
		page := d.Args[len(d.Args)-1]
		within := s.scope
		for _, l := range s.scope.own("location") {
			if len(l.Args) > 0 && l.Args[len(l.Args)-1] == page && servesFiles(l) {
				within = s.scope.inner(l)
				im.useAll(l) // the page itself
			}
		}
		folder := cmp.Or(within.value(im, "root"), "html")
		if !filepath.IsAbs(folder) {
			folder = filepath.Join(im.draft.Folder, folder)
		}
		file := filepath.Join(folder, page)
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			continue
		}
		for _, code := range d.Args[:len(d.Args)-1] {
			if n, err := strconv.Atoi(code); err == nil && n >= 400 && n <= 599 {
				if im.draft.Settings.ErrorPage == nil {
					im.draft.Settings.ErrorPage = map[string]string{}
				}
				im.draft.Settings.ErrorPage[code] = cmp.Or(im.draft.Settings.ErrorPage[code], file)
			}
		}
		im.use(d)
	}
}

// answerHeaders carries over the header of a fixed answer.
func (im *importer) answerHeaders(s *scope, r *conf.Respond) {
	if kind := s.one("default_type"); kind != nil && len(kind.Args) == 1 && r.Text != "" {
		im.use(kind)
		r.Type = kind.Args[0]
	}
	for _, d := range s.all("add_header") {
		if len(d.Args) < 2 || variable.MatchString(d.Args[1]) || strings.HasPrefix(strings.ToLower(d.Args[0]), "access-control-") {
			continue
		}
		im.use(d)
		switch name := strings.ToLower(d.Args[0]); {
		case name == "content-type" && r.Text != "":
			r.Type = d.Args[1]
		case name == "content-type" || name == "content-length":
		default:
			if r.Headers == nil {
				r.Headers = map[string]string{}
			}
			r.Headers[d.Args[0]] = d.Args[1]
		}
	}
}

// redirect returns the target of a redirect for the paths of a pattern, with placeholders.
func (im *importer) redirect(l *location, pattern, target string) (to string, ok bool) {
	target = l.scope.resolve(im, target)
	// These are no parts of the path, so they stay the same for all requests of the pattern.
	const scheme, host, uri = "scheme.invalid", "host.invalid", "uri.invalid"
	for name, text := range map[string]string{"scheme": scheme, "host": host, "http_host": host, "server_name": host} {
		target = replaceVariable(target, name, text)
	}
	if address, query, found := strings.Cut(target, "?"); found { // such as ?next=$request_uri, which has the client's query
		target = address + "?" + replaceVariable(query, "request_uri", uri)
	}
	to, ok = draft.Template(pattern, func(path string) (string, bool) {
		return expand(l, target, path), true
	})
	to = strings.TrimSuffix(to, "?") // in rewrite: without the client's query
	if path, local := strings.CutPrefix(to, scheme+"://"+host+"/"); local {
		to = "/" + path
	}
	if own := strings.NewReplacer("/{", "/{path.", "/*", "/{path.*}").Replace(pattern); strings.Contains(own, "{") {
		to = strings.Replace(to, own, "{path}", 1) // /old is not /old/
	}
	return strings.NewReplacer(scheme, im.scheme, host, "{host}", uri, "{uri}").Replace(to), ok
}

// expand replaces the variables that have the path of a request, and the groups of the location's expression.
func expand(l *location, text, path string) string {
	for _, arguments := range []string{"$is_args$args", "?$args", "?$query_string"} { // sluice always keeps them
		text = strings.TrimSuffix(text, arguments)
	}
	for _, name := range []string{"request_uri", "uri", "document_uri"} {
		text = replaceVariable(text, name, path)
	}
	if strings.HasPrefix(l.kind, "~") {
		if expression, err := compile(l.kind, l.path); err == nil {
			if found := expression.FindStringSubmatch(path); found != nil {
				for i, part := range found {
					text = replaceVariable(text, strconv.Itoa(i), part)
				}
				for i, name := range expression.SubexpNames() {
					if name != "" {
						text = replaceVariable(text, name, found[i])
					}
				}
			}
		}
	}
	return text
}

// restriction is what requests must have, and the answer to those without it.
type restriction struct {
	set     func(*conf.Route)
	refusal []*element
}

type restrictions []restriction

// apply restricts routes.
func (all restrictions) apply(routes *[]*element) {
	for _, r := range all {
		for _, e := range *routes {
			r.set(&e.Value)
		}
		*routes = append(*routes, r.refusal...)
	}
}

// conditions carries over the directives that nginx obeys before it looks for the location, or for its service: if, and
// rewrite with a redirect. It returns routes that come before the others, and what the others require.
func (im *importer) conditions(s *server, l *location) (before []*element, only restrictions) {
	for _, d := range l.scope.block {
		switch d.Directive {
		case "rewrite":
			before = append(before, im.redirects(l, d)...)
			if _, redirects := redirecting(d); !redirects && l.block.Directive != "location" {
				before = append(before, im.rewritten(s, d)...)
			}
		case "if":
			routes, restricts, ok := im.condition(s, l, d)
			if !ok {
				im.loseAll(d, "%s", reasons["if"])
				continue
			}
			before, only = append(before, routes...), append(only, restricts...)
		}
	}
	return before, only
}

// condition carries over an if. ok is false when sluice has no condition like it.
func (im *importer) condition(s *server, l *location, d *crossplane.Directive) (before []*element, only restrictions, ok bool) {
	c, ok := im.parseCondition(d.Args)
	if !ok {
		return nil, nil, false
	}
	inner := *l
	inner.block, inner.scope = d, l.scope.inner(d)
	if l.block.Directive != "location" && len(inner.scope.own("return")) == 0 {
		return nil, nil, false // a server's if, which only sets variables
	}
	then := each(&inner, func(pattern string) *element {
		if answer := im.answer(&inner, pattern); answer != nil {
			return answer
		}
		if inner.pass() == nil || len(inner.scope.own("return")) > 0 {
			return nil
		}
		return im.serve(s, &inner, pattern)
	})
	if len(then) == 0 {
		return nil, nil, false
	}
	im.use(d)
	if c.certificate {
		return nil, restrictions{{set: func(r *conf.Route) {
			if r.Service != "" {
				r.Auth = "required"
			}
		}}}, true
	}
	if c.not {
		return nil, restrictions{{set: c.require, refusal: then}}, true
	}
	for _, e := range then {
		c.require(&e.Value)
		for _, host := range c.hosts {
			one := *e
			one.Value.Hosts = conf.OneHost(host)
			before = append(before, &one)
		}
	}
	if len(c.hosts) == 0 {
		before = then
	}
	return before, nil, true
}

// condition is what an if requires of a request.
type condition struct {
	not           bool
	methods       []string
	hosts         []string
	header, value string
	certificate   bool
}

// require adds the condition to a route.
func (c *condition) require(r *conf.Route) {
	if len(c.methods) > 0 && len(r.Methods) == 0 {
		r.Methods = c.methods
	}
	if c.header != "" {
		headers := map[string]string{c.header: c.value}
		for name, value := range r.Headers {
			headers[name] = value
		}
		r.Headers = headers
	}
}

func (im *importer) parseCondition(args []string) (c condition, ok bool) {
	if len(args) == 1 { // a variable that is not empty
		args = []string{args[0], "!=", ""}
	}
	if len(args) != 3 {
		return c, false
	}
	operator, inverse := strings.CutPrefix(args[1], "!")
	c.not = inverse
	values := []string{args[2]}
	if strings.HasPrefix(operator, "~") {
		if values, ok = draft.Words(args[2]); !ok {
			return c, false
		}
	}
	name, isHeader := strings.CutPrefix(args[0], "$http_")
	switch {
	case args[0] == "$request_method":
		for _, method := range values {
			c.methods = append(c.methods, strings.ToUpper(method))
		}
		return c, true
	case args[0] == "$host" || name == "host" && isHeader:
		c.hosts = values
		return c, !c.not
	case args[0] == "$ssl_client_verify":
		c.certificate = true
		return c, c.not && values[0] == "SUCCESS"
	case isHeader && len(values) == 1:
		c.header, c.value = textproto.CanonicalMIMEHeaderKey(strings.ReplaceAll(name, "_", "-")), values[0]
		if c.value == "" {
			c.value, c.not = "*", !c.not
		}
		return c, true
	}
	return c, false
}
