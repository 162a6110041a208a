package validate

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"sluice/conf"
	"sluice/proxy/rewrite"
	"sluice/waf/crs"
	"sluice/waf/openapi"
)

// Document has the OpenAPI document of one service, and how requests are checked against it.
type Document struct {
	Source *openapi.Source

	service string
	checks  bool // false: the document only gives names to operations
	rejects bool // false: it only reports
	strict  bool // it is a fault if the document does not mention a path or method
	fastAPI bool // a 422 has the form of FastAPI

	coverage atomic.Pointer[coverage] // see coverageOf
}

// Opener opens the documents of services.
type Opener struct {
	Library *openapi.Library
	// TLS makes the configuration for fetching documents from services. nil: the default one.
	TLS func(c conf.UpstreamTLS, host string) (*tls.Config, error)
	// AtPods returns a function with the URLs of a path at some pods of a discovered service.
	AtPods func(service, path string) func() []string
}

// Open opens the document of a service of doc. It returns nil if the service has none.
func (o Opener) Open(doc *conf.Document, name string, s *conf.Service) (*Document, conf.Problems) {
	settings := s.OpenAPI
	if settings == nil || o.Library == nil {
		return nil, nil
	}
	path := "services." + name + ".openapi"
	from, err := o.locate(name, s)
	if err != nil {
		return nil, conf.Problems{doc.Fault(path, err)}
	}
	path += ".file"
	source, err := o.Library.Open(from)
	if err != nil {
		return nil, conf.Problems{doc.Fault(path, fmt.Errorf("the OpenAPI document cannot be used: %w", err))}
	}
	var problems conf.Problems
	if d := source.Document(); d != nil && settings.File != "" { // the log has the warnings of fetched documents
		for _, w := range d.Warnings {
			problems = append(problems, conf.Problem{
				Position: doc.Pos(path), Path: path, Severity: conf.SeverityWarning,
				Message: "a part of the document is not checked: " + w,
			})
		}
	}
	return &Document{
		Source: source, service: name, checks: settings.Validate != "off", strict: settings.Undocumented != "pass",
		rejects: settings.Validate == "enforce" || settings.Validate == "requests",
		fastAPI: settings.Errors == "fastapi",
	}, problems
}

// locate returns where the document of a service is.
func (o Opener) locate(name string, s *conf.Service) (from openapi.Location, err error) {
	settings := s.OpenAPI
	from = openapi.Location{Service: name, File: settings.File, Interval: settings.Refresh.Std()}
	switch {
	case s.Discovered: // its URL is a path
		from.URLs, from.Current = []string{settings.URL}, o.AtPods(name, settings.URL)
	case settings.File != "":
	case settings.Path() != "":
		for _, u := range s.Upstreams {
			from.URLs = append(from.URLs, openapi.URLAt(u.URL, settings.Path()))
		}
		from.Host = s.Host
	default:
		from.URLs = []string{settings.URL}
	}
	secure := settings.Path() != "" && len(from.URLs) > 0 && strings.HasPrefix(from.URLs[0], "https://")
	secure = secure || (s.Discovered && s.TLS != nil)
	if secure && o.TLS != nil {
		from.TLS, err = o.TLS(*cmp.Or(s.TLS, new(conf.UpstreamTLS)), "")
	}
	return from, err
}

// NeedsNormalPath reports whether the service must get the normal form of a path that was written with other segments,
// because it could otherwise run an operation for which the request was not validated. d may be nil.
func (d *Document) NeedsNormalPath(r *rewrite.Request) bool {
	if d == nil || !d.rejects {
		return false
	}
	document := d.Source.Document()
	stripped := strippedPrefix(r)
	written, ok := strings.CutPrefix(r.Head.WrittenPath, stripped+"/")
	if document == nil || !ok {
		return true
	}
	return !document.TakesRepeatedSlashes(r.Method(), r.Path(), "/"+written, stripped)
}

// Formats returns the passwords and queries that the document declares for an operation. d may be nil.
func (d *Document) Formats(method, path string) crs.Formats {
	if d == nil {
		return nil
	}
	return d.Source.Document().Formats(method, path)
}

// Trouble returns why requests are not validated, or not by the service's present document. d may be nil.
func (d *Document) Trouble(library *openapi.Library) error {
	if d == nil || !d.checks {
		return nil
	}
	unmatched := d.coverageOf(d.Source.Document()).trouble(time.Now())
	if err := cmp.Or(library.Trouble(d.Source), unmatched); err != nil {
		return fmt.Errorf("service %s: %w", d.service, err)
	}
	return nil
}
