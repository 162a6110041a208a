package openapi

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"sluice/internal/regex"
	"sluice/internal/weburl"
)

// Limits of a document. A document above them is refused; below them, time and memory grow with its size.
const (
	// MaxSize is the largest document that is read, in bytes.
	MaxSize       = 16 << 20
	maxValues     = 1_000_000 // in the whole document; real ones have at most a third of that
	maxContainers = 400_000   // objects and lists in brackets
	maxYAMLNodes  = 1_500_000 // as yamlsize counts them
	maxSchemas    = 100_000   // for requests
	maxOperations = 10_000
	maxOptions    = 50_000 // parts of all values in one enum
	maxDepth      = 200    // of nested values, and of references to references
)

// Document is a compiled OpenAPI document.
type Document struct {
	Version    string   // of OpenAPI: 3.1.0
	Operations int      // their number
	Warnings   []string // parts that are not understood and not checked

	paths      node
	bases      []string // path prefixes of servers, longest first, without the trailing slash
	hasFormats bool     // a schema has a format, see formatOf
	nulls      bool     // the document tells where null is valid; otherwise it is valid everywhere
}

// Operation is one method of one path.
type Operation struct {
	Name     string // GET /items/{id}; the document bounds the number of names, so logs and metrics may use them
	Template string // /items/{id}

	names      []string // of the path's parameters, in order
	wide       []bool   // which of these may contain slashes
	parameters []*parameter
	body       *body // not described: anything is valid
	// others have the same method, and the same path but for the names of its parameters. Only the service knows
	// which of them a request is for.
	others []*Operation

	formats atomic.Pointer[map[string]string] // collected when first needed
}

// Parse compiles a document in JSON or YAML. A part that it does not understand leads to a warning, and everything
// is valid there. An error means that the whole document is unusable.
func Parse(text []byte) (*Document, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("the document is larger than %d MiB", MaxSize>>20)
	}
	tree, err := read(text)
	if err != nil {
		return nil, err
	}
	c := compiler{tree: tree, doc: new(Document), reported: make(map[string]*warning)}
	c.schemas = make(map[uintptr]*schema)
	c.patterns = make(map[string]*pattern)
	c.doc.Version = scalar(tree["openapi"])
	switch {
	case strings.HasPrefix(c.doc.Version, "3."):
		c.siblings = !strings.HasPrefix(c.doc.Version, "3.0")
	case c.doc.Version != "":
		return nil, fmt.Errorf("version %q of OpenAPI is not supported; the supported versions are 3.0, 3.1 and 3.2",
			c.doc.Version)
	case tree["swagger"] != nil:
		return nil, errors.New("this is a Swagger 2.0 document: convert it to OpenAPI 3")
	default:
		return nil, errors.New("this is not an OpenAPI document: it has no member openapi")
	}
	if err := c.compile(); err != nil {
		return nil, err
	}
	c.doc.Warnings = c.warnings()
	return c.doc, nil
}

// compiler compiles the tree of a document. It compiles each schema once, however many references lead to it, so
// that the work is linear in the size of the document.
type compiler struct {
	tree     map[string]any
	doc      *Document
	patterns map[string]*pattern // by their text; nil: not checked
	states   regex.Budget        // of all patterns
	schemas  map[uintptr]*schema // by the identity of the schema's object in the tree
	queue    []builder           // of the schemas that are not compiled yet
	siblings bool                // keywords beside $ref apply, as they do since 3.1
	reported map[string]*warning
}

// warning is one kind of part that is not understood.
type warning struct {
	what, at  string // at is the first place, as a JSON pointer
	locations int
}

// maxWarnings bounds the kinds of warnings for one document.
const maxWarnings = 20

func (c *compiler) warnf(at, format string, args ...any) {
	what := fmt.Sprintf(format, args...)
	if w := c.reported[what]; w != nil {
		w.locations++
	} else if len(c.reported) < maxWarnings {
		c.reported[what] = &warning{what, at, 1}
	}
}

func (c *compiler) warnings() []string {
	var out []string
	byPlace := func(a, b *warning) int { return cmp.Or(strings.Compare(a.at, b.at), strings.Compare(a.what, b.what)) }
	for _, w := range slices.SortedFunc(maps.Values(c.reported), byPlace) {
		text := "#" + w.at + ": " + w.what
		if w.locations > 1 {
			text += fmt.Sprintf(" (in %d places)", w.locations)
		}
		out = append(out, text)
	}
	return out
}

func (c *compiler) compile() error {
	c.servers()
	paths, ok := c.tree["paths"].(map[string]any)
	if !ok {
		return errors.New("the document has no paths")
	}
	for _, template := range slices.Sorted(maps.Keys(paths)) {
		if strings.HasPrefix(template, "x-") {
			continue
		}
		if err := c.path(template, paths[template]); err != nil {
			return err
		}
	}
	switch {
	case c.doc.Operations == 0:
		return errors.New("the document has no operations")
	case len(c.schemas) > maxSchemas:
		return fmt.Errorf("the document has more than %d schemas for requests", maxSchemas)
	}
	return nil
}

// servers collects the path prefixes of the servers. Requests may have such a prefix.
func (c *compiler) servers() {
	servers, _ := c.tree["servers"].([]any)
	for _, s := range servers {
		m, _ := s.(map[string]any)
		address := scalar(m["url"])
		if rest, ok := strings.CutPrefix(address, "{"); ok { // {protocol}://host/v1: only the path counts
			_, address, _ = strings.Cut(rest, "}")
		}
		u, err := url.Parse(address)
		if err != nil || strings.Contains(u.Path, "{") {
			continue // a template: use the paths without a prefix
		}
		base := strings.TrimRight(u.EscapedPath(), "/")
		if strings.HasPrefix(base, "/") && !slices.Contains(c.doc.bases, base) {
			c.doc.bases = append(c.doc.bases, base)
		}
	}
	slices.SortFunc(c.doc.bases, func(a, b string) int { return len(b) - len(a) })
}

// methods are in the order of their words. QUERY is new in 3.2.
var methods = []string{"DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "QUERY", "TRACE"}

// path compiles the operations of one path.
func (c *compiler) path(template string, value any) error {
	at := "/paths/" + escape(template)
	if !strings.HasPrefix(template, "/") {
		c.warnf(at, "a path does not begin with a slash; one is added")
		template = "/" + template
	}
	// ? and # do not belong to a path. Some documents use them to distinguish the operations of one path.
	template, _, _ = strings.Cut(template, "#")
	template, _, _ = strings.Cut(template, "?")
	item, at := c.resolve(value, at)
	if item == nil {
		c.doc.Operations++
		c.doc.paths.add(&Operation{Name: template, Template: template}, "")
		return nil
	}
	for _, method := range methods {
		word := strings.ToLower(method)
		value, ok := item[word]
		if !ok {
			continue
		}
		c.doc.Operations++
		if c.doc.Operations > maxOperations {
			return fmt.Errorf("the document has more than %d operations", maxOperations)
		}
		op := &Operation{Name: method + " " + template, Template: template}
		operation, _ := value.(map[string]any)
		c.parameters(op, item["parameters"], at+"/parameters")
		c.parameters(op, operation["parameters"], at+"/"+word+"/parameters")
		if raw := operation["requestBody"]; raw != nil {
			op.body = c.body(raw, at+"/"+word+"/requestBody")
		}
		c.doc.paths.add(op, method)
	}
	return nil
}

// parameters compiles a list of parameters. Those of an operation replace those of the path with the same name.
func (c *compiler) parameters(op *Operation, list any, at string) {
	elements, _ := list.([]any)
	for i, value := range elements {
		if p := c.parameter(value, fmt.Sprintf("%s/%d", at, i)); p != nil {
			same := func(q *parameter) bool { return q.in == p.in && q.name == p.name }
			op.parameters = slices.DeleteFunc(op.parameters, same)
			op.parameters = append(op.parameters, p)
		}
	}
}

var (
	escape   = strings.NewReplacer("~", "~0", "/", "~1").Replace
	unescape = strings.NewReplacer("~1", "/", "~0", "~").Replace
)

// lookup returns the value at a JSON pointer.
func (c *compiler) lookup(at string) any {
	var value any = c.tree
	for token := range strings.SplitSeq(strings.TrimPrefix(at, "/"), "/") {
		token = unescape(token)
		switch v := value.(type) {
		case map[string]any:
			value = v[token]
		case []any:
			i, err := strconv.ParseUint(token, 10, 31)
			if err != nil || int(i) >= len(v) {
				return nil
			}
			value = v[i]
		default:
			return nil
		}
	}
	return value
}

// target returns the value to which a reference leads, and its place; nil when that is outside of the document.
// Nothing outside is ever read.
func (c *compiler) target(ref, at string) (any, string) {
	inside, ok := strings.CutPrefix(ref, "#")
	if !ok {
		c.warnf(at, "a reference leads outside of the document; it is not read, and everything is valid there")
		return nil, at
	}
	inside = weburl.DecodePath(inside)
	value := c.lookup(inside)
	if value == nil || inside == "" {
		c.warnf(at, "the reference to %.200q leads to nothing, and everything is valid there", ref)
		return nil, at
	}
	return value, inside
}

// resolve follows the references from an object. It returns the final object and its place, or nil when there is
// none.
func (c *compiler) resolve(value any, at string) (map[string]any, string) {
	for range maxDepth {
		m, ok := value.(map[string]any)
		if !ok {
			if value != nil {
				c.warnf(at, "an object was expected, and everything is valid there")
			}
			return nil, at
		}
		ref, ok := m["$ref"].(string)
		if !ok {
			return m, at
		}
		value, at = c.target(ref, at)
	}
	c.warnf(at, "the references lead in a circle, and everything is valid there")
	return nil, at
}

// identity identifies an object of the tree, so that equal objects are distinguished.
func identity(object map[string]any) uintptr { return reflect.ValueOf(object).Pointer() }
