package conf

import (
	"encoding/base64"
	"net/mail"
	"net/netip"
	"strings"
)

// maxDomains is how many certificates of a listener fit into the entries that nodes replicate, also while all of them
// are renewed.
const maxDomains = 500

func (v *validator) acme(path string, a *ACME) {
	if at := path + ".email"; a.Email != "" {
		if parsed, err := mail.ParseAddress(a.Email); err != nil || parsed.Address != a.Email {
			v.errorf(at, "write it as ops@example.com", "%s is not an e-mail address", v.quote(at, a.Email))
		}
	}
	if at := path + ".url"; a.URL != "" && !v.broken(at) {
		u, err := webURL(a.URL, "https")
		if err == nil && u.User != nil {
			err = &valueError{"holds a user or a password", "leave them out"}
		}
		v.syntax(at, a.URL, err)
	}
	if at := path + ".eab.mac_key"; a.EAB.MACKey != "" {
		if key, err := a.EAB.Key(); err != nil || len(key) == 0 {
			v.errorf(at, "copy the HMAC key that the authority shows with the key identifier", "the key is not base64url")
		}
	}
	v.acmeNames(path, a)
	if a.DNS != nil {
		v.acmeDNS(path+".dns", a.DNS)
	}
}

func (v *validator) acmeNames(path string, a *ACME) {
	domains := path + ".domains"
	switch {
	case len(a.Domains) == 0 && a.Target == "" && !v.broken(domains) && !v.broken(path+".target"):
		v.errorf(domains, "add domains: [api.example.com], or a target for the domains of tenants", "there is no domain")
	case len(a.Domains) > maxDomains:
		v.errorf(domains, "use a wildcard, or sluice tenant domain add", "there are more than %d domains", maxDomains)
	}
	for i, name := range a.Domains {
		if at := indexPath(domains, i); name != "" && !v.broken(at) {
			v.syntax(at, name, a.orderable(name))
		}
	}
	v.unique(domains, a.Domains, strings.ToLower)
	if at := path + ".target"; v.given(at) && a.Target != "" && (!isHostName(a.Target) || !certifiable(a.Target)) {
		v.errorf(at, "write it as edge.example.com; IP addresses go to addresses", "%s is not a host name",
			v.quote(at, a.Target))
	}
	for i, address := range a.Addresses {
		if at := indexPath(path+".addresses", i); !isAddress(address) && !v.broken(at) {
			v.errorf(at, "write it as 192.0.2.1 or 2001:db8::1", "%s is not an IP address", v.quote(at, address))
		}
	}
	for i, server := range a.Resolvers {
		_, err := netip.ParseAddrPort(server)
		if at := indexPath(path+".resolvers", i); err != nil && !isAddress(server) && !v.broken(at) {
			v.errorf(at, "write it as 192.0.2.53 or 192.0.2.53:5353", "%s is not an IP address", v.quote(at, server))
		}
	}
}

func (v *validator) acmeDNS(path string, d *ACMEDNS) {
	ways := 0
	for _, way := range []string{".rfc2136", ".command", ".webhook"} {
		if v.given(path + way) {
			ways++
		}
	}
	switch at := path + ".command"; {
	case ways != 1:
		v.errorf(path, "write one of rfc2136, command and webhook", "has %d ways to set records", ways)
	case d.RFC2136 == nil && d.Webhook == nil && len(d.Command) == 0 && v.given(at) && !v.broken(at):
		v.errorf(at, "write it as [/usr/local/bin/set-txt]", "there is no program")
	}
	if u := d.RFC2136; u != nil {
		if _, err := base64.StdEncoding.DecodeString(u.Key.Reveal()); err != nil {
			v.errorf(path+".rfc2136.key", "copy the secret that tsig-keygen or keymgr prints", "the key is not base64")
		}
		if at := path + ".rfc2136.server"; strings.ContainsAny(u.Server, "/ ") {
			v.errorf(at, "write it as ns1.example.com or 192.0.2.53:53", "%s is not a host", v.quote(at, u.Server))
		}
	}
	if at, w := path+".webhook.url", d.Webhook; w != nil && w.URL != "" && !v.broken(at) {
		u, err := webURL(w.URL, "http", "https")
		if err == nil && u.User != nil {
			err = &valueError{"holds a user or a password", "use username and password"}
		}
		v.syntax(at, w.URL, err)
	}
	zone := strings.TrimSuffix(d.Delegation, ".")
	if at := path + ".delegation"; zone != "" && (!isHostName(zone) || !validHost(zone)) {
		v.errorf(at, "write it as acme.example.net", "%s is not the name of a zone", v.quote(at, d.Delegation))
	}
}
