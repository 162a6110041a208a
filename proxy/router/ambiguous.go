package router

import (
	"errors"
	"iter"
	"net/http"
	"slices"
	"strings"

	"sluice/conf"
	"sluice/proxy/wire/h1"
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
			for _, value := range h[name] {
				override := r.Method(strings.TrimSpace(value))
				if h1.IsToken(override) && !yield(override) {
					return
				}
			}
		}
	}
}

// ambiguous reports whether a service could read the request as one for other routes: because it reads the path in
// another way, or lets a field override the method. s is the search that found a route.
func (r *Router) ambiguous(s *search) bool {
	mayOverride := s.method == http.MethodPost && r.anyMethods
	plainPath := s.firstEscape == len(s.path) && strings.IndexByte(s.path, ';') < 0
	if plainPath && !mayOverride && !r.mayRepeatRoot(s) {
		return false
	}
	var buf [maxReadings]string
	paths, onlyParameters, valid := r.pathReadings(s, buf[:0])
	if !valid {
		return true
	}
	found := otherRoutes{route: -1}
	found.addRootless(r, s, s)
	for _, path := range paths[1:] {
		found.add(r, path, s.method, s)
	}
	byParameters := onlyParameters && found.route >= 0
	if mayOverride {
		for method := range r.Overrides(s.method, s.header) {
			for _, path := range paths {
				found.add(r, path, method, s)
			}
		}
	}
	if found.unclear {
		return true
	}
	if found.route < 0 {
		return false
	}
	s.m.other = found.route
	s.m.hasOther = true
	s.m.byParameters = byParameters && !found.rootless
	return true
}

// maxReadings is the most paths that pathReadings finds: three ways to read slashes, each with and without control
// characters, and each of these with and without parameters.
const maxReadings = 3 * 2 * 2

// pathReadings returns the path of s, followed by the other paths that services may read for it, in the memory of buf.
// Some services decode slashes before they split the path, as WSGI and ASGI require. Some drop control characters.
// Servlet containers drop path parameters (RFC 3986 §3.3).
//
// onlyParameters says that the paths differ in nothing but their parameters. valid is false if one of the readings
// cannot be normalised.
func (r *Router) pathReadings(s *search, buf []string) (paths []string, onlyParameters, valid bool) {
	paths = append(buf, s.path)
	valid = true
	add := func(reading string) {
		path, err := Normalize(reading)
		switch {
		case err != nil && !errors.Is(err, ErrEncodedSlash):
			valid = false
		case !slices.Contains(paths, path):
			paths = append(paths, path)
		}
	}
	if !s.m.AsWritten {
		if decoded := strings.ReplaceAll(s.path, "%2F", "/"); decoded != s.path {
			add(decoded)
		}
		if strings.Contains(s.path, "%5C") {
			add(slashes.Replace(s.path))
		}
	}
	for _, path := range paths {
		if plain := withoutControls(path); plain != path {
			add(plain)
		}
	}
	onlyParameters = len(paths) == 1
	if hasParameters(s.path) && !r.hasParameterPattern(s.m) {
		for _, path := range paths {
			add(withoutParameters(path))
		}
	}
	return paths, onlyParameters, valid
}

var slashes = strings.NewReplacer("%2F", "/", "%5C", "/")

// otherRoutes collects where the other readings of a request lead.
type otherRoutes struct {
	route    int  // one that the request's own search has not found; -1: none
	unclear  bool // they lead to no route, to several, or to one that depends on the caller
	rootless bool // the removal of a root changes the route of a reading
}

// add searches for the routes of a request with this path and method, and compares them with those that own has found.
func (o *otherRoutes) add(r *Router, path, method string, own *search) {
	m := own.m.Fresh()
	reading := search{path: path, method: method, header: own.header, m: &m}
	r.match(own.host, &reading)
	o.compare(r, &m, own.m)
	o.addRootless(r, &reading, own)
}

// addRootless does the same for the paths that the services of a reading's routes see after removing their root.
func (o *otherRoutes) addRootless(r *Router, reading, own *search) {
	for _, i := range reading.m.candidates {
		rt := r.routes[i]
		path, repeats := rt.root.remove(reading.path)
		if !repeats {
			continue
		}
		own.m.repeatsRoot = true
		m := own.m.Fresh()
		r.match(own.host, &search{path: path, method: reading.method, header: own.header, m: &m})
		if slices.Equal(m.candidates, reading.m.candidates) || r.keepsRepeatedRoot(rt, &m) {
			continue
		}
		o.rootless = true
		o.compare(r, &m, own.m)
	}
}

// compare notes the routes of another reading, unless they are the request's own.
func (o *otherRoutes) compare(r *Router, other, own *Match) {
	if slices.Equal(other.candidates, own.candidates) {
		return
	}
	certain := r.isCertain(other) && r.isCertain(own)
	if !certain || (o.route >= 0 && o.route != other.candidates[0]) {
		o.unclear = true
		return
	}
	o.route = other.candidates[0]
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
	if strings.IndexByte(path, ';') >= 0 {
		return true
	}
	return strings.IndexByte(path, '%') >= 0 && strings.Contains(path, "%3B")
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
