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
	for _, d := range s.block {
		if slices.Contains(names, d.Directive) {
			found = append(found, d)
		}
	}
	return found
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
