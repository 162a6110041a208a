package nginx

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	crossplane "github.com/nginxinc/nginx-go-crossplane"

	"sluice/cmd/importer/draft"
	"sluice/conf"
)

// respond returns the route of a request that gets a status and nothing else. Without one for 404, another route could
// match the requests.
func (m *migration) respond(r request, status int) []*draft.Route {
	return []*draft.Route{m.finish(r, &draft.Route{Value: conf.Route{Respond: &conf.Respond{Status: status}}})}
}

// statusOf returns the status of a return, or 0 for another directive.
func statusOf(d *crossplane.Directive) int {
	if d.Directive != "return" || len(d.Args) == 0 {
		return 0
	}
	status, err := strconv.Atoi(d.Args[0])
	if err != nil {
		return 302 // return URL
	}
	return status
}

// runReturn returns the routes of a request at a return, which nginx obeys before it checks allow, deny, passwords and
// limits.
func (m *migration) runReturn(r request, d *crossplane.Directive) []*draft.Route {
	m.use(d)
	status, text := statusOf(d), lastArg(d)
	if text == strconv.Itoa(status) {
		text = ""
	}
	if r.at != nil && r.scope == r.at.scope {
		m.hidden = append(m.hidden, r.at.block)
	}
	if page, target := errorHandler(r.scope, status); page != nil && text == "" && m.active[page] == 0 {
		m.active[page]++
		defer func() { m.active[page]-- }()
		return m.jump(r, page, target)
	}
	if slices.Contains([]int{301, 302, 303, 307, 308}, status) {
		return m.redirect(r, d, status, text)
	}
	if status == 444 {
		r = r.note(d, "sluice responds with 403, where nginx closed the connection")
		status = 403
	}
	text = m.resolve(&r, text)
	if !constant(text) {
		r = r.note(d, "the text is the same for all requests: sluice has no variables in it")
	}
	if status == 204 || status == 304 {
		text = ""
	}
	e := &draft.Route{Value: conf.Route{Respond: &conf.Respond{Status: status, Text: text}}}
	catchAll := r.route.Path == "/*" && len(r.route.Headers) == 0 && (r.at == nil || r.at.path == "/")
	e.Absent = status == 404 && catchAll
	if status < 400 || text != "" {
		m.fixedHeaders(r.scope, e)
	}
	return []*draft.Route{m.finish(r, e)}
}

// errorPages carries over the pages of a server for errors of its own, when their files are here.
func (m *migration) errorPages(s *server) {
	for _, d := range s.scope.all("error_page") {
		if len(d.Args) < 2 || !strings.HasPrefix(lastArg(d), "/") {
			continue
		}
		page := lastArg(d)
		within := s.scope
		for _, l := range s.scope.own("location") {
			if len(l.Args) > 0 && lastArg(l) == page && handler(s.scope.inner(l)) == nil {
				within = s.scope.inner(l)
				m.useAll(l) // the page itself
			}
		}
		folder := cmp.Or(within.value(m, "root"), "html")
		if !filepath.IsAbs(folder) {
			folder = filepath.Join(m.draft.Folder, folder)
		}
		file := filepath.Join(folder, page)
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			continue
		}
		for _, code := range d.Args[:len(d.Args)-1] {
			if n, err := strconv.Atoi(code); err != nil || n < 400 || n > 599 {
				m.lose(m.draft, d, "error_pages has pages for the statuses 400 to 599, and keeps the status")
			} else if first := cmp.Or(m.draft.Settings.ErrorPage[code], file); first != file {
				m.lose(m.draft, d, "all hosts share error_pages, which has "+first)
			} else {
				draft.Put(&m.draft.Settings.ErrorPage, code, file)
			}
		}
		m.use(d)
	}
}

// fixedHeaders carries over the headers of a fixed response.
func (m *migration) fixedHeaders(s *scope, e *draft.Route) {
	r := e.Value.Respond
	if kind := s.one("default_type"); kind != nil && len(kind.Args) == 1 && r.Text != "" {
		m.use(kind)
		r.Type = kind.Args[0]
	}
	for _, d := range s.all("add_header") {
		if len(d.Args) < 2 || isCORSHeader(d.Args[0]) {
			continue
		}
		m.use(d)
		switch name := strings.ToLower(d.Args[0]); {
		case variable.MatchString(d.Args[1]):
			e.Note(source(d), "a fixed response lacks this header, because it has a variable")
		case name == "content-type" && r.Text != "":
			r.Type = d.Args[1]
		case name == "content-type" || name == "content-length":
		default:
			draft.Put(&r.Headers, d.Args[0], d.Args[1])
		}
	}
}

// upgrade matches a redirect to the same path with TLS. Its group is the host.
var upgrade = regexp.MustCompile(`^https://([^/:]+?)(?::\d+)?\{path\}$`)

// redirect returns the route of a request that is sent to a target.
func (m *migration) redirect(r request, d *crossplane.Directive, status int, target string) []*draft.Route {
	to, ok := m.redirectTarget(&r, target)
	e := &draft.Route{Value: conf.Route{Redirect: &conf.Redirect{To: to, Status: strconv.Itoa(status)}}}
	if !ok {
		e.Incomplete = true
		e.Note(source(d), "sluice has no such variable; see redirect")
	}
	e.Value.HTTPSOnly = m.upgradesToHTTPS(&r, to)
	return []*draft.Route{m.finish(r, e)}
}

// redirectTarget returns the target of a redirect with placeholders. ok is false when it has a variable without one.
func (m *migration) redirectTarget(r *request, target string) (to string, ok bool) {
	to = replaceVariable(m.resolve(r, target), "scheme", r.scheme)
	to = withoutArguments(to)
	address, query, hasQuery := strings.Cut(to, "?")
	to = replaceVariable(address, "request_uri", r.original())
	if hasQuery {
		to += "?" + query // there $request_uri has the client's query
	}

	// Where the target has the client's whole path, it keeps /old and /old/ apart.
	before, after, found := strings.Cut(to, r.original())
	followsHost := strings.Count(before, "/") <= 2 && !strings.HasPrefix(before, "/")
	if found && followsHost && !constant(r.original()) {
		to = before + "${" + wholePath + "}" + after
	}

	to, ok = m.template(r, to)
	if path, local := strings.CutPrefix(to, r.scheme+"://{host}"); local && begins(path, "/", "{path}") {
		to = path
	}
	return to, ok
}

// upgradesToHTTPS reports whether a redirect sends plain requests to the same host and path with TLS.
func (m *migration) upgradesToHTTPS(r *request, to string) bool {
	if constant(r.original()) {
		to = strings.TrimSuffix(to, r.original()) + "{path}"
	}
	found := upgrade.FindStringSubmatch(to)
	if found == nil || r.scheme != "http" {
		return false
	}
	host := found[1]
	if host == "{host}" {
		return true
	}
	m.dependsOnHost = true
	if r.host == "" {
		return slices.Contains(r.server.hosts, host)
	}
	return host == r.host
}
