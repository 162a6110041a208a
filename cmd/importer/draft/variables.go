package draft

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/conf"
	"sluice/internal/textfile"
)

// Variables are those of a source file. Their values come from the environment, or from the file .env beside it.
type Variables struct {
	source    string // the name of the file
	reference *regexp.Regexp
	file      map[string]string
	unset     []string // names without a value, for which there is NAME.invalid
}

// NewVariables returns the variables of a file. The groups name, name2 and otherwise of reference have the parts of a
// variable in a text. A match without a name stands for its first character.
func NewVariables(file string, reference *regexp.Regexp) (*Variables, error) {
	values, err := ReadEnvFile(filepath.Join(filepath.Dir(file), ".env"))
	if errors.As(err, new(*textfile.EncodingError)) { // there need not be such a file
		return nil, err
	}
	return &Variables{source: file, reference: reference, file: values}, nil
}

// WithReference returns the same variables for another form of reference, with remarks of their own.
func (v *Variables) WithReference(reference *regexp.Regexp) *Variables {
	return &Variables{source: v.source, reference: reference, file: v.file}
}

// assignment matches a line of an env file, with the name and the rest as its groups.
var assignment = regexp.MustCompile(`^\s*(?:export\s+)?([\w.-]+)\s*[=:](.*)`)

// quotedValue matches a value in double or single quotes, with a group for each.
var quotedValue = regexp.MustCompile(`^\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)')`)

// ReadEnvFile returns the variables in a file with lines of the form NAME=value or NAME: value. As in Compose, a
// comment may follow a closing quote, or a space.
func ReadEnvFile(file string) (map[string]string, error) {
	text, err := ReadText(file)
	values := map[string]string{}
	for line := range strings.Lines(string(text)) {
		match := assignment.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		name, rest := match[1], match[2]
		if quoted := quotedValue.FindStringSubmatch(rest); quoted != nil {
			values[name] = quoted[1] + quoted[2]
			continue
		}
		value, _, _ := strings.Cut(rest, " #")
		values[name] = strings.TrimSpace(value)
	}
	return values, err
}

// noPort matches a variable without a value in the place of a URL's port, which cannot be a name.
var noPort = regexp.MustCompile(`(://[^/:\s]+):[a-z0-9-]+\.invalid`)

// Expand replaces the variables in text.
func (v *Variables) Expand(text string) string {
	text = v.reference.ReplaceAllStringFunc(text, v.valueOf)
	return noPort.ReplaceAllString(text, "$1")
}

// valueOf returns the text that replaces a reference to a variable.
func (v *Variables) valueOf(reference string) string {
	var name, otherwise string
	for i, part := range v.reference.FindStringSubmatch(reference) {
		switch group := v.reference.SubexpNames()[i]; {
		case strings.HasPrefix(group, "name"):
			name += part
		case group == "otherwise":
			otherwise = part
		}
	}
	if name == "" {
		return reference[:1]
	}
	if value := cmp.Or(os.Getenv(name), v.file[name], otherwise); value != "" {
		return value
	}
	Add(&v.unset, name)
	return strings.ToLower(strings.ReplaceAll(name, "_", "-")) + unsetEnding
}

// unsetEnding ends the name that stands for a variable without a value.
const unsetEnding = ".invalid"

// HasUnset reports whether an expanded text may have had a variable without a value.
func HasUnset(text string) bool { return strings.Contains(text, unsetEnding) }

// ExpandAll replaces the variables in all texts of a value.
func (v *Variables) ExpandAll(value Value) {
	if !value.Exists() {
		return
	}
	conf.Walk(value.node, func(n *yaml.Node) {
		if n.Kind == yaml.ScalarNode {
			n.Value = v.Expand(n.Value)
		}
	})
}

// Remarks returns a remark about the variables without a value.
func (v *Variables) Remarks() []Remark {
	if len(v.unset) == 0 {
		return nil
	}
	why := "the result has names that end with .invalid in place of " + strings.Join(v.unset, ", ") +
		": set these variables, here or in .env, and import the file again"
	return []Remark{{Source: Source{File: v.source}, Why: why}}
}
