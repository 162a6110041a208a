package proxy

import (
	"net/http"
	"slices"

	"sluice/conf"
	"sluice/proxy/router"
)

// ClosedByRoots warns once of each route that governs paths of another one because of a root that its service may not
// have. It is for a check of the file, which knows no fetched documents.
func (r *Revision) ClosedByRoots() (warnings conf.Problems) {
	s := r.snapshot
	warned := map[int]bool{}
	offered := map[string]bool{}
	var m router.Match
	for _, sample := range s.router.AliasSamples() {
		if warned[sample.Strict] {
			continue
		}
		outcome, replaced := s.findSample(&sample, &m)
		other, cause, ok := m.Other()
		switch {
		case m.IsByAlias() && m.Candidates()[0] == sample.Strict:
			sample.Lax = replaced.index
			if s.doc.Routes[sample.Strict].AddsNothingTo(&s.doc.Routes[sample.Lax]) {
				continue
			}
		case outcome == router.Ambiguous && ok && cause == router.ByRoot && other == sample.Strict:
			sample.Lax = m.Candidates()[0]
		case outcome == router.Ambiguous && !ok && s.isAliasOfStrict(&sample, &m):
			sample.Lax = m.Candidates()[len(m.Candidates())-1]
		default:
			continue
		}
		warned[sample.Strict] = true
		warning := s.doc.ClosedByRoot(sample.RootPair)
		if !offered[warning.Hint] { // the variants of a path have one remedy
			offered[warning.Hint] = true
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// isAliasOfStrict reports whether the strict route is among several to which the alias of a sample leads.
func (s *snapshot) isAliasOfStrict(sample *router.RootSample, m *router.Match) bool {
	if m.HasOtherPaths() { // it repeats a prefix
		return false
	}
	var other router.Match
	s.router.Match(sample.Host, m.Alias(), sample.Method, s.sampleHeader(sample.Lax, sample.Strict), &other)
	return slices.Contains(other.Candidates(), sample.Strict)
}

// OpenedByRoots warns once of each route that exposes all handlers below a root that its service has declared.
// file is the configuration as it was last read, because an edit that only adds an opt-out is not compiled again.
func (g *Gateway) OpenedByRoots(file *conf.Document) (warnings conf.Problems) {
	s := g.current.Load()
	if s == nil {
		return nil
	}
	warned := map[int]bool{}
	var m router.Match
	for _, sample := range s.router.WholeRootSamples() {
		outcome, _ := s.findSample(&sample, &m)
		if warned[sample.Lax] || outcome != router.Found || !slices.Contains(m.Candidates(), sample.Lax) {
			continue
		}
		doc := s.doc
		if s.hasRouteOf(file, sample.Lax) && s.hasRouteOf(file, sample.Strict) { // a reload may be in progress
			doc = file
		}
		if warning, ok := doc.OpenedByRoot(sample.RootPair); ok {
			warned[sample.Lax] = true
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

func (s *snapshot) hasRouteOf(file *conf.Document, index int) bool {
	return index < len(file.Routes) && file.Routes[index].Name == s.doc.Routes[index].Name
}

func (s *snapshot) findSample(sample *router.RootSample, m *router.Match) (router.Outcome, *route) {
	return s.findRoutes(sample.Host, sample.Target, sample.Method, s.sampleHeader(sample.Lax, sample.Strict), m)
}

func (s *snapshot) sampleHeader(routes ...int) http.Header {
	h := http.Header{}
	for _, index := range routes {
		for name, value := range s.doc.Routes[index].Headers {
			h.Set(name, value)
		}
	}
	return h
}
