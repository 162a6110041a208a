package conf

import (
	"encoding/base64"
	"net/mail"
	"net/netip"
	"slices"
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
	domains := path + ".domains"
	switch {
	case v.given(domains) && len(a.Domains) == 0 && !v.broken(domains):
		v.errorf(domains, "add one, such as [api.example.com]", "there is no domain")
	case len(a.Domains) > maxDomains:
		v.errorf(domains, "use a wildcard certificate from files, or several clusters", "there are more than %d domains", maxDomains)
	}
	for i, name := range a.Domains {
		if at := indexPath(domains, i); name != "" && !v.broken(at) {
			v.syntax(at, name, orderable(name, a.URL == defaults["ACME.url"].value))
		}
	}
	v.unique(domains, a.Domains, strings.ToLower)
}

// Key decodes the MAC key. Some authorities show it in plain base64, or with padding.
func (e ACMEEAB) Key() ([]byte, error) {
	text := strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(e.MACKey.Reveal())
	return base64.RawURLEncoding.DecodeString(text)
}

// privateSuffixes are the last labels of names that no public authority can check (RFC 6761, RFC 6762, RFC 7686,
// and ICANN's resolution on .internal).
var privateSuffixes = []string{"example", "internal", "invalid", "local", "localhost", "onion", "test"}

// orderable returns why an authority issues no certificate for a name after an HTTP or TLS challenge.
func orderable(name string, public bool) *valueError {
	last := name[strings.LastIndexByte(name, '.')+1:]
	switch _, notAddress := netip.ParseAddr(name); {
	case notAddress == nil:
		return &valueError{"is an IP address, for which sluice obtains no certificate", "write a host name, or give certificate files"}
	case strings.HasPrefix(name, "*."):
		return &valueError{"is a wildcard, which needs a DNS challenge, and sluice has none", "list each name, or give certificate files"}
	case !validHost(name) || strings.HasSuffix(name, ".") || strings.Contains(name, "_"):
		return &valueError{"is not a host name", "write it as api.example.com"}
	case public && (last == name || slices.Contains(privateSuffixes, strings.ToLower(last))):
		return &valueError{"is not a public name, so Let's Encrypt issues no certificate for it", "name the directory of your own authority in url, or give certificate files"}
	}
	return nil
}
