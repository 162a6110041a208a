package conf

import (
	"net/netip"
	"slices"

	"go4.org/netipx"
)

var allNetworks = []Prefix{{netip.MustParsePrefix("0.0.0.0/0")}, {netip.MustParsePrefix("::/0")}}

// addressLists makes the allow list of a route without a deny list refuse all other addresses, and reports lists that
// do nothing. A deny list that is given counts even if it is empty.
//
// It runs after [validator.misreadRoutes], because a file that released versions load must not get an error there.
func (v *validator) addressLists() {
	for i := range v.doc.Routes {
		lists := &v.doc.Routes[i].IP
		at := indexPath("routes", i) + ".ip"
		if !v.given(at) || v.broken(at) {
			continue
		}
		if v.given(at+".deny") || len(lists.Deny) > 0 {
			v.exceptions(i)
		} else if len(lists.Allow) > 0 {
			lists.Deny = slices.Clone(allNetworks)
		} else if v.given(at + ".allow") {
			v.warnf(at+".allow", "list the networks, or remove ip", "the list is empty, so every address is admitted")
		}
	}
}

// exceptions checks the allow list of route i beside its deny list. There it only names exceptions, and wins.
func (v *validator) exceptions(i int) {
	lists := &v.doc.Routes[i].IP
	at := indexPath("routes", i) + ".ip"
	invalid := func(p Prefix) bool { return !p.IsValid() }
	if len(lists.Allow) == 0 || slices.ContainsFunc(lists.Allow, invalid) || slices.ContainsFunc(lists.Deny, invalid) {
		return
	}
	allowed := addressSet(lists.Allow, nil)
	// A feed changes by itself, and must never keep a node from starting. A policy with an error closes its routes.
	mayChange := v.ofPolicy || v.doc.listsMayChange(i)
	if !allowed.Overlaps(addressSet(lists.Deny, nil)) && !lists.deniesAll() {
		report := v.errorf
		if mayChange || slices.ContainsFunc(lists.Allow, v.doc.WAF.IP.deniesPartOf) || v.doc.variableLists["waf.ip.deny"] {
			report = v.warnf
		}
		report(at+".allow", "to admit only the networks of allow, remove deny; "+
			"to admit all but those of deny, remove allow",
			"it makes no exception from deny, and addresses in neither list are admitted")
		return
	}
	isOverridden := func(denied Prefix) bool { return allowed.ContainsPrefix(denied.Prefix) }
	if mayChange {
		if !slices.ContainsFunc(lists.Deny, func(denied Prefix) bool { return !isOverridden(denied) }) {
			v.warnf(at+".deny", "to admit only the networks of allow, remove deny",
				"allow has all of these networks, so every address is admitted")
		}
		return
	}
	var overridden []Prefix
	for _, denied := range lists.Deny {
		standsForAll := denied.Bits() == 0 && lists.deniesAll()
		if isOverridden(denied) && !standsForAll {
			overridden = append(overridden, denied)
		}
	}
	if overridden != nil {
		v.errorf(indexPath(at+".deny", slices.Index(lists.Deny, overridden[0])), overriddenHint(lists, overridden),
			"has no effect, because allow has this network and wins")
	}
}

// overriddenHint says how a route rejects the networks of deny that its allow list has, too.
func overriddenHint(lists *IPLists, overridden []Prefix) string {
	var rest IPLists
	for _, network := range addressSet(lists.Allow, overridden).Prefixes() {
		rest.Allow = append(rest.Allow, Prefix{network})
	}
	hint := "to reject it, take it out of allow"
	if line := membersText(Part(rest).Content...); rest.Allow != nil && len(line) <= 2*maxOfferedBytes {
		hint += ": `ip: {" + line + "}` admits only the rest of allow"
	}
	return hint + "; to admit it, remove it from deny"
}

// listsMayChange reports whether an address list of route i has a variable or a file.
func (d *Document) listsMayChange(i int) bool {
	at := indexPath("routes", i) + ".ip"
	return d.variableLists[at+".allow"] || d.variableLists[at+".deny"]
}

func (l *IPLists) deniesAll() bool { return subset(allNetworks, l.Deny) }

// denied returns the addresses that the lists reject.
func (l *IPLists) denied() *netipx.IPSet { return addressSet(l.Deny, l.Allow) }

// addressSet returns the addresses of some networks, without those of others.
func addressSet(networks, without []Prefix) *netipx.IPSet {
	var b netipx.IPSetBuilder
	for _, p := range networks {
		b.AddPrefix(p.Prefix)
	}
	for _, p := range without {
		b.RemovePrefix(p.Prefix)
	}
	set, _ := b.IPSet() // it skips a network that could not be read, which has its error
	return set
}
