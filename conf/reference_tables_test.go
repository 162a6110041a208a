package conf

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// topLevel is the title of the document's own keys.
const topLevel = "Top level"

// settingsSection is one struct of the document, which the manual shows as one table.
type settingsSection struct {
	title  string // the first path at which the struct occurs, such as services.NAME.retry
	typ    reflect.Type
	page   *topicPage
	anchor string
}

func (s *settingsSection) heading() string {
	if s.title == topLevel {
		return s.title
	}
	return "`" + s.title + "`"
}

// linkFrom returns a link to the section for a page of the manual.
func (s *settingsSection) linkFrom(page string) string {
	target := "#" + s.anchor
	if page != s.page.path {
		target = relative(page, s.page.path) + target
	}
	return "[" + s.heading() + "](" + target + ")"
}

// reference has the sections of the settings.
type reference struct {
	sections []*settingsSection // in the order of the document
	byType   map[reflect.Type]*settingsSection
}

func newReference() *reference {
	r := &reference{byType: map[reflect.Type]*settingsSection{}}
	r.collect(&settingsSection{title: topLevel, typ: reflect.TypeFor[Document]()}, "")
	return r
}

// collect adds s and the sections below it, whose titles begin with prefix.
func (r *reference) collect(s *settingsSection, prefix string) {
	r.sections = append(r.sections, s)
	var children []*settingsSection
	for _, f := range fieldsOf(s.typ) {
		path, inner := prefix+f.key, f.typ
		for inner.Kind() == reflect.Pointer || inner.Kind() == reflect.Slice || inner.Kind() == reflect.Map {
			switch inner.Kind() {
			case reflect.Slice:
				path += "[]"
			case reflect.Map:
				path += ".NAME"
			}
			inner = inner.Elem()
		}
		if isSection(inner) && r.byType[inner] == nil {
			r.byType[inner] = &settingsSection{title: path, typ: inner}
			children = append(children, r.byType[inner])
		}
	}
	for _, child := range children {
		r.collect(child, child.title+".")
	}
}

func (r *reference) writeTable(out *strings.Builder, s *settingsSection) {
	fmt.Fprintf(out, "\n## %s\n\n", s.heading())
	if f, ok := shortField(s.typ); ok {
		fmt.Fprintf(out, "Short form: a single value sets `%s`.\n\n", f.key)
	}
	if s.typ == reflect.TypeFor[Route]() {
		policies := relative(s.page.path, "guides/gateway-api.md") + "#policies"
		fmt.Fprintf(out, "A [`RoutePolicy`](%s) may have `%s`.\n\n", policies, strings.Join(PolicyKeys, "`, `"))
	}
	earlier, shared := r.sharedRows(s)
	if earlier != nil {
		fmt.Fprintf(out, "This section also has %s, as in %s.\n\n", listKeys(shared), earlier.linkFrom(s.page.path))
	}
	out.WriteString("| key | type | default | meaning |\n| --- | --- | --- | --- |\n")
	for _, row := range r.rows(s) {
		if !slices.Contains(shared, row) {
			fmt.Fprintf(out, "| `%s` | %s | %s | %s |\n", row.key, row.typ, cell(row.value), cell(row.meaning))
		}
	}
}

// settingRow is one row of a table of settings.
type settingRow struct {
	key, typ, value, meaning string
	required                 bool
}

func (r *reference) rows(s *settingsSection) (rows []settingRow) {
	for _, f := range fieldsOf(s.typ) {
		if f.retired {
			continue
		}
		value, meaning := defaultAndMeaning(f)
		typ := r.typeName(f.typ, f, s.page.path)
		if f.takesNone() || f.takesAll() {
			typ += ", or `" + f.optOut.Value + "`"
		}
		rows = append(rows, settingRow{f.key, typ, value, meaning, f.need})
	}
	return rows
}

// minSharedRows is the number of repeated rows from which a link is easier to read than the rows.
const minSharedRows = 3

// sharedRows returns the first earlier section of the page that has several rows of s, and these rows. The table of s
// links to them instead of repeating them. A required key stays in every table, so that nobody overlooks it.
func (r *reference) sharedRows(s *settingsSection) (*settingsSection, []settingRow) {
	sections := s.page.sections
	for _, earlier := range sections[:slices.Index(sections, s)] {
		known := r.rows(earlier)
		shared := slices.DeleteFunc(r.rows(s), func(row settingRow) bool {
			return row.required || !slices.Contains(known, row)
		})
		if len(shared) >= minSharedRows {
			return earlier, shared
		}
	}
	return nil, nil
}

// listKeys names the keys of two or more rows in a sentence.
func listKeys(rows []settingRow) string {
	var keys []string
	for _, row := range rows {
		keys = append(keys, "`"+row.key+"`")
	}
	last := len(keys) - 1
	return strings.Join(keys[:last], ", ") + " and " + keys[last]
}

// typeName returns the type t of the field f, with links for a page.
func (r *reference) typeName(t reflect.Type, f field, page string) string {
	switch {
	case t.Kind() == reflect.Pointer:
		return r.typeName(t.Elem(), f, page)
	case isSection(t):
		return r.byType[t].linkFrom(page)
	case oneOrMore(t):
		return "text, or list of texts"
	case t.Kind() == reflect.Slice:
		switch name := r.typeName(t.Elem(), f, page); name {
		case "text", "network":
			return "list of " + name + "s"
		default:
			return "list of " + name
		}
	case t.Kind() == reflect.Map:
		return "name to " + r.typeName(t.Elem(), f, page)
	case t.Kind() == reflect.Interface, t == errorBodyType:
		return "any value"
	case t == secretType:
		return "secret"
	case isUnit(t):
		return strings.SplitN(unitForms[t].noun, " ", 2)[1]
	case t.Kind() == reflect.Bool:
		return "true or false"
	case f.enum != nil:
		return "`" + strings.Join(f.enum, "`, `") + "`"
	case t.Kind() == reflect.String:
		return "text"
	}
	return "number"
}

// defaultAndMeaning splits the description of f into the texts of two columns. The first has only the default; its
// reason ends the second.
func defaultAndMeaning(f field) (value, meaning string) {
	description, reason := f.comment()
	meaning, value, hasDefault := strings.Cut(literal(description), " Default: ")
	if !hasDefault {
		meaning, value, _ = strings.Cut(meaning, " Absent: ")
	} else if first, more, ok := strings.Cut(value, "; "); ok {
		value = first
		meaning += " " + strings.ToUpper(more[:1]) + more[1:]
	}
	value = strings.TrimSuffix(value, ".")

	inWords := composite(f.typ) && value != literal(f.presetText)
	switch {
	case f.need && f.or[0] != "":
		value = "required without `" + strings.Join(f.or, "` or `") + "`"
	case f.need:
		value = "required"
	case f.preset != nil && composite(f.typ) && !inWords:
		value = "`" + f.presetText + "`"
	case f.preset != nil && !inWords:
		value = "`" + presetOf(f) + "`"
	case value == "" && f.typ.Kind() == reflect.Bool:
		value = "`false`"
	}

	if f.min != "" || f.max != "" {
		meaning += " " + bounds(f)
	}
	if reason != "" {
		meaning += "<br>*Why this default:* " + literal(reason) + "."
	}
	return value, meaning
}

// literal escapes characters that Markdown would interpret.
func literal(text string) string {
	return strings.NewReplacer("*", `\*`, "_", `\_`, "<", "&lt;").Replace(text)
}

func bounds(f field) string {
	switch {
	case f.max == "":
		return "At least " + f.min + "."
	case f.min == "":
		return "At most " + f.max + "."
	}
	return "From " + f.min + " to " + f.max + "."
}

func cell(text string) string { return strings.ReplaceAll(text, "|", `\|`) }
