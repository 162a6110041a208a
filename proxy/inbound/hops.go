package inbound

import (
	"iter"
	"net/netip"
	"slices"
	"strings"
)

// fromLast yields the elements of a list header that are not empty, from the last to the first.
func fromLast(list []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, rest := range slices.Backward(list) {
			for rest != "" {
				var element string
				rest, element = cutLast(rest)
				if element != "" && !yield(element) {
					return
				}
			}
		}
	}
}

// cutLast cuts the last element off a list header and trims the space around it. It reads from the end, so that
// nothing that a client put in front, such as an unclosed quote, changes the element of the nearest proxy.
func cutLast(list string) (rest, element string) {
	quoted := false
	for i := len(list) - 1; i >= 0; i-- {
		switch list[i] {
		case '"':
			backslashes := len(list[:i]) - len(strings.TrimRight(list[:i], `\`))
			quoted = quoted != (backslashes%2 == 0)
		case ',':
			if !quoted {
				return list[:i], strings.Trim(list[i+1:], " \t")
			}
		}
	}
	if quoted {
		return "", `"` // an unclosed quote: nobody can say where the element begins
	}
	return "", strings.Trim(list, " \t")
}

// lastElement returns the last element of a list header. The nearest proxy wrote it, and only that proxy is
// trusted.
func lastElement(list []string) string {
	if len(list) == 0 {
		return ""
	}
	_, element := cutLast(list[len(list)-1])
	return element
}

// parseHop parses an address, with or without a port, brackets or zone.
func parseHop(s string) (netip.Addr, bool) {
	if inner, ok := strings.CutPrefix(s, "["); ok {
		s, _, _ = strings.Cut(inner, "]")
	} else if host, port, ok := strings.Cut(s, ":"); ok && strings.IndexByte(port, ':') < 0 {
		s = host
	}
	a, err := netip.ParseAddr(s)
	if i := strings.LastIndexByte(s, ':'); err != nil && i > 0 { // Azure has ::ffff:192.0.2.1:4711
		a, err = netip.ParseAddr(s[:i])
	}
	return a.Unmap().WithZone(""), err == nil
}

// forwardedHop is one element of Forwarded.
type forwardedHop struct{ node, host, proto string }

// parseForwarded parses the pairs of an element. It leaves a quoted-pair as it is: no address, host or scheme has
// one.
func parseForwarded(s string) (hop forwardedHop, ok bool) {
	for s = strings.TrimLeft(s, " \t;"); s != ""; s = strings.TrimLeft(s, " \t;") {
		name, value, found := strings.Cut(s, "=")
		if !found {
			return hop, false
		}
		if quoted, ok := strings.CutPrefix(value, `"`); ok {
			end := 0
			for end < len(quoted) && quoted[end] != '"' {
				if quoted[end] == '\\' {
					end++
				}
				end++
			}
			if end >= len(quoted) {
				return hop, false
			}
			value, s = quoted[:end], quoted[end+1:]
		} else {
			value, s, _ = strings.Cut(value, ";")
			value = strings.TrimRight(value, " \t")
		}
		switch {
		case strings.EqualFold(name, "for"):
			hop.node = value
		case strings.EqualFold(name, "host"):
			hop.host = value
		case strings.EqualFold(name, "proto"):
			hop.proto = value
		}
	}
	return hop, true
}

// webScheme maps the protocol that a proxy reports to http or https; some report wss for a WebSocket. It returns
// "" for anything else.
func webScheme(proto string) string {
	switch {
	case strings.EqualFold(proto, "https"), strings.EqualFold(proto, "wss"):
		return "https"
	case strings.EqualFold(proto, "http"), strings.EqualFold(proto, "ws"):
		return "http"
	}
	return ""
}
