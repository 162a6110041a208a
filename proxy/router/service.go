package router

import (
	"maps"
	"slices"
	"strings"

	"sluice/conf"
)

// Service is what a Router cannot learn about a service from its routes.
type Service struct {
	// Name is the same for all services that stand for one application. "": the service's own name.
	Name string
	// Roots returns the escaped root paths that the application declares at this moment. Requests call it, so it must
	// not block. It may be nil.
	Roots func() []string
	// Fetched says that Roots is set, and has its results from the running application, not from a file.
	Fetched bool
}

// WithoutDeclaredRoots returns a Router whose results depend only on its routes.
func (r *Router) WithoutDeclaredRoots() *Router {
	fixed := *r
	fixed.onlyRoutes = true
	return &fixed
}

// service indexes how the routes of one application change paths.
type service struct {
	declaredRoots func() []string // may be nil
	roots         counts[string]  // the prefixes that routes remove
	paths         *servicePath    // nil: all routes have the pattern /* at the service
	owner         generation

	// Set by compile.
	removedRoots   table[[]string] // those of roots, by their first segment
	forwardedRoots []string        // those of roots with which the pattern of a route begins at the service
}

// serviceOf returns the name of the service that stands for all of a route's services, or "" if it has none.
func serviceOf(c *conf.Route) string {
	if c.Service != "" {
		return c.Service
	}
	if backends := c.Services(); len(backends) > 0 {
		return slices.Min(backends)
	}
	return ""
}

// countAtService adds a route to the index of its service, or with n = -1 removes it.
func (b *builder) countAtService(rt *route, n int) {
	if rt.service == "" {
		return
	}
	s := b.writableService(rt.service)
	if rt.root != "" {
		s.roots.add(rt.root, n)
	}
	if segments := rt.atService.Segments; len(segments) > 0 {
		s.paths = s.paths.with(b.generation, segments, rt.mapping, n)
	}
	b.anyRoots = b.anyRoots || s.declaredRoots != nil || rt.root != ""
}

// addHiddenPaths adds the patterns of routes that hide paths to the services that would otherwise get them. added are
// the builder's last routes. Only a file has such routes, and all of its routes are added at once.
func (b *builder) addHiddenPaths(added []conf.Route) {
	routes := b.routes[len(b.routes)-len(added):]
	if !b.anyRoots || !slices.ContainsFunc(routes, func(rt *route) bool { return rt.hides }) {
		return
	}
	for i, indexes := range conf.WiderRoutes(added) {
		for _, index := range indexes {
			wider := routes[index]
			if routes[i].hides && wider.service != "" {
				s := b.writableService(wider.service)
				s.paths = s.paths.with(b.generation, wider.mapping.Apply(routes[i].path).Segments, wider.mapping, 1)
			}
		}
	}
}

// writableService returns the index of a service in the builder's own generation.
func (b *builder) writableService(name string) *service {
	before, known := lookup(&b.services, name)
	if known && before.owner == b.generation {
		return before
	}
	s := &service{declaredRoots: b.described[name].Roots, owner: b.generation}
	if known {
		s.roots = maps.Clone(before.roots)
		s.paths = before.paths
	}
	b.services.set(b.generation, name, s)
	b.changedServices = append(b.changedServices, s)
	return s
}

func (s *service) compile() {
	for root := range s.roots {
		first := conf.SplitPath(root).Segments[0].Text
		others, _ := lookup(&s.removedRoots, first)
		s.removedRoots.set(s.owner, first, append(others, root))
		if s.paths.at(root) != nil {
			s.forwardedRoots = append(s.forwardedRoots, root)
		}
	}
}

func (s *service) hasRoots() bool { return s.declaredRoots != nil || !s.removedRoots.isEmpty() }

// rootOf returns the fixed prefix that a route removes, or "". A route for a single path only gives that another name,
// as from /admin/health to /health, which says nothing about the service's root.
func rootOf(m conf.PathMapping, p conf.PathPattern) string {
	singlePath := !p.Rest && !slices.Contains(p.Segments, conf.Segment{Param: true})
	if singlePath || m.To != "" || strings.Contains(m.From, "{") {
		return ""
	}
	return m.From
}

// alias is another path under which a service runs the same handler, if it has this root.
type alias struct {
	path    string
	root    string
	hasRoot bool // path has the root, which the original lacks; otherwise it is the other way round
}

// appendAliases appends the aliases of a path that the service gets. It adds a prefix that routes remove only where
// that leads to the pattern of a route, so an ordinary request behind strip has no alias.
func (s *service) appendAliases(aliases []alias, path string, declared bool) []alias {
	for _, root := range s.removedRootsLike(path) {
		if rest, ok := cutPrefix(path, root); ok {
			aliases = append(aliases, alias{path: rest, root: root})
		}
	}
	for _, root := range s.forwardedRoots {
		var buf [fewMappings]conf.PathMapping
		if len(s.paths.at(root).appendMappings(buf[:0], path)) == 0 {
			continue
		}
		if a := aliasOf(path, root); a.hasRoot {
			aliases = append(aliases, a)
		}
	}
	if !declared || s.declaredRoots == nil {
		return aliases
	}
	for _, root := range s.declaredRoots() {
		if !slices.Contains(s.removedRootsLike(root), root) {
			aliases = append(aliases, aliasOf(path, root))
		}
	}
	return aliases
}

// appendMappings appends the mappings of the routes that may match an alias, and are narrower than /* without its root.
func (s *service) appendMappings(found []conf.PathMapping, a alias) []conf.PathMapping {
	if a.hasRoot {
		return s.paths.at(a.root).appendMappings(found, a.path[len(a.root):])
	}
	return s.paths.appendMappings(found, a.path)
}

// removedRootsLike returns the removed roots that begin with the same segment as a path.
func (s *service) removedRootsLike(path string) []string {
	first, _ := cutSegment(path)
	return lookupSegment(&s.removedRoots, first)
}

func aliasOf(path, root string) alias {
	if rest, ok := cutPrefix(path, root); ok {
		return alias{path: rest, root: root}
	}
	return alias{path: root + path, root: root, hasRoot: true}
}
