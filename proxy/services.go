package proxy

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"sluice/conf"
	"sluice/proxy/cors"
	"sluice/proxy/router"
	"sluice/proxy/validate"
	"sluice/waf/openapi"
)

// services compiles services, and removes those that are gone.
func (c *compiler) services(settings map[string]conf.Service, gone []string) {
	compiled := make(map[string]*service, len(settings))
	hosts := sync.OnceValue(func() map[string]string { return routedHosts(c.doc.Routes) })
	documents := validate.Opener{Library: c.g.deps.OpenAPI, TLS: c.g.deps.UpstreamTLS, AtPods: c.g.documentAtPods}
	for name, s := range settings {
		named := s
		if s.Host == "" && !s.Discovered {
			named.Host = hosts()[name] // so that the service answers health checks as it answers its clients
		}
		upstreams, err := c.g.deps.Upstreams.Service(name, named)
		c.fault("services."+name, err)
		previous := c.g.live().service(name)
		if previous == nil {
			previous = &service{learnedCORS: cors.NewLearned()}
		}
		svc := &service{
			Service:     c.g.forwarding.CompileService(name, &s, upstreams, previous.Service),
			learnedCORS: previous.learnedCORS,
			settings:    c.settingsOfDiscovered(s),
		}
		var problems conf.Problems
		svc.openAPI, problems = documents.Open(c.doc, name, &s)
		c.add(problems)
		if svc.Scales() {
			c.out.scaling = append(c.out.scaling, svc)
		}
		compiled[name] = svc
	}
	c.out.services = c.out.services.With(compiled, gone...)
}

// applications tells the router which of the compiled services have the same upstreams, and so the same handlers, and
// which root paths their OpenAPI documents declare.
func (c *compiler) applications() map[string]router.Service {
	byUpstreams := map[string][]string{}
	for name, s := range c.doc.Services {
		key := name // the upstreams of a discovered service change without a new router
		if !s.Discovered {
			key = s.UpstreamsKey()
		}
		byUpstreams[key] = append(byUpstreams[key], name)
	}
	applications := map[string]router.Service{}
	for _, names := range byUpstreams {
		slices.Sort(names)
		application := router.Service{Name: names[0]}
		for _, name := range slices.Backward(names) {
			if document := c.out.service(name).openAPI; document != nil {
				application.Roots = document.Source.Roots
				application.Fetched = c.doc.Services[name].OpenAPI.File == ""
			}
		}
		if len(names) == 1 && application.Roots == nil {
			continue
		}
		for _, name := range names {
			applications[name] = application
		}
	}
	return applications
}

// routedHosts returns, by service, the host of the first route to it that has one without a wildcard.
func routedHosts(routes []conf.Route) map[string]string {
	hosts := map[string]string{}
	for _, r := range slices.Backward(routes) {
		if i := slices.IndexFunc(r.Hosts, func(host string) bool { return !strings.HasPrefix(host, "*") }); i >= 0 {
			for _, name := range r.Services() {
				hosts[name] = r.Hosts[i]
			}
		}
	}
	return hosts
}

func (c *compiler) serviceNamed(path, name string) *service {
	s := c.out.service(name)
	if s == nil {
		c.fault(path, fmt.Errorf("there is no service %q", name))
	}
	return s
}

// mostDocumentPods is how many pods are asked for a document before the fetch fails.
const mostDocumentPods = 3

// documentAtPods returns a function with the URLs of a path at some pods of a discovered service. Pods change without a
// new snapshot, and the source of a document outlives the snapshot that opened it.
func (g *Gateway) documentAtPods(service, path string) func() []string {
	return func() (urls []string) {
		s := g.live().service(service)
		if s == nil {
			return nil
		}
		for _, base := range s.SomeURLs(mostDocumentPods) {
			urls = append(urls, base+path)
		}
		return urls
	}
}

// useOpenAPI tells the library which documents are in use, so that it keeps them current.
func (g *Gateway) useOpenAPI(snap *snapshot) {
	if g.deps.OpenAPI == nil {
		return
	}
	var inUse []*openapi.Source
	for _, s := range snap.services.All() {
		if s.openAPI != nil {
			inUse = append(inUse, s.openAPI.Source)
		}
	}
	g.deps.OpenAPI.Use(inUse...)
}
