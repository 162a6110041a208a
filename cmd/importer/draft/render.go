package draft

import (
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/must"
)

// width is the length of the longest line, where lines can be broken.
const width = 120

// file is a configuration file in the making.
type file struct {
	strings.Builder
	lines  int
	folder string          // is left out of comments
	said   map[string]bool // remarks about parts of the source
}

func (f *file) write(text string) {
	f.lines += strings.Count(text, "\n")
	f.WriteString(text)
}

// gap begins a new part of the file.
func (f *file) gap() {
	if f.lines > 0 {
		f.write("\n")
	}
}

// comment writes text as a comment, in lines that are not too long.
func (f *file) comment(indent, text string) {
	if f.folder != "" {
		text = strings.ReplaceAll(text, f.folder+"/", "")
	}
	line := indent + "#"
	separates := func(c rune) bool { return unicode.IsSpace(c) || !unicode.IsPrint(c) }
	for _, word := range strings.FieldsFunc(text, separates) {
		if len(line)+1+len(word) > width && len(line) > len(indent)+3 {
			f.write(line + "\n")
			line = indent + "#  "
		}
		line += " " + word
	}
	f.write(line + "\n")
}

func (d *Draft) render() []byte {
	f := &file{said: map[string]bool{}}
	for _, line := range d.Title {
		f.comment("", line)
	}
	f.folder = d.Folder
	section(f, "listeners", d.Listeners, nil)
	firstQuotas := "tiers"
	if d.Settings.Tiers == nil {
		firstQuotas = "limits"
	}
	for _, e := range d.settings {
		f.gap()
		if d.Quotas != "" && e.Name == firstQuotas {
			f.comment("", d.Quotas)
		}
		text := strings.Join(block(&yaml.Node{Kind: yaml.MappingNode, Content: e.Value}, width), "\n")
		if e.Off {
			f.comment("", e.Remarks[0].Why)
			text = "# " + strings.ReplaceAll(text, "\n", "\n# ")
		}
		e.write(f, text+"\n")
	}
	section(f, "services", d.Services, nil)
	section(f, "routes", d.Routes, d.standIn)
	if len(d.Remarks) > 0 {
		f.gap()
		f.comment("", "Not carried over:")
		for _, r := range d.Remarks {
			if text := r.String(); !f.said[text] {
				f.comment("", text)
				f.said[text] = true
			}
		}
	}
	return []byte(f.String())
}

// section writes elements. standIn returns what is in force in place of an incomplete one.
func section[T any](f *file, key string, elements []*Element[T], standIn func(*Element[T]) string) {
	if len(elements) == 0 {
		return
	}
	f.gap()
	if !slices.ContainsFunc(elements, (*Element[T]).inForce) {
		f.write("# ") // a key without a value would be an error
	}
	f.write(key + ":\n")
	for _, e := range elements {
		if e.Heading != "" {
			f.comment("  ", e.Heading)
		}
		for _, r := range e.Remarks {
			if text := r.String(); !f.said[text] {
				f.comment("  ", text)
				f.said[text] = r.Line > 0 // the same part of the source may concern several elements
			}
		}
		text := e.text()
		if !e.inForce() {
			lines := strings.TrimSuffix(text[len("  "):], "\n")
			text = "  # " + strings.ReplaceAll(lines, "\n  ", "\n  # ") + "\n"
		}
		if e.Incomplete && !e.Off {
			text += standIn(e)
		}
		e.write(f, text)
	}
}

// write writes the text of the element, and notes where it is.
func (e *Element[T]) write(f *file, text string) {
	e.line = f.lines + 1
	f.write(text)
	e.end = f.lines + 1
	e.errorHandled = false
}

// text returns the lines of the element, indented.
func (e *Element[T]) text() string {
	var in any = []T{e.Value}
	if e.Name != "" {
		in = map[string]T{e.Name: e.Value}
	}
	tree := conf.Part(in)
	route := tree.Content[0]
	route.Content = append(route.Content, e.optOuts...)
	if e.Free {
		route.Content = append(route.Content, conf.Part("cost"), conf.Part(0))
	}
	return "  " + strings.Join(block(tree, width-2), "\n  ") + "\n"
}

// block returns the lines of a mapping or a sequence, with one or more for each member. A member is in one line if it
// fits into room.
func block(n *yaml.Node, room int) (lines []string) {
	step := 1
	if n.Kind == yaml.MappingNode {
		step = 2
	}
	for i := 0; i < len(n.Content); i += step {
		lead, value := "-", n.Content[i+step-1]
		if step == 2 {
			lead = oneLine(n.Content[i]) + ":"
		}
		flat := lead + " " + oneLine(value)
		if len(value.Content) == 0 || len([]rune(flat)) <= room {
			lines = append(lines, flat)
			continue
		}
		inner := block(value, room-2)
		if step == 2 {
			lines = append(lines, lead, "  "+inner[0])
		} else {
			lines = append(lines, "- "+inner[0])
		}
		for _, line := range inner[1:] {
			lines = append(lines, "  "+line)
		}
	}
	return lines
}

// Same reports whether two parts of a configuration say the same.
func Same(a, b any) bool { return oneLine(conf.Part(a)) == oneLine(conf.Part(b)) }

// oneLine returns n in flow style.
func oneLine(n *yaml.Node) string {
	// Without double quotes, a line break would be written as it is, and end the comment of an element that is left out.
	conf.Walk(n, func(part *yaml.Node) {
		if strings.ContainsAny(part.Value, "\n\r\u0085\u2028\u2029") {
			part.Style = yaml.DoubleQuotedStyle
		}
	})
	flat := *n
	if n.Kind != yaml.ScalarNode {
		flat.Style = yaml.FlowStyle
	}
	// Within brackets more characters need quotes than outside.
	list := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, Content: []*yaml.Node{&flat}}
	text := string(must.Get(yaml.Marshal(list)))
	text = strings.TrimSuffix(text, "\n")
	text = strings.TrimPrefix(text, "[")
	return strings.TrimSuffix(text, "]")
}
