package nginx

import (
	"slices"

	crossplane "github.com/nginxinc/nginx-go-crossplane"
)

// scope is a block with the blocks around it.
type scope struct {
	around *scope
	block  crossplane.Directives
	kind   string // the directive that has the block

	places map[string][]int      // the indexes in block by the names of its directives; made on first use
	guards crossplane.Directives // see ownGuards; nil: not looked for yet
}

func (s *scope) inner(d *crossplane.Directive) *scope {
	return &scope{around: s, block: d.Block, kind: d.Directive}
}

// all returns the directives of a name that hold in s. As in nginx, a block that has some does not inherit others.
func (s *scope) all(names ...string) (found crossplane.Directives) {
	for ; s != nil && found == nil; s = s.around {
		found = s.own(names...)
	}
	return found
}

// one returns the directive of a name that holds in s, or nil.
func (s *scope) one(name string) *crossplane.Directive {
	if all := s.all(name); len(all) > 0 {
		return all[len(all)-1]
	}
	return nil
}

// own returns the directives of a name in the block itself.
func (s *scope) own(names ...string) (found crossplane.Directives) {
	if s.places == nil {
		s.places = map[string][]int{}
		for i, d := range s.block {
			s.places[d.Directive] = append(s.places[d.Directive], i)
		}
	}
	var places []int
	for _, name := range names {
		places = append(places, s.places[name]...)
	}
	slices.Sort(places)
	for _, i := range places {
		found = append(found, s.block[i])
	}
	return found
}

// ownGuards returns the directives in the block itself that may reject callers.
func (s *scope) ownGuards() crossplane.Directives {
	if s.guards == nil {
		s.guards = crossplane.Directives{}
		for _, d := range s.block {
			if guard(d) {
				s.guards = append(s.guards, d)
			}
		}
	}
	return s.guards
}

// value returns the first argument of a directive that holds in s, or "".
func (s *scope) value(m *migration, name string) string {
	d := s.one(name)
	if d == nil || len(d.Args) == 0 {
		return ""
	}
	m.use(d)
	return d.Args[0]
}

// lastArg returns the last argument of a directive that has some.
func lastArg(d *crossplane.Directive) string { return d.Args[len(d.Args)-1] }

// flat returns the directives of a block and of all blocks in it, in the order of the files.
func flat(block crossplane.Directives) (all crossplane.Directives) {
	for _, d := range block {
		all = append(all, d)
		all = append(all, flat(d.Block)...)
	}
	return all
}
