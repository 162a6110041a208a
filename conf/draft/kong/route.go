package kong

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/conf/draft"
)

// expression matches paths that are regular expressions before version 3.0: they have a character that plain paths
// have not.
var expression = regexp.MustCompile(`[^a-zA-Z0-9._~/%-]`)

// route carries over a route as one for each of its hosts and paths.
func (im *importer) route(r, service draft.Value, name string) {
	e := element{From: r.Source(), Heading: "route " + cmp.Or(r.Get("name").Text(), "without a name") + ", " + r.Source().String(), Value: conf.Route{Service: name, Auth: "none"}}
	for _, m := range r.Get("methods").Texts() {
		e.Value.Methods = append(e.Value.Methods, strings.ToUpper(m))
	}
	headers := []map[string]string{nil} // one of them must match
	for _, h := range r.Get("headers").Members() {
		values := h.Texts()
		if len(values) == 0 || strings.HasPrefix(values[0], "~*") {
			e.Off = true
			e.Remark(h.Lost("write a route for each value of the header")...)
			continue
		}
		var all []map[string]string
		for _, before := range headers {
			for _, value := range values {
				one := map[string]string{h.Key(): value}
				maps.Copy(one, before)
				all = append(all, one)
			}
		}
		headers = all
	}
	if protocols := r.Get("protocols").Texts(); slices.Equal(protocols, []string{"https"}) {
		e.Remark(draft.Remark{Source: r.Get("protocols").Source(), Why: "Kong refuses this without TLS: let the plain listener redirect to HTTPS", Protects: true})
	}
	for _, condition := range []string{"expression", "sources", "destinations"} {
		if x := r.Get(condition); x.Exists() {
			e.Off = true
			e.Remark(x.Lost(reasons[condition])...)
		}
	}
	im.plugins(r, service, &e)
	if e.Value.Respond != nil || e.Value.Redirect != nil {
		draft.AnswerAlone(&e.Value)
	}
	if e.Value.Service == "" && e.Value.Respond == nil && e.Value.Redirect == nil {
		im.draft.Remarks = append(im.draft.Remarks, draft.Remark{Source: r.Source(), Why: e.Heading + ": it has no service"})
		r.Done()
		return
	}
	hosts, paths := r.Get("hosts").Texts(), r.Get("paths").Texts()
	// Kong compares how many kinds of conditions a route has, whether its hosts are whole names, whether its path is an
	// expression, the number of headers, then regex_priority, which counts for expressions only, and the length of the path.
	priority := []int64{0, 1, 0, int64(len(headers[0])), 0, 0}
	for _, used := range []bool{len(hosts) > 0, len(paths) > 0, len(e.Value.Methods) > 0, len(headers[0]) > 0, r.Get("snis").Exists()} {
		if used {
			priority[0]++
		}
	}
	if len(hosts) == 0 || slices.ContainsFunc(hosts, func(h string) bool { return strings.Contains(h, "*") }) {
		priority[1] = 0
	}
	if len(hosts) == 0 {
		hosts = []string{""}
	}
	if len(paths) == 0 {
		paths = []string{"/"}
	}
	for _, host := range hosts {
		for _, path := range paths {
			for _, e.Value.Headers = range headers {
				im.add(e, r, host, path, slices.Clone(priority))
				e.Heading, e.Remarks = "", nil // with the first one
			}
		}
	}
}

// add adds the routes for one host and one path.
func (im *importer) add(e element, r draft.Value, host, path string, priority []int64) {
	e.Remarks = slices.Clone(e.Remarks)
	e.Value.Hosts = conf.OneHost(strings.ToLower(strings.Split(host, ":")[0]))
	patterns := []string{draft.Below(path)}
	// What is stripped from a path is what matches.
	match := regexp.MustCompile("^" + regexp.QuoteMeta(strings.TrimRight(path, "/")))
	priority[5] = int64(len(path))
	plain, isExpression := strings.CutPrefix(path, "~")
	if isExpression || im.regexes && expression.MatchString(path) {
		plain = "^" + strings.TrimPrefix(plain, "^")
		priority[2], priority[4], priority[5] = 1, r.Get("regex_priority").Int(), 0
		var exact, ok bool
		why := ""
		switch patterns, exact, ok = draft.Paths(plain); {
		case !ok:
			patterns, e.Off = []string{"/*"}, true
			why = "write the path " + plain + " without a regular expression, such as /files/*"
		case !exact:
			why = "the route matches " + strings.Join(patterns, " and ") + " in place of the expression " + plain
		}
		if why != "" {
			e.Remark(draft.Remark{Source: r.Get("paths").Source(), Why: why})
		}
		if compiled, err := regexp.Compile(plain); err == nil {
			match = compiled
			if !exact {
				e.Matches = compiled.MatchString
			}
		}
	}
	strip := r.Get("strip_path").Bool(true) && e.Value.Service != "" && (e.Value.Request == nil || e.Value.Request.Path == nil)
	for _, pattern := range patterns {
		one := e
		one.Value.Path, one.Order = pattern, len(im.routes)
		if strip {
			c, ok := draft.ChangeOf(pattern, func(path string) (string, bool) {
				found := match.FindString(path)
				return "/" + strings.TrimLeft(path[len(found):], "/"), match.MatchString(path)
			})
			if !ok {
				c, ok = draft.StripExpression(plain)
			}
			if !ok && !one.Off {
				one.Off = true
				one.Remarks = append(one.Remarks[:len(one.Remarks):len(one.Remarks)], draft.Remark{Source: r.Get("paths").Source(), Why: "sluice cannot remove this (strip_path); see request.path"})
			}
			c.To(&one.Value)
		}
		im.routes = append(im.routes, candidate{&one, priority})
		e.Heading, e.Remarks = "", nil
	}
}
