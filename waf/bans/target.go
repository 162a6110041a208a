package bans

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"sluice/conf"
)

// Kind tells what a target names.
type Kind uint8

// The kinds. Their names are used in the API, on the command line and in the configuration.
const (
	Address Kind = iota // an address or a network
	Country             // ISO 3166-1 alpha-2
	ASN                 // number of an autonomous system
	Tenant
	Subject // the sub claim of a token, whoever issued it
	Key     // the public part of an API key
	Route   // a route's name
	Path    // pattern for the normalised path; * stands for any bytes
	Agent   // part of the User-Agent, in any case; * stands for any bytes
	All     // targets of several other kinds, which must all match: path=/api/login and agent=curl
	numKinds
)

var kindWords = [numKinds]string{
	"address", "country", "asn", "tenant", "subject", "key", "route", "path", "agent", "all",
}

func (k Kind) String() string { return kindWords[k] }

// isCompared reports whether every request is compared with each entry of the kind.
func (k Kind) isCompared() bool { return k == Path || k == Agent || k == All }

// ParseKind reads a kind's name.
func ParseKind(word string) (Kind, error) {
	if i := slices.Index(kindWords[:], word); i >= 0 {
		return Kind(i), nil
	}
	return 0, fmt.Errorf("%q is not a kind of target; the kinds are %s", word, strings.Join(kindWords[:], ", "))
}

// MarshalText is String, for JSON and YAML.
func (k Kind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText is [ParseKind].
func (k *Kind) UnmarshalText(text []byte) (err error) {
	*k, err = ParseKind(string(text))
	return err
}

// Target is whom or what an entry concerns. Make it with [NewTarget], which normalises the text, so that
// equal targets are equal values.
type Target struct {
	Kind  Kind   `json:"kind"`
	Value string `json:"value"`
}

func (t Target) String() string {
	if t.Kind == Address || t.Kind == All {
		return t.Value
	}
	return t.Kind.String() + "=" + t.Value
}

// maxValue bounds a target's text, in bytes. The text is part of the key in the store.
const maxValue = 240

// NewTarget checks value and normalises it: a network has no bits set behind its mask, a country is in
// capitals, and the number of an autonomous system has no AS in front.
func NewTarget(kind Kind, value string) (Target, error) {
	value = strings.TrimSpace(value)
	switch {
	case kind >= numKinds:
		return Target{}, fmt.Errorf("there is no such kind of target")
	case value == "":
		return Target{}, fmt.Errorf("%s: the value is empty", kind)
	case len(value) > maxValue:
		return Target{}, fmt.Errorf("%s: the value is longer than %d bytes", kind, maxValue)
	case !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl):
		return Target{}, fmt.Errorf("%s: the value contains a control character or is not valid UTF-8", kind)
	}
	switch kind {
	case All:
		return combine(splitConditions(value))
	case Address:
		p, err := parseNetwork(value)
		if err != nil {
			return Target{}, err
		}
		value = p.String()
		if p.IsSingleIP() {
			value = p.Addr().String()
		}
	case Country:
		value = strings.ToUpper(value)
		if len(value) != 2 || strings.Trim(value, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" {
			return Target{}, fmt.Errorf("country: %q is not an ISO 3166 code; write two letters, such as KP", value)
		}
	case ASN:
		digits := strings.TrimPrefix(strings.ToUpper(value), "AS")
		n, err := strconv.ParseUint(digits, 10, 32)
		if err != nil || n == 0 {
			return Target{}, fmt.Errorf(
				"asn: %q is not the number of an autonomous system; write it as 64496 or AS64496", value)
		}
		value = strconv.FormatUint(n, 10)
	case Path:
		if !strings.HasPrefix(value, "/") && !strings.HasPrefix(value, "*") {
			return Target{}, fmt.Errorf("path: %q does not begin with / or *", value)
		}
	case Agent:
		value = strings.ToLower(value)
		if strings.Trim(value, "*") == "" {
			return Target{}, fmt.Errorf("agent: %q matches every user agent", value)
		}
	}
	return Target{kind, value}, nil
}

// ParseTarget reads a target in the form that users write: an address, a network, kind=value, or several of these with
// "and" between them.
func ParseTarget(text string) (Target, error) {
	if parts := splitConditions(text); len(parts) > 1 {
		return combine(parts)
	}
	return parseSingle(text)
}

func parseSingle(text string) (Target, error) {
	if word, value, found := strings.Cut(text, "="); found {
		kind, err := ParseKind(word)
		if err != nil {
			return Target{}, err
		}
		return NewTarget(kind, value)
	}
	t, err := NewTarget(Address, text)
	if err != nil {
		return t, fmt.Errorf("%w, or as KIND=VALUE; the kinds are %s", err, strings.Join(kindWords[:], ", "))
	}
	return t, nil
}

// Contains reports whether the target is, or is limited to, a network that contains the address.
func (t Target) Contains(a netip.Addr) bool {
	first := t.Parts()[0]
	if first.Kind != Address {
		return false
	}
	p, err := parseNetwork(first.Value)
	return err == nil && p.Contains(a.Unmap())
}

// IsEverybody reports whether the target has all addresses of an IP version, or all paths.
func (t Target) IsEverybody() bool {
	return !slices.ContainsFunc(t.Parts(), func(p Target) bool {
		allPaths := p.Kind == Path && slices.Contains([]string{"*", "/*", "/**"}, p.Value)
		allAddresses := p.Kind == Address && strings.HasSuffix(p.Value, "/0")
		return !allPaths && !allAddresses
	})
}

func parseNetwork(text string) (netip.Prefix, error) {
	p, err := conf.ParsePrefix(text)
	if _, malformed := netip.ParsePrefix(text); err != nil && malformed != nil { // most bans are of single addresses
		err = fmt.Errorf("%q is not an address; write it as 203.0.113.7, 203.0.113.0/24 or 2001:db8::/32", text)
	}
	return p.Prefix, err
}

// key returns the target's key in the store.
func (t Target) key() string { return t.Kind.String() + ":" + t.Value }

func parseKey(key string) (Target, error) {
	word, value, _ := strings.Cut(key, ":") // without a colon, the value is empty, which no target has
	kind, err := ParseKind(word)
	if err != nil {
		return Target{}, err
	}
	t, err := NewTarget(kind, value)
	if err == nil && t.Value != value {
		err = fmt.Errorf("bans: %q is not in its normal form", key)
	}
	return t, err
}
