package conf

import (
	"fmt"
	"strings"
	"testing"
)

// verdict returns "error: …" or "warning: …" with the problems at or below path, or "" when there is none.
func verdict(text, path string, env ...string) string {
	_, problems := Parse("f", []byte(text), variables(env...))
	var said []string
	for _, p := range problems {
		if strings.HasPrefix(p.Path, path) {
			said = append(said, p.Severity.String()+": "+p.Message+"; "+p.Hint)
		}
	}
	return strings.Join(said, "\n")
}

func TestPathsOfOtherRouters(t *testing.T) {
	const beside = "auth: {api_keys: {}}\n" + oneService + "routes:\n- {path: '%s', service: s}\n- {path: /*, service: s, auth: %s}\n"
	for path, meant := range map[string]string{
		"/users/:id": "/users/{id}", "/:org/x/:id(\u0031)/*": "/{org}/x/{id}/*", "/users/<id>": "/users/{id}", "/users/<int:user_id>/": "/users/{user_id}/",
		"/users/[id]": "/users/{id}", "/docs/[...slug]": "/docs/*", "/users/$userId": "/users/{userId}", "/users/[0-9]+": "/users/{name}",
		"/users/.+": "/users/{name}", "/(admin|ops)/*": "/{name}/*", "/admin$": "/{name}", "/admin/...": "/admin/*",
		"/a,/b": "a route for each", "/admin\u200b/*": "U+200B", "/admin\u00a0": "U+00A0",
	} {
		if got := verdict(fmt.Sprintf(beside, path, "required"), "routes[0]"); !strings.HasPrefix(got, "warning") || !strings.Contains(got, meant) {
			t.Errorf("%s beside a closed route: %q", path, got)
		}
		if d, _ := Parse("f", fmt.Appendf(nil, beside, path, "required"), nil); d.Routes[0].Path != path {
			t.Errorf("%s has become %s, although it left nothing open", path, d.Routes[0].Path)
		}
		// Beside an open route, it either protects what was meant or is refused.
		d, problems := Parse("f", fmt.Appendf(nil, beside, path, "none"), nil)
		refused := strings.ContainsAny(path, "(+,\u200b\u00a0") || path == "/admin$"
		if !strings.Contains(fmt.Sprint(problems), "routes[1] in line 5") || refused != (d == nil) || d != nil && d.Routes[0].Path != meant {
			t.Errorf("%s beside an open route: %v", path, problems)
		}
	}
	for _, path := range []string{
		"/v1/things:batchGet", "/odata/$metadata", "/Products(1)", "/@me", "/~joe/*", "/a+b", "/v1.2/x", "/%3Aid", "/münchen", "/a,b", "/metrics", "/c++/*",
	} {
		if got := verdict(fmt.Sprintf(beside, path, "none"), "routes[0]"); got != "" {
			t.Errorf("%s: %q", path, got)
		}
	}
}

func TestAMisreadRouteIsRefusedOnlyWhenItLeavesSomethingOpen(t *testing.T) {
	const open = ", {path: /*, service: s, auth: none}"
	for routes, want := range map[string]string{
		"{path: '/u/.+', service: s, require: [a]}, {path: /*, service: s}":                                "error",
		"{path: '/u/.+', respond: {status: 403}}" + open:                                                   "error",
		"{path: '/u/.+', service: s, auth: none, ip: {deny: [0.0.0.0/0]}}" + open:                          "error",
		"{path: '/u/.+', service: s, host: a.x}, {path: /*, service: s, auth: none, host: '*.x'}":          "error",
		"{path: /u, service: s, methods: [ANY]}" + open:                                                    "error",
		"{path: /u, respond: {status: 403}, headers: {X-A: \"b\u200b\"}}" + open:                           "error.*zero-width",
		"{path: '/u/:id', service: s, auth: none}" + open:                                                  "warning",
		"{path: '/u/:id', service: s}, {path: /u/*, service: s}" + open:                                    "warning",
		"{path: '/u/:id', service: s, host: a.x}, {path: /*, service: s, auth: none, host: b.x}":           "warning",
		"{path: '/u/:id', service: s}, {path: /*, respond: {status: 404}}":                                 "warning",
		"{path: '/u/:id', service: s, auth: none, ip: {deny: [10.0.0.0/8]}}, {path: '/u/{x}', service: s}": "error",
		"{path: '/u/:id', service: s}, {path: /*, service: s, auth: none, ip: {deny: [10.0.0.0/8]}}":       "error",
		"{path: /Patient/$everything, service: s}" + open:                                                  "warning",
		"{path: /u, service: s, headers: {X-A: '^v[12]$'}}" + open:                                         "warning",
		"{path: /u, service: s, tenants: ['*']}":                                                           "warning",
		"{path: /u, service: s, host: _}":                                                                  "warning",
		"{path: /api/, service: s, strip: /api}":                                                           "warning.*write /api/*",
		"{path: /api, service: s, strip: /api}":                                                            "warning.*write /api/*",
		"{path: /, service: s}":                                                                            "warning.*write /*",
		"{path: /admin/, service: s}" + open:                                                               "warning.*without this route's protection",
		"{path: /items/, service: s}, {path: '/items/{id}', service: s}" + open:                            "",
		"{path: /files/, methods: [POST], service: s, max_body: 100MiB}":                                   "",
		"{path: /files/, service: s, max_body: 100MiB}":                                                    "warning.*write /files/*",
		"{path: /, redirect: /docs}" + open:                                                                "",
		"{path: /u, service: s, headers: {Accept: '*/*', X-A: '*', X-B: text/*}}" + open:                   "",
	} {
		got := verdict("auth: {api_keys: {}}\n"+oneService+"routes: ["+routes+"]", "routes[0]")
		begin, part, _ := strings.Cut(want, ".*")
		if !strings.HasPrefix(got, begin) || !strings.Contains(got, part) || want == "" && got != "" ||
			strings.Contains(got, "error") != strings.Contains(want, "error") {
			t.Errorf("%s: %q, want %s", routes, got, want)
		}
	}
}

func TestAReferenceOfAnotherToolIsNeverTheOperatorsToken(t *testing.T) {
	for _, text := range []string{
		"{{ .Values.adminToken }}", `{{ env "TOKEN" }}`, "{{admin_token}}", "{env.ADMIN_TOKEN}", "{$ADMIN_TOKEN}", "{file./run/secrets/t}",
		"{vault://env/admin-token}", "$ENV://ADMIN_TOKEN", "$(ADMIN_TOKEN)", "$(cat /run/secrets/t)", "%ADMIN_TOKEN%", "<your token>",
		"/run/secrets/admin_token", "file:///run/secrets/t", "@/run/secrets/t", "op://vault/item/token", "vault:secret/data/a#b",
		"ENC[AES256_GCM,data:abc]", "os.environ/ADMIN_TOKEN", "__ADMIN_TOKEN__", "${V}",
	} {
		got := verdict("admin: {token: '"+text+"'}", "admin.token", "V", "${OTHER}")
		if !strings.HasPrefix(got, "error") || !strings.Contains(got, "${") || strings.Contains(got, text) {
			t.Errorf("%s: %q", text, got)
		}
		if got := verdict("redis: {addresses: ['a:1'], password: '"+text+"'}", "redis.password", "V", "${OTHER}"); !strings.HasPrefix(got, "warning") {
			t.Errorf("%s as a password: %q", text, got)
		}
	}
	for _, text := range []string{"0123456789abcdef", "/Zm9vYmFy+0123456789==", "p@ss{w0rd}$%^&*(0123)", "@0123456789abcdef", "$2y$10$ABCdefghijklmnop"} {
		if got := verdict("admin: {token: '"+text+"'}", "admin.token"); got != "" {
			t.Errorf("%s: %q", text, got)
		}
	}
}

func TestTextOfOtherToolsIsNamed(t *testing.T) {
	const route = oneService + "routes: [{path: /*, service: s, auth: none, %s}]"
	for text, want := range map[string]string{
		"node: {name: $POD_NAME}":                                           "write ${NAME}",
		"node: {name: “a”}":                                                 "typographic quotes",
		"node: {name: a\u00a0}":                                             "no-break space",
		"node:\u00a0{name: a}\nlogs: {}":                                    "column 6 has a no-break space",
		"logs:\n\u00a0\u00a0level: warn":                                    "column 1 has a no-break space",
		"logs: {level: warn\u200b}":                                         "zero-width space",
		"tiers: {gold\u2060: {requests: 1}}":                                "the name has an invisible",
		"tiers: {'${TIER}': {requests: 1}}":                                 "not replaced in names",
		"auth: {cache_tokens: $TOKENS}":                                     "without braces",
		"admin: {token_file: /run/secrets/a}":                               "write token: ${file:PATH}",
		"admin: {token: !secret a}":                                         "${file:PATH}",
		"routes: !include routes.yaml":                                      "write include: FILE",
		"routes: [{include: routes.yaml}]":                                  "write include: FILE",
		"// a comment\nlogs: {}\n// another":                                "begin a comment with #",
		"{\n// a\n\"logs\": {\"level\" \"warn\"}}":                          "f:3:",
		"routes: [{host: *.example.com}]":                                   "in quotes",
		"store: {url: 'postgres://a:p%41ss@db/d'}":                          "%25",
		"store: {url: 'postgresql+asyncpg://a@db/d'}":                       "begin it with postgres://",
		"store: {url: 'postgres://a@db/d?schema=public'}":                   "search_path",
		"store: {url: 'sqlite:///./app.db'}":                                "two slashes",
		"auth: {issuers: [{issuer: 'https://ü.de', audience: a}]}":          "xn--",
		fmt.Sprintf(route, "set_headers: {X-Ip: $remote_addr}"):             "variable of nginx",
		fmt.Sprintf(route, "request: {path: {match: '^/a/(.*)', to: /$1}}"): "{match.1}",
		"routes: [{path: '~ ^/a'}]":                                         "regular expression",
		"routes: [{path: '/a/{rest:path}'}]":                                "write /prefix/*",
	} {
		if _, problems := Parse("f", []byte(text), nil); !strings.Contains(fmt.Sprint(problems), want) {
			t.Errorf("%q: %v, want %q", text, problems, want)
		}
	}
	for _, text := range []string{
		"store: {url: 'postgres://a:p%40%2Fss%25@db/d'}", "store: {url: 'sqlite:///var/lib/a.db'}", "node: {name: \"👩\u200d💻 US$ 5\"}",
		"headers: {set: {X-A: \"default-src 'self'\"}}",
	} {
		if _, problems := Parse("f", []byte(text+"\nroutes: [{path: /, respond: {text: \"5\u00a0€ $HOME\"}}]"), nil); len(problems) > 0 {
			t.Errorf("%q: %v", text, problems)
		}
	}
}

func TestEveryOneOfManyMisreadRoutesProtects(t *testing.T) {
	text := "auth: {api_keys: {}}\n" + oneService + "routes:\n- {path: /*, service: s, auth: none}\n"
	for i := range 2 * maxProblems {
		text += fmt.Sprintf("- {path: '/api/%d/:id', service: s, methods: [GET]}\n- {path: '/api/%[1]d/:id', service: s}\n", i)
	}
	d, problems := Parse("f", []byte(text), nil)
	if d == nil {
		t.Fatal(problems.Err())
	}
	for _, rt := range d.Routes[1:] {
		if !strings.HasSuffix(rt.Path, "/{id}") {
			t.Fatalf("%s matches nothing", rt.Path)
		}
	}
	if d, _ := Parse("f", []byte(text+"- {path: '/api/0/{x}', service: s, auth: none}"), nil); d != nil {
		t.Error("two routes for the same requests are accepted")
	}
}
