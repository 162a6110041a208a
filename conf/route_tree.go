package conf

import "slices"

// pathTree has entries of routes by the segments of a path.
type pathTree struct {
	children    map[Segment]*pathTree
	literals    []Segment // of the children, in a fixed order
	exact, rest variants  // whose paths end here, without and with *
}

var anySegment = Segment{Param: true}

// pathTrees has a tree for each host, or for each service.
type pathTrees map[string]*pathTree

func (trees pathTrees) add(name string, path PathPattern, e *routeEntry) {
	if trees[name] == nil {
		trees[name] = new(pathTree)
	}
	trees[name].add(path, e)
}

func (t *pathTree) add(path PathPattern, e *routeEntry) {
	for _, segment := range path.Segments {
		t = t.child(segment)
	}
	if path.Rest {
		t.rest.entries = append(t.rest.entries, e)
	} else {
		t.exact.entries = append(t.exact.entries, e)
	}
}

// child returns the child for a segment, and adds it if it is missing.
func (t *pathTree) child(segment Segment) *pathTree {
	if t.children == nil {
		t.children = map[Segment]*pathTree{}
	}
	if t.children[segment] == nil {
		t.children[segment] = new(pathTree)
		if !segment.Param {
			t.literals = append(t.literals, segment)
		}
	}
	return t.children[segment]
}

// pruned returns a copy of t with only the wanted routes, in the same order, or nil if it has none of them.
func (t *pathTree) pruned(wanted func(route int) bool) *pathTree {
	isUnwanted := func(e *routeEntry) bool { return !wanted(e.route) }
	part := &pathTree{children: map[Segment]*pathTree{}}
	part.exact.entries = slices.DeleteFunc(slices.Clone(t.exact.entries), isUnwanted)
	part.rest.entries = slices.DeleteFunc(slices.Clone(t.rest.entries), isUnwanted)
	for segment, child := range t.children {
		kept := child.pruned(wanted)
		if kept != nil {
			part.children[segment] = kept
		}
	}
	if len(part.children)+len(part.exact.entries)+len(part.rest.entries) == 0 {
		return nil
	}
	part.literals = slices.DeleteFunc(slices.Clone(t.literals), func(s Segment) bool { return part.children[s] == nil })
	return part
}

// pathSearch collects the entries whose patterns match all paths of a pattern, the most specific first. With detours,
// it also collects those that match only some of these paths, and come later in precedence.
type pathSearch struct {
	path    PathPattern
	detours int // how many more branches it may enter that match only some of the paths
	found   []*variants
}

// walk searches t, which may be nil, and is at a depth of the path. later says that all patterns in t come after the
// path in precedence.
func (s *pathSearch) walk(t *pathTree, depth int, later bool) {
	if t == nil {
		return
	}
	switch {
	case depth < len(s.path.Segments):
		s.walkSegment(t, depth, later)
	case !s.path.Rest:
		s.take(&t.exact)
	case later && s.detours > 0:
		s.take(&t.exact)
		s.walkLiterals(t, depth)
		s.walk(t.children[anySegment], depth+1, true)
	}
	s.take(&t.rest)
}

func (s *pathSearch) walkSegment(t *pathTree, depth int, later bool) {
	segment := s.path.Segments[depth]
	if segment.Param && later {
		s.walkLiterals(t, depth)
	}
	s.walk(t.children[segment], depth+1, later)
	if segment.Text != "" {
		s.walk(t.children[anySegment], depth+1, true)
	}
}

// walkLiterals searches the children that the parameter or the * at a depth of the path stands for.
func (s *pathSearch) walkLiterals(t *pathTree, depth int) {
	matchesEmpty := depth >= len(s.path.Segments)
	for _, segment := range t.literals {
		if s.detours == 0 {
			return
		}
		s.detours--
		if segment.Text != "" || matchesEmpty {
			s.walk(t.children[segment], depth+1, true)
		}
	}
}

func (s *pathSearch) take(list *variants) {
	if len(list.entries) > 0 {
		s.found = append(s.found, list)
	}
}

// covering returns the entries of t, which may be nil, whose patterns match all paths of a pattern.
func (t *pathTree) covering(path PathPattern) []*variants {
	s := pathSearch{path: path}
	s.walk(t, 0, false)
	return s.found
}

// widest returns the last entries of each list, at most breadth of them.
func widest(lists []*variants, breadth int) (entries []*routeEntry) {
	for _, list := range lists {
		first := max(0, len(list.entries)-breadth)
		entries = append(entries, list.entries[first:]...)
	}
	return entries
}
