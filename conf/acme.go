package conf

import (
	"cmp"
	"encoding/base64"
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"
)

// letsEncrypt reports whether the CA is the default one.
func (a *ACME) letsEncrypt() bool {
	url, _ := fieldOf(reflect.TypeFor[ACME](), "url")
	return a.URL == url.preset.Value
}

// deriveACME fills in the target, and the limits that Let's Encrypt publishes.
func deriveACME(a *ACME) {
	const hour = Duration(time.Hour)
	if i := slices.IndexFunc(a.Domains, isHostName); i >= 0 {
		a.Target = cmp.Or(a.Target, a.Domains[i])
	}
	a.Target = strings.ToLower(strings.TrimSuffix(asciiHost(a.Target), "."))
	a.Limits.Failures = cmp.Or(a.Limits.Failures, &ACMELimit{5, hour})
	if a.letsEncrypt() {
		a.Limits.Orders = cmp.Or(a.Limits.Orders, &ACMELimit{300, 3 * hour})
		a.Limits.Certificates = cmp.Or(a.Limits.Certificates, &ACMELimit{50, 7 * 24 * hour})
	}
}

func isAddress(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil
}

// isSocket reports whether text is an IP address, with or without a port.
func isSocket(text string) bool {
	_, err := netip.ParseAddrPort(text)
	return err == nil || isAddress(text)
}

func isHostName(name string) bool { return !isAddress(name) && !strings.HasPrefix(name, "*.") }

// TenantsACME returns the settings for the domains of tenants, which are those of the first listener with acme, or nil.
func TenantsACME(listeners []Listener) *ACME {
	for _, l := range listeners {
		if l.TLS != nil && l.TLS.ACME != nil {
			return l.TLS.ACME
		}
	}
	return nil
}

// Key decodes the MAC key. Some CAs show it in plain base64, or with padding.
func (e ACMEEAB) Key() ([]byte, error) {
	text := strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(e.MACKey.Reveal())
	return base64.RawURLEncoding.DecodeString(text)
}

// Interval returns the time in which the bucket gains one token.
func (l *ACMELimit) Interval() time.Duration { return l.Per.Std() / time.Duration(l.Count) }

// Takes returns how long it takes until a full bucket has given n tokens. l may be nil.
func (l *ACMELimit) Takes(n int) time.Duration {
	if l == nil || n <= l.Count {
		return 0
	}
	const longest = 100 * 365 * 24 * time.Hour // a Duration ends at 292 years
	return time.Duration(min(float64(n-l.Count)*float64(l.Interval()), float64(longest)))
}

// DomainName returns a name as clients send it: in lower case and ASCII, without a final dot. It may begin with *.
// The error completes a sentence that begins with the name.
func DomainName(text string) (string, error) {
	name := strings.ToLower(strings.TrimSuffix(asciiHost(strings.TrimSpace(text)), "."))
	switch {
	case isAddress(name):
		return "", errors.New("is an IP address; write a host name")
	case strings.ContainsAny(name, "/:"):
		return "", errors.New("is not a host name; write it as api.example.com, without https://, port and path")
	case !certifiable(name) || !strings.Contains(name, "."):
		return "", errors.New("is not a host name; write it as api.example.com or *.apps.example.com")
	}
	return name, nil
}

// certifiable reports whether a certificate can have the name: a host name by RFC 1123 §2.1, or a wildcard of one.
func certifiable(name string) bool {
	host := strings.TrimPrefix(name, "*.")
	last := host[strings.LastIndexByte(host, '.')+1:]
	return len(name) <= 253 && validHost(host) && !strings.ContainsAny(host, "_:") && strings.Trim(last, digits) != ""
}

// privateSuffixes are the last labels of names that no public CA can check (RFC 6761, RFC 6762, RFC 7686, and ICANN's
// resolution on .internal).
var privateSuffixes = []string{"example", "internal", "invalid", "local", "localhost", "onion", "test"}

// Orderable returns why the CA issues no certificate for a name or address, or nil. The error completes a sentence that
// begins with the name.
func (a *ACME) Orderable(name string) error {
	const elsewhere = "name the directory of your own CA in url, or give certificate files"
	last := name[strings.LastIndexByte(name, '.')+1:]
	address, notAddress := netip.ParseAddr(name)
	switch public := a.letsEncrypt(); {
	case notAddress == nil && address.Zone() != "":
		return &valueError{"is an IP address with a zone", "leave the zone out"}
	case notAddress == nil && public && (address.IsPrivate() || !address.IsGlobalUnicast()):
		return &valueError{"is not a public address, so Let's Encrypt issues no certificate for it", elsewhere}
	case notAddress == nil && public && a.Profile != "shortlived":
		return &valueError{"is an IP address, for which Let's Encrypt issues only certificates of six days",
			"add profile: shortlived"}
	case notAddress == nil:
	case !certifiable(name):
		return &valueError{"is not a host name", "write it as api.example.com"}
	case strings.HasPrefix(name, "*.") && a.DNS == nil:
		return &valueError{"is a wildcard, which needs the DNS challenge", "add dns to acme, or list each name"}
	case public && (last == name || slices.Contains(privateSuffixes, strings.ToLower(last))):
		return &valueError{"is not a public name, so Let's Encrypt issues no certificate for it", elsewhere}
	}
	return nil
}
