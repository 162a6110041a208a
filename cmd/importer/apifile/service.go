package apifile

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"sluice/cmd/importer/openapi"
)

// Service is what is known of the service. Every field may be empty.
type Service struct {
	URL          string // its scheme and host
	Document     *openapi.Description
	DocumentPath string // at which the gateway can fetch the document; it needs Document and Probe
	Strip        string // a prefix that the service has in its links, and that it expects a proxy to remove

	// Probe sends a request to the running service, without a credential.
	Probe func(method, path string) Response
}

// Response is the response to a probe. It is empty if there was none.
type Response struct {
	Status      int
	ContentType string
}

func (r Response) ok() bool { return r.Status >= 200 && r.Status < 300 }

// upstream returns the URL of the service.
func (s *Service) upstream() string {
	if s.URL == "" && s.Document != nil && s.Document.Server.Host != "" {
		return cmp.Or(s.Document.Server.Scheme, "https") + "://" + s.Document.Server.Host
	}
	return cmp.Or(s.URL, "http://127.0.0.1:8000")
}

// location says where clients find the operations of a service.
type location struct {
	root       string // without a trailing slash
	strip      string // the start of root that the service does not get
	operations []operation
	health     []string // the health checks below root
	checks     []string // the health checks by the paths that the service gets
}

// locate returns the location that the service expects.
func (s *Service) locate() (location, error) {
	root, err := s.root()
	if err != nil {
		return location{}, err
	}
	if !isPlainText(s.upstream()) {
		return location{}, errors.New("the URL of the service has braces or invisible characters; " +
			"name the running service")
	}
	at := location{root: root, strip: s.Strip, operations: s.operations()}
	inServers := strings.TrimPrefix(root, s.Strip)
	repeated := false
	if path := beginsWith(inServers, at.operations); path != "" {
		repeated, err = s.repeatsPrefix(inServers, path)
		if err != nil {
			return location{}, err
		}
	}
	switch {
	case repeated:
		at.root = s.Strip
	case s.lacksPrefix(inServers, at.operations):
		at.strip = root
	}
	at.health = s.healthChecks(at.sent(), at.operations)
	for _, path := range at.health {
		at.checks = append(at.checks, at.sent()+path)
	}
	return at, nil
}

// sent returns the part of the root that the service gets.
func (l location) sent() string { return strings.TrimPrefix(l.root, l.strip) }

// root returns the path below which clients find the operations, without a trailing slash. It begins with Strip.
func (s *Service) root() (string, error) {
	root := ""
	if s.Document != nil {
		root = strings.TrimRight(s.Document.Server.Path, "/")
	}
	if !strings.HasPrefix(root+"/", s.Strip+"/") {
		root = s.Strip + root
	}
	pattern, exact := patternOf(root + "/")
	if !exact || pattern != root+"/" || strings.Contains(pattern, "{") {
		return "", errors.New("the root path of the service, or the path of the first URL in its document's servers, " +
			"is not a plain path such as /api/v1; correct it")
	}
	return root, nil
}

// lacksPrefix reports whether the service serves its operations without the path in its document's servers, which then
// only says how clients reach it through a proxy. With a root path, FastAPI serves its document below that, too.
func (s *Service) lacksPrefix(prefix string, operations []operation) bool {
	if s.DocumentPath == "" || !s.Document.FastAPI || strings.HasPrefix(s.DocumentPath, prefix+"/") ||
		s.get(prefix+s.DocumentPath) == s.get(s.DocumentPath) {
		return false
	}
	// Only the document may be outside the prefix. OPTIONS finds an operation's path without running its handler.
	i := slices.IndexFunc(operations, func(o operation) bool {
		return o.exact && !strings.Contains(o.pattern, "{") && !healthPath.MatchString(o.pattern)
	})
	return i < 0 || s.Probe(http.MethodOptions, operations[i].pattern).Status != http.StatusNotFound
}

// beginsWith returns the path of an operation that begins with the path in the document's servers, or "". If there is
// one, the document has two readings: the service has /api/v1/orders, or /api/v1/api/v1/orders.
func beginsWith(prefix string, operations []operation) string {
	i := slices.IndexFunc(operations, func(o operation) bool {
		return o.exact && strings.HasPrefix(o.pattern, prefix+"/") && !healthPath.MatchString(o.pattern)
	})
	if prefix == "" || i < 0 {
		return ""
	}
	return parameterName.ReplaceAllString(operations[i].pattern, "1")
}

// repeatsPrefix guesses whether the path in the document's servers only repeats the start of its operations, one of
// which has this path.
func (s *Service) repeatsPrefix(prefix, path string) (bool, error) {
	if s.Probe == nil {
		return false, fmt.Errorf("operations begin with %q, which is also the path of the first URL in the document's "+
			"servers, so it is unclear where they are; name the running service, or remove that path from servers if "+
			"the service has no root path or mount there", prefix)
	}
	has := func(path string) bool { return s.Probe(http.MethodOptions, path).Status != http.StatusNotFound }
	if once := has(path); once != has(prefix+path) {
		return once, nil
	}
	// A front end or a middleware responds to both paths alike. But only a root path has the document below it, too.
	return s.DocumentPath != "" && s.get(prefix+s.DocumentPath) != s.get(s.DocumentPath), nil
}

func (s *Service) get(path string) Response { return s.Probe(http.MethodGet, path) }

func (s *Service) operations() (all []operation) {
	if s.Document == nil {
		return nil
	}
	for _, o := range s.Document.Operations {
		pattern, exact := patternOf(o.Path)
		all = append(all, operation{o, pattern, exact})
	}
	return all
}

// healthPath matches the paths of health checks. It is stricter than that of a file without an issuer, because a match
// is open to everybody: /status or /patients/7/health may be a tenant's data.
var healthPath = regexp.MustCompile(
	`(?i)^(/(api|v\d+|utils))*/_?(health([-_]?check)?z?(/(live|ready))?|livez|readyz|liveness|readiness)/?$`)

func (o operation) isHealthCheck() bool {
	reads := o.Method == http.MethodGet || o.Method == http.MethodHead
	return reads && o.exact && !o.Secured && !o.NeedsInput && !o.TakesFile && healthPath.MatchString(o.pattern)
}

// firstHandler returns the index of the operation that serves GET of a path, or -1. FastAPI runs the first handler
// whose path matches, and lists the paths in that order.
func firstHandler(operations []operation, path string) int {
	return slices.IndexFunc(operations, func(o operation) bool {
		return o.Method == http.MethodGet && overlap(withSubfolders(o.pattern), path)
	})
}

// documentedChecks returns the paths of the operations that are health checks.
func documentedChecks(operations []operation) (paths []string) {
	for i, o := range operations {
		if o.isHealthCheck() && firstHandler(operations, o.pattern) == i {
			paths = append(paths, o.pattern)
		}
	}
	return paths
}

// healthChecks returns the paths of the health checks. The service gets them below prefix.
func (s *Service) healthChecks(prefix string, operations []operation) []string {
	paths := documentedChecks(operations)
	const usual = "/health" // services often leave it out of their document
	if len(paths) > 0 || s.Probe == nil || firstHandler(operations, usual) >= 0 {
		return paths
	}
	// A front end, or a handler for all paths, responds in the same way to a path that does not exist.
	if got := s.get(prefix + usual); got.ok() && got != s.get(prefix+"/sluice-init-no-such-path") {
		return []string{usual}
	}
	return nil
}

// activeCheck returns the path at which the gateway checks the service's instances, or "", and what happened at the
// paths that it has passed over. A check that fails now may need a credential, and would then take every instance out.
func (s *Service) activeCheck(paths []string) (chosen string, failed []string) {
	for _, path := range paths {
		if s.Probe == nil {
			return path, nil
		}
		switch got := s.get(path); {
		case got.ok():
			return path, failed
		case got.Status == 0:
			failed = append(failed, "GET "+path+" got no response")
		default:
			failed = append(failed, fmt.Sprintf("GET %s returned %d", path, got.Status))
		}
	}
	return "", failed
}
