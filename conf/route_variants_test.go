package conf

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// crowdedFile returns a file in which many routes share a few paths.
func crowdedFile(r *rand.Rand) string {
	pick := func(texts ...string) string { return texts[r.IntN(len(texts))] }
	rarity := 2 + r.IntN(5)
	maybe := func(texts ...string) string {
		if r.IntN(rarity) != 0 {
			return ""
		}
		return ", " + pick(texts...)
	}
	var routes []string
	for range 2 + r.IntN(40) {
		route := pick("/*", "/*", "/a/*", "/a/b", "'/{x}/b'", "/v1/*, strip: /v1", "/v2/a/*, strip: /v2") +
			maybe("host: a.test", "host: b.test", "host: '*.test'", "host: [b.test, '*.a.test']", "host: [x.a.test, a.test]") +
			maybe("methods: [GET]", "methods: [POST]", "methods: [GET, PUT]", "methods: [HEAD]") +
			maybe("headers: {V: 1}", "headers: {V: 2}", "headers: {V: '*'}", "headers: {V: 1, W: 1}") +
			maybe("tenants: [s]", "tenants: [t]", "tenants: [u, v]", "tiers: [standard]", "tenants: [w], tiers: [standard]")
		if r.IntN(8) == 0 && !strings.Contains(route, "strip") {
			route += pick(", respond: {status: 403}", ", respond: {status: 404}")
		} else {
			route += maybe("service: b", "service: twin") + maybe("require: [p]", "require: [q]", "require: []") +
				maybe(`allow: 'subject == "x"'`, `allow: 'subject == "y"'`, "authorizer: opa", "auth: optional") +
				maybe("ip: {deny: [10.0.0.0/8]}", "https_only: true", "cost: 2", "limit: {requests: 5, per: 1m}")
		}
		routes = append(routes, route)
	}
	const twin = `services: {twin: {upstreams: ["http://a/"]}, `
	for {
		text := strings.Replace(fileWithRoutes(strings.Join(routes, " | ")), "services: {", twin, 1)
		_, problems := Parse("sluice.yaml", []byte(text), nil)
		count := len(routes)
		for _, p := range problems {
			keepsRoutesFromBeingCompared := p.Severity == SeverityError && !p.opens && !strings.Contains(p.Message, "chooses")
			if keepsRoutesFromBeingCompared {
				routes[p.Line-2] = ""
			}
		}
		routes = slices.DeleteFunc(routes, func(route string) bool { return route == "" })
		if len(routes) == count {
			return text
		}
	}
}

func TestTheIndexOfVariantsChangesNoMessage(t *testing.T) {
	defer func(was int) { minIndexed = was }(minIndexed)
	for seed := range uint64(60) {
		text := crowdedFile(rand.New(rand.NewPCG(seed, 1)))
		messages := func(indexed int) string {
			minIndexed = indexed
			_, problems := Parse("sluice.yaml", []byte(text), nil)
			var all strings.Builder
			for _, p := range problems {
				fmt.Fprintln(&all, p.Severity, p.Error())
			}
			return all.String()
		}
		if got, want := messages(1), messages(math.MaxInt); got != want {
			t.Fatalf("seed %d: got\n%s\nwant\n%s\nfor\n%s", seed, got, want, text)
		}
	}
}
