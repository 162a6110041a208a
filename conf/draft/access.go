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

// ipLists returns the lists that admit the same addresses as rules. An address that no rule has is admitted. It names
// the admitted networks or the refused ones, whichever are fewer.
func ipLists(rules []AccessRule) conf.IPLists {
	var b netipx.IPSetBuilder
	for _, r := range slices.Backward(rules) {
		if r.Allow {
			b.RemovePrefix(r.Network)
		} else {
			b.AddPrefix(r.Network)
		}
	}
	refused, _ := b.IPSet() // the networks are valid
	b.Complement()
	admitted, _ := b.IPSet()
	if deny, allow := refused.Prefixes(), admitted.Prefixes(); len(allow) < len(deny) {
		return conf.IPLists{Deny: prefixes(Everybody), Allow: prefixes(allow)}
	}
	return conf.IPLists{Deny: prefixes(refused.Prefixes())}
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

// Restrict makes a route admit only those of its addresses that rules admit, too.
func Restrict(r *conf.Route, rules []AccessRule) {
	var before netipx.IPSetBuilder // refused so far
	for _, p := range r.IP.Deny {
		before.AddPrefix(p.Prefix)
	}
	for _, p := range r.IP.Allow {
		before.RemovePrefix(p.Prefix)
	}
	refused, _ := before.IPSet() // the networks are valid
	var first []AccessRule
	for _, p := range refused.Prefixes() {
		first = append(first, AccessRule{Network: p})
	}
	r.IP = ipLists(append(first, rules...))
}
