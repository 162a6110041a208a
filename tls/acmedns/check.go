package acmedns

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"
	"golang.org/x/net/publicsuffix"
)

// Gateway is where domains must lead.
type Gateway struct {
	Target    string       // "": it has no name
	Addresses []netip.Addr // for customers who cannot set an alias
	others    []netip.Addr // that are the gateway's, too
	failed    familyErrors // of the target, whose addresses are then not all known
}

// Locate returns the gateway of a name. If addresses are given, customers are told those.
func (r Resolver) Locate(ctx context.Context, target string, addresses []string) (Gateway, error) {
	g := Gateway{Target: target}
	for _, text := range addresses {
		if address, err := netip.ParseAddr(text); err == nil {
			g.Addresses = append(g.Addresses, address)
		}
	}
	if target == "" {
		return g, nil
	}
	found, err := r.addresses(ctx, target)
	if err == nil && len(found.addresses) == 0 {
		err = fmt.Errorf("the target %s has no address in DNS", target)
	}
	g.others, g.failed = found.addresses, found.failed
	if len(g.Addresses) == 0 {
		g.Addresses = found.addresses
	}
	return g, err
}

func (g Gateway) has(address netip.Addr) bool {
	return slices.Contains(g.Addresses, address) || slices.Contains(g.others, address)
}

// undecided returns an error if one of the addresses may be the gateway's without that being known.
func (g Gateway) undecided(addresses []netip.Addr) error {
	for _, address := range addresses {
		if err := g.failed.of(address); err != nil && !g.has(address) {
			return err
		}
	}
	return nil
}

// scope is how far an address is reachable.
type scope int

const (
	noScope scope = iota // no proxy is there: link-local, multicast and the like
	loopbackScope
	privateScope
	publicScope
)

// sharedSpace is that of carriers and of some clouds' own services (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

func scopeOf(address netip.Addr) scope {
	address = address.Unmap()
	switch {
	case address.IsLoopback():
		return loopbackScope
	case !address.IsGlobalUnicast(), sharedSpace.Contains(address):
		return noScope
	case address.IsPrivate():
		return privateScope
	}
	return publicScope
}

// mayBeBehind reports whether a proxy at the address can be in front of the gateway. Customers write the records, so an
// internal address counts only if domains lead to the gateway by such an address, too.
func (g Gateway) mayBeBehind(proxy netip.Addr) bool {
	theirs := scopeOf(proxy)
	return theirs != noScope && slices.ContainsFunc(slices.Concat(g.Addresses, g.others), func(own netip.Addr) bool {
		ours := scopeOf(own)
		return theirs == ours || (theirs == publicScope && ours != loopbackScope)
	})
}

// Registered returns the part of a name that was bought from a registry, such as example.co.uk. It returns "" for a
// public suffix.
func Registered(name string) string {
	registered, _ := publicsuffix.EffectiveTLDPlusOne(strings.TrimPrefix(name, "*."))
	return registered
}

// ChallengeName returns the name at which the CA looks for the TXT record of a name or wildcard.
func ChallengeName(name string) string { return "_acme-challenge." + strings.TrimPrefix(name, "*.") }

// Domain is a name and what is expected of its records.
type Domain struct {
	Name     string
	Gateway  Gateway  // zero: its addresses are not checked
	Delegate string   // the alias that its challenge must have; "": none
	Issuers  []string // the CA's names in CAA records; none: CAA is not checked
	// Account and Challenges are compared with the parameters of CAA records, unless they are empty.
	Account    string // its URL
	Challenges []string
}

// Record is a DNS record that a domain must have.
type Record struct{ Name, Type, Value string }

// Records returns the records that the owner of the domain must set. The top of a zone cannot be an alias (RFC 1034
// §3.6.2), so it gets addresses. While none are known, it gets the kind of record by which providers copy them.
func (d Domain) Records() (list []Record) {
	switch g, apex := d.Gateway, d.Name == Registered(d.Name); {
	case g.Target != "" && !apex:
		list = append(list, Record{d.Name, "CNAME", g.Target})
	case g.Target != "" && len(g.Addresses) == 0:
		list = append(list, Record{d.Name, "ALIAS", g.Target})
	default:
		for _, address := range g.Addresses {
			list = append(list, Record{d.Name, typeOf(address), address.String()})
		}
	}
	if d.Delegate != "" {
		list = append(list, Record{ChallengeName(d.Name), "CNAME", d.Delegate})
	}
	return list
}

func typeOf(address netip.Addr) string {
	if address.Is4() {
		return "A"
	}
	return "AAAA"
}

// Verdict says whether the records of a domain are as they should be.
type Verdict string

// The verdicts.
const (
	Unknown   Verdict = ""          // DNS has not responded
	Right     Verdict = "right"     // a certificate can be ordered
	Flawed    Verdict = "flawed"    // the domain leads to the gateway, but an order would fail
	Elsewhere Verdict = "elsewhere" // it does not lead to the gateway
)

// Finding is the result of a check.
type Finding struct {
	Verdict Verdict
	Problem string // for the owner of the domain
	Seen    string // changes when the records do
	// NoAddress says that DNS has responded, and that the name has no address to which a CA could connect.
	NoAddress bool
	// Front has the addresses of a domain that leads elsewhere, as far as a proxy for the gateway can be there.
	Front []netip.Addr
}

// HostOf returns the host that shows where a domain leads: for a wildcard, any name below it.
func HostOf(name string) string { return strings.Replace(name, "*", "sluice-check", 1) }

// Check looks at the records of a domain. With an error, the verdict is Unknown.
func (r Resolver) Check(ctx context.Context, d Domain) (Finding, error) {
	host := HostOf(d.Name)
	found, err := r.addresses(ctx, host)
	if err != nil {
		return Finding{}, err
	}
	aliases, addresses := found.aliases, found.addresses
	f := d.judge(aliases, addresses)
	if err := d.Gateway.undecided(addresses); err != nil && f.Verdict != Right {
		return Finding{}, err
	}
	f.NoAddress = len(addresses) == 0
	if len(aliases)+len(addresses) == 0 && f.Verdict == Elsewhere {
		f.Problem += r.misplaced(ctx, d, host)
	}
	if f.Verdict == Right && strings.HasPrefix(d.Name, "*.") {
		if aliases, _, err = r.lookup(ctx, ChallengeName(d.Name), dns.TypeTXT); err != nil {
			return Finding{}, err
		}
		if d.Delegate != "" && !slices.Contains(aliases, d.Delegate) {
			f.Verdict = Flawed
			f.Problem = fmt.Sprintf("%s is not yet an alias (CNAME) of %s. A certificate for a "+
				"wildcard needs this record, too.", ChallengeName(d.Name), d.Delegate)
		}
	}
	if f.Verdict == Right && len(d.Issuers) > 0 {
		// When the records cannot be read here, the CA decides.
		f.Problem, _ = r.forbidden(ctx, d)
		if f.Problem != "" {
			f.Verdict = Flawed
		}
	}
	if f.Verdict == Elsewhere {
		f.Front = slices.DeleteFunc(slices.Clone(addresses), func(a netip.Addr) bool { return !d.Gateway.mayBeBehind(a) })
	}
	f.Seen = fmt.Sprint(f.Verdict, aliases, addresses)
	return f, nil
}

// judge says whether the aliases and addresses of the domain are those of the gateway.
func (d Domain) judge(aliases []string, addresses []netip.Addr) Finding {
	g := d.Gateway
	gatewayUnknown := g.Target == "" && len(g.Addresses) == 0
	// Whoever serves it, the CA must find an address, unless it asks DNS for the challenge.
	mayBeServed := len(addresses) > 0 || strings.HasPrefix(d.Name, "*.")
	if (gatewayUnknown && mayBeServed) || slices.Contains(aliases, g.Target) {
		return Finding{Verdict: Right}
	}
	var foreign []string
	for _, address := range addresses {
		if !g.has(address) {
			foreign = append(foreign, typeOf(address)+" "+address.String())
		}
	}
	wrong := func(v Verdict, format string, args ...any) Finding {
		return Finding{Verdict: v, Problem: d.Name + fmt.Sprintf(format, args...)}
	}
	others := strings.Join(foreign[:min(len(foreign), 4)], ", ")
	switch {
	case len(addresses) > 0 && len(foreign) == 0:
		return Finding{Verdict: Right}
	case len(foreign) < len(addresses):
		return wrong(Flawed, " leads to us, but also to another server. Please delete: %s.", others)
	case len(aliases) > 0 && g.Target != "" && strings.HasPrefix(aliases[0], g.Target+"."):
		return wrong(Elsewhere, " is an alias (CNAME) of %s: your DNS provider has appended your domain. Please end "+
			"the value with a dot: %s.", aliases[0], g.Target)
	case len(aliases) > 0 && gatewayUnknown:
		return wrong(Elsewhere, " is an alias (CNAME) of %s, which has no address.", aliases[0])
	case len(aliases) > 0:
		return wrong(Elsewhere, " is an alias (CNAME) of %s, which does not lead to us. Please delete that record.",
			aliases[0])
	case len(addresses) > 0:
		return wrong(Elsewhere, " leads to another server (%s). Please delete that record; if your DNS provider "+
			"offers a proxy for it, turn that off.", others)
	}
	return wrong(Elsewhere, " has no DNS record yet.")
}

// misplaced returns a hint if the record was entered with its whole name where only the first part belongs.
func (r Resolver) misplaced(ctx context.Context, d Domain, host string) string {
	zone := Registered(d.Name)
	found, err := r.addresses(ctx, host+"."+zone)
	if err != nil || d.judge(found.aliases, found.addresses).Verdict == Elsewhere {
		return ""
	}
	first, below := strings.CutSuffix(d.Name, "."+zone)
	if !below {
		first = "@"
	}
	return fmt.Sprintf(" There is one for %s.%s: your DNS provider appends your domain, so please enter only %q as "+
		"the name.", d.Name, zone, first)
}
