package conf

import (
	"fmt"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
)

// checkSideEffects checks that a series of files leaves one warning with a text in it, or none if the text is empty.
func checkSideEffects(t *testing.T, want string, files ...string) {
	t.Helper()
	var effects SideEffects
	var got Problems
	before, _ := lossesIn(t, files[0])
	for _, file := range files[1:] {
		after, _ := lossesIn(t, file)
		effects, got = effects.With(before, after).In(after)
		before = after
	}
	if want == "" && len(got) == 0 {
		return
	}
	if want == "" || len(got) != 1 || !got[0].Advisory || !strings.Contains(got[0].Error(), want) {
		t.Errorf("got %v, want %q after\n%s", got, want, strings.Join(files, "\n"))
	}
}

func TestAnEditSaysWhomItLetsIn(t *testing.T) {
	const (
		admin    = "/* | /a/*, require: [x]"
		narrowed = admin + " > " + admin + ", methods: [GET, POST]"
		closed   = admin + ", methods: [GET, POST] | /a/*, respond: {status: 403}"
		reopened = closed + " | /a/x, methods: [DELETE]"
		lost     = "requests of the route /a/* without its require"
	)
	for _, c := range []struct{ files, want string }{
		{narrowed, "routes[0]: now serves PUT, PATCH and DELETE " + lost},
		{narrowed + " > /b | " + admin + ", methods: [GET, POST]", "routes[1]: now serves PUT, PATCH and DELETE " + lost},
		{narrowed + " > " + admin, ""},
		{narrowed + " | /a/*, respond: {status: 403}", ""},
		{closed + " > " + reopened, "routes[3]: now serves DELETE requests of the route /a/* without its respond"},
		{closed + " > " + reopened + ", auth: required", "without its respond"},
		{closed + " > " + reopened + ", require: [x]", ""},
		{closed + " > " + reopened + " > " + reopened + ", require: []", ""},
		{closed + " > " + closed + " | /b", ""},
		{"/a, respond: {status: 401} > /a, respond: {status: 401} | /*, host: a.test", "without its respond"},
		{"/*, respond: {status: 405} > /*, respond: {status: 405} | /a", "add `require: []`"},
		{"/*, respond: {status: 404} > /*, respond: {status: 404} | /a", ""},
		{admin + " > " + admin + ", methods: [GET, POST, PUT, PATCH, DELETE]", "serves requests with other methods"},
		{`/*, allow: 'tier == "a"' | /a, allow: 'tier == "b"' > /*, allow: 'tier == "a"'`, "may let in further callers"},
		{admin + " > /*", "now serves " + lost},
		{admin + " > /*, require: [y]", lost},
		{admin + " > /*, require: [x, y]", ""},
		{admin + " > /* | /a, require: [x]", lost},
		{admin + " > " + admin + ", host: a.test", lost},
		{admin + " > " + admin + ", headers: {V: 1}", lost},
		{admin + " > " + admin + ", tenants: [acme]", lost},
		{admin + " > /*, host: a.test | /a/*, require: [x]", lost},
		{admin + " > " + admin + " | /a/b, require: []", ""},
		{admin + " > /* | /a/*", ""},
		{admin + ", methods: [GET] > " + admin, ""},
		{admin + ", methods: [GET, PUT] > " + admin + ", methods: [GET] | /a/*, require: [x], methods: [PUT]", ""},
		{"'/{org}/b' | /a/*, require: [x] > '/{org}/b'", lost},
		{"/* | /a, auth: none, methods: [GET] > /* | /a, auth: none", "may let in callers without a valid credential"},
		{"/a/b | /a/*, auth: none, methods: [PUT] > /a/b | /a/b, auth: none, methods: [PUT]", "without its auth"},
		{"/* | /a/b, auth: none > /* | /a/*, auth: none", "may let in callers without a valid credential"},
		{"/* | /a, auth: none > /*", ""},
		{"/*, auth: none | /a, auth: optional > /*, auth: none", "without its auth"},
		{"/* | /a, respond: {status: 404} > /*", "without its respond"},
		{"/* | /a, ip: {allow: [10.0.0.0/8]}, https_only: true > /*", "may let in plain HTTP and further addresses"},
		{"/* | '/${UNSET:-a}', require: [x] > /*", "the route /${UNSET"},
		{"/a/*, headers: {A: 1}, require: [x] | /a/*, headers: {B: 1} > " +
			"/a/*, headers: {B: 1} | /a/*, headers: {A: 1}, require: [x]", lost},
	} {
		var files []string
		for routes := range strings.SplitSeq(c.files, " > ") {
			files = append(files, fileWithRoutes(routes))
		}
		checkSideEffects(t, c.want, files...)
	}
}

func TestARenamedTenantHeaderIsNamedWhileItPasses(t *testing.T) {
	file := func(name, routes string) string {
		return strings.Replace(fileWithRoutes(routes), "auth: {", "auth: {tenant_header: {name: "+name+"}, ", 1)
	}
	first := file("X-Team", "/*")
	checkSideEffects(t, "own X-Team now reaches", first, file("X-Org", "/*"), file("X-Org", "/a"))
	checkSideEffects(t, "own X-Team now reaches", fileWithRoutes("/*"), first, fileWithRoutes("/*"))
	checkSideEffects(t, "", first, file("X-Org", `/*, set_headers: {X-Team: ""}`))
	const remedy = `request: {headers: {set: {X-Team: "{tenant}"}}}`
	checkSideEffects(t, remedy, first, file("X-Org", "/*, request: {headers: {add: {X-Team: a}}}"))
	checkSideEffects(t, "", first, file("X-Org", "/*, "+remedy))
	checkSideEffects(t, "", first, file("X-Org", "/*, auth: none, request: {headers: {remove: [x-team]}}"))
	checkSideEffects(t, "", first, file("x-team", "/*"))
	checkSideEffects(t, "", fileWithRoutes("/*"), first) // no client's X-Tenant-ID passes
}

func TestANewClientCASaysWhomItLocksOut(t *testing.T) {
	file := func(client string) string {
		return fileWithRoutes("/*") +
			"listeners: [{address: ':443', tls: {certificates: [{cert: c, key: k}]" + client + "}}]"
	}
	unwritten := file(", client: {ca: c}")
	checkSideEffects(t, "mode: optional", file(""), unwritten)
	checkSideEffects(t, "", file(""), unwritten, file(", client: {ca: c, mode: required}"))
	checkSideEffects(t, "", file(""), file(", client: {ca: c, mode: optional}"))
	checkSideEffects(t, "", unwritten, file(", client: {ca: d}"))
}

// The search has a number of steps that is linear in the routes, so a complete one has taken linear time.
func TestLargeEditsAreComparedOrSaidToBeTooLarge(t *testing.T) {
	long.Test(t)
	const routes = 40_000
	byPath := func(name string) Route { return Route{Path: "/" + name + "/*"} }
	byTenant := func(name string) Route { return Route{Path: "/a", Tenants: []string{name}} }
	for name, c := range map[string]struct {
		route    func(string) Route
		narrowed int
		complete bool
	}{
		"all paths":    {byPath, routes, true},
		"one variant":  {byTenant, 1, true},
		"all variants": {byTenant, routes, false},
	} {
		t.Run(name, func(t *testing.T) {
			before, after := make([]Route, routes+1), make([]Route, routes+1)
			for i := range routes {
				before[i] = c.route(fmt.Sprint("r", i))
				after[i] = before[i]
				if i < c.narrowed {
					after[i].Methods = []string{"POST"}
				}
			}
			before[routes].Path, after[routes].Path = "/*", "/*"
			before[0].Allow, after[0].Allow = "false", "false"
			moves, complete := openingMoves(before, &Document{Routes: after})
			if len(moves) == 0 || complete != c.complete {
				t.Errorf("got %d moves, and complete is %t", len(moves), complete)
			}
		})
	}
}
