package openapi

import (
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"

	"sluice/internal/must"
)

const overlapping = `
openapi: 3.1.0
servers: [{url: /v1}]
paths:
  /items: {get: {}}
  /items/{id}: {get: {}}
  /items/{id}/parts: {get: {}}
  /{page}: {get: {}}
  /{section}/{page}: {get: {}}
  /files/{p}: {get: {parameters: [{name: p, in: path, schema: {type: string}}]}}
  /files/shared/index: {get: {}}
  /lists: {get: {parameters: [{name: list, in: query, schema: {$ref: "#/list"}}]}}
list: {type: array, items: {$ref: "#/list"}}
`

func TestAWiderPathHidesNoOperation(t *testing.T) {
	d := must.Get(Parse([]byte(overlapping)))
	for path, want := range map[string]string{
		"/v1/items":        "/items",
		"/api/items":       "/items",
		"/api%2Fitems":     "/items",
		"/items%0A":        "/items",
		"/items%2F1":       "/items/{id}",
		"/items/1%2Fparts": "/items/{id}/parts",
		"/items/a%2Fb":     "/items/{id}",
		"/apiary/items":    "/{section}/{page}",
	} {
		found := d.Find("GET", path)
		if got := found.WithReadings("GET", path, "/api").Operation; got == nil || got.Template != want {
			t.Errorf("%s has the operation %+v, want %s", path, got, want)
		}
	}
}

func TestAListOfItselfDoesNotOverflowTheStack(t *testing.T) {
	d := must.Get(Parse([]byte(overlapping)))
	got := check(t, d, "GET", "/lists?list="+strings.Repeat("a", 1<<20), "", "")
	if len(got) != 1 || !strings.HasSuffix(got[0], Undecided) {
		t.Errorf("got %q, want one undecided value", got)
	}
}

func TestRepeatedSlashesStayOnlyInAParameterOfTheCheckedOperation(t *testing.T) {
	d := must.Get(Parse([]byte(overlapping)))
	for _, c := range []struct {
		written, normal string
		want            bool
	}{
		{"/files//a", "/files/a", true},
		{"/v1/files/https://a/%62", "/v1/files/https:/a/b", true},
		{"/files/shared//index", "/files/shared/index", false},
		{"/files//a/../b", "/files/b", false},
		{`/files//a\b`, "/files/a%5Cb", false},
		{"//files/a", "/files/a", false},
		{"/items//1", "/items/1", false},
		{"/items//", "/items/", false},
	} {
		if got := d.TakesRepeatedSlashes("GET", c.normal, c.written, ""); got != c.want {
			t.Errorf("%s: got %v, want %v", c.written, got, c.want)
		}
	}
}

const withReadings = `
openapi: 3.1.0
paths:
  /items: {post: {requestBody: {$ref: "#/n"}}}
  /orgs/{org}/items: {post: {requestBody: {$ref: "#/n"}}}
  /orders/{id}: {post: {requestBody: {$ref: "#/n"}}}
  /orders/{id}/lines/{f}: {post: {parameters: [{name: f, in: path, schema: {type: string, pattern: "^[^;]+$"}}]}}
  /k/{x}: {post: {requestBody: {$ref: "#/n"}, parameters: [{name: x, in: path, schema: {type: string, pattern: "^[^;]+$"}}]}}
  /k/{x}/b: {post: {}}
  /open/list: {post: {}}
  /open/{page}: {post: {requestBody: {$ref: "#/n"}}}
  /any/list: {post: {requestBody: {$ref: "#/n"}}}
  /any/{page}: {post: {parameters: [{name: q, in: query, schema: {type: string, format: sql}}]}}
  /files/{name}: {post: {parameters: [{name: name, in: path, schema: {type: string, pattern: "[.]pdf$"}}]}}
  /routes/{stops}: {post: {parameters: [{name: stops, in: path, schema: {type: string, pattern: "^[0-9]+;[0-9]+$"}}]}}
  /items{color}: {post: {parameters: [{name: color, in: path, style: matrix, schema: {type: string}}]}}
n: {content: {application/json: {schema: {type: object, properties: {n: {type: integer}}}}}}
`

// isValid reports whether a POST with a body of JSON is valid for every reading of its path.
func isValid(d *Document, path, body string) bool {
	found := d.Find("POST", path)
	found = found.WithReadings("POST", path, "/api")
	if found.Operation == nil {
		return true
	}
	r := Request{Header: http.Header{}, HasBody: true, Media: "application/json"}
	if found.Reads(r.Media) {
		r.Body = []byte(body)
	}
	return len(found.Check(&r)) == 0
}

func TestARequestMustBeValidWithAndWithoutPathParameters(t *testing.T) {
	d := must.Get(Parse([]byte(withReadings)))
	for path, want := range map[string]bool{
		"/open/list":             true,
		"/open/list;x":           false, // FastAPI runs /open/{page}
		"/any/other;x":           true,
		"/any%2Flist;x":          false,
		"/orders/1;%2Flines%2Fa": false, // Tomcat runs /orders/1
		"/k/1;%2Fb":              false,
		"/any/list;x":            false, // Tomcat runs /any/list
		"/files/a.pdf":           true,
		"/files/key.pem;.pdf":    false,
		"/files/a%3Bb.pdf":       true,
		"/routes/1;2":            true,
		"/items;color=red":       true,
		"/docs;x":                true,
	} {
		if got := isValid(d, path, `{"n":"x"}`); got != want {
			t.Errorf("%s is valid: %v, want %v", path, got, want)
		}
	}
	if d.Formats("POST", "/any/other;x") == nil || d.Formats("POST", "/any/list;x") != nil ||
		d.Formats("POST", "/any/list%0A") != nil {
		t.Error("a path must have the formats of an operation only if all its readings lead there")
	}
}

// FastAPI serves each of these requests with the operation that needs no body.
func TestAnEncodedValueLeadsToNoOtherOperation(t *testing.T) {
	d := must.Get(Parse([]byte(`
openapi: 3.1.0
paths:
  /users/{login}: {post: {}}
  /users/{id}/{tab}: {post: {requestBody: {$ref: "#/n"}}}
  /repos/{id}: {post: {requestBody: {$ref: "#/n"}}}
  /repos/{owner}/{name}: {post: {}}
  /tags/: {post: {requestBody: {$ref: "#/n"}}}
  /tags/export: {post: {requestBody: {$ref: "#/n"}}}
  /tags/{names}: {post: {}}
n: {content: {application/json: {schema: {type: object, properties: {n: {type: integer}}}}}}
`)))
	for _, path := range []string{
		"/users/CORP%5Cann", "/users/CORP%5Cann;v=1", "/repos/ann%2Fapp", "/tags/export%3Bimport", "/tags/%3Babc",
		"/tags/%5C", "/tags/%09",
	} {
		if !isValid(d, path, `{"n":"x"}`) {
			t.Errorf("%s is checked against another operation", path)
		}
	}
}

// The generator disguises a documented path in ways that some service undoes. Beside /any/{page}, only plain semicolons
// count, because an escape may belong to the page's name.
func TestNoSpellingOfAPathSkipsItsOperation(t *testing.T) {
	document := strings.Replace(withReadings, "/items{color}", "/cars{color}", 1)
	d := must.Get(Parse([]byte(document)))
	g := rand.New(rand.NewPCG(1, 2))
	pick := func(list ...string) string { return list[g.IntN(len(list))] }
	for range 3000 {
		var path string
		for segment := range strings.SplitSeq(pick("items", "api/items", "orgs/7/items"), "/") {
			if path == "" {
				path = pick("/", "/", "/;a/")
			} else {
				path += pick("/", "/", "%2F", "%5C", "/;/")
			}
			path += pick("", "", "%09") + segment + pick("", "", ";", ";jsessionid=1", "%3Bx", "%0A", "%0D;x")
		}
		besidePage := pick("/", "/;a/") + "any" + pick("/", "%2F", ";a/", "/;/")
		besidePage += "list" + pick("", ";", ";x=1", "%0A;x")
		for _, path := range []string{path, besidePage} {
			if isValid(d, path, `{"n":"x"}`) || !isValid(d, path, `{"n":1}`) {
				t.Fatalf("%s is not checked against its operation", path)
			}
		}
	}
}
