package api

import (
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/must"
)

// fragments are the parts of the OpenAPI document: base.yaml and one file for each resource, with its paths and
// components.
//
//go:embed openapi/*.yaml
var fragments embed.FS

// Document is the OpenAPI 3.1 document of the API. It is served as openapi.json, validates bodies, and is the
// source of the reference page.
type Document struct {
	tree      object
	json      []byte
	byPattern map[string]operation // by the pattern of its route

	bodySchemas func() map[string]*jsonschema.Schema // of request bodies, by pattern; compiled at the first call
}

// object is a JSON object in the OpenAPI document. Its methods return the zero value for a missing member.
type object map[string]any

// object returns the object to which the names lead.
func (o object) object(names ...string) object {
	for _, name := range names {
		o, _ = o[name].(map[string]any)
	}
	return o
}

func (o object) list(name string) []any { list, _ := o[name].([]any); return list }

func (o object) text(name string) string { text, _ := o[name].(string); return text }

func (o object) names() []string { return slices.Sorted(maps.Keys(o)) }

// AdminDocument returns the document, which is built at the first call, so that a node that never needs it does not pay
// for it.
var AdminDocument = sync.OnceValue(newDocument)

// JSON returns the document. The caller must not change it.
func (d *Document) JSON() []byte { return d.json }

// WithServer returns the document as JSON, with url as its only server.
func (d *Document) WithServer(url string) []byte {
	tree := maps.Clone(d.tree)
	tree["servers"] = []any{map[string]any{"url": url}}
	return must.JSON(tree)
}

// ParseDocument returns the document of another API, which borrows the named schemas from the admin API. It panics if
// text is not YAML.
func ParseDocument(text []byte, borrowed ...string) *Document {
	var tree map[string]any
	must.Do(yaml.Unmarshal(text, &tree))
	d := &Document{tree: tree}
	for _, name := range borrowed {
		d.tree.object("components", "schemas")[name] = AdminDocument().tree.object("components", "schemas")[name]
	}
	for o := range d.operations {
		o.tree.object("responses")["default"] = map[string]any{"$ref": "#/components/responses/Problem"}
	}
	d.finish()
	return d
}

func newDocument() *Document {
	d := &Document{tree: object{}}
	for _, name := range must.Get(fs.Glob(fragments, "openapi/*.yaml")) {
		var part map[string]any
		must.Do(yaml.Unmarshal(must.Get(fragments.ReadFile(name)), &part))
		mergeInto(d.tree, part, nil)
	}
	d.addImplied()
	d.finish()
	return d
}

// finish derives the other fields from the tree, which must not change afterwards.
func (d *Document) finish() {
	d.json = must.JSON(d.tree)
	d.byPattern = map[string]operation{}
	for o := range d.operations {
		d.byPattern[o.pattern()] = o
	}
	d.bodySchemas = sync.OnceValue(d.compileBodySchemas)
}

// mergeInto merges the fragment part into tree, and concatenates lists. It panics if both define the same value. at is
// the path of keys from the root of the document to tree.
func mergeInto(tree, part map[string]any, at []string) {
	for key, value := range part {
		a, isMap := tree[key].(map[string]any)
		b, getsMap := value.(map[string]any)
		list, isList := tree[key].([]any)
		more, getsList := value.([]any)
		switch {
		case tree[key] == nil:
			tree[key] = value
		case isList && getsList:
			tree[key] = append(list, more...)
		case !isMap || !getsMap || len(at) > 2:
			panic(fmt.Sprintf("BUG: the OpenAPI document has %s twice in %v", key, at))
		default:
			mergeInto(a, b, append(at, key))
		}
	}
}

// operation is one method of one path.
type operation struct {
	path, method string // as in the document: /api/v1/x/{id}, get
	tree         object
}

// pattern returns the operation's route in the form of http.ServeMux.
func (o operation) pattern() string { return strings.ToUpper(o.method) + " " + o.path }

// Text returns the operation's string member with this name, such as the OpenAPI extension x-needs, or "".
func (o operation) Text(name string) string { return o.tree.text(name) }

// body returns the schema of the request's body, or nil.
func (o operation) body() object {
	return o.tree.object("requestBody", "content", "application/json", "schema")
}

var methods = []string{"get", "put", "post", "delete", "patch"}

// operations yields all operations, by path and then method.
func (d *Document) operations(yield func(operation) bool) {
	for _, path := range d.tree.object("paths").names() {
		for _, m := range methods {
			if tree := d.tree.object("paths", path, m); tree != nil && !yield(operation{path, m, tree}) {
				return
			}
		}
	}
}

// CheckQuery rejects query parameters that the operation does not have. If they were ignored, a
// misspelt filter would return everything, and a misspelt dry_run would make the change.
func (c *Call) CheckQuery() error {
	if c.R.URL.RawQuery == "" { // the call before an upgrade must not build the document, which takes several MiB
		return nil
	}
	var faults Faults
	d, given := c.env.Document(), c.R.URL.Query()
	types := map[string]string{}
	for _, p := range c.Operation().tree.list("parameters") {
		if p := d.resolve(p); p.text("in") == "query" {
			types[p.text("name")] = p.object("schema").text("type")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		kind, known := types[name]
		text := given.Get(name)
		switch _, err := strconv.ParseBool(text); {
		case !known:
			instead := conf.DidYouMean(name, "parameters", slices.Sorted(maps.Keys(types)))
			faults.Parameter(name, "is not a parameter of this call; "+instead)
		case kind == "boolean" && text != "" && err != nil:
			faults.Parameter(name, "is neither true nor false")
		}
	}
	return faults.Err()
}

// addImplied adds the parts that the YAML files do not repeat for each operation: the default error response (RFC
// 9457), an empty security requirement if no role is needed, and the query parameters by_name, create and reason.
func (d *Document) addImplied() {
	for o := range d.operations {
		if responses := o.tree.object("responses"); responses["default"] == nil {
			responses["default"] = map[string]any{"$ref": "#/components/responses/Problem"}
		}
		if o.tree.text("x-role") == "" {
			o.tree["security"] = []any{}
		}
		if d.selectsTenants(o) {
			byName := map[string]any{"$ref": "#/components/parameters/byName"}
			o.tree["parameters"] = append(slices.Clip(o.tree.list("parameters")), byName)
		}
		if o.CreatesTenants() {
			create := map[string]any{"$ref": "#/components/parameters/create"}
			o.tree["parameters"] = append(slices.Clip(o.tree.list("parameters")), create)
		}
		if o.method != "get" {
			reason := map[string]any{"$ref": "#/components/parameters/reason"}
			o.tree["parameters"] = append(slices.Clip(o.tree.list("parameters")), reason)
		}
	}
}

// resolve returns v as an object. It follows a reference inside the document.
func (d *Document) resolve(v any) object {
	m, _ := v.(map[string]any)
	if ref, ok := strings.CutPrefix(object(m).text("$ref"), "#/"); ok {
		return d.tree.object(strings.Split(ref, "/")...)
	}
	return m
}

// selectsTenants reports whether an operation takes the parameter by_name.
func (d *Document) selectsTenants(o operation) bool {
	for _, p := range o.tree.list("parameters") {
		if name := d.resolve(p).text("name"); name == "tenant" || name == "target" {
			return true
		}
	}
	return o.CreatesTenants() || strings.Contains(o.path, "/tenants/{id}")
}

// CreatesTenants reports whether an operation stores something about a tenant, and so may introduce a new tenant id.
// Such an operation takes the query parameter "create", with which the client confirms that the id is new.
func (o operation) CreatesTenants() bool {
	if o.method == "get" || o.method == "delete" {
		return false
	}
	members := o.body().object("properties")
	inBody := members["tenant"] != nil || members["target"] != nil || members["labels"] != nil
	return inBody || strings.Contains(o.path, "/tenants/{id}") || strings.Contains(o.path, "/security-rules/")
}
