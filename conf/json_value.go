package conf

import (
	"encoding/json"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v3"

	"sluice/internal/must"
)

// JSONValue is the JSON text of a number, of true or false, or of a text. So a value keeps the type that it has in
// the file, and a number its digits.
type JSONValue string

var jsonValueType = reflect.TypeFor[JSONValue]()

// Text returns the value of a text. ok is false for a number, true and false.
func (j JSONValue) Text() (text string, ok bool) {
	if !strings.HasPrefix(string(j), `"`) {
		return "", false
	}
	must.Do(json.Unmarshal([]byte(j), &text)) // the decoder has written it
	return text, true
}

func (d *decoder) jsonValue(s scalarText, v reflect.Value, path string) {
	switch s.tag {
	case "!!int", "!!float", "!!bool":
		text := strings.ToLower(s.text)
		if !json.Valid([]byte(text)) {
			d.at(d.pos(s.n), path, s.shown()+" is not a number of JSON", "write digits only, or put a text in quotes")
			return
		}
		v.SetString(text)
	default:
		v.SetString(string(must.JSON(s.text)))
	}
}

// anyValue decodes a value of any form, as encoding/json would give it.
func (d *decoder) anyValue(n *yaml.Node, v reflect.Value, path string, f field) bool {
	switch n.Kind {
	case yaml.SequenceNode:
		f.typ = reflect.TypeFor[[]any]()
	case yaml.MappingNode:
		f.typ = reflect.TypeFor[map[string]any]()
	default:
		f.typ = jsonValueType
	}
	value := reflect.New(f.typ).Elem()
	given := d.value(n, value, path, f)
	v.Set(value)
	if text, ok := value.Interface().(JSONValue); ok {
		_ = json.Unmarshal([]byte(text), v.Addr().Interface()) // a wrong text was reported, and a huge number stays a text
	}
	return given
}
