package api

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"path"
	"slices"
	"strings"
	"sync"

	"sluice/internal/must"
)

//go:embed reference/page.html
var referenceTemplate string

//go:embed reference/page.css
var referenceCSS []byte

// ServeReference responds with a page that is made from the OpenAPI document, and needs no script.
func ServeReference(c *Call) error {
	c.W.Header().Set("Content-Security-Policy",
		"default-src 'none'; style-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
	return c.Text("text/html; charset=utf-8", referencePage())
}

func ServeReferenceCSS(c *Call) error { return c.Text("text/css; charset=utf-8", referenceCSS) }

// operationView is an operation in the form in which the page shows it.
type operationView struct {
	Anchor, Method, Path, Summary, Description, Role string
	Parameters                                       []member
	Body                                             value
	Responses                                        []response
}

// response describes one possible response of an operation.
type response struct {
	Status, Description string
	Body                value
}

// value describes in words which values a schema allows.
type value struct {
	Type    string   // such as "text", "number from 1" or "list of"; Schema follows it
	Schema  string   // its name in the document; "": none
	Members []member // of an object without a name
}

// member is a parameter, or a member of a body. Members of an inner object have their path as name, such as
// raise.limit, and members of a list's items have items[].id.
type member struct {
	Name, In, Description string
	Required              bool
	Value                 value
}

var referencePage = sync.OnceValue(func() []byte {
	d, byTag := AdminDocument(), map[string][]operationView{}
	for o := range d.operations {
		tag := fmt.Sprint(o.tree.list("tags")[0])
		byTag[tag] = append(byTag[tag], d.show(o))
	}
	var schemas []member
	all := d.tree.object("components", "schemas")
	for _, name := range all.names() {
		schemas = append(schemas, member{Name: name, Value: valueOf(all.object(name))})
	}
	var page bytes.Buffer
	must.Do(template.Must(template.New("page").Parse(referenceTemplate)).Execute(&page, map[string]any{
		"Info": d.tree["info"], "Tags": d.tree["tags"], "Operations": byTag, "Schemas": schemas,
	}))
	return page.Bytes()
})

func (d *Document) show(o operation) operationView {
	anchor := strings.NewReplacer("/", "-", "{", "", "}", "", ":", "-", ".", "-").Replace(o.method + o.path)
	v := operationView{
		Anchor: strings.Trim(anchor, "-"), Method: strings.ToUpper(o.method), Path: o.path,
		Summary: o.tree.text("summary"), Description: o.tree.text("description"), Role: o.tree.text("x-role"),
		Body: valueOf(o.body()),
	}
	for _, p := range o.tree.list("parameters") {
		p := d.resolve(p)
		v.Parameters = append(v.Parameters,
			member{p.text("name"), p.text("in"), p.text("description"), p["required"] == true,
				valueOf(p.object("schema"))})
	}
	responses := o.tree.object("responses")
	for _, status := range responses.names() {
		if status == "default" { // the problem that every operation can return; the page describes it once
			continue
		}
		r := d.resolve(responses[status])
		a := response{Status: status, Description: r.text("description")}
		for _, media := range r.object("content").names() {
			a.Body = valueOf(r.object("content", media, "schema"))
		}
		v.Responses = append(v.Responses, a)
	}
	return v
}

// formatWords name the formats of texts.
var formatWords = map[string]string{
	"date-time": "time", "sluice-duration": "duration", "sluice-period": "period", "sluice-rate": "rate",
	"sluice-network": "network",
}

// valueOf describes which values a schema allows.
func valueOf(schema object) value {
	if ref := schema.text("$ref"); ref != "" {
		return value{Schema: path.Base(ref)}
	}
	if words := schema.list("enum"); words != nil {
		return value{Type: joinValues(words, ", ")}
	}
	switch schema.text("type") {
	case "object":
		if items := schema.object("additionalProperties"); items != nil {
			of := valueOf(items)
			of.Type = strings.TrimSpace("by name: " + of.Type)
			return of
		}
		if properties := schema.object("properties"); len(properties) == 2 && properties["next"] != nil {
			of := valueOf(properties.object("items"))
			of.Type = strings.Replace(of.Type, "list of", "page of", 1)
			return of
		}
		return value{Type: "object", Members: membersOf(schema)}
	case "array":
		of := valueOf(schema.object("items"))
		for i := range of.Members {
			of.Members[i].Name = "[]." + of.Members[i].Name
		}
		of.Type = strings.TrimSpace("list of " + strings.Replace(of.Type, "object", "objects", 1))
		return of
	case "integer", "number":
		text := "number"
		if low, ok := schema["minimum"]; ok {
			text += fmt.Sprint(" from ", low)
		}
		if high, ok := schema["maximum"]; ok && high != 1<<31-1 {
			text += fmt.Sprint(" to ", high)
		}
		return value{Type: text}
	case "boolean":
		return value{Type: "true or false"}
	case "string":
		return value{Type: cmp.Or(formatWords[schema.text("format")], "text")}
	}
	return value{}
}

// membersOf returns the members of an object, and those of the unnamed objects in it. Required members come first.
func membersOf(schema object) []member {
	lists := map[bool][]member{} // by whether they are required
	for _, name := range schema.object("properties").names() {
		m, required := schema.object("properties", name), slices.Contains(schema.list("required"), any(name))
		v := valueOf(m)
		own := member{name, "", m.text("description"), required, value{Type: v.Type, Schema: v.Schema}}
		lists[required] = append(lists[required], own)
		for _, inner := range v.Members {
			inner.Name = name + strings.Replace("."+inner.Name, ".[]", "[]", 1)
			lists[required] = append(lists[required], inner)
		}
	}
	return append(lists[true], lists[false]...)
}
