package router

import (
	"slices"
	"strings"

	"sluice/conf"
)

// Spelling says how a path, as a client wrote it, differs from its normal form.
type Spelling uint8

const (
	// OtherEscapes: only in which bytes are escaped, and how.
	OtherEscapes Spelling = iota
	// OtherSegments: also in what services split or resolve in different ways, but all of them stay below a prefix that
	// has no other route.
	OtherSegments
	// OtherMeaning: some service may read it as the path of another route.
	OtherMeaning
)

// Compare compares a path as it was written with its normal form, which has led to the route with this index.
//
// There are too many ways to read empty segments, dot segments, backslashes and bytes beyond ASCII to try them all:
// services merge, resolve or trim, in any order, and some take //a for a host. But none changes the segments before
// the first of these, except those that a ".." can remove. If no route needs more than these segments to match, all
// readings have the same route.
func (r *Router) Compare(host, written string, index int) Spelling {
	pattern := r.routes[index].path.Segments
	var fixed []string // the segments that every reading keeps
	regular, odd, depth, n := true, false, 0, 0
	for rest, more := strings.CutPrefix(written, "/"); more; n++ {
		var text string
		text, rest, more = strings.Cut(rest, "/")
		if n < len(pattern) && !pattern[n].Param && escapesUnreserved(text) {
			return OtherMeaning // Express and others match before they decode
		}
		normal, slash, _ := appendSegment(nil, text)
		segment := string(normal)
		switch {
		case segment == "..":
			if regular, odd, depth = false, true, depth-1; depth < 0 {
				return OtherMeaning
			}
			fixed = fixed[:min(depth, len(fixed))]
		case segment == "." || segment == "" && more || strings.ContainsFunc(text, isOdd):
			if regular, odd = false, true; strings.Contains(segment, "..") {
				return OtherMeaning
			}
		case slash || hasParameters(segment) || HasControls(segment):
			regular = false // it may be no segment, or several
		default:
			if depth++; regular {
				fixed = append(fixed, segment)
			}
		}
	}
	switch {
	case !odd:
		return OtherEscapes
	case slices.ContainsFunc(r.routes, func(rt *route) bool {
		byRegexp := rt.rule != nil && rt.rule.PathRegexp != nil
		return (byRegexp || decidesBelow(rt.path, fixed)) && hostMatches(rt.hostFor(host), host)
	}):
		return OtherMeaning
	}
	return OtherSegments
}

// isOdd reports whether a character is a slash or white space for some services when it is not escaped.
func isOdd(c rune) bool { return c == '\\' || c >= 0x80 }

// escapesUnreserved reports whether a well-formed segment has an escape that normalisation decodes.
func escapesUnreserved(segment string) bool {
	for i := range len(segment) - 2 {
		if c, _ := escapeAt(segment, i); segment[i] == '%' && classes[c] == unreserved {
			return true
		}
	}
	return false
}

// decidesBelow reports whether the pattern matches some of the paths that begin with these segments, but not all.
func decidesBelow(p conf.PathPattern, segments []string) bool {
	if len(p.Segments) < len(segments) || len(p.Segments) == len(segments) && p.Rest {
		return false
	}
	for i, text := range segments {
		var buf [conf.MaxSegment]byte
		if decoded, _ := decodeSegment(text, &buf); !p.Segments[i].Param && string(decoded) != p.Segments[i].Text {
			return false
		}
	}
	return true
}
