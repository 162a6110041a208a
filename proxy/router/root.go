package router

import (
	"slices"
	"strings"

	"sluice/conf"
)

// root is the prefix that a route strips, and that its service may know as its root path. Starlette, and so FastAPI,
// removes that from each path that begins with it. Such a service reads /api/api/admin as it reads /api/admin.
type root struct {
	text     string         // decoded; "": the route has none
	written  string         // as the configuration has it
	segments []conf.Segment // literals
}

func rootOf(c *conf.Route) (r root) {
	r.written = strings.TrimSuffix(c.Strip, "/")
	r.segments = conf.SplitPath(r.written).Segments
	for _, s := range r.segments {
		r.text += "/" + s.Text
	}
	return r
}

// mayRepeat is a quick test for a path of the route. If it is false, the path does not repeat the root.
func (r *root) mayRepeat(path string) bool {
	n := len(r.text)
	if n == 0 || len(path) < 2*n {
		return false
	}
	return path[n:2*n] == r.text || strings.IndexByte(path[:2*n], '%') >= 0
}

// remove returns a path of the route with its root once, if it has it twice.
func (r *root) remove(path string) (_ string, repeats bool) {
	if !r.mayRepeat(path) {
		return "", false
	}
	forwarded := Strip(path, r.written)
	rest := forwarded[1:]
	for _, s := range r.segments {
		var text string
		text, rest, _ = strings.Cut(rest, "/")
		if !segmentMatches(s, text) {
			return "", false
		}
	}
	return forwarded, true
}

// removeFromBeginning is remove for all paths that begin with these escaped segments. It returns the segments with
// which the results begin.
func (r *root) removeFromBeginning(segments []string) (_ []string, mayRepeat bool) {
	n := len(r.segments)
	if n == 0 || len(segments) < n {
		return nil, false
	}
	end := min(2*n, len(segments))
	for i, text := range segments[n:end] {
		if !segmentMatches(r.segments[i], text) {
			return nil, false
		}
	}
	return slices.Concat(segments[:n], segments[end:]), true
}

// mayRepeatRoot reports whether the path may repeat the root of one of the candidates.
func (r *Router) mayRepeatRoot(s *search) bool {
	for _, i := range s.m.candidates {
		if r.routes[i].root.mayRepeat(s.path) {
			return true
		}
	}
	return false
}

// namesRootTwice reports whether the route's own pattern repeats its root, as /api/api/* does. Its author then knows
// that the service has such paths.
func (r *route) namesRootTwice() bool {
	n := len(r.root.segments)
	return n > 0 && len(r.path.Segments) >= 2*n && slices.Equal(r.path.Segments[n:2*n], r.root.segments)
}

// keepsRepeatedRoot reports whether rt serves a path that repeats its root, whatever rules the routes of the rootless
// path have. It does if it names the root twice, and none of them is narrower at the service.
func (r *Router) keepsRepeatedRoot(rt *route, rootless *Match) bool {
	if !rt.namesRootTwice() {
		return false
	}
	pattern := rt.path
	pattern.Segments = pattern.Segments[len(rt.root.segments):]
	return !slices.ContainsFunc(rootless.candidates, func(i int) bool { return r.routes[i].path.Compare(pattern) < 0 })
}

// Rootless returns the path as which the service of a route may read a normalised one, if that repeats the prefix
// which the route strips. ok is false for other paths, and for a route whose own pattern repeats the prefix.
func (r *Router) Rootless(index int, path string) (_ string, ok bool) {
	rt := r.routes[index]
	if rt.namesRootTwice() {
		return "", false
	}
	return rt.root.remove(path)
}
