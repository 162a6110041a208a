package rule

import (
	"net/http"
	"strings"
	"testing"
)

type hidden string

func (h hidden) Hides(name string) bool { return name == string(h) }

func member() *Input {
	return &Input{
		Tenant: "acme", Tier: "premium", Subject: "auth0|ann", Permissions: []string{"read"},
		Claims: map[string]any{
			"level": 3.0, "verified": true, "https://acme.example/roles": []any{"editor"}, "org": map[string]any{"id": "7"},
		},
		Method: "GET", Host: "api.test", Path: "/orgs/acme/Items",
		Header: http.Header{
			"X-Groups": {"dev,ops"}, "X-Twice": {"a", "b"}, "X-Mode": {"read"}, "X_mode": {"write"}, "X-Own": {"forged"},
		},
		Hidden: hidden("X-Own"),
	}
}

func TestOnlyTrueAllows(t *testing.T) {
	for _, c := range []struct {
		in         *Input
		text, want string
	}{
		{member(), `request.path.startsWith("/orgs/" + tenant + "/")`, ""},
		{member(), `request.method in ["PUT", "POST"]`, "it is false"},
		{member(), `"read" in permissions && tier == "premium" && subject.endsWith("ann")`, ""},
		{member(), `claims.level >= 3 && claims.level == 3 && claims.org.id == "7"`, ""},
		{member(), `claims["https://acme.example/roles"].exists(r, r == "editor")`, ""},
		{member(), `claims.verified`, ""},
		{member(), `claims.org.id`, "its value is of type string, not bool"},
		{member(), `claims.absent != "x"`, "no such key: absent"},
		{member(), `!has(claims.absent) && request.host.matches("^api[.]")`, ""},
		{member(), `request.path.lowerAscii().endsWith("/items")`, ""},
		{member(), `"ops" in request.headers["x-groups"].split(",") && "X-GROUPS" in request.headers`, ""},
		{member(), `request.headers["x-twice"] == "a, b" && request.headers["x-mode"] == "read, write"`, ""},
		{member(), `"x-own" in request.headers`, "it is false"},
		{member(), `request.headers["x-own"] != ""`, "no such key: x-own"},
		{member(), `size(request.headers) == 3 && request.headers.all(name, name.startsWith("x-"))`, ""},
		{&Input{Path: "/orgs/acme"}, `request.path.startsWith("/orgs/" + tenant)`, "the caller has no tenant"},
		{&Input{}, `subject != "eve"`, "the caller has no subject"},
		{&Input{Method: "GET"}, `tenant == "acme" || request.method == "GET"`, ""},
		{&Input{}, `!has(claims.sub) && size(permissions) == 0`, ""},
	} {
		r, problems := Compile(c.text)
		if r == nil {
			t.Errorf("%s: %v", c.text, problems)
			continue
		}
		got := ""
		if err := r.Check(c.in); err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.text, got, c.want)
		}
	}
}

func TestProblemsHavePlaceAndType(t *testing.T) {
	for _, c := range []struct {
		text, at, want string
		compiles       bool
	}{
		{`"é" == tennant`, "tennant", `there is no variable or function "tennant"`, false},
		{`request.pth == "/"`, "request", "request has no such member", false},
		{"tier == \"a\" &&\n  tenant == 7", "== 7", "== is not defined for the types (string, int)", false},
		{`tenant in "acme"`, "in ", "in is not defined for the types (string, string)", false},
		{`tenant`, "tenant", "the rule is of type string, not bool", false},
		{`tenant = "acme"`, "= ", "not an expression of CEL", false},
		{`request.path.matches("(")`, "request", "missing closing )", false},
		{`request.path.startsWith("/orgs/" + tenant)`, "tenant", "acme-corp", true},
	} {
		r, problems := Compile(c.text)
		if (r != nil) != c.compiles || len(problems) != 1 || !strings.Contains(problems[0].Message, c.want) ||
			!strings.HasPrefix(c.text[problems[0].Offset:], c.at) {
			t.Errorf("%s: got %+v, want %q at %q", c.text, problems, c.want, c.at)
		}
	}
}

func BenchmarkCheck(b *testing.B) {
	for name, text := range map[string]string{
		"path": `request.path.startsWith("/orgs/" + tenant + "/")`,
		"all": `request.path.matches("^/orgs/[a-z]+/") && "editor" in claims["https://acme.example/roles"] && ` +
			`"ops" in request.headers["x-groups"].split(",")`,
	} {
		b.Run(name, func(b *testing.B) {
			r, _ := Compile(text)
			in := member()
			b.ReportAllocs()
			for b.Loop() {
				if err := r.Check(in); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
