package openapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"sluice/internal/testkit/long"
	"sluice/internal/testkit/race"
)

// parse compiles a document that must be usable.
func parse(t testing.TB, text string) *Document {
	t.Helper()
	d, err := Parse([]byte(text))
	if err != nil {
		t.Fatalf("%v\n%.300s", err, text)
	}
	return d
}

// Unusual parts of a document are reported with their place, and checked as far as they are understood. The rest of
// the document applies.
func TestOddPartsLoseNothingElse(t *testing.T) {
	const rest = `
  /rest: {get: {parameters: [{name: n, in: query, schema: {type: integer}}]}}
`
	query := func(schema string) string {
		return `
  /x: {get: {parameters: [{name: a, in: query, schema: ` + schema + `}]}}`
	}
	for _, c := range []struct{ name, path, warning, right, wrong string }{
		{"a status without quotes", `
  /x: {get: {parameters: [{name: a, in: query, schema: {type: integer}}], responses: {200: {description: ok}, 4XX: {}}}}`, "", "/x?a=1", "/x?a=b"},
		{"a value twice in enum", query(`{type: string, enum: [de, en, de]}`), "", "/x?a=en", "/x?a=fr"},
		{"a numeric exclusiveMinimum", query(`{type: integer, exclusiveMinimum: 0}`), "", "/x?a=1", "/x?a=0"},
		{"a boolean exclusiveMaximum", query(`{type: number, maximum: 2, exclusiveMaximum: true}`), "", "/x?a=1.9", "/x?a=2"},
		{"a date without quotes", query(`{enum: [2024-01-31, 1.10]}`), "", "/x?a=2024-01-31", "/x?a=2024-01-30"},
		{"null without quotes", query(`{type: [integer, null]}`), "", "/x?a=1", "/x?a=b"},
		{"a limit in quotes", query(`{type: string, maxLength: "2"}`), "", "/x?a=bb", "/x?a=bbb"},
		{"a limit that is not a number", query(`{type: integer, maximum: many}`), "/schema/maximum: maximum has a value", "/x?a=9", "/x?a=b"},
		{"required as a boolean", query(`{type: integer, required: true}`), "", "/x?a=9", "/x?a=b"},
		{"an unknown type", query(`{type: file}`), `the type "file" is not known`, "/x?a=9", ""},
		{"two names for one parameter", `
  /x/{id}: {get: {parameters: [{name: id, in: path, schema: {type: integer}}]}}
  /x/{name}: {post: {parameters: [{name: name, in: path, schema: {type: string}}]}}`, "", "/x/1", "/x/b"},
		{"two names for one parameter and method", `
  /x/{id}: {get: {parameters: [{name: id, in: path, schema: {type: integer}}]}}
  /x/{name}: {get: {parameters: [{name: name, in: path, schema: {type: string, maxLength: 2}}]}}`, "", "/x/bb", "/x/bbb"},
		{"variants of a path behind #", `
  /x#a: {get: {parameters: [{name: a, in: query, required: true}]}}
  /x#b: {get: {parameters: [{name: b, in: query, required: true}]}}`, "", "/x?b=1", "/x"},
		{"a reference to nothing", query(`{$ref: '#/components/schemas/X'}`), "leads to nothing", "/x?a=b", ""},
		{"a reference to a file", query(`{$ref: 'schemas.yaml#/X'}`), "outside of the document", "/x?a=b", ""},
		{"references in a circle", `
  /x: {$ref: '#/paths/~1x'}`, "in a circle", "/x?a=b", ""},
		{"a schema that is a text", query(`integer`), "a schema was expected", "/x?a=b", ""},
		{"an invalid parameter", `
  /x: {get: {parameters: [{name: a, in: body}, {in: query}, 5, {name: b, in: query, schema: {type: integer}}]}}`, "/get/parameters/0/in: a parameter in \"body\"", "/x?b=1", "/x?b=b"},
		{"a path in another file", `
  /x: {$ref: './x.yaml'}`, "outside of the document", "/x?a=b", ""},
		{"a merge key", `
  /x: {get: {parameters: [&a {name: a, in: query, schema: &s {type: integer}}, {<<: *a, name: b, schema: {<<: *s, maximum: 5}}]}}`, "", "/x?b=5", "/x?b=6"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := parse(t, "\ufeffopenapi: 3.0.3\npaths:"+c.path+strings.ReplaceAll(rest, "\n", "\r\n"))
			warnings := strings.Join(d.Warnings, "\n")
			if c.warning == "" && warnings != "" || !strings.Contains(warnings, c.warning) {
				t.Errorf("warnings %q, want %q", warnings, c.warning)
			}
			if got := check(t, d, "GET", c.right, "", ""); len(got) != 0 {
				t.Errorf("%s: %q", c.right, got)
			}
			if c.wrong != "" && len(check(t, d, "GET", c.wrong, "", "")) == 0 {
				t.Errorf("%s is valid", c.wrong)
			}
			if len(check(t, d, "GET", "/rest?n=1", "", "")) != 0 || len(check(t, d, "GET", "/rest?n=b", "", "")) != 1 {
				t.Error("the rest of the document is not checked")
			}
		})
	}
}

// A document is untrusted data: a reference in it must not make the gateway read a file or ask a server.
func TestADocumentLeadsToNothingOutsideOfIt(t *testing.T) {
	secret := filepath.Join(t.TempDir(), "secret.json")
	if err := os.WriteFile(secret, []byte(`{"type":"integer"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("the gateway asks for %s", r.URL)
	}))
	defer server.Close()
	for _, ref := range []string{"file://" + secret, secret, server.URL + "/schema.json", server.URL + "/schema.json#/X"} {
		d := parse(t, `{"openapi":"3.1.0","paths":{"/x":{"get":{"parameters":[{"name":"a","in":"query","schema":{"$ref":"`+ref+`"}}]}}}}`)
		if got := check(t, d, "GET", "/x?a=text", "", ""); len(got) != 0 || len(d.Warnings) != 1 {
			t.Errorf("%s: %q, warnings %q", ref, got, d.Warnings)
		}
	}
}

// mesh returns a document of n schemas, each of which refers to all others.
func mesh(n int) string {
	var b strings.Builder
	b.WriteString(`{"openapi":"3.0.3","components":{"schemas":{`)
	for i := range n {
		fmt.Fprintf(&b, `"S%d":{"type":"object","properties":{"id":{"type":"integer"}`, i)
		for j := range n {
			fmt.Fprintf(&b, `,"m%d":{"$ref":"#/components/schemas/S%d"}`, j, j)
		}
		b.WriteString(`}},`)
	}
	b.WriteString(`"Z":{}}},"paths":{"/x":{"post":{"requestBody":{"content":{
		"application/json":{"schema":{"$ref":"#/components/schemas/S0"}},"multipart/form-data":{"schema":{"$ref":"#/components/schemas/S1"}}}}}}}}`)
	return b.String()
}

// allocated returns the total memory that Parse allocates.
func allocated(t *testing.T, text string) uint64 {
	t.Helper()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	d := parse(t, text)
	runtime.ReadMemStats(&after)
	if got := check(t, d, "POST", "/x", "application/json", `{"m1":{"m0":{"id":"x"}}}`); len(got) != 1 || !strings.Contains(got[0], "#/m1/m0/id") {
		t.Errorf("%q", got)
	}
	return after.TotalAlloc - before.TotalAlloc
}

// Circular references stay references, so that the memory for Parse is linear in the size of a document.
func TestTheWorkGrowsWithTheSizeOfTheDocument(t *testing.T) {
	small, large := mesh(10), mesh(100)
	perByte := float64(allocated(t, small)) / float64(len(small))
	if got := float64(allocated(t, large)) / float64(len(large)); got > 3*perByte {
		t.Errorf("%.0f bytes for each byte of a large document, %.0f of a small one", got, perByte)
	}
}

// A chain of references is followed without recursion.
func TestALongChainOfReferences(t *testing.T) {
	const n = 20_000
	var b strings.Builder
	b.WriteString(`{"openapi":"3.1.0","paths":{"/x":{"post":{"requestBody":{"content":{"application/json":{"schema":{"$ref":"#/s/0"}}}}}}},"s":[`)
	for i := range n {
		fmt.Fprintf(&b, `{"properties":{"a":{"$ref":"#/s/%d"}}},`, i+1)
	}
	b.WriteString(`{"type":"integer"}]}`)
	if got := check(t, parse(t, b.String()), "POST", "/x", "application/json", `{"a":{"a":{}}}`); len(got) != 0 {
		t.Errorf("%q", got)
	}
}

// Nested alternatives can take unlimited work. A value that takes too long is reported as undecided.
func TestAValueThatTakesTooLongIsNotDecided(t *testing.T) {
	d := parse(t, `{"openapi":"3.1.0","paths":{"/x":{"post":{"requestBody":{"content":{"application/json":{"schema":{"$ref":"#/components/schemas/S"}}}}}}},
		"components":{"schemas":{"S":{"anyOf":[{"$ref":"#/components/schemas/A"},{"$ref":"#/components/schemas/B"}]},
		"A":{"type":"object","properties":{"n":{"$ref":"#/components/schemas/S"},"a":{"type":"integer"}}},
		"B":{"type":"object","properties":{"n":{"$ref":"#/components/schemas/S"},"b":{"type":"integer"}}}}}}`)
	deep := func(n int) string {
		return strings.Repeat(`{"n":`, n) + `{"a":"x","b":"x"}` + strings.Repeat(`}`, n)
	}
	if got := check(t, d, "POST", "/x", "application/json", deep(3)); len(got) == 0 || strings.Contains(got[0], Undecided) {
		t.Errorf("a small value: %q", got)
	}
	if got := check(t, d, "POST", "/x", "application/json", deep(100)); len(got) != 1 || !strings.HasSuffix(got[0], Undecided) {
		t.Errorf("a deep value: %q", got)
	}
}

// A short document can expand to a very large one: aliases of aliases, or repetitions of repetitions in a pattern.
func TestShortDocumentsThatMeanMuch(t *testing.T) {
	race.Skip(t) // it computes in one goroutine
	long.Test(t)
	var b strings.Builder
	b.WriteString("openapi: 3.1.0\nx-0: &a0 {type: string, maxLength: 2}\n")
	for i := range 60 {
		fmt.Fprintf(&b, "x-%d: &a%d {properties: {a: *a%d, b: *a%d}}\n", i+1, i+1, i, i)
	}
	b.WriteString("paths:\n  /x: {post: {requestBody: {content: {application/json: {schema: {properties: {e: {enum: [*a60]}, s: *a1}}}}}}}\n")
	for i := range 2000 {
		fmt.Fprintf(&b, "  /p%d: {get: {parameters: [{name: a, in: query, schema: {type: string, pattern: '^(x%d{0,30}){0,30}$'}}]}}\n", i, i)
	}
	d := parse(t, b.String())
	if got := check(t, d, "POST", "/x", "application/json", `{"e":1,"s":{"a":"xxx"}}`); len(got) != 1 {
		t.Errorf("%q", got)
	}
	if warnings := strings.Join(d.Warnings, "\n"); !strings.Contains(warnings, "enum") || !strings.Contains(warnings, "patterns") {
		t.Errorf("warnings %q", warnings)
	}
	if got := check(t, d, "GET", "/p0?a=y", "", ""); len(got) != 1 {
		t.Errorf("a pattern before the limit: %q", got)
	}
}

// A path with many slashes is looked up as fast as others.
func TestALongPathIsLookedUp(t *testing.T) {
	var b strings.Builder
	b.WriteString("openapi: 3.1.0\npaths:\n")
	for i := range 100 {
		for _, end := range []string{"", "/a/{b}", "/{b}/a", "/{b}/{c}/x"} {
			fmt.Fprintf(&b, "  /{p}/s%d%s: {get: {parameters: [{name: p, in: path, schema: {type: string}}]}}\n", i, end)
		}
	}
	d := parse(t, b.String())
	if got := d.Find("GET", strings.Repeat("/a", 4000)+"/s99"); got.Operation == nil {
		t.Error("a parameter with slashes is not found")
	}
	if got := d.Find("GET", strings.Repeat("/a", 4000)); got.Operation != nil {
		t.Errorf("%s is found", got.Operation.Name)
	}
}
