package conf

import (
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// Each of these checks returns nil, or what is wrong and what would be right. It does not quote the text; the
// caller does, if the text may be shown.

const (
	digits  = "0123456789"
	letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

// consistsOf reports whether text has characters, and all of them are in set.
func consistsOf(text, set string) bool { return text != "" && strings.Trim(text, set) == "" }

// printable reports whether text consists of visible characters of ASCII, apart from those in except.
func printable(text, except string) bool {
	return !strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' }) &&
		!strings.ContainsAny(text, except)
}

// hostPort splits a host:port address. The host of a listener may be empty.
func hostPort(address string) (host string, port int, err *valueError) {
	wrong := func(message string) (string, int, *valueError) {
		return "", 0, &valueError{message, "write host:port, such as :8080, 127.0.0.1:8080 or [::1]:8080"}
	}
	if strings.Contains(address, "://") {
		return wrong("is a URL, not an address")
	}
	host, number, hasPort := strings.CutLast(address, ":")
	if !hasPort {
		return wrong("has no port")
	}
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host = host[1 : len(host)-1]
		if a, err := netip.ParseAddr(host); err != nil || !a.Is6() {
			return wrong("has no IPv6 address in its brackets")
		}
	} else if strings.Contains(host, ":") {
		return wrong("needs brackets around its IPv6 address")
	} else if host != "" && !validHost(host) {
		return wrong("has no host name or address before the port")
	}
	n, convErr := strconv.ParseUint(number, 10, 16)
	if convErr != nil {
		return wrong("has no port number from 0 to 65535")
	}
	return host, int(n), nil
}

// validHost reports whether host is an IPv4 or IPv6 address or a host name (RFC 1123 §2.1, also with
// underscores, which service names in clusters have).
func validHost(host string) bool {
	wrong := func(label string) bool {
		return !consistsOf(label, letters+digits+"-_") || len(label) > 63 || strings.Trim(label, "-") != label
	}
	if isAddress(host) {
		return true
	}
	if len(host) > 253 || consistsOf(host, digits+".") { // 10.0.0.300 is a mistyped address, not a name
		return false
	}
	return !slices.ContainsFunc(strings.Split(strings.TrimSuffix(host, "."), "."), wrong)
}

// webURL parses an absolute URL with one of the schemes. A file URL has no host; every other URL has one.
func webURL(text string, schemes ...string) (*url.URL, *valueError) {
	example := "write it as " + schemes[0] + "://host/…"
	u, err := url.Parse(text)
	if err != nil || strings.ContainsAny(text, " \t") {
		return nil, &valueError{"is not a URL", example}
	}
	switch {
	case u.Scheme == "" || u.Opaque != "":
		return nil, &valueError{"is not an absolute URL", example}
	case !slices.Contains(schemes, u.Scheme):
		return nil, &valueError{"has a scheme other than " + strings.Join(schemes, ", "), example}
	case u.Scheme == "file" && (u.Host != "" || u.Path == ""):
		return nil, &valueError{"is not a URL of a local file", "write file:///path, with three slashes"}
	case !isASCII(u.Host) && validHost(asciiHost(u.Hostname())):
		return nil, &valueError{"has an international host name",
			"write the name in its xn-- form, as the other side does"}
	case u.Scheme != "file" && !validHost(u.Hostname()):
		return nil, &valueError{"has no valid host", example}
	}
	if port := u.Port(); u.Scheme != "file" && (port != "" || strings.HasSuffix(u.Host, ":")) {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return nil, &valueError{"has no valid port", "write a port from 1 to 65535, or none"}
		}
	}
	return u, nil
}

// token reports whether s is a token of RFC 9110 §5.6.2, such as a field name or a method.
func token(s string) bool { return httpguts.ValidHeaderFieldName(s) }

// fieldValue reports whether s may be the value of a header (RFC 9110 §5.5).
func fieldValue(s string) bool {
	return httpguts.ValidHeaderFieldValue(s) && strings.Trim(s, " \t") == s
}

// The limits of a path pattern.
const (
	maxSegments = 64  // bounds the depth of the router's trees, and with it the recursion
	MaxSegment  = 256 // bytes of a literal segment, so that the router can decode a request's on the stack
	maxParams   = 16  // a closing * is one of them
)

var regexpClass = regexp.MustCompile(`\\[dws.]`)

// encodedControl matches the escape of a control character.
var encodedControl = regexp.MustCompile(`%([01].|7[fF])`)

// routePath checks the path of a route. Unlike a path for a service, it has no encoded control character.
func routePath(path string) *valueError {
	err := pathPattern(path)
	if err == nil && encodedControl.MatchString(path) {
		return &valueError{"holds an encoded control character", "remove it, or write {name} for its segment"}
	}
	return err
}

// pathPattern checks a path: /exact, /prefix/* or with {segments}.
func pathPattern(path string) *valueError {
	const patterns = "write /exact, /prefix/* for everything below, or {name} for one segment"
	switch {
	case strings.IndexAny(path, "~^") == 0 || strings.Contains(path, "(?") || regexpClass.MatchString(path):
		return &valueError{"is a regular expression, which no route has", patterns}
	case strings.HasPrefix(path, "=") || strings.HasPrefix(path, "Path"):
		return &valueError{"has the syntax of another gateway", patterns}
	case !strings.HasPrefix(path, "/"):
		return &valueError{"does not begin with a slash", "write /path from the root"}
	case strings.ContainsAny(path, "?#"):
		return &valueError{"holds a query or a fragment", "write the path alone; neither belongs to it"}
	case strings.ContainsFunc(path, func(c rune) bool { return c <= ' ' || c == 0x7f || c == '\\' }):
		return &valueError{"holds a character that no path has", "write it as it stands in a URL"}
	}
	names := map[string]bool{}
	segments := strings.Split(path[1:], "/")
	if len(segments) > maxSegments {
		return &valueError{fmt.Sprintf("has more than %d segments", maxSegments),
			"write /prefix/* for everything below"}
	}
	for i, s := range segments {
		last := i == len(segments)-1
		switch {
		case s == "" && !last:
			return &valueError{"has an empty segment", "write one slash instead of two"}
		case s == "*" && last:
			names[s] = true
		case strings.Contains(s, "*"):
			return &valueError{"has a * that is not its last segment",
				"write /prefix/* for everything below, or {name} for one segment"}
		case strings.HasPrefix(s, "{") && strings.HasSuffix(s, "}"):
			name := s[1 : len(s)-1]
			if strings.HasSuffix(name, ":path") || strings.HasSuffix(name, "+") || strings.HasSuffix(name, "...") {
				return &valueError{"has a parameter for several segments", "write /prefix/* for everything below"}
			}
			if !variableName(name) {
				return &valueError{"has a segment without a proper name",
					"write letters, digits and _ in the braces, such as {id}"}
			}
			if names[name] {
				return &valueError{"names a segment twice", "give each segment its own name"}
			}
			names[name] = true
		case strings.ContainsAny(s, "{}"):
			return &valueError{"has braces that are not a whole segment", "write /{name}/ between two slashes"}
		default:
			if decoded, err := url.PathUnescape(s); err != nil {
				return &valueError{"has a % that begins no escape", "write %25 for the character"}
			} else if decoded == "." || decoded == ".." {
				return &valueError{"has a dot segment", "write the path that it leads to"}
			} else if len(s) > MaxSegment {
				return &valueError{fmt.Sprintf("has a segment longer than %d bytes", MaxSegment), "shorten it"}
			}
		}
	}
	if len(names) > maxParams {
		return &valueError{fmt.Sprintf("has more than %d {segments}", maxParams), "write /prefix/* for everything below"}
	}
	return nil
}

// hostPattern checks the host of a route: a name, or *.name.
func hostPattern(host string) *valueError {
	name := strings.TrimPrefix(host, "*.")
	if bare, ok := strings.CutPrefix(host, "["); ok && strings.HasSuffix(bare, "]") {
		if a, err := netip.ParseAddr(bare[:len(bare)-1]); err == nil && a.Is6() {
			return nil
		}
	}
	switch {
	case host == "*":
		return nil
	case strings.ContainsAny(host, ", "):
		return &valueError{"is several names in one text", "write a list: [a.example.com, b.example.com]"}
	case strings.HasPrefix(host, "."):
		return &valueError{"begins with a dot",
			"write [example.com, \"*.example.com\"] for a name and every name below it"}
	case strings.HasPrefix(host, "~") || strings.ContainsAny(host, `^\(|`):
		return &valueError{"is a regular expression", "write a list of names, or *.example.com for every name below"}
	case strings.Contains(name, "*"):
		return &valueError{"has a * that is not its first label",
			"write *.example.com for every name below example.com"}
	case strings.Contains(host, "/"):
		return &valueError{"is not a host name", "write it without scheme and path, such as api.example.com"}
	case strings.Contains(host, ":") && !validHost(host):
		return &valueError{"has a port", "write the host alone; routes hold on every port"}
	case !validHost(name), strings.HasSuffix(name, "."):
		return &valueError{"is not a host name", "write it as api.example.com or *.example.com"}
	case strings.ToLower(host) != host:
		return &valueError{"has capital letters", "write it in small letters"}
	}
	return nil
}

// methodName checks a method. Its case matters (RFC 9110 §9.1).
func methodName(m string) *valueError {
	switch upper := strings.ToUpper(m); {
	case !token(m):
		return &valueError{"is not a method", "write a method, such as GET"}
	case upper != m && slices.Contains(standardMethods, upper):
		return &valueError{"is not the method " + upper + ": case counts", "write " + upper}
	}
	return nil
}
