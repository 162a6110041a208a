package admin

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"strings"
	"time"

	"sluice/internal/must"
	"sluice/internal/netset"
	"sluice/internal/timetext"
)

// Canonical returns the body of the call with this pattern, with its times in the form of RFC 3339 and its networks
// with a prefix length. So the API reads them as commands and files do. What cannot be read stays, for the schema to
// report.
func Canonical(pattern string, body []byte) []byte { return openAPI().canonical(pattern, body) }

func (d *document) canonical(pattern string, body []byte) []byte {
	var value any
	dec := json.NewDecoder(bytes.NewReader(body))
	dec.UseNumber()
	if !json.Valid(body) || dec.Decode(&value) != nil {
		return body
	}
	r := rewriter{document: d}
	value = r.value(d.byPattern[pattern].body(), value)
	if !r.changed {
		return body
	}
	return must.JSON(value)
}

// rewriter walks a value and its schema together.
type rewriter struct {
	document *document
	changed  bool
}

func (r *rewriter) value(schema object, value any) any {
	schema = r.document.resolve(map[string]any(schema))
	if schema == nil {
		return value
	}
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v {
			of := schema.object("properties", name)
			if of == nil {
				of = schema.object("additionalProperties")
			}
			v[name] = r.value(of, member)
		}
	case []any:
		return r.items(schema.object("items"), v)
	case string:
		if schema.text("format") == "date-time" {
			return r.time(v)
		}
	}
	return value
}

func (r *rewriter) items(schema object, items []any) []any {
	out := make([]any, 0, len(items))
	for _, item := range items {
		if text, ok := item.(string); ok && schema.text("format") == "sluice-network" {
			out = r.appendNetworks(out, text)
		} else {
			out = append(out, r.value(schema, item))
		}
	}
	return out
}

func (r *rewriter) time(text string) string {
	at, err := timetext.Parse(text)
	if err != nil {
		return text
	}
	canonical := at.Format(time.RFC3339Nano)
	r.changed = r.changed || canonical != text
	return canonical
}

// appendNetworks appends the networks that an address, a range or a network with a mask stands for.
func (r *rewriter) appendNetworks(list []any, text string) []any {
	if _, err := netip.ParsePrefix(text); err == nil {
		return append(list, text)
	}
	networks, wrong := netset.Parse(strings.TrimSpace(text))
	if wrong != nil {
		return append(list, text)
	}
	r.changed = true
	for _, network := range networks {
		list = append(list, network.String())
	}
	return list
}
