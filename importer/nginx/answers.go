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

	"sluice/conf"
	"sluice/importer/draft"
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

// answer returns the routes of a request at a return. nginx answers before it checks allow, deny, passwords and limits.
func (m *migration) answer(r request, d *crossplane.Directive) []*draft.Route {
	m.use(d)
	status, text := statusOf(d), d.Args[len(d.Args)-1]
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
	if status == 444 { // nginx closes the connection
		status = 403
	}
	if text = m.resolve(&r, text); !constant(text) {
		r = r.note(d, "the text is the same for all requests: sluice has no variables in it")
	}
	if status == 204 || status == 304 {
		text = ""
	}
	e := &draft.Route{Value: conf.Route{Respond: &conf.Respond{Status: status, Text: text}}}
	e.Absent = status == 404 && r.route.Path == "/*" && len(r.route.Headers) == 0 && (r.at == nil || r.at.path == "/")
	if status < 400 || text != "" {
		m.answerHeaders(r.scope, e.Value.Respond)
	}
	return []*draft.Route{m.finish(r, e)}
}

// errorPages carries over the pages of a server for errors of its own, when their files are here.
func (m *migration) errorPages(s *server) {
	for _, d := range s.scope.all("error_page") {
		if len(d.Args) < 2 || !strings.HasPrefix(d.Args[len(d.Args)-1], "/") {
			continue
		}
		page := d.Args[len(d.Args)-1]
		within := s.scope
		for _, l := range s.scope.own("location") {
			if len(l.Args) > 0 && l.Args[len(l.Args)-1] == page && handler(s.scope.inner(l)) == nil {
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
			if n, err := strconv.Atoi(code); err == nil && n >= 400 && n <= 599 {
				draft.Put(&m.draft.Settings.ErrorPage, code, cmp.Or(m.draft.Settings.ErrorPage[code], file))
			}
		}
		m.use(d)
	}
}

// answerHeaders carries over the header of a fixed answer.
func (m *migration) answerHeaders(s *scope, r *conf.Respond) {
	if kind := s.one("default_type"); kind != nil && len(kind.Args) == 1 && r.Text != "" {
		m.use(kind)
		r.Type = kind.Args[0]
	}
	for _, d := range s.all("add_header") {
		if len(d.Args) < 2 || variable.MatchString(d.Args[1]) ||
			strings.HasPrefix(strings.ToLower(d.Args[0]), "access-control-") {
			continue
		}
		m.use(d)
		switch name := strings.ToLower(d.Args[0]); {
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
	to := withoutArguments(replaceVariable(m.resolve(&r, target), "scheme", r.scheme))
	address, query, hasQuery := strings.Cut(to, "?")
	if hasQuery {
		query = "?" + query // there $request_uri has the client's query
	}
	to = replaceVariable(address, "request_uri", r.original()) + query
	// Where the target has the client's whole path, it keeps /old and /old/ apart.
	before, after, found := strings.Cut(to, r.original())
	if found && !constant(r.original()) && strings.Count(before, "/") <= 2 && !strings.HasPrefix(before, "/") {
		to = before + "${" + wholePath + "}" + after
	}
	to, ok := m.template(&r, to)
	if path, local := strings.CutPrefix(to, r.scheme+"://{host}"); local &&
		(strings.HasPrefix(path, "/") || strings.HasPrefix(path, "{path}")) {
		to = path
	}
	e := &draft.Route{Value: conf.Route{Redirect: &conf.Redirect{To: to, Status: strconv.Itoa(status)}}}
	if !ok {
		e.Incomplete = true
		e.Note(source(d), "sluice has no such variable; see redirect")
	}
	same := to
	if constant(r.original()) {
		same = strings.TrimSuffix(to, r.original()) + "{path}"
	}
	if found := upgrade.FindStringSubmatch(same); found != nil && r.scheme == "http" {
		m.askedHost = m.askedHost || found[1] != "{host}"
		e.Value.HTTPSOnly = found[1] == "{host}" || found[1] == r.host ||
			r.host == "" && slices.Contains(r.server.hosts, found[1])
	}
	return []*draft.Route{m.finish(r, e)}
}
