package ban

import (
	"net/netip"

	"sluice/conf"
	"sluice/internal/netset"
	"sluice/proxy/router"
	"sluice/tenant/store"
)

// addressLists are networks that are denied, and networks that are never denied, however many lists deny them.
type addressLists struct{ deny, allow netset.Set }

func newAddressLists(deny, allow []netip.Prefix) addressLists {
	return addressLists{netset.New(deny), netset.New(allow)}
}

// denies reports whether requests from a are rejected.
func (l addressLists) denies(a netip.Addr) bool { return l.deny.Contains(a) && !l.allow.Contains(a) }

// routeLists are the address lists of one route.
type routeLists struct {
	name string
	addressLists
}

// SetLists compiles the address lists of the configuration and of the operators.
func (r *Rules) SetLists(doc *conf.Document, routes *router.Router, lists []store.AddressList) {
	r.lists = addressListsOf(doc.WAF.IP, lists, nil)
	r.routes = nil
	r.ExtendLists(doc, routes, lists)
}

// ExtendLists is SetLists for the routes that were appended to doc.
func (r *Rules) ExtendLists(doc *conf.Document, routes *router.Router, lists []store.AddressList) {
	r.router = routes
	for i := len(r.routes); i < len(doc.Routes); i++ {
		rt := &doc.Routes[i]
		r.routes = append(r.routes, routeLists{rt.Name, addressListsOf(rt.IP, lists, rt)})
	}
}

// addressListsOf returns the networks of the configuration and of the operators' lists for r. If r is nil, these
// are the lists for all routes.
func addressListsOf(file conf.IPLists, lists []store.AddressList, r *conf.Route) addressLists {
	deny, allow := conf.NetPrefixes(file.Deny), conf.NetPrefixes(file.Allow)
	for _, l := range lists {
		switch {
		case (l.Route == "") != (r == nil), r != nil && r.Name != l.Route && r.Path != l.Route:
		case l.Action == "allow":
			allow = append(allow, l.Networks...)
		default:
			deny = append(deny, l.Networks...)
		}
	}
	return newAddressLists(deny, allow)
}

// listsOf returns the lists of a route that may be one of other rules, by its index there and its name. They are empty
// if it is gone.
func (r *Rules) listsOf(index int, name string) addressLists {
	isAt := func(i int) bool { return i < len(r.routes) && r.routes[i].name == name && r.router.Has(i) }
	if isAt(index) { // as after most changes
		return r.routes[index].addressLists
	}
	for i := range r.routes {
		if isAt(i) {
			return r.routes[i].addressLists
		}
	}
	return addressLists{}
}
