package telemetry

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/expect"
	"sluice/test/internal/gateways"
	"sluice/test/internal/issuers"
	"sluice/test/internal/peers"
)

const curesNode = `
node: {data_dir: "{{.Dir}}/data"}
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
logs: {access: {file: "{{.Dir}}/access.log"}}
`

// advised is a gateway whose operator does what sluice explain says.
type advised struct {
	*testkit.Gateway
	*testkit.Client
	t      *testing.T
	config string
}

func startAdvised(t *testing.T, config, upstream string) *advised {
	g := testkit.StartGateway(t, curesNode+config, map[string]any{"Upstream": upstream})
	return &advised{g, g.Client(t), t, config}
}

// notes returns the notes that explain a response, one on each line.
func (a *advised) notes(r *testkit.Response) string {
	a.t.Helper()
	var x struct{ Notes []string }
	testkit.Await(a.t, "the request is explained", func() bool {
		out, _, code := cli.Run(a.t, "explain", "-c", a.Config, "-o", "json", r.Header.Get("X-Request-ID"))
		return code == 0 && json.Unmarshal([]byte(out), &x) == nil
	})
	return strings.Join(x.Notes, "\n")
}

// advice returns the part of a response's notes that matches a pattern.
func (a *advised) advice(r *testkit.Response, pattern string) string {
	a.t.Helper()
	notes := a.notes(r)
	found := regexp.MustCompile(pattern).FindString(notes)
	if found == "" {
		a.t.Fatalf("the notes for %d lack %s: %q", r.Status, pattern, notes)
	}
	return found
}

// wantNo checks that the notes for a response lack a text.
func (a *advised) wantNo(r *testkit.Response, text string) {
	a.t.Helper()
	if notes := a.notes(r); strings.Contains(notes, text) {
		a.t.Errorf("the notes for %d have %q: %s", r.Status, text, notes)
	}
}

// edit changes the configuration, which must still load without a warning.
func (a *advised) edit(old, changed string) {
	a.t.Helper()
	expect.Parts(a.t, a.config, old)
	a.config = strings.Replace(a.config, old, changed, 1)
	a.WriteConfig(a.t, curesNode+a.config, nil)
	for _, args := range [][]string{{"check", a.Config}, {"reload", "-c", a.Config}} {
		out, code := cli.Combined(a.t, args...)
		if code != 0 || (args[0] == "check" && strings.Contains(out, "warning")) {
			a.t.Fatalf("%s exits with %d: %s", args[0], code, out)
		}
	}
}

func TestTheAdviceForTheAnonymousLimitAdmitsTheRequestAndFreesNoLogin(t *testing.T) {
	t.Parallel()
	a := startAdvised(t, `
limits: {anonymous: {requests: 1, per: 1h}}
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /*, service: app, auth: none}
`, peers.StartEverything(t).URL)
	a.Get("/assets/a.js").Want(200)
	file, login := a.Get("/assets/a.js").Want(429), a.Post("/login").Want(429)
	a.wantNo(login, "cost: 0")
	a.advice(login, "a higher limits.anonymous would admit")
	a.advice(login, `webhook.*"Receive webhooks" in docs/guides/limits.md`)
	gateways.GuideBlocks(t, "limits.md", "Receive webhooks") // it fails without that heading
	a.wantNo(file, "webhook")

	settings := a.advice(file, `\{methods: .*\}`)
	a.edit("routes:\n", "routes:\n  - {path: /assets/*, service: app, auth: none, "+settings[1:]+"\n")
	a.Get("/assets/a.js").Want(200)
	a.Post("/login").Want(429)
	a.Post("/assets/a.js").Want(429)
	a.Get("/report").Want(429)
	a.advice(a.Get("/assets/a.js", testkit.JSON("text")).Want(413), "takes no body.*keep the firewall busy")

	a.edit("requests: 1, per: 1h", "requests: 20, per: 24h, burst: {rate: 1/h, size: 1}")
	a.Post("/login").Want(200)
	a.advice(a.Post("/login").Want(429), "a higher limits.anonymous.burst.size would admit")
	a.edit("size: 1}", "size: 10}")
	a.Post("/login").Want(200)

	a.Stop() // then only the access log has the request
	a.Start()
	a.advice(file, regexp.QuoteMeta(settings))
}

func TestTheAdviceForALargeBodyNamesTheSettingThatBoundsIt(t *testing.T) {
	t.Parallel()
	up := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
	}))
	t.Cleanup(up.Close)
	a := startAdvised(t, `
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /*, service: app, auth: none, max_body: 1KiB}
  - {path: /strict, service: app, auth: none, max_body: 1MiB, waf: {mode: block, body: 1KiB, over: deny}}
`, up.URL)
	body := testkit.JSON(strings.Repeat("word ", 1000))
	chunked := func(r *http.Request) { r.ContentLength = -1 }
	a.advice(a.Post("/upload", body).Want(413), `a higher max_body on the route /\* `)
	a.advice(a.Post("/upload", body, chunked).Want(413), `a higher max_body on the route /\* `)

	strict := a.Post("/strict", body).Want(413)
	a.wantNo(strict, "max_body")
	cli.Says(t, 0, []string{"waf.body"}, "explain", "-c", a.Config, strict.Header.Get("X-Request-ID"))

	a.edit("routes:\n", "routes:\n  - {path: /upload, service: app, auth: none, max_body: 1MiB}\n")
	a.Post("/upload", body).Want(200)
	a.Post("/other", body).Want(413)
}

func TestTheAdviceForAFailedValidationAdmitsTheRequest(t *testing.T) {
	t.Parallel()
	const document = `{"openapi": "3.1.0", "paths": {"/items": {"post": {"requestBody":
		{"content": {"application/json": {"schema": {"type": "object", "required": ["name"]}}}}}}}}`
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, document)
	}))
	t.Cleanup(up.Close)
	a := startAdvised(t, `
limits: {anonymous: {requests: 100000}}
services: {app: {upstreams: ["{{.Upstream}}"], openapi: {url: auto, validate: enforce}}}
routes:
  - {path: /*, service: app, auth: none}
  - {path: /typed, service: app, auth: none, accept: {content_types: [image/*]}}
`, up.URL)
	invalid, text := testkit.JSON(struct{}{}), testkit.Body("text/csv", []byte("a"))
	testkit.Await(t, "the document is fetched", func() bool { return a.Post("/items", invalid).Status == 422 })
	a.wantNo(a.Post("/typed", text).Want(415), "validate")

	setting := a.advice(a.Get("/hidden").Want(404), `undocumented: \w+`)
	a.advice(a.Get("/items").Want(405), setting+".*every other endpoint")
	a.edit("url: auto", "url: auto, "+setting)
	a.Get("/hidden").Want(200)
	a.Get("/items").Want(200)

	setting = a.advice(a.Post("/items", invalid).Want(422), `validate: \w+`)
	a.advice(a.Post("/items", text).Want(415), "the service app.*"+setting+".*every other invalid request")
	a.edit("validate: enforce", setting)
	a.Post("/items", invalid).Want(200)
	a.Post("/items", text).Want(200)
}

// startSettingsSender is a server that begins with an empty SETTINGS frame (RFC 9113 §3.4), as gRPC servers do. It
// closes the connection when the client does not greet it.
func startSettingsSender(t *testing.T) string {
	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			c.Write([]byte{0, 0, 0, 4, 0, 0, 0, 0, 0})
			c.Read(make([]byte, 24))
			c.Close()
		}
	}()
	return "http://" + l.Addr().String()
}

func TestTheAdviceForGRPCWithoutH2CAdmitsTheCall(t *testing.T) {
	t.Parallel()
	up, _ := peers.StartGRPCEcho(t)
	a := startAdvised(t, `
services:
  cart: {upstreams: ["{{.Upstream}}"]}
  greeter: {upstreams: ["`+startSettingsSender(t)+`"]}
  web: {upstreams: ["`+gateways.StartOwnLoginService(t).URL+`"]}
routes:
  - {path: /shop.Cart/*, service: cart, auth: none}
  - {path: /shop.Greeter/*, service: greeter, auth: none}
  - {path: /*, service: web, auth: none}
`, up.URL)
	call := testkit.Body("application/grpc", []byte("one"))
	a.advice(a.Post("/shop.Greeter/Greet", call), "service greeter is a gRPC server")
	a.wantNo(a.Post("/shop.Cart/Add", testkit.JSON("one")), "h2c")
	a.wantNo(a.Post("/shop.Cart/Add", testkit.Body("application/grpc-web", []byte("one"))), "h2c")
	a.wantNo(a.Post("/api/v1/items", call), "h2c") // a stranger's call to FastAPI, which that setting would break

	setting := a.advice(a.Post("/shop.Cart/Add", call), `protocol: \w+`)
	a.edit("cart: {", "cart: {"+setting+", ")
	got := a.Post("/shop.Cart/Add", call)
	expect.Parts(t, string(got.Body), "ONE")
	a.wantNo(got, "h2c")
}

func TestAServicesOwnTokenLeadsToTheAuthorizer(t *testing.T) {
	t.Parallel()
	for _, auth := range []string{
		`{issuers: [{issuer: "` + issuers.Start(t).URL() + `", audience: api}]}`, "{api_keys: {}}",
	} {
		a := startAdvised(t, "auth: "+auth+`
services: {app: {upstreams: ["{{.Upstream}}"]}}
routes:
  - {path: /*, service: app}
  - {path: /api/v1/login/*, service: app, auth: none}
`, gateways.StartOwnLoginService(t).URL)
		rejected := a.Get("/api/v1/items", gateways.LogInAs(a.Client, "ada")).Want(401)
		named := strings.Split(a.advice(rejected, `authorizer.*"[\w ]+" in docs/guides/\S+\.md`), `"`)
		gateways.GuideBlocks(t, strings.TrimPrefix(named[2], " in docs/guides/"), named[1]) // it fails without them
		a.wantNo(a.Get("/api/v1/items", testkit.Bearer("opaque")).Want(401), "authorizer")
		a.Stop() // then only the access log has the request
		a.Start()
		a.advice(rejected, "authorizer")
	}
}
