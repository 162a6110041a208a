package conf

import (
	"encoding/base64"
	"net/mail"
	"strings"
)

// maxDomains is how many certificates of a listener fit into the entries that nodes replicate, also while all of them
// are renewed.
const maxDomains = 500

func (v *validator) acme(path string, a *ACME) {
	if parsed, err := mail.ParseAddress(a.Email); a.Email != "" && (err != nil || parsed.Address != a.Email) {
		v.invalid(path+".email", a.Email, "is not an e-mail address", "write it as ops@example.com")
	}
	v.withoutUser(path+".url", v.url(path+".url", a.URL, "https"), "leave user and password out")
	if key, err := a.EAB.Key(); a.EAB.MACKey != "" && (err != nil || len(key) == 0) {
		v.errorf(path+".eab.mac_key", "copy the HMAC key that the CA shows with the key identifier",
			"the key is not base64url")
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
		v.errorf(domains, "add domains: [api.example.com], or a target for the domains of tenants",
			"there is no domain")
	case len(a.Domains) > maxDomains:
		v.errorf(domains, "use a wildcard, or sluice tenant domain create", "there are more than %d domains", maxDomains)
	}
	for at, name := range v.texts(domains, a.Domains) {
		v.syntax(at, name, faultOf(a.Orderable(name)))
	}
	v.unique(domains, a.Domains, strings.ToLower)
	if at := path + ".target"; v.given(at) && a.Target != "" && (!isHostName(a.Target) || !certifiable(a.Target)) {
		v.invalid(at, a.Target, "is not a host name", "write it as edge.example.com; IP addresses go to addresses")
	}
	for at, address := range v.texts(path+".addresses", a.Addresses) {
		if !isAddress(address) {
			v.invalid(at, address, "is not an IP address", "write it as 192.0.2.1 or 2001:db8::1")
		}
	}
	v.resolvers(path+".resolvers", a.Resolvers)
}

func (v *validator) resolvers(path string, servers []string) {
	for at, server := range v.texts(path, servers) {
		if !isSocket(server) {
			v.invalid(at, server, "is not an IP address", "write it as 192.0.2.53 or 192.0.2.53:5353")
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
	if ways != 1 {
		v.errorf(path, "write one of rfc2136, command and webhook", "has %d ways to set records", ways)
	}
	if u := d.RFC2136; u != nil {
		if _, err := base64.StdEncoding.DecodeString(u.Key.Reveal()); err != nil {
			v.errorf(path+".rfc2136.key", "copy the secret that tsig-keygen or keymgr prints", "the key is not base64")
		}
		if at := path + ".rfc2136.server"; strings.ContainsAny(u.Server, "/ ") {
			v.invalid(at, u.Server, "is not a host", "write it as ns1.example.com or 192.0.2.53:53")
		}
	}
	if at, w := path+".webhook.url", d.Webhook; w != nil {
		v.withoutUser(at, v.url(at, w.URL, "http", "https"), "use username and password")
	}
	zone := strings.TrimSuffix(d.Delegation, ".")
	if at := path + ".delegation"; zone != "" && (!isHostName(zone) || !validHost(zone)) {
		v.invalid(at, d.Delegation, "is not the name of a zone", "write it as acme.example.net")
	}
}
