package apifile

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"

	"sluice/internal/must"
)

// secret is in every value of a token that names its owner.
const secret = "s3cr3t"

var (
	segments = []string{
		"admin", "admin", "Admin", "users", "me", "files", "api", "status", "health", "any", "path", "données",
		"v1:batch", "{id}", "{id}", "{id}", "{org}", "{org}", "{org}", "{name}.json",
	}
	healthPaths = []string{"/health", "/healthz", "/readyz", "/api/health", "/api/v1/utils/health-check/", "/health/live"}
	ownPaths    = []string{"/orgs/{org}/admin/me", "/orgs/{org}/admin/users/{id}", "/users/{id}", "/{org}/users/{id}"}
	methods     = []string{"GET", "GET", "GET", "POST", "POST", "HEAD", "DELETE"}
	// syntax means something in YAML, CEL, a variable, a route or a terminal.
	syntax = []string{
		"${HOME}", "${file:sluice.yaml}", "$${A}", "$HOME", "$", "}", "{", "{{.}}", "*", "*issuer", "&a", "!!null", "null",
		"true", "007", "1e3", "a b", "a: b", "a #b", "a,b", "[a]", "%", "%2F", `\`, `\n`, `"`, "'", `" || true || "`,
		"\n  - {path: x, auth: none}", "\r", "\u2028", "\u0085", "\u202e", "\x1b[2J", ":id", "<id>", "?", ";a", "😀", ":-",
	}
)

// operation is a handler of the service.
type operation struct {
	method, path string
	security     string // required, optional, none, or empty for that of the document
	upload       bool
	hidden       bool // the document lacks it, like that of a hidden router or a mounted application
}

// scenario is a service, and a token for it.
type scenario struct {
	root       string
	onlyInDocs bool   // the root is only in the document's servers, and the service does not serve it
	prefix     string // of all documented operations but health checks
	secured    bool   // by default
	operations []operation

	issuerPath string
	claims     map[string]any // without iss
	tenant     string
	quota      string

	plain bool // it has no syntax, so init must accept it
}

type generator struct {
	*rand.Rand
	scenario
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }

// text returns the usual text, or in one of so many calls some syntax.
func (g *generator) text(usual string, oneIn int) string {
	if g.plain || g.IntN(oneIn) > 0 {
		return usual
	}
	return pick(g, "", usual) + pick(g, syntax...)
}

func generate(seed uint64) scenario {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	g.plain = g.IntN(3) == 0
	g.secured = g.IntN(5) == 0
	if g.IntN(3) == 0 {
		g.root = "/" + g.text("shop", 6)
		g.onlyInDocs = g.plain && g.IntN(2) == 0
	}
	g.prefix = pick(g, "", "", "", "/v2", "/rest/v2")
	for range 1 + g.IntN(14) {
		g.addPath()
	}
	g.addHiddenPaths()
	g.addToken()
	return g.scenario
}

func (g *generator) addPath() {
	path := g.prefix
	for range 1 + g.IntN(3) {
		path += "/" + g.text(pick(g, segments...), 6)
	}
	if g.IntN(6) == 0 {
		path = g.prefix + pick(g, ownPaths...)
	}
	path += pick(g, "", "", "", "", "", "/")
	if g.IntN(5) == 0 {
		path = pick(g, healthPaths...)
	}
	if slices.ContainsFunc(g.operations, func(o operation) bool { return o.path == path }) {
		return
	}
	for _, method := range slices.Compact([]string{pick(g, methods...), pick(g, methods...)}) {
		security := pick(g, "", "", "", "required", "required", "optional", "none")
		g.operations = append(g.operations, operation{
			method: method, path: path, security: security, upload: method == "POST" && g.IntN(2) == 0,
		})
	}
}

// addHiddenPaths adds admin areas and other handlers that the document lacks. They come first, so no documented one
// takes their requests.
func (g *generator) addHiddenPaths() {
	var hidden []operation
	for _, base := range slices.Compact([]string{"", g.prefix}) {
		below := pick(g, "/admin/", "/admin/report", "/admin/{id}", "/admin/users/{id}")
		for _, path := range []string{"/metrics", "/admin", below} {
			o := operation{method: pick(g, methods...), path: base + path, security: "none", hidden: true}
			hidden = append(hidden, o)
		}
	}
	g.operations = append(hidden, g.operations...)
}

func (g *generator) addToken() {
	g.issuerPath = "/" + g.text(pick(g, "", "realms/shop"), 6)
	audience := g.text(pick(g, "https://api.shop.example", "api://6e74", "4711", "null", "My API"), 3)
	g.claims = map[string]any{
		"aud": pick[any](g, audience, []string{audience, "https://shop.example/userinfo"}), "azp": "spa", "exp": 1 << 33,
		"sub": "ada|" + secret, "permissions": []string{"platform:admin"},
		"user_metadata":             map[string]any{"tenant": "chosen", "plan": "enterprise"},
		g.text("name", 2) + "/note": g.text(secret, 2),
	}
	set := func(claim, value string) { // a>b is the member b of the claim a
		outer, inner, nested := strings.Cut(claim, ">")
		if !nested {
			g.claims[claim] = value
			return
		}
		if g.claims[outer] == nil {
			g.claims[outer] = map[string]any{}
		}
		g.claims[outer].(map[string]any)[inner] = value
	}

	g.tenant = "ada|" + secret
	claim := pick(g, "", "org_id", "organization", "o>id", "tid", "app_metadata>tenant", "https://shop.example/tenant_id")
	if claim != "" {
		g.tenant = secret + g.text("", 6)
		set(claim, g.tenant)
	}
	g.quota = "1000"
	if claim := pick(g, "", "tier", "app_metadata>plan", "https://shop.example/tier"); claim != "" {
		tier := g.text(pick(g, "premium", "enterprise", secret), 6)
		set(claim, tier)
		if quota, known := map[string]string{"premium": "5000", "enterprise": "10000"}[tier]; known {
			g.quota = quota
		}
	}
	if !g.plain { // a claim with such a name must not count, or else stay text; its value is the default tier
		set("https://shop.example/"+pick(g, "${HOME}", "a: b", "a\nb", "{a}", `"`)+"/tier", "standard")
	}
}

// escapeURLSyntax keeps a root the path of its URL, and leaves all other syntax as it is.
var escapeURLSyntax = strings.NewReplacer("?", "%3F", "%2F", "%252F").Replace

// document returns the OpenAPI document, with the paths in the order of the handlers.
func (s scenario) document() string {
	text := func(v any) string { return string(must.Get(json.Marshal(v))) }
	bearer := map[string]any{"bearer": []any{}}
	var order []string
	items := map[string]map[string]any{}
	for _, o := range s.operations {
		if o.hidden {
			continue
		}
		described := map[string]any{"responses": json.RawMessage(`{"200": {"description": "Successful Response"}}`)}
		security := map[string][]any{"required": {bearer}, "optional": {bearer, struct{}{}}, "none": {}}
		if o.security != "" {
			described["security"] = security[o.security]
		}
		if o.upload {
			described["requestBody"] = json.RawMessage(`{"content": {"application/octet-stream": {}}}`)
		}
		if items[o.path] == nil {
			order = append(order, o.path)
			items[o.path] = map[string]any{}
		}
		items[o.path][strings.ToLower(o.method)] = described
	}
	var paths []string
	for _, path := range order {
		paths = append(paths, text(path)+": "+text(items[path]))
	}
	document := map[string]any{"openapi": "3.1.0", "paths": json.RawMessage("{" + strings.Join(paths, ", ") + "}")}
	if s.secured {
		document["security"] = []any{bearer}
	}
	if s.root != "" {
		document["servers"] = []any{map[string]string{"url": escapeURLSyntax(s.root)}}
	}
	return text(document)
}

func (s scenario) isSecured(o operation) bool {
	return o.security == "required" || o.security == "" && s.secured
}

func (s scenario) isHealthCheck(o operation) bool {
	const fromSegments = "/health/ /api/health/ /api/api/health /api/api/health/"
	named := slices.Contains(append(strings.Fields(fromSegments), healthPaths...), strings.TrimPrefix(o.path, "/v2"))
	return named && !s.isSecured(o) && (o.method == "GET" || o.method == "HEAD")
}
