package draft

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sluice/conf"
)

// OpenHosts are hosts and the paths that the result serves for each of them without a credential. Their texts come from
// the source, and may have any characters.
type OpenHosts struct {
	Hosts []string // sorted; * for any
	Paths []OpenPath
}

// OpenPath is a path of [OpenHosts].
type OpenPath struct {
	Path   string
	Detail string // who responds, and to which of the requests
}

// OpenPaths returns what the text of the draft serves without a credential, with each set of hosts once, sorted by
// hosts and path. It is valid after [Draft.Text], which may leave out and close routes.
func (d *Draft) OpenPaths() (list []OpenHosts) {
	places := map[string]int{} // in the list, by the hosts that routes name
	for _, e := range d.Routes {
		if !e.inForce() || !servesStrangers(&e.Value) {
			continue
		}
		detail := strings.Join(append([]string{responder(&e.Value)}, restrictions(&e.Value)...), "; ")
		for _, hosts := range d.hostSets(&e.Value) {
			key := fmt.Sprintf("%q", hosts)
			at, known := places[key]
			if !known {
				at = len(list)
				places[key] = at
				list = append(list, OpenHosts{Hosts: d.withImplied(hosts)})
			}
			list[at].Paths = append(list[at].Paths, OpenPath{Path: e.Value.Path, Detail: detail})
		}
	}
	for _, set := range list {
		slices.SortStableFunc(set.Paths, func(a, b OpenPath) int { return cmp.Compare(a.Path, b.Path) })
	}
	slices.SortFunc(list, func(a, b OpenHosts) int { return slices.Compare(a.Hosts, b.Hosts) })
	return list
}

// hostSets splits the hosts of a route. One that implies others is a set of its own, so that these are listed once.
func (d *Draft) hostSets(r *conf.Route) (sets [][]string) {
	var others []string
	for _, host := range conf.OrAny(r.Hosts) {
		if len(d.Implied[host]) > 0 {
			sets = append(sets, []string{host})
		} else {
			others = append(others, host)
		}
	}
	if others == nil {
		return sets
	}
	slices.Sort(others)
	return append(sets, others)
}

func (d *Draft) withImplied(hosts []string) (all []string) {
	for _, host := range hosts {
		all = append(all, cmp.Or(host, "*"))
		all = append(all, d.Implied[host]...)
	}
	slices.Sort(all)
	return all
}

// servesStrangers reports whether a request without a credential can get more than a rejection from a route. An
// authorizer may allow such a request, too.
func servesStrangers(r *conf.Route) bool {
	needsCredential := r.Auth == "required" || len(r.Require) > 0 || (r.Auth == "" && r.Service != "")
	rejects := r.Respond != nil && r.Respond.Status >= 400
	return !needsCredential && !rejects && !RefusesAll(r.IP)
}

// responder says where the responses of a route come from.
func responder(r *conf.Route) string {
	switch {
	case r.Redirect != nil:
		return "redirect"
	case r.Respond != nil:
		return "fixed response"
	}
	return "service " + strings.Join(r.Services(), ", ")
}

// restrictions names what keeps a route from serving every request for its host and path. The values of headers are
// left out, because they may be secrets.
func restrictions(r *conf.Route) (list []string) {
	if len(r.Methods) > 0 {
		list = append(list, "only "+strings.Join(r.Methods, ", "))
	}
	if len(r.Headers) > 0 {
		list = append(list, "only with "+strings.Join(slices.Sorted(maps.Keys(r.Headers)), ", "))
	}
	if len(r.IP.Allow) > 0 || len(r.IP.Deny) > 0 {
		list = append(list, "not for all addresses")
	}
	if r.Authorizer != "" {
		list = append(list, "if the authorizer "+r.Authorizer+" allows it")
	}
	return list
}
