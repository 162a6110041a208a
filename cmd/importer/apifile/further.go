package apifile

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
)

// This file adds a further service to a configuration, below a prefix.

// FurtherNames matches the names of the files of further services.
const FurtherNames = "api-*.yaml"

// Prefix is the path below which clients find a further service. The names of its file, service and variable follow
// from it.
type Prefix struct{ path, service string }

var (
	plainPrefix = regexp.MustCompile(`^/[A-Za-z]([./_-]?[A-Za-z0-9])*$`)
	separator   = regexp.MustCompile(`[./_]`)
	// takenName matches the names whose service or variable means something else in init's files, in production or in
	// many shells, and those that YAML does not read as text.
	takenName = regexp.MustCompile(`^(api|service|unqueued|database|store|redis|sluice|null|true|false)$`)
)

// ParsePrefix reads the value of --prefix.
func ParsePrefix(text string) (Prefix, error) {
	path := strings.TrimSuffix(text, "/")
	switch {
	case !plainPrefix.MatchString(path):
		return Prefix{}, errors.New("--prefix takes a path such as /billing or /v2/billing: a letter after the first " +
			"slash, and then letters and digits with single characters of / - _ . between them")
	case prefixOf(path) != "":
		return Prefix{}, errors.New("paths with the segment admin are closed to customers; give another --prefix")
	}
	name := separator.ReplaceAllString(strings.ToLower(path[1:]), "-")
	if takenName.MatchString(name) {
		name += "-service"
	}
	return Prefix{path, name}, nil
}

// File returns the name of the service's file.
func (p Prefix) File() string { return strings.Replace(FurtherNames, "*", p.service, 1) }

func (p Prefix) variable() string {
	return strings.ToUpper(strings.ReplaceAll(p.service, "-", "_")) + "_URL"
}

// Existing is the configuration that gets a further service.
type Existing struct {
	// Includes are lists of files, of which the first that loads counts. A deployment's main file may need secrets.
	Includes [][]string
	Env      func(string) (string, bool)
}

// load returns the configuration without the file at path, and the line with which that file would include it.
func (e Existing) load(path string) (*conf.Document, []byte, error) {
	var problems conf.Problems
	for _, names := range e.Includes {
		line := []byte("include:\n")
		for _, name := range names {
			line = fmt.Appendf(line, "  - %s\n", yamlText("./"+name))
		}
		var doc *conf.Document
		doc, problems = conf.LoadText(path, line, e.Env)
		if doc != nil {
			return doc, line, nil
		}
	}
	return nil, nil, fmt.Errorf("correct the existing files first: %w", problems.Err())
}

// WriteFurther returns the file for a further service. Unless o.Compile is nil, it has passed its check together with
// the existing files.
func WriteFurther(p Prefix, s *Service, existing Existing, o Options) (*Files, error) {
	doc, include, err := existing.load(o.Path)
	if err != nil {
		return nil, err
	}
	if err := p.checkFree(doc, s.upstream()); err != nil {
		return nil, err
	}
	at, err := s.locate()
	if err != nil {
		return nil, err
	}
	at, err = p.move(at, s.Strip)
	if err != nil {
		return nil, err
	}
	c := &content{Service: p.service, Variable: p.variable()}
	files, err := c.render(s, at)
	if err != nil {
		return nil, err
	}
	where := []string{fmt.Sprintf("The service %s takes all requests below %s, and gets %[2]s/x as %s/x. "+
		"In production, set %s.", p.service, at.root, at.sent(), c.Variable)}
	if at.strip == p.path && s.Strip == "" {
		where = append(where, fmt.Sprintf("If the service links or redirects to its other paths, give it the root path "+
			"%s, as with uvicorn's --root-path.", at.strip))
	}
	files.Notes = append(where, files.Notes...)
	if o.Compile == nil {
		return files, nil
	}
	warnings, err := check(slices.Concat(files.API, include), existing.Env, o)
	if err != nil {
		return nil, fmt.Errorf("%w\nTo correct the file yourself, let init print it with --config -, and save it as %s",
			err, p.File())
	}
	files.Notes = append(files.Notes, warnings...)
	return files, nil
}

// checkFree returns an error if the configuration cannot take a service with this prefix and URL.
func (p Prefix) checkFree(doc *conf.Document, upstream string) error {
	if len(doc.Auth.Issuers) == 0 {
		return fmt.Errorf("%s has no issuer, and the routes of a further service need tokens; "+
			"add one to auth.issuers", Name)
	}
	for _, rt := range doc.Routes {
		if covers(below(p.path), rt.Path) {
			return fmt.Errorf("the route %s would keep requests from the new service; remove it, or give "+
				"another --prefix", rt.Path)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(doc.Services)) {
		if name == p.service {
			return fmt.Errorf("there is a service %s already; rename it, or give another --prefix", name)
		}
		// A second way to the same handlers would lack the rules of the first.
		if slices.ContainsFunc(doc.Services[name].Upstreams, func(u conf.Upstream) bool { return u.URL == upstream }) {
			return fmt.Errorf("%s is the service %s already; give the URL of the further service", upstream, name)
		}
	}
	uses := regexp.MustCompile(`\$\{` + p.variable() + `\b`)
	for _, file := range doc.Sources().Files() {
		if uses.Match(doc.Sources().Text(file)) {
			return fmt.Errorf("%s uses the variable %s already; rename it, or give another --prefix", file, p.variable())
		}
	}
	return nil
}

func isBelow(path, prefix string) bool { return strings.HasPrefix(path+"/", prefix+"/") }

// move returns the location of a service below the prefix. linked is the path with which the service begins its links,
// although it does not get it.
func (p Prefix) move(at location, linked string) (location, error) {
	if isBelow(at.root, p.path) {
		return at, nil
	}
	if isBelow(p.path, at.root) {
		if narrow, ok := at.narrow(strings.TrimPrefix(p.path, at.root)); ok {
			return narrow, nil
		}
	}
	if linked != "" {
		return at, fmt.Errorf("the service has the root path %s, so its links and redirects would miss %s; give it the "+
			"root path %[2]s or none, or write --prefix %[1]s", linked, p.path)
	}
	at.root = p.path + at.sent()
	at.strip = p.path
	return at, nil
}

// narrow moves the start of the operations' paths into the root. It reports whether they all have that start, apart
// from health checks and /, which clients then cannot reach.
func (l location) narrow(start string) (location, bool) {
	narrow := location{root: l.root + start, strip: l.strip, checks: l.checks}
	for _, o := range l.operations {
		switch {
		case isBelow(o.Path, start) && isBelow(o.pattern, start):
			o.Path = strings.TrimPrefix(o.Path, start)
			o.pattern = strings.TrimPrefix(o.pattern, start)
			narrow.operations = append(narrow.operations, o)
		case o.pattern != "/" && !healthPath.MatchString(o.pattern):
			return l, false
		}
	}
	narrow.health = documentedChecks(narrow.operations)
	for _, path := range narrow.health {
		narrow.checks = append(narrow.checks, narrow.sent()+path)
	}
	return narrow, len(narrow.operations) > 0
}
