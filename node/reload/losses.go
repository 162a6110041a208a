package reload

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/conf"
	"sluice/proxy"
)

// losses are the moves that policies have not followed and the side effects of edits, with a warning for each.
type losses struct {
	moves    []move
	effects  conf.SideEffects
	warnings conf.Problems
}

// with adds the side effects that doc has. Their warnings come first, because they say who is let in.
func (l losses) with(effects conf.SideEffects, doc *conf.Document) losses {
	left, warnings := effects.In(doc)
	return losses{moves: l.moves, effects: left, warnings: append(warnings, l.warnings...)}
}

// lossesOf returns the losses among the moves to the routes of doc. Without moves, it reads no policy.
func lossesOf(moves []move, doc *conf.Document, stored func() proxy.RoutedPolicies) (lost losses) {
	if len(moves) == 0 || stored == nil {
		return lost
	}
	policies := referencesIn(doc, stored(), time.Now())
	index := indexByConditions(doc.Routes)
	names, paths := map[string]string{}, map[string]string{}
	for i := range doc.Routes {
		route := &doc.Routes[i]
		names[route.Name], paths[route.Path] = route.Name, route.Path
	}
	seen := map[move]bool{}
	for _, m := range moves {
		i, exists := index[m.to]
		switch {
		case seen[m]:
		case exists:
			lost.addTaken(m, doc, i, policies)
		case m.to == "":
			lost.addGone(m, doc, &conf.Route{Name: names[m.from.name], Path: paths[m.from.path]}, policies)
		}
		seen[m] = true
	}
	return lost
}

// addTaken warns of the policies that have not followed a move to route i.
func (l *losses) addTaken(m move, doc *conf.Document, i int, policies *references) {
	to := &doc.Routes[i]
	if to.Service == "" && !to.SelfService { // a fixed response exposes nothing
		return
	}
	if affected := listPolicies(policies.missing(m.from, to), to); affected != "" {
		l.add(m, doc, fmt.Sprintf("routes[%d]", i), "takes requests from the route "+m.from.name+", but not its "+affected,
			"add this route to keys and limits, and copy lists and rules for it")
	}
}

// addGone warns of the policies that name a removed route. remnant has its name and its path if other routes have them.
func (l *losses) addGone(m move, doc *conf.Document, remnant *conf.Route, policies *references) {
	if affected := listPolicies(policies.missing(m.from, remnant), remnant); affected != "" {
		l.add(m, doc, "routes", "the route "+m.from.name+" has changed or is gone, and leaves behind its "+affected,
			"move them to the route that replaces it, or remove them")
	}
}

func (l *losses) add(m move, doc *conf.Document, path, message, hint string) {
	l.moves = append(l.moves, m)
	l.warnings = append(l.warnings, doc.Advice(path, message, hint+"; then run sluice reload"))
}

// maxListed is how many policies of one kind a warning names.
const maxListed = 10

// listPolicies names the policies of the groups that concern a route, by kind. It returns "" if there are none.
func listPolicies(groups []*group, route *conf.Route) string {
	first := map[kind][]string{}
	total := map[kind]int{}
	for _, g := range groups {
		k := g.class.kind
		for _, ids := range g.idsOn(route) {
			first[k] = append(first[k], ids[:min(len(ids), maxListed)]...)
			total[k] += len(ids)
		}
	}
	var parts []string
	for _, k := range kinds {
		if total[k] == 0 {
			continue
		}
		slices.Sort(first[k])
		list := strings.Join(first[k][:min(total[k], maxListed)], ", ")
		if total[k] > maxListed {
			list += fmt.Sprintf(" and %d more", total[k]-maxListed)
		}
		parts = append(parts, k.plural+" ("+list+")")
	}
	return strings.Join(parts, ", ")
}
