package draft

import (
	"net/netip"
	"slices"

	"go4.org/netipx"

	"sluice/conf"
)

// AccessRule admits or refuses a network. The first rule that has the client's address decides.
type AccessRule struct {
	Allow   bool
	Network netip.Prefix
}

// Everybody has the networks of all addresses.
var Everybody = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}

// Nobody refuses everybody whom no earlier rule admits.
var Nobody = []AccessRule{{Network: Everybody[0]}, {Network: Everybody[1]}}

// AccessRules returns a rule for each of the texts that is a network, and the others.
func AccessRules(allow bool, networks []string) (rules []AccessRule, wrong []string) {
	for _, text := range networks {
		if p, err := conf.ParsePrefix(text); err == nil {
			rules = append(rules, AccessRule{allow, p.Prefix})
		} else {
			wrong = append(wrong, text)
		}
	}
	return rules, wrong
}

func prefixes(list []netip.Prefix) []conf.Prefix {
	var out []conf.Prefix // nil for none, so that there is no key
	for _, p := range list {
		out = append(out, conf.Prefix{Prefix: p})
	}
	return out
}

// RefusesAll reports whether the lists admit nobody.
func RefusesAll(lists conf.IPLists) bool {
	return len(lists.Allow) == 0 && slices.Equal(lists.Deny, prefixes(Everybody))
}

// Restrict makes a route admit only those of its addresses that rules admit, too. An address that no rule has is
// admitted. The route's lists name the admitted networks or the refused ones, whichever are fewer.
func Restrict(r *conf.Route, rules []AccessRule) {
	var earlier netipx.IPSetBuilder // what the route's lists deny already
	for _, p := range r.IP.Deny {
		earlier.AddPrefix(p.Prefix)
	}
	for _, p := range r.IP.Allow {
		earlier.RemovePrefix(p.Prefix)
	}
	deniedEarlier, _ := earlier.IPSet() // the networks are valid

	var b netipx.IPSetBuilder
	for _, rule := range slices.Backward(rules) {
		if rule.Allow {
			b.RemovePrefix(rule.Network)
		} else {
			b.AddPrefix(rule.Network)
		}
	}
	b.AddSet(deniedEarlier)
	denied, _ := b.IPSet()
	b.Complement()
	allowed, _ := b.IPSet()

	r.IP = conf.IPLists{Deny: prefixes(denied.Prefixes())}
	if allow := allowed.Prefixes(); len(allow) < len(r.IP.Deny) {
		r.IP = conf.IPLists{Deny: prefixes(Everybody), Allow: prefixes(allow)}
	}
}
