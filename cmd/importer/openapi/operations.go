package openapi

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"sluice/cmd/importer/draft"
	"sluice/internal/weburl"
	"sluice/waf/openapi"
)

// Description is what a document says about the routes that its service needs.
type Description struct {
	Server     *url.URL    // the first of its servers; the operations are below its path
	FastAPI    bool        // the service reports invalid requests in FastAPI's form
	Operations []Operation // in the order of the document
}

// Operation is one method of one path.
type Operation struct {
	Method     string // in upper case
	Path       string // as the document has it
	Secured    bool   // each choice in its security needs a credential
	NeedsInput bool   // it has a required parameter, or reads a header or a cookie, which may hold a credential
	TakesFile  bool
}

// Describe reads a document. from is its URL or its file.
func Describe(from string, text []byte) (*Description, error) {
	root, err := parse(from, text)
	if err != nil {
		return nil, err
	}
	server, err := firstServer(root)
	if err != nil {
		return nil, fmt.Errorf("%s: the first URL in servers is invalid, or has a variable without a default; correct it",
			from)
	}
	d := &Description{Server: server, FastAPI: isFastAPI(root)}
	refs := references{root: root, found: map[string]draft.Value{}}
	byDefault := needs(root.Get("security"), "none")
	for _, path := range root.Get("paths").Members() {
		if strings.HasPrefix(path.Key(), "x-") {
			continue
		}
		item := refs.resolve(path)
		if !item.Exists() { // it is in another file, so nothing says that it is secured or harmless
			d.Operations = append(d.Operations, Operation{Method: "GET", Path: path.Key(), NeedsInput: true})
		}
		for _, o := range item.Members() {
			if !slices.Contains(methods, o.Key()) {
				continue
			}
			d.FastAPI = d.FastAPI || slices.ContainsFunc(o.Get("responses").Members(), isFastAPIResponse)
			parameters := slices.Concat(item.Get("parameters").List(), o.Get("parameters").List())
			d.Operations = append(d.Operations, Operation{
				Method:     strings.ToUpper(o.Key()),
				Path:       path.Key(),
				Secured:    needs(o.Get("security"), byDefault) == "",
				NeedsInput: slices.ContainsFunc(parameters, refs.isInput),
				TakesFile:  refs.takesFile(o.Get("requestBody")),
			})
		}
	}
	return d, nil
}

// parse returns the tree of a document that the gateway can use.
func parse(from string, text []byte) (draft.Value, error) {
	if _, err := openapi.Parse(text); err != nil { // it has the better messages
		return draft.Value{}, fmt.Errorf("%s: %w", from, err)
	}
	return draft.Parse(from, text)
}

func isFastAPI(root draft.Value) bool {
	return root.Get("components").Get("schemas").Get("HTTPValidationError").Exists()
}

// isFastAPIResponse recognises a service that takes no input yet, and so lacks the schema of its validation errors.
func isFastAPIResponse(response draft.Value) bool {
	return response.Get("description").Text() == "Successful Response"
}

// firstServer returns the URL of the first server with the defaults of its variables, or an empty one.
func firstServer(root draft.Value) (*url.URL, error) {
	servers := root.Get("servers").List()
	if len(servers) == 0 {
		return new(url.URL), nil
	}
	var defaults []string
	for _, variable := range servers[0].Get("variables").Members() {
		defaults = append(defaults, "{"+variable.Key()+"}", variable.Get("default").Text())
	}
	return url.Parse(strings.NewReplacer(defaults...).Replace(servers[0].Get("url").Text()))
}

// references follows the $ref of a document.
type references struct {
	root  draft.Value
	found map[string]draft.Value // by reference
}

const (
	// maxReferences limits a chain of references, which may be a circle.
	maxReferences = 20
	// maxFormSchemas limits the schemas of one form in which a file is looked for.
	maxFormSchemas = 1000
)

// resolve returns the value to which v refers, or else v. It is absent if the document does not have it.
func (r references) resolve(v draft.Value) draft.Value {
	for range maxReferences {
		ref := v.Get("$ref").Text()
		if ref == "" {
			return v
		}
		if _, known := r.found[ref]; !known {
			r.found[ref] = r.lookUp(ref)
		}
		v = r.found[ref]
	}
	return draft.Value{}
}

var unescapePointer = strings.NewReplacer("~1", "/", "~0", "~").Replace

func (r references) lookUp(ref string) draft.Value {
	pointer, inside := strings.CutPrefix(weburl.DecodePath(ref), "#/")
	if !inside {
		return draft.Value{}
	}
	v := r.root
	for name := range strings.SplitSeq(pointer, "/") {
		members := v.Members() // Get would ignore the case
		name = unescapePointer(name)
		i := slices.IndexFunc(members, func(m draft.Value) bool { return m.Key() == name })
		if i < 0 {
			return draft.Value{}
		}
		v = members[i]
	}
	return v
}

// isInput reports whether a parameter is anything but an optional one in the query.
func (r references) isInput(parameter draft.Value) bool {
	parameter = r.resolve(parameter)
	return parameter.Get("in").Text() != "query" || parameter.Get("required").Bool(false)
}

// fileType matches the media types of a body that is a file.
var fileType = regexp.MustCompile(`^(application/(octet-stream|pdf|zip)\b|(image|audio|video)/)`)

// takesFile reports whether a request body is a file, or a form with one.
func (r references) takesFile(body draft.Value) bool {
	for _, content := range r.resolve(body).Get("content").Members() {
		mediaType := strings.ToLower(content.Key())
		schema := r.resolve(content.Get("schema"))
		isFile := fileType.MatchString(mediaType) || schema.Get("format").Text() == "binary"
		// FastAPI documents a model in Form() as URL-encoded, even if it has a file.
		isForm := strings.HasPrefix(mediaType, "multipart/") || mediaType == "application/x-www-form-urlencoded"
		if isFile || isForm && r.hasFile(schema) {
			return true
		}
	}
	return false
}

// hasFile reports whether the schema of a form has a file. OpenAPI 3.0 writes that as format: binary, and 3.1 as
// contentMediaType.
func (r references) hasFile(form draft.Value) bool {
	schemas := []draft.Value{form}
	for i := 0; i < min(len(schemas), maxFormSchemas); i++ {
		s := r.resolve(schemas[i])
		if s.Get("format").Text() == "binary" || s.Get("contentMediaType").Exists() {
			return true
		}
		if len(schemas) < maxFormSchemas {
			schemas = slices.Concat(schemas, s.Get("properties").Members(), s.Get("allOf").List(),
				s.Get("anyOf").List(), s.Get("oneOf").List())
			if items := s.Get("items"); items.Exists() {
				schemas = append(schemas, items)
			}
		}
	}
	return false
}
