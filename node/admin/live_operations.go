package admin

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// pathParameter is a parameter in the path of an operation, such as {id}.
var pathParameter = regexp.MustCompile(`\{[^}]*\}`)

// isOperationOf reports whether the requests for an operation, such as GET /items/{id}, take the route with that name.
// routes are those of the operation's service. Operations are measured by service, so it asks the router. If no route
// is found to lead to the operation, as when the path is rewritten, any of them may.
func (s *Server) isOperationOf(name, operation string, routes []Route) bool {
	at := slices.IndexFunc(routes, func(r Route) bool { return r.Name == name })
	if at < 0 {
		return false
	}
	leads := func(r Route) bool { return s.leadsTo(&r, operation) }
	return leads(routes[at]) || !slices.ContainsFunc(routes, leads)
}

// leadsTo reports whether the route has the method and path of an operation, and no earlier route takes its requests.
func (s *Server) leadsTo(r *Route, operation string) bool {
	if slices.Contains(r.RequestChanges, "path") {
		return false
	}
	method, path, _ := strings.Cut(operation, " ")
	host, _, _ := strings.Cut(r.Host, ",")
	match := s.deps.Routing.Which(&RouteQuery{
		Method: method,
		Host:   strings.Replace(host, "*", "any", 1),
		Path:   strings.TrimSuffix(r.Strip, "/") + pathParameter.ReplaceAllString(path, "1"),
		Header: http.Header{},
	})
	for _, verdict := range match.Items {
		if verdict.Route == r.Name {
			return !slices.Contains(verdict.Misses, "path") && !slices.Contains(verdict.Misses, "methods")
		}
		if len(verdict.Misses) == 0 {
			return false
		}
	}
	return false
}
