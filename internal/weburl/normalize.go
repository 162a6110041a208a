package weburl

import (
	"bytes"
	"errors"
	"strings"

	"sluice/internal/hexdigit"
)

// Errors of [NormalizePath]. Only ErrEncodedSlash comes with a path.
var (
	// ErrEncodedSlash: a segment has %2F, %5C or a backslash. Some upstreams read them as separators and some do
	// not, so a route's policy could be evaded. The path that comes with the error is normalised otherwise.
	ErrEncodedSlash = errors.New("encoded slash or backslash")
	// ErrHiddenDotSegment: a dot segment that only some upstreams see, after an encoded slash, before a path
	// parameter (/..;/), or when they drop control characters.
	ErrHiddenDotSegment = errors.New("hidden dot segment")
	// ErrControlCharacter: a control character that is not encoded, or NUL, at which programs in C end the path.
	ErrControlCharacter = errors.New("control character")
	// ErrMalformedEscape: % without two hexadecimal digits.
	ErrMalformedEscape = errors.New("malformed percent encoding")
	// ErrNotAbsolute: the path does not begin with a slash, such as OPTIONS *.
	ErrNotAbsolute = errors.New("path does not begin with a slash")
)

// byteClass says what a byte of a raw path means to NormalizePath.
type byteClass uint8

const (
	encodeByte  byteClass = iota // not allowed in a path (RFC 3986 §3.3): percent-encoded
	plainByte                    // sub-delims, ":" and "@": kept as they are, plain or encoded
	unreserved                   // always decoded (RFC 3986 §6.2.2.2)
	controlByte                  // rejected unless it is encoded
	backslash                    // reported as ErrEncodedSlash
	percentByte
	slashByte
)

var classes = func() (t [256]byteClass) {
	for c := range 256 {
		switch b := byte(c); {
		case isControl(b):
			t[c] = controlByte
		case 'a' <= b && b <= 'z', 'A' <= b && b <= 'Z', '0' <= b && b <= '9', strings.IndexByte("-._~", b) >= 0:
			t[c] = unreserved
		case strings.IndexByte("!$&'()*+,;=:@", b) >= 0:
			t[c] = plainByte
		}
	}
	t['\\'] = backslash
	t['%'] = percentByte
	t['/'] = slashByte
	return t
}()

func isControl(c byte) bool { return c < 0x20 || c == 0x7f }

// EscapeAt decodes the two digits after the % at i. ok is false if there are none.
func EscapeAt(text string, i int) (c byte, ok bool) {
	if i+2 >= len(text) {
		return 0, false
	}
	hi, lo := hexdigit.Value(text[i+1]), hexdigit.Value(text[i+2])
	return hi<<4 | lo, hi <= 15 && lo <= 15
}

// NormalizePath returns the one form of an escaped path by which routes and rules are chosen (RFC 3986 §6.2.2).
// It decodes unreserved characters, writes other escapes with upper-case digits, encodes bytes that do not belong in a
// path, resolves dot segments (%2e too) and merges repeated slashes. An empty path becomes "/". Reserved characters
// keep the spelling in which they came; the router compares segments decoded.
//
// A path that is already normalised is returned as it is, without allocation.
func NormalizePath(rawPath string) (path string, err error) {
	if rawPath == "" {
		return "/", nil
	}
	if rawPath[0] != '/' {
		return "", ErrNotAbsolute
	}
	if isNormal(rawPath) {
		return rawPath, nil
	}
	return rewrite(rawPath)
}

// isNormal reports whether the path is already normalised and has no fault. It may return false for such a path,
// but never true for another.
func isNormal(path string) bool {
	for i := 0; i < len(path); i++ {
		switch classes[path[i]] {
		case unreserved, plainByte:
		case slashByte:
			if i+1 == len(path) {
				return true
			}
			switch path[i+1] {
			case '/':
				return false
			case '.':
				if isDots(path[i+1:]) {
					return false
				}
			}
		case percentByte:
			c, ok := EscapeAt(path, i)
			if !ok || path[i+1] >= 'a' || path[i+2] >= 'a' {
				return false
			}
			switch classes[c] {
			case unreserved, controlByte, backslash, slashByte:
				return false
			}
			i += 2
		default:
			return false
		}
	}
	return true
}

// isDots reports whether the text begins with a dot segment, or with a segment that some upstream could read as
// one. Every escape counts, because only rewrite finds out what it means.
func isDots(text string) bool {
	dots := 0
	for dots < len(text) && text[dots] == '.' {
		dots++
	}
	if dots > 2 {
		return false
	}
	return dots == len(text) || text[dots] == '/' || text[dots] == ';' || text[dots] == '%'
}

// rewrite is NormalizePath for paths that are not normalised.
func rewrite(raw string) (string, error) {
	// Most paths fit on the stack, although encoding makes three bytes of one.
	var stack [512]byte
	out := stack[:0]
	var anySlash bool // some segment has an encoded slash or a backslash
	for rest, more := raw[1:], true; more; {
		var text string
		text, rest, more = strings.Cut(rest, "/")
		start := len(out)
		extended, slash, err := AppendSegment(append(out, '/'), text)
		if err != nil {
			return "", err
		}
		out = extended
		anySlash = anySlash || slash

		switch segment := out[start+1:]; string(segment) {
		case "..": // removes the segment before it, too
			start = max(0, bytes.LastIndexByte(out[:start], '/'))
			fallthrough
		case ".", "":
			out = out[:start]
			if !more {
				out = append(out, '/')
			}
		default:
			mayHideDots := segment[0] == '.' || segment[0] == '%' || slash
			if mayHideDots && hidesDots(DropControls.Apply(string(segment)), slash) {
				return "", ErrHiddenDotSegment
			}
		}
	}
	if anySlash {
		return string(out), ErrEncodedSlash
	}
	return string(out), nil
}

// AppendSegment appends a raw segment in its normalised form, and reports whether it has an encoded slash or a
// backslash.
func AppendSegment(out []byte, raw string) (_ []byte, slash bool, err error) {
	const upperHex = "0123456789ABCDEF"
	for i := 0; i < len(raw); i++ {
		c := raw[i]
		escaped := c == '%'
		if escaped {
			var ok bool
			c, ok = EscapeAt(raw, i)
			if !ok {
				return nil, false, ErrMalformedEscape
			}
			i += 2
		}
		class := classes[c]
		switch {
		case class == controlByte && (!escaped || c == 0):
			return nil, false, ErrControlCharacter
		case class == unreserved, class == plainByte && !escaped:
			out = append(out, c)
			continue
		case class == backslash, class == slashByte:
			slash = true
		}
		out = append(out, '%', upperHex[c>>4], upperHex[c&15])
	}
	return out, slash, nil
}

// hidesDots reports whether a normalised segment becomes a dot segment for some upstreams. Some drop path
// parameters before they resolve dots, as servlet containers do; others decode slashes and backslashes before they
// split the path.
func hidesDots(segment string, slashes bool) bool {
	if slashes {
		segment = strings.ReplaceAll(segment, "%5C", "%2F")
		for part := range strings.SplitSeq(segment, "%2F") {
			if hidesDots(part, false) {
				return true
			}
		}
		return false
	}
	rest, ok := strings.CutPrefix(segment, ".")
	rest = strings.TrimPrefix(rest, ".")
	return ok && (rest == "" || strings.HasPrefix(rest, ";") || strings.HasPrefix(rest, "%3B"))
}

// EscapesUnreserved reports whether a well-formed segment has an escape that normalisation decodes.
func EscapesUnreserved(segment string) bool {
	for i := range len(segment) - 2 {
		if c, _ := EscapeAt(segment, i); segment[i] == '%' && classes[c] == unreserved {
			return true
		}
	}
	return false
}

// Unresolved returns a path that a client wrote as Starlette reads it: with decoded slashes, unless those are kept as
// written, but with its empty segments and dot segments. For its control characters, see [ControlWays].
func Unresolved(written string, asWritten bool) string {
	var path []byte
	for segment := range strings.SplitSeq(written[1:], "/") {
		path, _, _ = AppendSegment(append(path, '/'), segment)
	}
	if asWritten {
		return string(path)
	}
	return DecodeSlashes.Apply(string(path))
}

// EndsInLineFeed reports whether a normalised path ends in an encoded line feed. No service may get such a path. In
// Python's regular expressions, $ overlooks that character, and FastAPI then fails to remove the prefix of a mounted
// application: it runs the handler /{org}/billing of the mount /orgs for /orgs/billing%0A.
func EndsInLineFeed(path string) bool { return strings.HasSuffix(path, "%0A") }
