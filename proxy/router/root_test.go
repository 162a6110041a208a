package router

import (
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"

	"sluice/conf"
	"sluice/internal/testkit/long"
)

func TestARepeatedRootIsOneMoreReading(t *testing.T) {
	r := Compile([]conf.Route{
		{Path: "/api/*", Strip: "/api"},
		{Path: "/api/admin/*", Strip: "/api"},
		{Path: "/api/export", Strip: "/api"},
		{Path: "/a/b/*", Strip: "/a/b"},
		{Path: "/a/b/admin/*", Strip: "/a/b"},
		{Path: "/%40me/*", Strip: "/%40me"},
		{Path: "/@me/admin/*", Strip: "/@me"},
		{Path: "/orgs/{org}/items", Strip: "/orgs"},
		{Path: "/kept/*"},
		{Path: "/kept/admin/*"},

		// These services have paths that begin with their prefix.
		{Path: "/v1/*", Strip: "/v1"},
		{Path: "/v1/admin/*", Strip: "/v1"},
		{Path: "/v1/users/*", Strip: "/v1"},
		{Path: "/v1/v1/*", Strip: "/v1"},
		{Path: "/v1/v1/users/*", Strip: "/v1"},
		{Path: "/only/only/*", Strip: "/only"},
	})
	const none, unclear = "", "unclear"
	for path, want := range map[string]string{
		"/api/api/admin/x": "/api/admin/*", "/api/api/admin": "/api/admin/*", "/api/api/export": "/api/export",
		"/api/api%2Fadmin/x": "/api/admin/*", "/api/api;a/admin": "/api/admin/*", "/api/api/export%0A": "/api/export",
		"/a/b/a/b/admin": "/a/b/admin/*", "/@me/@me/admin": "/@me/admin/*", "/@me/%40me/admin": "/@me/admin/*",

		"/api/api/items": none, "/api/api": none, "/api/api/": none, "/api/apis/admin": none, "/api/x/api/admin": none,
		"/api/api/api/admin": none, // the service removes its root once
		"/a/b/a/admin":       none, "/a/b/b/admin": none, "/kept/kept/admin": none,

		"/orgs/acme/items": none, "/orgs/orgs/items": unclear, // no route leads to the service's /items

		"/v1/v1/x": none, "/v1/v1/users/7": none, "/only/only/x": none, "/v1/v1/admin/x": "/v1/admin/*",
	} {
		var m Match
		outcome := r.Match("h", path, "GET", nil, &m)
		got := none
		switch other, byParameters, ok := m.Other(); {
		case outcome == Found:
		case outcome == Ambiguous && ok && !byParameters:
			got = patternText(r.routes[other].path)
		default:
			got = unclear
		}
		if got != want {
			t.Errorf("%s: the other route is %q, want %q", path, got, want)
		}
	}
}

func patternText(p conf.PathPattern) (text string) {
	for _, s := range p.Segments {
		text += "/" + s.Text
	}
	if p.Rest {
		text += "/*"
	}
	return text
}

// starlettePath returns the path by which Starlette chooses a handler, behind a route that strips its root_path.
func starlettePath(written, root string) string {
	segments := strings.Split(written, "/")[1+strings.Count(root, "/"):]
	path, _ := url.PathUnescape("/" + strings.Join(segments, "/"))
	if path == root || strings.HasPrefix(path, root+"/") {
		return path[len(root):]
	}
	return path
}

// However a client spells a path, the router names the route of the handler that Starlette runs, or no route at all.
func TestInvariant4_TheRouteOfStarlettesHandlerIsFound(t *testing.T) {
	long.Test(t)
	g := generator{rand.New(rand.NewPCG(1, 0))}
	repeated := 0
	for range 100 {
		root := pick(g, "/r", "/r", "/r/s")
		specs := []conf.Route{{Path: root + "/*", Strip: root}}
		for _, below := range g.subset("/a/*", "/a/b", "/b", "/{x}/b", "/b/{x}/*", "/{x}/{y}/a") {
			specs = append(specs, conf.Route{Path: root + below, Strip: root})
		}
		r := Compile(specs)
		for range 200 {
			written := root + pick(g, root, root, root, "/%72", "")
			for range g.IntN(5) {
				written += pick(g, "/", "/", "/", "/", "%2F", "//") + pick(g, "a", "a", "b", "b", "r", "s", "%61", "..", ".")
			}
			normal, _ := Normalize(written)
			var m Match
			outcome := r.Match("h", normal, "GET", nil, &m)
			other, _, hasOther := m.Other()
			if outcome != Found && !hasOther {
				continue
			}
			named := slices.Clone(m.Candidates())
			if hasOther {
				named = append(named, other)
			}
			forwarded := written
			if r.Compare("h", written, named[0]) == OtherMeaning {
				forwarded = normal
			}
			handler := starlettePath(forwarded, root)
			want := oracle(specs, request{path: root + handler, method: "GET"})[0]
			if !slices.Contains(named, want) {
				t.Fatalf("%s runs the handler %s of the route %s, but the router names %v of %+v",
					written, handler, specs[want].Path, named, specs)
			}
			if m.RepeatsRoot() && hasOther {
				repeated++
			}
		}
	}
	if repeated < 1000 {
		t.Errorf("only %d paths have led to a second route by their root", repeated)
	}
}
