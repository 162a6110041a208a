package reload

import (
	"slices"

	"sluice/conf"
)

// label is how policies refer to a route.
type label struct{ name, path string }

func labelOf(r *conf.Route) label { return label{r.Name, r.Path} }

// move says that a change of the file has given requests of one route to a route with another label.
type move struct {
	from label
	to   conditions // "": the route is gone, and its service may have another path now
}

// conditions is a result of [conf.Route.Conditions].
type conditions = string

func indexByConditions(routes []conf.Route) map[conditions]int {
	index := make(map[conditions]int, len(routes))
	for i := range routes {
		index[routes[i].Conditions()] = i
	}
	return index
}

// movesBetween returns the moves that come from renamed, added and removed routes. It may repeat one.
func movesBetween(before, after []conf.Route) (moves []move) {
	followed := map[*conf.Route]bool{} // a route to the same service has some of their requests
	add := func(from, to *conf.Route) {
		followed[from] = followed[from] || to.Service == from.Service
		if labelOf(from) != labelOf(to) {
			moves = append(moves, move{labelOf(from), to.Conditions()})
		}
	}
	// all has the routes of both files. At the same index, was and is have each as it is in one file, or nil.
	all := slices.Clip(before)
	was := make([]*conf.Route, len(before))
	is := make([]*conf.Route, len(before))
	for i := range before {
		was[i] = &before[i]
	}
	known := indexByConditions(before)
	for i := range after {
		route := &after[i]
		if at, kept := known[route.Conditions()]; kept {
			is[at] = route
			add(was[at], route)
			continue
		}
		all = append(all, *route)
		was = append(was, nil)
		is = append(is, route)
	}
	if len(all) == len(before) && len(all) == len(after) {
		return moves
	}
	wider := conf.WiderRoutes(all)
	for i := range all {
		switch {
		case was[i] == nil:
			for _, from := range substitutes(i, wider, was) {
				add(from, is[i])
			}
		case is[i] == nil:
			for _, to := range substitutes(i, wider, is) {
				add(was[i], to)
			}
		}
	}
	for i := range before {
		if is[i] == nil && !followed[was[i]] {
			moves = append(moves, move{from: labelOf(was[i])})
		}
	}
	return moves
}

// substitutes returns the routes of a file that serve the requests of a route which it lacks. It may lack some of the
// wider routes, too.
func substitutes(route int, wider [][]int, file []*conf.Route) (found []*conf.Route) {
	seen := map[int]bool{route: true}
	for lacking := []int{route}; len(lacking) > 0; lacking = lacking[1:] {
		for _, next := range wider[lacking[0]] {
			switch {
			case seen[next]:
			case file[next] == nil:
				lacking = append(lacking, next)
			default:
				found = append(found, file[next])
			}
			seen[next] = true
		}
	}
	return found
}
