package conf

import (
	"bytes"
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding"
	"encoding/hex"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
	"sluice/internal/placeholder"
	"sluice/internal/weburl"
	"sluice/internal/yamltext"
)

// Effective returns d as YAML. Every default is filled in and marked, and every secret is redacted. Except for
// the secrets, it is a configuration with the same meaning.
func Effective(d *Document) ([]byte, error) {
	return marshal(encoder{doc: d, printed: true, redact: true}.tree())
}

// Public is [Effective] for operators who may not read the files. It also redacts the plain texts that routes and
// authorizers send to services, because nobody can tell which of them are credentials, and the credentials that
// routes expect in headers.
func Public(d *Document) ([]byte, error) {
	return marshal(encoder{doc: d, printed: true, redact: true, public: true}.tree())
}

// Part returns v, a [Document] or a part of one such as a [Route], as YAML. It has only the values that are not zero,
// so a value that v does not have gets its default when the YAML is read. Secrets are written as they are.
func Part(v any) *yaml.Node { return encoder{sparse: true}.value(reflect.ValueOf(v), "", field{}) }

func marshal(n *yaml.Node) ([]byte, error) {
	var b bytes.Buffer
	if err := yamltext.Write(&b, n); err != nil {
		return nil, fmt.Errorf("encode configuration: %w", err)
	}
	return b.Bytes(), nil
}

// hashRounds makes the hash take about a millisecond, so that nobody who sees it in a metric or a log can
// cheaply try short secrets against it.
const hashRounds = 4096

func hash(d *Document) string {
	shared := d.withoutNode()
	shared.Tests = nil // they change no response
	// Nodes of all releases compare this hash, and in some of them pass is the default.
	shared.WAF.Limits.Over = cmp.Or(shared.WAF.Limits.Over, "pass")
	sum := shared.digest()
	const salt = "sluice configuration hash 1"
	return hex.EncodeToString(must.Get(pbkdf2.Key(sha256.New, string(sum[:]), []byte(salt), hashRounds, 6)))
}

// digest is a hash of everything that d means. Unlike the hash, it must not be shown.
func (d *Document) digest() (sum [sha256.Size]byte) {
	h := sha256.New()
	meaning := *d
	meaning.decided = nil // an opt-out changes no response

	Walk(encoder{doc: &meaning}.tree(), func(n *yaml.Node) { // different trees give different bytes
		fmt.Fprintf(h, "%d %d %d:%s", n.Kind, len(n.Content), len(n.Value), n.Value)
	})
	return [sha256.Size]byte(h.Sum(nil))
}

// withoutNode returns d without what differs between nodes: name, addresses and files, for which files commonly
// use variables.
func (d *Document) withoutNode() *Document {
	c := *d
	c.Node.Name = ""
	c.Node.DataDir = ""
	c.Admin.Address = ""
	c.Logs.Access.File = ""
	c.Logs.Security.File = ""
	c.Logs.Payload.File = ""
	c.Listeners = slices.Clone(d.Listeners)
	for i := range c.Listeners {
		c.Listeners[i].Address = ""
	}
	if d.Kubernetes != nil {
		c.Kubernetes = new(*d.Kubernetes)
		c.Kubernetes.Bind = ""
	}
	if d.Cluster != nil {
		c.Cluster = new(*d.Cluster)
		c.Cluster.Bind = ""
		c.Cluster.Advertise = ""
		c.Cluster.Join = nil // each node names the others
	}
	return &c
}

// encoder turns a document back into YAML.
type encoder struct {
	doc     *Document
	printed bool // the result must load again; the hash keeps the form that released versions give it
	redact  bool
	public  bool // redacts more: see Public
	sparse  bool // leaves out every zero value, and so the defaults

	concealer *strings.Replacer // puts the names of variables into texts; nil: they have the values
}

func (e encoder) tree() *yaml.Node { return e.section(reflect.ValueOf(e.doc.asWritten()).Elem(), "") }

var tierType = reflect.TypeFor[Tier]()

// section encodes a struct. A zero value without a default counts as absent.
func (e encoder) section(v reflect.Value, path string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	for _, f := range fieldsOf(v.Type()) {
		fv := v.FieldByIndex(f.index)
		at := keyPath(path, f.key)
		if e.printed && isInapplicable(v, f) {
			continue
		}
		besideList := v.Type() == tierType && f.key != "limits" && v.FieldByName("Limits").Len() > 0
		if (e.omits(f, fv) && !isSizeOfLimit(v, f)) || besideList {
			n.Content = append(n.Content, e.optOut(at, f)...)
			continue
		}
		child := e.value(fv, at, f)
		if isSection(f.typ) && child.Kind == yaml.MappingNode && len(child.Content) == 0 {
			n.Content = append(n.Content, e.optOut(at, f)...)
			continue
		}
		if e.redact && !e.doc.given[at] && (!composite(f.typ) || child.Kind == yaml.ScalarNode) {
			child.LineComment = "default"
		}
		n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: f.key}, child)
	}
	return n
}

// isInapplicable reports whether the other settings of the section v forbid f, even with its default.
func isInapplicable(v reflect.Value, f field) bool {
	switch {
	case v.Type() == routeType && slices.Contains(serviceKeys, f.key):
		rt := v.Interface().(Route)
		return rt.respondsItself()
	case v.Type() == reflect.TypeFor[UsageExport]() && f.key == "value":
		return v.Interface().(UsageExport).Type != "stripe"
	}
	return false
}

// isSizeOfLimit reports whether f is the size of a tier's limit v, which must be written even if it is 0.
func isSizeOfLimit(v reflect.Value, f field) bool {
	if v.Type() != reflect.TypeFor[TierLimit]() {
		return false
	}
	l := v.Interface().(TierLimit)
	return f.key == l.SizeKey()
}

// omits reports whether the setting f with the value v counts as absent.
func (e encoder) omits(f field, v reflect.Value) bool {
	if e.sparse || v.Kind() == reflect.Pointer {
		return v.IsZero()
	}
	if e.printed && f.owner == "CORS" && f.key == "origins" { // it is required, and may be empty
		return false
	}
	if e.printed && f.owner == "MCP" && f.key == "require_scope" { // its default may be true
		return false
	}
	return f.preset == nil && empty(v)
}

func empty(v reflect.Value) bool {
	if v.Kind() == reflect.Slice || v.Kind() == reflect.Map {
		return v.Len() == 0
	}
	return v.IsZero()
}

// composite reports whether t contains settings that are marked one by one.
func composite(t reflect.Type) bool { return isSection(innermost(t)) }

func (e encoder) value(v reflect.Value, path string, f field) *yaml.Node {
	t := v.Type()
	switch {
	case t.Kind() == reflect.Pointer, t.Kind() == reflect.Interface:
		return e.value(v.Elem(), path, f)
	case e.redactsValue(path, f):
		return &yaml.Node{Kind: yaml.ScalarNode, Value: redacted, Style: yaml.SingleQuotedStyle}
	case e.public && f.key == "path" && t.Kind() == reflect.String && strings.Contains(v.String(), "?"):
		v = reflect.ValueOf(weburl.Public(v.String()))
	case t == errorBodyType:
		return e.errorBody(v.Interface().(ErrorBody).decoder(), path)
	case t == reflect.TypeFor[Cost]() && v.Interface().(Cost).From == "":
		return e.scalar(v.FieldByName("Each"))
	case isSection(t):
		n := e.section(v, path)
		if short, ok := shortField(t); ok && e.sparse && len(n.Content) == 2 && n.Content[0].Value == short.key {
			return n.Content[1]
		}
		return n
	case oneOrMore(t) && v.Len() == 1:
		return e.value(v.Index(0), indexPath(path, 0), f)
	case t.Kind() == reflect.Slice:
		n := &yaml.Node{Kind: yaml.SequenceNode}
		if !composite(t) {
			n.Style = yaml.FlowStyle
		}
		for i := range v.Len() {
			item := e.value(v.Index(i), indexPath(path, i), f)
			if composite(t) {
				item.HeadComment = e.origin(indexPath(path, i))
			}
			n.Content = append(n.Content, item)
		}
		return n
	case t.Kind() == reflect.Map:
		n := &yaml.Node{Kind: yaml.MappingNode}
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })
		for _, k := range keys {
			name, at := k.String(), keyPath(path, k.String())
			child := e.value(v.MapIndex(k), at, f)
			if e.redactsMember(path, f, name, child) {
				child.SetString(redacted)
			}
			key := &yaml.Node{}
			key.SetString(name)
			key.HeadComment = e.origin(at)
			n.Content = append(n.Content, key, child)
		}
		return n
	}
	n := e.scalar(v)
	if e.concealer != nil && t.Kind() == reflect.String {
		written, section := e.doc.written, parentPath(path) // a section has a text if it is in its short form
		derived := f.key == "name" && written[section+".path"]+written[section+".host[0]"] != ""
		if derived || written[path]+written[section] != "" {
			n.Value = e.concealer.Replace(n.Value)
		}
	}
	return n
}

// redactsValue reports whether the whole value at path is hidden. People keep in files what they do not want to be
// shown, and a rule may compare a header with a secret.
func (e encoder) redactsValue(path string, f field) bool {
	if !e.redact {
		return false
	}
	if f.owner == "Route" && f.key == "name" && !e.doc.given[path] { // it is derived from these
		return e.doc.fromFile[parentPath(path)+".path"] || e.doc.fromFile[parentPath(path)+".host[0]"]
	}
	ruleWithVariable := f.owner == "Route" && f.key == "allow" && e.doc.written[path] != ""
	return e.doc.fromFile[path] || ruleWithVariable
}

// redactsMember reports whether the value of one name in the table at path is hidden.
func (e encoder) redactsMember(path string, f field, name string, value *yaml.Node) bool {
	sentHeader := e.redact && f.setsHeaders()
	expectedHeader := e.public && f.key == "headers" && value.Value != "*"
	if (sentHeader || expectedHeader) && e.doc.secretHeader(name, keyPath(path, name)) {
		return true
	}
	return e.public && (f.goesToService(path) || f.owner == "Split") && hasPlainText(value)
}

// origin returns a comment with the file of a route, a service or another item of a section, when there are several
// files.
func (e encoder) origin(path string) string {
	if !e.redact || len(e.doc.sources.settings) < 2 || parentPath(parentPath(path)) != "" ||
		!e.doc.given[parentPath(path)] {
		return ""
	}
	return "from " + strings.Map(visible, e.doc.Pos(path).File)
}

// PublicHeaders returns the conditions on headers at path without the values that may be credentials.
func (d *Document) PublicHeaders(path string, headers map[string]string) map[string]string {
	headers = maps.Clone(headers)
	for name, value := range headers {
		if value != "*" && d.secretHeader(name, keyPath(path, name)) {
			headers[name] = redacted
		}
	}
	return headers
}

// secretHeader reports whether the value of the header at path may be a credential: by its name, or because it came
// from the environment.
func (d *Document) secretHeader(name, path string) bool {
	_, written := d.written[path]
	return written || secretName.MatchString(name)
}

// setsHeaders reports whether f maps names of headers to the values that are sent.
func (f field) setsHeaders() bool {
	return slices.Contains([]string{
		"Route.set_headers", "Authorizer.set_headers", "Headers.set", "LogOutput.headers",
		"FieldChanges.set", "FieldChanges.add", "FieldChanges.append",
	}, f.owner+"."+f.key)
}

// goesToService reports whether f, which is at path, maps names to values that only a service gets.
func (f field) goesToService(path string) bool {
	if f.key == "set_headers" {
		return true
	}
	changes := (f.owner == "FieldChanges" || f.owner == "BodyChanges") && f.key != "rename"
	return changes && strings.Contains(path, "].request.")
}

// hasPlainText reports whether a value has a letter or a digit outside of its placeholders, or in their defaults.
func hasPlainText(n *yaml.Node) bool {
	parts, wrong := placeholder.Parse(n.Value)
	return wrong != nil || slices.ContainsFunc(parts, func(p placeholder.Part) bool {
		text := p.Text + p.Default
		return strings.ContainsFunc(text, unicode.IsLetter) || strings.ContainsFunc(text, unicode.IsDigit)
	})
}

func (e encoder) scalar(v reflect.Value) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode}
	switch x := v.Interface().(type) {
	case Secret:
		text := x.Reveal()
		if e.redact {
			text = x.String()
		}
		n.SetString(escapeVariables(text))
	case encoding.TextMarshaler:
		n.Value = string(must.Get(x.MarshalText()))
	case bool:
		n.Value = strconv.FormatBool(x)
	case float64:
		n.Value = strconv.FormatFloat(x, 'f', -1, 64)
	case JSONValue:
		if text, ok := x.Text(); ok {
			n.SetString(escapeVariables(text))
		} else {
			n.Value = string(x)
		}
	case string:
		if e.redact && strings.Contains(x, "://") {
			x = weburl.Public(x)
		}
		n.SetString(escapeVariables(x))
	default:
		n.Value = strconv.FormatInt(v.Int(), 10)
	}
	return n
}
