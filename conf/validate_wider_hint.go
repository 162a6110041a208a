package conf

import (
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxOfferedBytes bounds a value in a hint. A longer one is easier to copy from the file.
const maxOfferedBytes = 200

// lossHints writes the hints for routes that lack settings of their wider routes.
type lossHints struct {
	doc   *Document
	dec   *decoder
	order *precedence
	texts map[string]string // the results of [lossHints.offer] by path, because many routes may lack one long list
}

// hint offers route i the values of its wider routes first, and the opt-outs second.
func (h *lossHints) hint(i int, losses []loss) string {
	var offered, steps, notes []string
	sources := slices.DeleteFunc(h.order.allWider(i), func(w int) bool { return h.doc.Routes[w].respondsItself() })
	for _, l := range losses {
		if !slices.Contains(sources, l.wider) {
			sources = append(sources, l.wider)
		}
	}
	varying := h.varying(i, sources)
	if varying != 0 {
		steps = append(steps, h.repetition(i, sources, varying))
	}
	for _, l := range losses {
		l.keys &^= varying
		wider := &h.doc.Routes[l.wider]
		if l.keys&requestKey != 0 && wider.Request.Path != nil {
			steps = append(steps, "write a request.path that fits this route")
		}
		for _, f := range l.keys.fields() {
			text := h.offer(l.wider, f)
			switch {
			case f.key == "request" && wider.Request.onlyPath():
			case f.key == "limit" && h.doc.Routes[i].ShadowLimit() != nil:
				steps = append(steps, "copy limit from "+h.lineOf(l.wider, f, i)+
					", and move the shadow limit to a tier's limits, with routes")
			case f.key == "limit" && h.doc.Routes[i].Limit != nil:
				steps = append(steps, "move the budget to a tier's limits[].routes, which can name both routes")
				notes = append(notes, "to do without the budget, write this limit's own cost, such as `cost: 1`, in it")
			case f.key == "accept" && h.doc.effectOf(wider, f)&loosens != 0: // it replaces the top level's completely
				steps = append(steps, "repeat the top level's accept, with what is stricter in "+h.lineOf(l.wider, f, i))
			case h.doc.effectOf(wider, f)&loosens != 0:
				steps = append(steps, "take from "+f.key+" in "+h.lineOf(l.wider, f, i)+
					" only what is stricter than the top level")
			case h.mayLackValues(i, l.wider, f):
				steps = append(steps, "adapt "+f.key+" from "+h.lineOf(l.wider, f, i)+" to this route's placeholders")
			case text == "":
				steps = append(steps, "copy "+f.key+" from "+h.lineOf(l.wider, f, i))
			default:
				offered = append(offered, text)
			}
		}
	}
	if offered != nil {
		steps = slices.Insert(steps, 0, "add `"+strings.Join(offered, ", ")+"`")
	}
	if h.doc.undecided[i]&limitKey != 0 && h.doc.limitsAnonymousByDefault(i) {
		notes = append(notes, freeRouteHint)
	}
	parts := []string{strings.Join(steps, ", and ")}
	parts = append(parts, alternatives(h.doc.undecided[i])...)
	return strings.Join(append(parts, notes...), "; ")
}

// varying returns the undecided settings of route i that have no single value for all its requests in its wider routes.
func (h *lossHints) varying(i int, wider []int) keySet {
	if !h.order.coversAll(wider, i) {
		return h.doc.undecided[i]
	}
	return h.doc.undecided[i] & keysWhere(func(f field) bool {
		value := func(route int) any { return h.doc.Routes[route].valueOf(f).Interface() }
		return slices.ContainsFunc(wider[1:], func(w int) bool { return !reflect.DeepEqual(value(w), value(wider[0])) })
	})
}

// maxNamedRoutes bounds the wider routes in a hint.
const maxNamedRoutes = 5

// repetition says how route i keeps settings that its wider routes have for only some of its requests.
func (h *lossHints) repetition(i int, wider []int, keys keySet) string {
	var lines []string
	for _, w := range wider[:min(len(wider), maxNamedRoutes)] {
		lines = append(lines, h.doc.Pos(indexPath("routes", w)).from(h.doc.Pos(indexPath("routes", i))))
	}
	if len(wider) > maxNamedRoutes {
		lines = append(lines, "others")
	}
	settings := enumerate(append(keys.names(), "matching conditions"))
	if len(wider) == 1 {
		return "give this route the " + settings + " of " + lines[0]
	}
	return "write this route once for each of " + enumerate(lines) + ", with that route's " + settings
}

// mayLackValues reports whether the setting f of a wider route has placeholders that route i may not fill alike.
func (h *lossHints) mayLackValues(i, wider int, f field) bool {
	if f.key != "request" && f.key != "response" {
		return false
	}
	if h.doc.Routes[i].Auth == "none" && namesCaller(Part(h.doc.Routes[wider].valueOf(f).Interface())) {
		return true
	}
	return strings.Contains(h.asWritten(indexPath("routes", wider), f.key), "{path.")
}

// alternatives returns what a route can write in place of the values of its wider routes.
func alternatives(keys keySet) (parts []string) {
	if keys&limitKey != 0 {
		parts = append(parts, "a copied limit counts separately, and a tier's limits[].routes can share one")
	}
	if members := keys.optOuts(); members != nil {
		parts = append(parts, "to do without, add `"+membersText(members...)+"`")
	}
	for _, f := range keys.fields() {
		if f.optOut == nil {
			parts = append(parts, f.key+" may also have another value")
		}
	}
	return parts
}

// lineOf returns the line of the setting f of a wider route, for a message about route i.
func (h *lossHints) lineOf(wider int, f field, i int) string {
	setting := h.doc.Pos(keyPath(indexPath("routes", wider), f.key))
	return setting.from(h.doc.Pos(indexPath("routes", i)))
}

// offer returns the setting f of route i as the file has it, with the names of its variables. It returns "" if the
// value is long, or must not be shown.
func (h *lossHints) offer(i int, f field) string {
	route := indexPath("routes", i)
	path := keyPath(route, f.key)
	text, known := h.texts[path]
	if !known && h.doc.isPublic(&h.doc.Routes[i], path, f) {
		text = h.asWritten(route, f.key)
	}
	if len(text) > maxOfferedBytes {
		text = ""
	}
	h.texts[path] = text
	return text
}

// isPublic reports whether [Public] shows all of a setting. Warnings reach operators who may not read the files.
func (d *Document) isPublic(rt *Route, path string, f field) bool {
	for absent := range d.absent {
		if strings.HasPrefix(absent, path) {
			return false
		}
	}
	public := encoder{doc: d, redact: true, public: true}.value(rt.valueOf(f), path, f)
	plain := encoder{doc: d}.value(rt.valueOf(f), path, f)
	return sameTree(public, plain)
}

// asWritten returns a setting that a route has. It leaves out request.path, because {path.*} means something else on a
// narrower route.
func (h *lossHints) asWritten(route, key string) string {
	settings := h.dec.entries(h.dec.routes[route], route)
	at := slices.IndexFunc(settings, func(e entry) bool { return e.key.Value == key })
	omitted := ""
	if key == "request" {
		omitted = "path"
	}
	return membersText(settings[at].key, h.flatten(settings[at].value, omitted))
}

// flatten returns a copy of n without aliases, merge keys and comments, and without one of its own keys.
func (h *lossHints) flatten(n *yaml.Node, omitted string) *yaml.Node {
	n = resolved(n)
	flat := &yaml.Node{Kind: n.Kind, Tag: n.Tag, Value: n.Value}
	if n.Kind != yaml.MappingNode {
		for _, item := range n.Content {
			flat.Content = append(flat.Content, h.flatten(item, ""))
		}
		return flat
	}
	for _, e := range h.dec.entries(n, "") {
		if e.key.Value != omitted {
			flat.Content = append(flat.Content, e.key, h.flatten(e.value, ""))
		}
	}
	return flat
}

// membersText returns keys and values on one line, as they stand between the braces of a route.
func membersText(members ...*yaml.Node) string {
	text := setting{public: &yaml.Node{Kind: yaml.MappingNode, Content: members}}.text()
	return text[1 : len(text)-1]
}
