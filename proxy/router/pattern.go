package router

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/textproto"
	"regexp"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/wire/h1"
)

// maxHost is the longest name that DNS can hold, in bytes (RFC 1035 §2.3.4). A longer Host matches only routes for any
// host.
const maxHost = 253

type hostPattern struct {
	name     string // lower case; empty for any
	wildcard bool   // every name below it
}

type pathPattern struct {
	segments []segment
	rest     bool // ends with *
}

type segment struct {
	param bool   // it stands for any segment that is not empty
	text  string // decoded literal, or name of the parameter
}

// matches reports whether an escaped segment of a request is this one.
func (s segment) matches(text string) bool {
	if s.param {
		return text != ""
	}
	var buf [conf.MaxSegment]byte
	decoded, ok := decodeSegment(text, &buf)
	return ok && string(decoded) == s.text
}

// parseRoute parses a spec and returns all its faults.
func parseRoute(index int, s *Spec) (_ *route, faults []error) {
	fault := func(field string, err error) {
		if err != nil {
			faults = append(faults, &SpecError{Index: index, Field: field, Err: err})
		}
	}
	rt := &route{index: index, rule: s.Rule}
	for _, name := range append([]string{s.Host}, s.Aliases...) {
		host, err := parseHost(name)
		fault("host", err)
		rt.hosts = append(rt.hosts, host)
	}
	slices.SortFunc(rt.hosts, hostPattern.compare)
	rt.hosts = slices.Compact(rt.hosts)
	var err error
	rt.path, err = parsePath(s.Path)
	fault("path", err)
	rt.methods, err = parseMethods(s.Methods)
	fault("methods", err)
	rt.headers, err = ParseHeaders(s.Headers)
	fault("headers", err)
	rt.tenants, err = parseNames(s.Tenants)
	fault("tenants", err)
	rt.tiers, err = parseNames(s.Tiers)
	fault("tiers", err)
	return rt, faults
}

func parseHost(host string) (hostPattern, error) {
	if host == "" || host == "*" {
		return hostPattern{}, nil
	}
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		addr, err := netip.ParseAddr(host[1 : len(host)-1])
		if err != nil {
			return hostPattern{}, fmt.Errorf("%q is no IPv6 address", host)
		}
		return hostPattern{name: addr.String()}, nil
	}
	name, wildcard := strings.CutPrefix(host, "*.")
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	switch {
	case strings.ContainsRune(name, '*'):
		return hostPattern{}, fmt.Errorf("%q: * may only be the first label, as in *.example.com", host)
	case strings.ContainsRune(name, ':'):
		return hostPattern{}, fmt.Errorf("%q: a host without port; every port matches", host)
	case len(name) > maxHost:
		return hostPattern{}, fmt.Errorf("%q: longer than %d bytes", host, maxHost)
	}
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || len(label) > 63 || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
			return hostPattern{}, fmt.Errorf("%q is not a host name: labels of letters, digits, - and _, "+
				"with international names in their xn-- form", host)
		}
	}
	return hostPattern{name: name, wildcard: wildcard}, nil
}

// canonicalHost writes the name in a Host field to buf in the form of hostPattern: lower case, without port,
// brackets and closing dot. It returns nil for a value that no pattern can match.
func canonicalHost(host string, buf *[maxHost]byte) []byte {
	if host == "" {
		return nil
	}
	if host[0] == '[' {
		end := strings.IndexByte(host, ']')
		if end < 0 || len(host) > end+1 && host[end+1] != ':' {
			return nil
		}
		if addr, err := netip.ParseAddr(host[1:end]); err == nil { // [::1] and [0:0:0:0:0:0:0:1] are the same
			return addr.AppendTo(buf[:0])
		}
		return nil
	}
	if colon := strings.IndexByte(host, ':'); colon >= 0 {
		host = host[:colon]
	}
	host = strings.TrimSuffix(host, ".")
	if len(host) > maxHost {
		return nil
	}
	for i := range len(host) {
		c := host[i]
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		buf[i] = c
	}
	return buf[:len(host)]
}

func parsePath(path string) (pathPattern, error) {
	var p pathPattern
	if !strings.HasPrefix(path, "/") {
		return p, fmt.Errorf("%q does not begin with /", path)
	}
	texts := strings.Split(path[1:], "/")
	if len(texts) > conf.MaxSegments {
		return p, fmt.Errorf("more than %d segments", conf.MaxSegments)
	}
	params := 0
	for i, text := range texts {
		last := i == len(texts)-1
		if text == "*" {
			if !last {
				return p, fmt.Errorf("%q: * may only be the last segment; {name} stands for a single one", path)
			}
			p.rest = true
			params++
			break
		}
		seg, err := parseSegment(text, last)
		if err != nil {
			return p, fmt.Errorf("%q: %w", path, err)
		}
		if seg.param {
			params++
			if slices.Contains(p.segments, seg) {
				return p, fmt.Errorf("%q: {%s} twice", path, seg.text)
			}
		}
		p.segments = append(p.segments, seg)
	}
	if params > conf.MaxParams {
		return p, fmt.Errorf("%q: more than %d parameters", path, conf.MaxParams)
	}
	return p, nil
}

func parseSegment(text string, last bool) (segment, error) {
	if inner, ok := strings.CutPrefix(text, "{"); ok {
		name, ok := strings.CutSuffix(inner, "}")
		if !ok || !identifier.MatchString(name) {
			return segment{}, fmt.Errorf("segment %q is not a parameter: {name} of letters, digits and _", text)
		}
		return segment{param: true, text: name}, nil
	}
	var buf [conf.MaxSegment]byte
	decoded, ok := decodeSegment(text, &buf)
	switch {
	case len(text) > conf.MaxSegment:
		return segment{}, fmt.Errorf("a segment is longer than %d bytes", conf.MaxSegment)
	case !ok:
		return segment{}, fmt.Errorf("segment %q: %w", text, ErrMalformedEscape)
	case strings.ContainsAny(text, "*{}"):
		return segment{}, fmt.Errorf("segment %q: * and {name} stand for whole segments; "+
			"write %%2A, %%7B, %%7D for the characters", text)
	case strings.ContainsAny(text, "?#\\"):
		return segment{}, fmt.Errorf("segment %q: a pattern has neither query, fragment nor backslash", text)
	case text == "" && !last:
		return segment{}, errors.New("empty segment; requests have none but the last")
	case string(decoded) == "." || string(decoded) == "..":
		return segment{}, fmt.Errorf("segment %q: requests have no dot segments", text)
	case slices.ContainsFunc(decoded, isControl):
		return segment{}, fmt.Errorf("segment %q: %w", text, ErrControlCharacter)
	}
	return segment{text: string(decoded)}, nil
}

var identifier = regexp.MustCompile(`^[A-Za-z_]\w*$`)

func parseMethods(methods []string) ([]string, error) {
	for _, m := range methods {
		if !h1.IsToken(m) {
			return nil, fmt.Errorf("%q is not a method", m)
		}
		if upper := strings.ToUpper(m); upper != m && slices.Contains(conf.StandardMethods, upper) {
			return nil, fmt.Errorf("%q: methods are told apart by case; write %s", m, upper)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(methods))), nil
}

// ParseHeaders compiles the conditions that the configuration has for header fields: name and value, or * for any
// value.
func ParseHeaders(headers map[string]string) (Headers, error) {
	var matchers Headers
	for name, value := range headers {
		canonical := textproto.CanonicalMIMEHeaderKey(name)
		switch {
		case !h1.IsToken(name):
			return nil, fmt.Errorf("%q is not a field name", name)
		case canonical == "Host":
			return nil, errors.New("the Host field is matched by host")
		case slices.ContainsFunc(matchers, func(hm headerMatcher) bool { return hm.name == canonical }):
			return nil, fmt.Errorf("%q twice", canonical)
		}
		matchers = append(matchers, headerMatcher{canonical, value, value == "*"})
	}
	slices.SortFunc(matchers, func(a, b headerMatcher) int { return cmp.Compare(a.name, b.name) })
	return matchers, nil
}

func parseNames(list []string) (names, error) {
	if len(list) == 0 {
		return nil, nil
	}
	set := make(names, len(list))
	for _, name := range list {
		if name == "" {
			return nil, errors.New("empty name")
		}
		set[name] = true
	}
	return set, nil
}
