package commands

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sluice/internal/issuer"
	"sluice/internal/issuer/issuertest"
	"sluice/internal/must"
	"sluice/internal/testkit"
	"sluice/test/internal/cli"
	"sluice/test/internal/expect"
)

// initialized is a gateway with the api.yaml of init, in front of a service that responds to every path.
type initialized struct {
	*testkit.Gateway
	*testkit.Client
	said, config    string
	customer, staff testkit.Option
}

// startInitialized runs init for a document with a root path, which may be empty, and with these members of paths.
func startInitialized(t *testing.T, root, paths string) *initialized {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/openapi.json" {
			fmt.Fprintf(w, `{"openapi": "3.1.0", "servers": [{"url": "%s/"}], "paths": {%s}}`, root, paths)
			return
		}
		io.WriteString(w, r.URL.Path)
	}))
	t.Cleanup(service.Close)
	provider := issuertest.Start(t, issuer.Options{})
	dir := t.TempDir()
	said, code := cli.Combined(t, "init", service.URL, "--config", filepath.Join(dir, "sluice.yaml"),
		"--issuer", provider.URL(), "--audience", provider.Audience())
	if code != 0 || strings.Contains(said, "Warning") {
		t.Fatalf("exit %d: %s", code, said)
	}
	config := string(must.Get(os.ReadFile(filepath.Join(dir, "api.yaml")))) + `
listeners: [{address: "{{.Listen}}"}]
admin: {address: "{{.Admin}}"}
node: {data_dir: "{{.Dir}}/data"}
logs: {access: {file: "{{.Dir}}/access.log"}}
`
	token := func(tenant string) testkit.Option {
		claims := issuer.Claims{Tenant: tenant, Permissions: []string{"platform:admin"}}
		return testkit.Bearer(issuertest.Token(t, provider, claims))
	}
	g := testkit.StartGatewayWith(t, testkit.Command{Env: []string{"ADMIN_ORG=ours"}}, config, nil)
	return &initialized{g, g.Client(t), said, config, token("acme"), token("ours")}
}

// want sends requests such as "GET /a", which are separated by commas.
func (g *initialized) want(t *testing.T, who testkit.Option, status int, requests string) {
	t.Helper()
	for request := range strings.SplitSeq(requests, ",") {
		method, path, _ := strings.Cut(strings.TrimSpace(request), " ")
		if got := g.Do(method, path, who).Status; got != status {
			t.Errorf("%s %s: got %d, want %d", method, path, got, status)
		}
	}
}

const (
	securedOperation = `{"security": [{"bearer": []}]}`
	uploadOperation  = `{"requestBody": {"content": {"application/octet-stream": {}}}}`
)

func TestAfterInitAnAdminPathIsForStaffOrForNobody(t *testing.T) {
	t.Parallel()
	g := startInitialized(t, "", `
		"/users/{id}": {"get": {}}, "/users/{id}/avatar.{format}": {"get": {}}, "/{org}/teams/{team}": {"get": {}},
		"/api/{name}": {"get": {}}, "/v1beta/{name}": {"get": {}}, "/pairs/{a}/{b}": {"get": {}},
		"/files/{file_path}": {"put": `+uploadOperation+`},
		"/groups/{id}": {"get": {}}, "/groups/admin": {"get": `+securedOperation+`},
		"/shop/admin/users/{id}": {"get": `+securedOperation+`},
		"/orgs/{id}/admin/members": {"get": `+securedOperation+`}, "/orgs/{id}/admin/billing": {"get": {}}`)
	expect.Parts(t, g.said, "Nobody reaches /groups/admin/*, /shop/admin/*, /orgs/{id}/admin/billing/* and /admin/* ",
		"EVERY TENANT REACHES GET /orgs/{id}/admin/members, ")

	g.want(t, g.customer, http.StatusOK, `GET /administer, GET /a/sysadmin, GET /users/admin, GET /users/ADMIN,
		GET /users/admin/avatar.png, GET /acme/teams/admin, GET /pairs/admin/7, PUT /files/admin,
		GET /orgs/7/admin/members, GET /orgs/admin/admin/members`)
	const forStaff = "GET /admin, GET /admin/x, GET /groups/admin, GET /shop/admin/users/7, GET /orgs/7/admin/billing"
	g.want(t, g.staff, http.StatusOK, forStaff)
	g.want(t, g.customer, http.StatusForbidden, forStaff)
	const forNobody = `GET /api/admin, GET /api/admin/, GET /v1beta/admin, GET /prod/api/admin/report, GET /Admin/x,
		DELETE /users/admin, GET /users/admin/report, GET /api/users/admin, GET /users/admin/avatarXpng,
		GET /ADMIN/teams/7, GET /ADMIN/teams/admin, GET /pairs/7/admin, PUT /files/a/admin/b, GET /groups/ADMIN,
		POST /orgs/7/admin/members, GET /orgs/7/admin/hidden, GET /orgs/7/ADMIN/members,
		GET /api/%61dmin/report, GET /api%2Fadmin%2freport, GET /api%5Cadmin, GET /api/admin;a=b/report,
		GET /api/ad%09min, GET /api//admin, GET /api/x/../admin, GET /users/admin%2Freport`
	g.want(t, g.customer, http.StatusForbidden, forNobody)
	g.want(t, g.staff, http.StatusForbidden, forNobody)
	g.want(t, g.customer, http.StatusBadRequest, "GET /api/admin%2F..%2Freport")
}

func TestExplainNamesTheRouteThatOpensAnAdminPathToTheStaff(t *testing.T) {
	t.Parallel()
	g := startInitialized(t, "/shop", `"/users/{id}": {"get": {}}`)
	notes := func(r *testkit.Response) string {
		var x struct{ Notes []string }
		testkit.Await(t, "the request is explained", func() bool {
			out, _, code := cli.Run(t, "explain", "-c", g.Config, "-o", "json", r.Header.Get("X-Request-ID"))
			return code == 0 && json.Unmarshal([]byte(out), &x) == nil
		})
		return strings.Join(x.Notes, "\n")
	}
	for _, path := range []string{"/shop/users/admin", "/shop/admin/report"} {
		if got := notes(g.Get(path, g.customer)); strings.Contains(got, "add the route") {
			t.Errorf("%s: %s", path, got)
		}
	}
	expect.Parts(t, notes(g.Get("/shop/a%22,%20auth:%20none/admin", g.staff)), `{path: "/shop/{name2}/admin/*", `)

	rejected := g.Get("/shop/v1/admin/report", g.staff).Want(http.StatusForbidden)
	named := regexp.MustCompile(`add the route (\{.*?\]\})`).FindStringSubmatch(notes(rejected))
	if named == nil {
		t.Fatalf("no route in: %s", notes(rejected))
	}
	g.Stop() // then only the access log has the request
	g.WriteConfig(t, strings.Replace(g.config, "\nroutes:\n", "\nroutes:\n  - "+named[1]+"\n", 1), nil)
	if said, code := cli.Combined(t, "check", g.Config); code != 0 || strings.Contains(said, "warning") {
		t.Fatalf("check exits with %d: %s", code, said)
	}
	g.Start()
	expect.Parts(t, notes(rejected), named[1])
	g.want(t, g.staff, http.StatusOK, "GET /shop/v1/admin/report")
	g.want(t, g.customer, http.StatusForbidden, "GET /shop/v1/admin/report")
}

func TestInitClosesTheAdminPathsForWhichItsRuleHasNoRoom(t *testing.T) {
	t.Parallel()
	var paths strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&paths, `"/kind%d/{id}": {"get": {}, "delete": {}}, `, i)
	}
	g := startInitialized(t, "", paths.String()+`"/orgs/{id}/admin": {"get": `+securedOperation+`}`)
	expect.Parts(t, g.said, "The rule has no room for")
	g.want(t, g.customer, http.StatusOK, "GET /orgs/7/admin, DELETE /kind200/admin, GET /kind999/7")
	g.want(t, g.customer, http.StatusForbidden, "GET /kind999/admin, GET /api/admin")
}
