package proxy

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/proxy/router"
)

// maxPrefixWarnings bounds the warnings about one prefix, below which a document may have thousands of paths.
const maxPrefixWarnings = 5

// RepeatedPrefixes warns of paths in fetched documents that begin with a stripped prefix, if their second reading can
// change what happens to them.
func (g *Gateway) RepeatedPrefixes() (warnings conf.Problems) {
	s := g.current.Load()
	if s == nil {
		return nil
	}
	seen := map[[3]string]bool{}
	for i := range s.doc.Routes {
		rt := &s.doc.Routes[i]
		source := s.doc.Services[rt.Service].OpenAPI
		if rt.Strip == "" || rt.GatewayRule != nil || source == nil || source.File != "" {
			continue
		}
		key := [3]string{rt.Service, rt.Strip, fmt.Sprint(rt.Hosts, rt.Headers)}
		if seen[key] {
			continue
		}
		seen[key] = true
		for _, warning := range s.repeatedPrefix(i) {
			if !slices.Contains(warnings, warning) {
				warnings = append(warnings, warning)
			}
		}
	}
	return warnings
}

// repeatedPrefix returns the warnings about the prefix that a route strips, each with another hint.
func (s *snapshot) repeatedPrefix(index int) (warnings conf.Problems) {
	rt := &s.doc.Routes[index]
	api := s.service(rt.Service).openAPI
	if api == nil || api.Source.Document() == nil {
		return nil
	}
	prefix := conf.SplitPath(rt.Strip).Prefix()
	listed := api.Source.Document().Below(prefix)
	host := router.SampleHost(conf.OrAny(rt.Hosts)[0])
	header := s.sampleHeader(index)
	var m router.Match
	for _, op := range listed {
		pattern, target := sampleOfTemplate(op.Template)
		meetsOther := s.router.Match(host, prefix+target, cmp.Or(op.Method, http.MethodGet), header, &m) == router.Ambiguous
		for _, i := range m.Candidates() {
			own := &s.doc.Routes[i]
			matters := meetsOther || (m.HasOtherPaths() && own.JudgesPath())
			if !matters || m.Alias() == "" || own.Service != rt.Service || own.Strip != rt.Strip {
				continue
			}
			warning := s.doc.JudgedTwice(conf.RepeatedPath{Route: i, Listed: pattern, Twice: op.Twice})
			if !slices.ContainsFunc(warnings, func(p conf.Problem) bool { return p.Hint == warning.Hint }) {
				warnings = append(warnings, warning)
			}
			if len(warnings) == maxPrefixWarnings {
				return warnings
			}
		}
	}
	return warnings
}

// sampleOfTemplate returns a route's pattern and a request's path for a path of an OpenAPI document.
func sampleOfTemplate(template string) (pattern, target string) {
	parameters := 0
	for segment := range strings.SplitSeq(template[1:], "/") {
		if strings.Contains(segment, "{") {
			parameters++
			pattern += fmt.Sprintf("/{name%d}", parameters)
			target += "/~"
			continue
		}
		literal := "/" + url.PathEscape(segment)
		pattern += literal
		target += literal
	}
	return pattern, target
}
