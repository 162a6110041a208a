package apifile

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sluice/cmd/importer/openapi"
	"sluice/conf"
	"sluice/internal/must"
)

const (
	secured  = ` "security": [{"bearer": []}]`
	optional = ` "security": [{}, {"bearer": []}]`
	withFile = ` "requestBody": {"$ref": "#/components/requestBodies/Form"}`

	components = `"components": {
		"requestBodies": {"Form": {"content": {"multipart/form-data": {"schema": {"$ref": "#/components/schemas/Form"}}}}},
		"schemas": {
			"form": {},
			"Form": {"properties": {"files": {"anyOf": [{"items": {"contentMediaType": "application/octet-stream"}}]}}},
			"Circle": {"properties": {"format": {"type": "string"}, "next": {"$ref": "#/components/schemas/Circle"}}}}}`
)

// described returns a service whose document has operations such as `GET /a "security": []`, and further members.
func described(t *testing.T, members string, operations ...string) *Service {
	t.Helper()
	var order []string
	items := map[string][]string{}
	for _, o := range operations {
		method, rest, _ := strings.Cut(o, " ")
		path, body, _ := strings.Cut(rest, " ")
		if items[path] == nil {
			order = append(order, path)
		}
		items[path] = append(items[path], fmt.Sprintf("%q: {%s}", strings.ToLower(method), body))
	}
	var paths []string
	for _, path := range order {
		paths = append(paths, fmt.Sprintf("%s: {%s}", must.Get(json.Marshal(path)), strings.Join(items[path], ", ")))
	}
	text := fmt.Sprintf(`{"openapi": "3.1.0", %s %s, "paths": {%s}}`, members, components, strings.Join(paths, ", "))
	document, err := openapi.Describe("openapi.json", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return &Service{Document: document}
}

func write(s *Service) (*Files, error) {
	issuer := must.Get(NamedIssuer("https://acme.eu.auth0.com/", "api"))
	return Write(issuer, s, Options{Path: Name, Include: Name, Compile: func(*conf.Document) conf.Problems { return nil }})
}

// summary returns the routes of the file for a service, such as "POST /files upload". A comment begins with #.
func summary(t *testing.T, s *Service) string {
	t.Helper()
	files, err := write(s)
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Routes []struct {
			Path, Queue, Auth, Allow, Name string
			Methods, Require               []string
		}
	}
	if err := yaml.Unmarshal([]byte(strings.ReplaceAll(string(files.API), "# - {", "- {name: '#', ")), &file); err != nil {
		t.Fatal(err)
	}
	var routes []string
	for _, r := range file.Routes {
		words := slices.Concat([]string{r.Name}, r.Methods, []string{r.Path})
		if r.Auth == "none" {
			words = append(words, "open")
		}
		if r.Queue == "false" {
			words = append(words, "upload")
		}
		if strings.Contains(r.Allow, "ADMIN_ORG") && slices.Equal(r.Require, []string{"platform:admin"}) {
			words = append(words, "admin")
		}
		if !strings.HasSuffix(r.Path, "/your/webhook") {
			routes = append(routes, strings.TrimSpace(strings.Join(words, " ")))
		}
	}
	return strings.Join(routes, ", ")
}

func TestTheRoutesOfADocument(t *testing.T) {
	form := func(schema string) string {
		return ` "requestBody": {"content": {"multipart/form-data": {"schema": ` + schema + `}}}`
	}
	for _, c := range []struct {
		name       string
		operations []string
		want       string // after /*
	}{
		{"health checks", []string{"GET /health", "GET /api/v1/utils/health-check/", "GET /api/healthz"},
			"/admin/* admin, GET /health open, GET /api/v1/utils/health-check/ open, GET /api/healthz open"},
		{"no health checks", []string{
			"GET /status", "GET /patients/health", "GET /{id}/health", "POST /health", "GET /healthz", "GET /readyz",
			`GET /v1/health "parameters": [{"in": "header", "name": "X-Tenant-ID"}]`,
			`GET /v2/health "parameters": [{"in": "query", "name": "key", "required": true}]`,
		}, "/admin/* admin"},
		{"a secured one", []string{"GET /health" + secured}, "/admin/* admin"},
		{"one behind another handler", []string{"GET /{slug}", "GET /health"}, "/admin/* admin"},
		{"HEAD of another handler", []string{"GET /health", "HEAD /{bucket}"}, "/admin/* admin, GET /health open, HEAD /health"},

		{"admin paths", []string{"GET /admin/a" + secured, "GET /admin/b" + optional, "GET /orgs/{a}/Admin", "GET /administer"},
			"/admin/* admin, /orgs/{a}/Admin/* admin, # GET /administer open"},
		{"secured admin paths", []string{"GET /api/admin/a" + secured, "GET /admin/{id}/b" + secured},
			"/api/admin/* admin, /admin/* admin"},
		{"a secured admin's upload", []string{"POST /admin/import" + secured + "," + withFile},
			"/admin/* admin, POST /admin/import upload admin"},
		{"a tenant's own area", []string{
			"GET /orgs/{id}/admin" + secured, "POST /orgs/{id}/a/admin/b" + secured + "," + withFile,
		}, "/admin/* admin, POST /orgs/{id}/a/admin/b upload"},
		{"one without security", []string{"GET /orgs/{id}/admin/a" + secured, "GET /orgs/{o}/admin/b"},
			"/orgs/{o}/admin/b/* admin, /admin/* admin"},
		{"no own areas", []string{"GET /{a}/admin" + secured, "GET /V1.2/{a}/admin" + secured},
			"/{a}/admin/* admin, /V1.2/{a}/admin/* admin, /admin/* admin"},
		{"nothing is guessed", []string{"GET /api/v1/a", "GET /api/v2/a"}, "/admin/* admin"},
		{"an admin's upload", []string{"POST /admin/import" + withFile}, "/admin/* admin, POST /admin/import upload admin"},
		{"an upload beside admin paths", []string{"POST /{org}/admin/x", "POST /files/{file_path}" + withFile},
			"/{org}/admin/* admin, /admin/* admin, POST /files/* upload, POST /files/admin/* admin"},

		{"uploads", []string{
			"POST /a" + form(`{"allOf": [{"properties": {"f": {"format": "binary"}}}]}`),
			`PUT /b/{name}.png "requestBody": {"content": {"image/png": {}}}`,
			"POST /c" + form(`{"$ref": "#/components/schemas/Circle"}`),
			"POST /d/" + withFile,
			"POST /e" + strings.Replace(form(`{"$ref": "#/components/schemas/Form"}`), "multipart/form-data",
				"application/x-www-form-urlencoded", 1),
		}, "/admin/* admin, POST /a upload, PUT /b/{name} upload, POST /d/ upload, POST /d upload, POST /e upload"},
		{"uploads whose key may have slashes", []string{
			"PUT /blob/{key}" + withFile, "GET /blob/{key}/meta", "POST /users/{id}" + withFile, "POST /users/{id}/ban",
		}, "/admin/* admin, PUT /blob/{key}/* upload, POST /users/{id} upload"},

		{"public operations", []string{
			"POST /users/signup", "POST /users/{id}" + secured, "GET /users/me" + secured, "GET /users/{id}", "GET /a/{b}.json",
		}, "/admin/* admin, # POST /users/signup open, # GET /users/{id} open, GET /users/me"},
		{"public ones that match too much", []string{
			"GET /me" + secured, "GET /{code}", "GET /{org}/logo", "GET /v1/{code}", "GET /a/{file_path}", "GET /b/{key+}",
			"GET /c/{id}/{name}",
		}, "/admin/* admin"},
		{"one below the shared prefix", []string{"GET /shop/me" + secured, "GET /shop/{org}/logo"}, "/admin/* admin"},
		{"one below the only resource", []string{"POST /items/" + secured, "GET /items/{id}"},
			"/admin/* admin, # GET /items/{id} open"},
		{"one that reaches admin paths", []string{"GET /{org}/admin" + secured, "GET /pages/{name}"},
			"/{org}/admin/* admin, /admin/* admin"},
		{"foreign syntax", []string{"GET /${HOME}/admin", "GET /a'\"\n#/admin", "GET /b/%61dmin?c", "POST /{a}/{a}/*/:id" + withFile},
			"/{HOME}/admin/* admin, /b/admin/* admin, /admin/* admin, POST /{a}/{a2}/{name}/{name2} upload"},
	} {
		want := "/*, " + c.want
		if got := summary(t, described(t, "", c.operations...)); got != want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, want)
		}
	}
}

func TestTheNotesAndCommentsSayWhatStaysOpen(t *testing.T) {
	texts := []string{
		"EVERY TENANT REACHES GET /orgs/{id}/admin/a, so", "may still be admin in 1 of the documented operations",
		"No route is offered for operations like GET /{code}:", "also opens undocumented paths",
	}
	for want, operations := range map[string][]string{
		"":                        {"GET /me" + secured, "GET /admin/users/{id}" + secured, "GET /prices"},
		texts[0]:                  {"GET /orgs/{id}/admin/a" + secured},
		texts[1]:                  {"GET /users/{id}", "GET /v1/{id}"},
		texts[2]:                  {"GET /me" + secured, "GET /{code}"},
		texts[1] + " " + texts[3]: {"GET /me" + secured, "GET /prices/{id}"},
	} {
		files := must.Get(write(described(t, "", operations...)))
		all := string(files.API) + strings.Join(files.Notes, "\n")
		got := slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return !strings.Contains(all, text) })
		if strings.Join(got, " ") != want || !strings.Contains(all, "are closed to everybody") {
			t.Errorf("%v: got %q, want %q in:\n%s", operations, got, want, all)
		}
	}
}

func TestWithoutADocumentTheUsualAdminPathIsClosed(t *testing.T) {
	if got, want := summary(t, new(Service)), "/*, /admin/* admin"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestThePathInServersIsStrippedIfFastAPIDoesNotServeIt(t *testing.T) {
	const ofFastAPI = ` "responses": {"200": {"description": "Successful Response"}}`
	for _, c := range []struct {
		name, responses, document string
		served                    []string
		want                      string
	}{
		{"only servers", ofFastAPI, "/openapi.json", []string{"/items"}, "{path: /v1/*, service: api, strip: /v1,"},
		{"a document outside", ofFastAPI, "/openapi.json", []string{"/v1/items"}, "{path: /v1/*, service: api, max_body"},
		{"root_path", ofFastAPI, "/openapi.json", []string{"/v1/openapi.json", "/items"}, "{path: /v1/*, service: api, max_body"},
		{"a mount", ofFastAPI, "/v1/openapi.json", []string{"/items"}, "{path: /v1/*, service: api, max_body"},
		{"another framework", "", "/openapi.json", []string{"/items"}, "{path: /v1/*, service: api, max_body"},
	} {
		s := described(t, `"servers": [{"url": "https://api.acme.example/v1"}],`, "GET /items"+c.responses)
		s.DocumentPath = c.document
		s.Probe = func(_, path string) Response {
			if path == c.document || slices.Contains(c.served, path) {
				return Response{Status: 200}
			}
			return Response{Status: 404}
		}
		text := string(must.Get(write(s)).API)
		if !strings.Contains(text, c.want) || strings.Contains(text, "errors: fastapi") != (c.responses == ofFastAPI) {
			t.Errorf("%s: want %s, and errors only for FastAPI, in\n%s", c.name, c.want, text)
		}
	}
}

// The routes for a document with /v1 in servers and in its operations.
const (
	once  = "/*, /v1/shop/admin/* admin, /admin/* admin"
	twice = "/v1/*, /v1/v1/shop/admin/* admin, /v1/admin/* admin"
)

func TestThePathInServersIsIgnoredIfTheOperationsRepeatIt(t *testing.T) {
	for _, c := range []struct{ document, served, want string }{
		{"/openapi.json", "/v1/items/1", once},
		{"/v1/openapi.json", "/v1/items/1", once},
		{"/v1/openapi.json", "/v1/v1/items/1", twice},
		{"/openapi.json", "/v1/items/1 /v1/v1/items/1", twice},
		{"/openapi.json", "/openapi.json", once}, // the id must be a UUID
		{"", "/v1/items/1 /v1/v1/items/1", twice},
	} {
		s := described(t, `"servers": [{"url": "https://api.acme.example/v1"}],`, "GET /v1/items/{id}", "GET /v1/shop/admin")
		s.DocumentPath = c.document
		s.Probe = func(_, path string) Response {
			if slices.Contains(strings.Fields(c.served), path) {
				return Response{Status: 405}
			}
			return Response{Status: 404}
		}
		if got := summary(t, s); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestARepeatedPathInServersIsFoundIfEveryPathResponds(t *testing.T) {
	s := described(t, `"servers": [{"url": "https://api.acme.example/v1"}],`, "GET /v1/items/{id}", "GET /v1/shop/admin")
	if _, err := write(s); err == nil || !strings.Contains(err.Error(), "name the running service") {
		t.Errorf("from a file: got %v", err)
	}
	s.DocumentPath = "/v1/openapi.json"
	for name, other := range map[string]Response{
		"a front end":  {Status: 200, ContentType: "text/html"},
		"a middleware": {Status: 401, ContentType: "application/json"},
	} {
		s.Probe = func(_, path string) Response {
			if path == s.DocumentPath {
				return Response{Status: 200, ContentType: "application/json"}
			}
			return other
		}
		if got := summary(t, s); got != once {
			t.Errorf("with %s: got %s", name, got)
		}
	}
}

func TestARootPathWithTheSegmentAdminIsRejected(t *testing.T) {
	_, err := write(described(t, `"servers": [{"url": "/shop/Admin"}],`, "GET /report"))
	if err == nil || !strings.Contains(err.Error(), "closed to customers") {
		t.Errorf("got %v", err)
	}
}

func TestTheDocumentsSecurityAppliesUnlessAnOperationHasItsOwn(t *testing.T) {
	s := described(t, secured+",", "GET /health", `GET /livez "security": []`, "GET /admin/a")
	if got, want := summary(t, s), "/*, /admin/* admin, GET /livez open"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAllRoutesAreBelowTheRootPath(t *testing.T) {
	for _, c := range []struct{ server, strip, root, check string }{
		{`"url": "/api/"`, "", "/api", "/api/healthz"},
		{`"url": "/api"`, "/api", "/api", "/healthz"},
		{`"url": "/v1/api"`, "/v1", "/v1/api", "/api/healthz"},
		{`"url": "/"`, "/api", "/api", "/healthz"},
		{`"url": "https://{host}/{v}", "variables": {"host": {"default": "a.example"}, "v": {"default": "v2"}}`, "", "/v2", "/v2/healthz"},
	} {
		s := described(t, `"servers": [{`+c.server+"}],", "GET /admin", "GET /healthz")
		s.Strip = c.strip
		if got, want := summary(t, s), fmt.Sprintf("%s/*, %[1]s/admin/* admin, GET %[1]s/healthz open", c.root); got != want {
			t.Errorf("%+v: got %s, want %s", c, got, want)
		}
		if text := string(must.Get(write(s)).API); !strings.Contains(text, "health: {path: "+c.check+"}") {
			t.Errorf("%+v: the wrong health check in\n%s", c, text)
		}
	}
	for _, server := range []string{"/{version}", "/${HOME}", "/a/../b", "v1"} {
		_, err := write(described(t, `"servers": [{"url": "`+server+`"}],`, "GET /admin"))
		if err == nil || !strings.Contains(err.Error(), "not a plain path") {
			t.Errorf("%s: %v", server, err)
		}
	}
}

func TestTheRunningServiceShowsItsHealthCheck(t *testing.T) {
	data, page := Response{200, "application/json"}, Response{200, "text/html"}
	for _, c := range []struct {
		name           string
		operation      string
		health, others Response
		open, checked  bool
	}{
		{"undocumented", "GET /items", data, Response{Status: 404}, true, true},
		{"beside a front end", "GET /items", data, page, true, true},
		{"only a front end", "GET /items", page, page, false, false},
		{"a redirect to the login", "GET /items", Response{Status: 302}, Response{Status: 404}, false, false},
		{"another handler", "GET /{slug}", data, Response{Status: 404}, false, false},
		{"secured", "GET /health" + secured, data, Response{Status: 404}, false, false},
		{"with a check of its own", "GET /health", Response{Status: 401}, Response{Status: 404}, true, false},
	} {
		s := described(t, "", c.operation)
		s.Probe = func(_, path string) Response {
			if path == "/health" {
				return c.health
			}
			return c.others
		}
		open := strings.Contains(summary(t, s), "GET /health open")
		files := must.Get(write(s))
		checked := strings.Contains(string(files.API), "health: {path: /health}")
		notes := strings.Join(files.Notes, "\n")
		if strings.Contains(notes, "GET /health returned 401") != (c.open && !c.checked) ||
			strings.Contains(notes, "no health check") == c.open {
			t.Errorf("%s: init says: %s", c.name, notes)
		}
		if open != c.open || checked != c.checked {
			t.Errorf("%s: it is open: %t, and the gateway checks it: %t", c.name, open, checked)
		}
	}
}

func TestTheGatewayAvoidsThePortOfItsService(t *testing.T) {
	for service, want := range map[string]string{
		"http://127.0.0.1:8000": `listeners: [{address: "127.0.0.1:8080"}]`,
		"http://localhost:8080": `listeners: [{address: "127.0.0.1:8081"}]`,
		"http://127.0.0.1:9090": `admin: {address: "127.0.0.1:9091"}`,
	} {
		if text := string(must.Get(write(&Service{URL: service})).Main); !strings.Contains(text, want) {
			t.Errorf("%s: want %s in\n%s", service, want, text)
		}
	}
}
