package router

import (
	"errors"
	"iter"
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/wire/h1"
)

// Method returns the spelling in which a method is matched and must be forwarded: in capitals, unless a route
// names the method exactly as it came. Methods are case-sensitive (RFC 9110 §9.1), but Django, Flask, Rails and
// PHP read delete as DELETE, and browsers send patch as a script spells it.
func (r *Router) Method(method string) string {
	for i := range len(method) {
		if c := method[i]; 'a' <= c && c <= 'z' {
			if slices.Contains(r.lowerCaseMethods, method) {
				return method
			}
			return strings.ToUpper(method)
		}
	}
	return method
}

// methodOverrideFields are the fields in which a POST can name another method. Rails, Laravel, Symfony and Express
// read them.
var methodOverrideFields = [...]string{"X-Http-Method-Override", "X-Http-Method", "X-Method-Override"}

// Overrides yields the methods that the header of a request names in place of its own.
func (r *Router) Overrides(method string, h http.Header) iter.Seq[string] {
	return func(yield func(string) bool) {
		if method != http.MethodPost {
			return
		}
		for _, name := range &methodOverrideFields {
			for _, other := range h[name] {
				if other = r.Method(strings.TrimSpace(other)); h1.IsToken(other) && !yield(other) {
					return
				}
			}
		}
	}
}

// ambiguous reports whether a service could read the request as one for other routes. Some services decode slashes
// before they split the path, as WSGI and ASGI require. Servlet containers drop path parameters (RFC 3986 §3.3).
// Some drop control characters, and some frameworks let a field override the method. s is the search that found a
// route.
func (r *Router) ambiguous(host string, s *search) bool {
	overridden := s.method == http.MethodPost && r.anyMethods
	if !overridden && strings.IndexByte(s.path, '%') < 0 && strings.IndexByte(s.path, ';') < 0 {
		return false
	}
	paths := append(make([]string, 0, 12), s.path) // as services may read it
	add := func(path string) bool {
		path, err := Normalize(path)
		if !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
		return err == nil || errors.Is(err, ErrEncodedSlash)
	}
	valid := true
	if !s.m.AsWritten {
		if slash := strings.ReplaceAll(s.path, "%2F", "/"); slash != s.path {
			valid = add(slash)
		}
		if strings.Contains(s.path, "%5C") {
			valid = add(slashes.Replace(s.path)) && valid
		}
	}
	for _, path := range paths {
		if plain := withoutControls(path); plain != path {
			valid = add(plain) && valid
		}
	}
	onlyParameters := len(paths) == 1
	if hasParameters(s.path) && !r.hasParameterPattern(s.m) {
		for _, path := range paths {
			valid = valid && add(withoutParameters(path))
		}
	}
	if !valid {
		return true
	}
	found := others{route: -1}
	for _, path := range paths[1:] {
		found.add(r, host, path, s.method, s)
	}
	onlyParameters = onlyParameters && found.route >= 0
	if overridden {
		for method := range r.Overrides(s.method, s.header) {
			for _, path := range paths {
				found.add(r, host, path, method, s)
			}
		}
	}
	if found.route >= 0 && !found.unclear {
		s.m.other, s.m.hasOther, s.m.byParameters = found.route, true, onlyParameters
	}
	return found.route >= 0 || found.unclear
}

var slashes = strings.NewReplacer("%2F", "/", "%5C", "/")

// others collects where the other readings of a request lead.
type others struct {
	route   int  // one that s has not found; -1: none
	unclear bool // they lead to no route, to several, or to one that depends on the caller
}

// add looks for the routes of a request with this path and method.
func (o *others) add(r *Router, host, path, method string, s *search) {
	m := s.m.Fresh()
	r.match(host, &search{path: path, method: method, header: s.header, m: &m})
	switch {
	case slices.Equal(m.candidates, s.m.candidates):
	case r.isCertain(&m) && r.isCertain(s.m) && (o.route < 0 || o.route == m.candidates[0]):
		o.route = m.candidates[0]
	default:
		o.unclear = true
	}
}

// isCertain reports whether a match has the same route for every caller.
func (r *Router) isCertain(m *Match) bool {
	return len(m.candidates) == 1 && r.routes[m.candidates[0]].audience() == 0
}

// Readings are the ways in which some services read a normalised path: with decoded slashes, unless those are kept as
// written, without path parameters, and without control characters.
func Readings(asWritten bool) []func(path string) string {
	if asWritten {
		return readings[1:]
	}
	return readings[:]
}

var readings = [...]func(path string) string{
	func(path string) string {
		if strings.IndexByte(path, '%') < 0 {
			return path
		}
		path, _ = Normalize(slashes.Replace(path))
		return path
	},
	func(path string) string {
		if !hasParameters(path) {
			return path
		}
		path, _ = Normalize(withoutParameters(path))
		return path
	},
	func(path string) string {
		if plain := withoutControls(path); plain != path {
			path, _ = Normalize(plain)
		}
		return path
	},
}

// hasParameterPattern reports whether a matched pattern has a path parameter itself. Its author knows how the
// service reads it.
func (r *Router) hasParameterPattern(m *Match) bool {
	return slices.ContainsFunc(m.candidates, func(i int) bool {
		return slices.ContainsFunc(r.routes[i].path.Segments, func(s conf.Segment) bool {
			return strings.Contains(s.Text, ";")
		})
	})
}

// hasParameters reports whether a normalised path has a semicolon. An encoded one counts, because a proxy between
// the gateway and the service may decode it.
func hasParameters(path string) bool {
	return strings.IndexByte(path, ';') >= 0 || strings.IndexByte(path, '%') >= 0 && strings.Contains(path, "%3B")
}

// withoutParameters cuts each segment of a normalised path at its first semicolon.
func withoutParameters(path string) string {
	var out strings.Builder
	for segment := range strings.SplitSeq(path[1:], "/") {
		segment, _, _ = strings.Cut(segment, ";")
		segment, _, _ = strings.Cut(segment, "%3B")
		out.WriteString("/" + segment)
	}
	return out.String()
}
