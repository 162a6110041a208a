package conf

import (
	"embed"
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"strings"
	"sync"

	"sluice/internal/must"
)

// declarations are the files that declare the settings. The comment above a field is the setting's description in the
// schema, in the manual and in messages, so that the text exists once.
//
//go:embed document*.go
var declarations embed.FS

// reasonMark begins the part of a field's comment that is not its description.
const reasonMark = " Reason for the default: "

// fieldComments returns the comment of each field as one line, by names such as Route.Path. A file without errors
// loads without it.
var fieldComments = sync.OnceValue(func() map[string]string {
	comments := map[string]string{}
	for _, entry := range must.Get(declarations.ReadDir(".")) {
		source := must.Get(declarations.ReadFile(entry.Name()))
		file := must.Get(parser.ParseFile(gotoken.NewFileSet(), entry.Name(), source, parser.ParseComments))
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.TypeSpec); ok {
				addFieldComments(comments, spec)
			}
		}
	}
	return comments
})

func addFieldComments(comments map[string]string, spec *ast.TypeSpec) {
	section, ok := spec.Type.(*ast.StructType)
	if !ok {
		return
	}
	for _, f := range section.Fields.List {
		for _, name := range f.Names {
			comments[spec.Name.Name+"."+name.Name] = strings.Join(strings.Fields(f.Doc.Text()), " ")
		}
	}
}

// comment returns the two parts of the field's comment. The description ends with the default, unless it has its own
// "Default:" or "Absent:".
func (f field) comment() (description, reason string) {
	description, reason, _ = strings.Cut(fieldComments()[f.owner+"."+f.name], reasonMark)
	namesDefault := strings.Contains(description, "Default: ") || strings.Contains(description, "Absent: ")
	if f.preset != nil && !namesDefault {
		description += " Default: " + strings.Trim(f.presetText, `"`)
	}
	return description, strings.TrimSuffix(reason, ".")
}

// hint returns the description as a part of a sentence.
func (f field) hint() string {
	description, _ := f.comment()
	return lowerFirst(strings.TrimSuffix(description, "."))
}
