package api

import (
	"bytes"
	"encoding/json"
	"math/big"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"sluice/internal/must"
	"sluice/internal/netset"
	"sluice/internal/timetext"
)

// Canonical normalizes a request body for the route with this pattern: times become RFC 3339, and networks become CIDR
// prefixes. The API thereby accepts the same notations as the CLI and the configuration file. A value that cannot be
// parsed is left unchanged, so that schema validation reports it.
func Canonical(pattern string, body []byte) []byte { return AdminDocument().canonical(pattern, body) }

func (d *Document) canonical(pattern string, body []byte) []byte {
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
	document *Document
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

// smallFloat matches a JSON number with so few digits, and so small an exponent, that exact evaluation is cheap.
var smallFloat = regexp.MustCompile(`^-?(?:0|[1-9][0-9]{0,19})(?:\.[0-9]{1,20})?(?:[eE][-+]?0?[0-9]{1,2})?$`)

// wholeNumbers rewrites a body with 1000.0 and 1e3 as 1000. They are integers for JSON Schema, and Python, Terraform
// and spreadsheets write integers that way, but encoding/json does not decode them into a Go integer.
type wholeNumbers struct {
	body   []byte
	out    []byte // stands for body[:copied]
	copied int
}

// add takes the next number of the body, which ends at an offset.
func (w *wholeNumbers) add(number string, end int) {
	if !strings.ContainsAny(number, ".eE") || !smallFloat.MatchString(number) {
		return
	}
	if n, ok := new(big.Rat).SetString(number); ok && n.IsInt() && n.Num().IsInt64() {
		w.out = append(w.out, w.body[w.copied:end-len(number)]...)
		w.out = n.Num().Append(w.out, 10)
		w.copied = end
	}
}

func (w *wholeNumbers) result() []byte {
	if w.copied == 0 {
		return w.body
	}
	return append(w.out, w.body[w.copied:]...)
}
