package conf

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"sluice/internal/netset"
	"sluice/internal/yamlsize"
)

// list decodes a sequence into a slice, or a variable or a file with the items. It reports whether a value was given.
func (d *decoder) list(n *yaml.Node, v reflect.Value, path string, f field) bool {
	t := v.Type()
	items := n.Content
	switch {
	case n.Kind == yaml.SequenceNode:
	case n.Kind == yaml.ScalarNode && t == hostsType && n.Value == "" && !isNull(n):
		return false
	case n.Kind == yaml.ScalarNode && standsForList(n.Value, t):
		items = []*yaml.Node{n}
	default:
		d.wrongKind(n, path, "a list", "write [a, b], or lines that begin with a dash")
		return true
	}
	element := f.element()
	emptyItemHint, nullItemHint := "remove it, or give it a value", "remove the dash or the comma, or give it a value"
	if restricts(f, path) {
		emptyItemHint = "give it a value; without any item, more callers would pass"
	}
	hasValue := func(item *yaml.Node) bool { return !isNull(resolved(item)) }
	if restricts(f, path) && !slices.ContainsFunc(items, hasValue) {
		nullItemHint = emptyItemHint
	}
	v.Set(reflect.MakeSlice(t, 0, len(items)))
	add := func(item *yaml.Node) {
		at := indexPath(path, v.Len())
		v.Set(reflect.Append(v, reflect.Zero(t.Elem())))
		switch {
		case isNull(item):
			d.record(at, item)
			d.at(d.pos(item), at, "has no value", nullItemHint)
		case !d.value(item, v.Index(v.Len()-1), at, element):
			d.at(d.pos(item), at, "is empty", emptyItemHint)
		}
	}
	for _, item := range items {
		item = resolved(item)
		// A variable in place of the list has its items. So has one in place of an item, unless commas may be a part of
		// it.
		whole := item == n && t != oneOrMoreType
		isVariable := item.Kind == yaml.ScalarNode && isExpression(item.Value)
		mayHaveCommas := !whole && freeText(element)
		if strings.Contains(item.Value, "${") {
			d.variableLists[path] = true
		}
		if !isVariable || mayHaveCommas {
			add(item)
			continue
		}
		at := indexPath(path, v.Len())
		e := d.expansion(element)
		e.unquoted, e.lines = true, true
		text, ok := d.expanded(e, item, at)
		if !ok {
			d.failed[path] = true
			v.Set(reflect.Append(v, reflect.Zero(t.Elem())))
			continue
		}
		before := v.Len()
		if t.Elem() == prefixType && strings.ContainsAny(text, ",; \n") {
			d.networks(item, text, v, path, f)
		} else if d.countItems(item, text, path, !freeText(element)) {
			for _, part := range splitList(text, !freeText(element)) {
				if e.replaced != "" {
					d.replaced[indexPath(path, v.Len())] = e.replaced
				}
				add(d.part(item, part, e.fromFile))
			}
		}
		if v.Len() > before || d.failed[path] {
			continue
		}
		// An empty list of conditions or of permissions admits everybody, so it must be meant.
		anyHost := t == hostsType && !e.fromFile
		optional := strings.HasSuffix(item.Value, ":-}")
		switch {
		case whole && (anyHost || optional):
			return false
		case whole && restricts(f, path):
			d.at(d.pos(item), path, "the list is empty", "give it items; without the list, more callers would pass")
		case whole:
			d.at(d.pos(item), path, "the list is empty",
				"give it items, or end it with :-} for a list that may be absent")
		case restricts(f, path):
			d.record(at, item)
			d.at(d.pos(item), at, "is empty", emptyItemHint)
			v.Set(reflect.Append(v, reflect.Zero(t.Elem())))
		default:
			add(d.part(item, "", e.fromFile))
		}
	}
	if f.empty != "" && v.Len() == 0 {
		d.at(d.pos(n), path, "the list is empty", f.empty)
	}
	return true
}

// countItems counts the items of a list in a variable or a file as values of the document, before it is split. It
// reports whether there is room for them.
func (d *decoder) countItems(n *yaml.Node, text, path string, bySpaces bool) bool {
	items := strings.Count(text, ",") + strings.Count(text, "\n")
	if strings.HasPrefix(strings.TrimSpace(text), "[") {
		items = max(items, yamlsize.Nodes([]byte(text))/2)
	} else if bySpaces {
		for range strings.FieldsSeq(text) {
			items++
		}
	}
	d.nodes += items
	if d.nodes > maxNodes {
		d.at(d.pos(n), path, fmt.Sprintf("the configuration has more than %d values with this list", maxNodes),
			"shorten the list")
	}
	return d.nodes <= maxNodes
}

var prefixType = reflect.TypeFor[Prefix]()

// networks appends the networks of an address list to v.
func (d *decoder) networks(n *yaml.Node, text string, v reflect.Value, path string, f field) {
	action := ""
	if f.key == "allow" || f.key == "deny" {
		action = f.key
	}
	var networks []netip.Prefix
	var err *netset.LineError
	if d.listed <= maxNetworks {
		networks, err = netset.ParseList(text, action)
	}
	d.listed += len(networks)
	if d.listed > maxNetworks {
		d.at(d.pos(n), path, fmt.Sprintf("the address lists have more than %d networks together", maxNetworks),
			"name a long list once, in waf.ip, and not in each route")
		return
	}
	if err != nil {
		d.at(d.pos(n), path, fmt.Sprintf("an entry in line %d of %s cannot be read", err.Line, n.Value), "it "+err.Why)
	}
	for _, p := range networks {
		v.Set(reflect.Append(v, reflect.ValueOf(Prefix{p})))
	}
}

// listPart is one item of the list in a variable or a file.
type listPart struct {
	text     string
	fromFile bool
}

// part returns a node for one item of the variable n. It has the position and the text of n, so that no message shows
// the item, and nothing in the item is expanded.
func (d *decoder) part(n *yaml.Node, text string, fromFile bool) *yaml.Node {
	item := d.like(n)
	d.parts[item] = listPart{text, fromFile}
	return item
}

// isExpression reports whether text is one variable or file and nothing else.
func isExpression(text string) bool {
	return strings.HasPrefix(text, "${") && closingBrace(text) == len(text)-1
}

// freeText reports whether an item of f may have commas and spaces.
func freeText(f field) bool {
	return f.typ == secretType || slices.Contains([]string{
		"tenants", "tiers", "require", "scopes", "roles_claim", "permissions_claim", "rules", "remove", "fields",
		"safe", "to", "trusted_ca", "permissions",
	}, f.key)
}

// restricts reports whether f, which is at path, admits more callers or requests when it is absent.
func restricts(f field, path string) bool {
	if path == "waf.ip.allow" { // it only has exceptions
		return false
	}
	return slices.Contains([]string{
		"allow", "require", "tenants", "tiers", "host", "routes", "algorithms", "audience", "content_types", "reserved",
		"load_balancer_source_ranges", "trusted_headers",
	}, f.key) || slices.Contains([]string{"Route.methods", "CORS.methods", "CORS.headers"}, f.owner+"."+f.key)
}

// standsForList reports whether a plain text may be written in place of a list of type t.
func standsForList(text string, t reflect.Type) bool {
	if oneOrMore(t) {
		return true
	}
	return holdsTexts(t) && isExpression(text)
}

// splitList returns the items of a list in one text: an array of JSON, as pydantic's settings have it, or items with
// commas or line breaks between them, and with spaces if they cannot be a part of an item.
func splitList(text string, bySpaces bool) []string {
	text = strings.TrimSpace(text)
	if _, notAddress := netip.ParseAddr(strings.Trim(text, "[]")); notAddress != nil && strings.HasPrefix(text, "[") {
		var items []string
		if yaml.Unmarshal([]byte(text), &items) == nil && strings.HasSuffix(text, "]") {
			return items
		}
	}
	var items []string
	separates := func(c rune) bool { return c == ',' || (bySpaces && unicode.IsSpace(c)) }
	for line := range strings.Lines(text) {
		if blankLine(line) {
			continue
		}
		line, _, _ = strings.Cut(line, " #")
		first := len(items)
		for _, item := range strings.FieldsFunc(line, separates) {
			item, _ = unquote(strings.TrimSpace(item))
			switch last := len(items) - 1; {
			case item == "":
			case last >= first && hasURLPath(items[last]) && !urlBegins.MatchString(item):
				items[last] += "," + item // the comma is in the path
			default:
				items = append(items, item)
			}
		}
	}
	return items
}

func hasURLPath(text string) bool {
	_, rest, _ := strings.Cut(text, "://")
	return strings.Contains(strings.TrimSuffix(rest, "/"), "/")
}
