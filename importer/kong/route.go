package kong

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/importer/draft"
)

// expression matches paths that are regular expressions before version 3.0: they have a character that plain paths
// have not.
var expression = regexp.MustCompile(`[^a-zA-Z0-9._~/%-]`)

// maxHeaders limits the combinations of headers' values that become routes.
const maxHeaders = 256

// route carries over a route as one for each of its hosts and paths.
func (m *migration) route(r, service draft.Value, name string) {
	e := draft.Route{From: r.Source(), Value: conf.Route{Service: name, Auth: "none"}}
	e.Heading = "route " + cmp.Or(r.Get("name").Text(), "without a name") + ", " + e.From.String()
	c, simple := parseExpression(r.Get("expression").Text())
	if !simple {
		c = conditions{r.Get("hosts").Texts(), r.Get("paths").Texts(), r.Get("methods").Texts()}
	}
	for _, method := range c.methods {
		e.Value.Methods = append(e.Value.Methods, strings.ToUpper(method))
	}
	headers := []map[string]string{nil} // one of them must match
	for _, h := range r.Get("headers").Members() {
		values := h.Texts()
		if len(values) == 0 || len(headers)*len(values) > maxHeaders || strings.HasPrefix(values[0], "~*") {
			e.Off, e.Vague = true, true
			e.Remark(h.Lost("write a route for each value of the header")...)
			continue
		}
		headers = draft.Pairs(headers, values, func(before map[string]string, value string) map[string]string {
			return draft.With(before, h.Key(), cmp.Or(before[h.Key()], value))
		})
	}
	withoutTLS := func(protocol string) bool { return protocol == "http" || protocol == "ws" || protocol == "grpc" }
	if protocols := r.Get("protocols").Texts(); len(protocols) > 0 && !slices.ContainsFunc(protocols, withoutTLS) {
		e.Value.HTTPSOnly = true
		e.Note(r.Get("protocols").Source(),
			"add a listener with tls, or name the proxies that end TLS in trusted_proxies")
	}
	for _, condition := range []string{"expression", "sources", "destinations"} {
		if x := r.Get(condition); x.Exists() && (condition != "expression" || !simple) {
			e.Off, e.Vague = true, true
			e.Remark(x.Lost(reasons[condition])...)
		}
	}
	m.plugins(r, service, &e)
	if e.Value.Service == "" && e.Value.Respond == nil && e.Value.Redirect == nil {
		e.Value.Service, e.Incomplete = "name-the-service", true
		e.Note(r.Source(), "the route has no service in this file")
	}
	hosts, paths := c.hosts, c.paths
	// Kong compares how many kinds of conditions a route has, whether its hosts are whole names, whether its path is an
	// expression, the number of headers, then regex_priority, which counts for expressions only, and the length of the
	// path.
	priority := []int64{0, 1, 0, int64(len(headers[0])), 0, 0}
	for _, used := range []bool{len(hosts) > 0, len(paths) > 0, len(e.Value.Methods) > 0, len(headers[0]) > 0,
		r.Get("snis").Exists()} {
		if used {
			priority[0]++
		}
	}
	if r.Get("expression").Exists() { // these come before all others
		priority[0] = 1<<8 + max(r.Get("priority").Int(), 0)
	}
	if len(hosts) == 0 || slices.ContainsFunc(hosts, func(h string) bool { return strings.Contains(h, "*") }) {
		priority[1] = 0
	}
	if len(hosts) == 0 {
		hosts = r.Get("snis").Texts() // clients name the same host in both places
	}
	if len(paths) == 0 {
		paths = []string{"/"}
	}
	for _, host := range conf.OrAny(hosts) {
		for _, path := range paths {
			for _, e.Value.Headers = range headers {
				m.add(e, r, host, path, slices.Clone(priority))
				e.Heading = "" // with the first one
			}
		}
	}
}

// add adds the routes for one host and one path.
func (m *migration) add(e draft.Route, r draft.Value, host, path string, priority []int64) {
	e.Value.Hosts = conf.OneHost(strings.ToLower(strings.Split(host, ":")[0]))
	if strings.HasSuffix(host, "*") {
		e.Off, e.Vague, e.Value.Hosts = true, true, nil
		e.Remark(r.Get("hosts").Lost("write the whole names: sluice has * at their beginning only")...)
	}
	patterns := make([]string, 1)
	patterns[0], e.Fit = draft.Prefix(path)
	// What is stripped from a path is what matches.
	match := regexp.MustCompile("^" + regexp.QuoteMeta(strings.TrimRight(path, "/")))
	priority[5] = int64(len(path))
	plain, isExpression := strings.CutPrefix(path, "~")
	if isExpression || m.regexes && expression.MatchString(path) {
		if plain = "^" + strings.TrimPrefix(plain, "^"); strings.HasPrefix(plain, "^(?i)") {
			plain = "(?i)^" + strings.TrimPrefix(plain[len("^(?i)"):], "^")
		}
		priority[2], priority[4], priority[5] = 1, r.Get("regex_priority").Int(), 0
		ok := false
		patterns, e.Fit, ok = draft.Paths(plain)
		why := e.Fit.Difference(patterns)
		if !ok {
			e.Off, e.Vague = true, true
			why = "write the path " + plain + " without a regular expression, such as /files/*"
		}
		if why != "" {
			e.Note(r.Get("paths").Source(), why)
		}
		if compiled, err := regexp.Compile(plain); err == nil {
			match = draft.Loosened(compiled)
			if e.Fit.Wider {
				e.Matches = compiled.MatchString
			}
		}
	}
	strip := r.Get("strip_path").Bool(true) && e.Value.Respond == nil && e.Value.Redirect == nil &&
		(e.Value.Request == nil || e.Value.Request.Path == nil)
	for _, pattern := range patterns {
		one := e
		one.Value.Path, one.Order = pattern, len(m.routes)
		if strip {
			c, ok := draft.ChangeOf(pattern, func(path string) (string, bool) {
				found := match.FindString(path)
				return "/" + strings.TrimLeft(path[len(found):], "/"), match.MatchString(path)
			})
			if !ok {
				c, ok = draft.StripExpression(plain)
			}
			if !ok && !one.Off {
				one.Incomplete = true
				one.Note(r.Get("paths").Source(), "sluice cannot remove this (strip_path); see request.path")
			}
			c.To(&one.Value)
		}
		m.routes = append(m.routes, candidate{&one, priority})
		e.Heading = ""
	}
}
