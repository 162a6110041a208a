package conf

import (
	"encoding/json"
	"reflect"
	"strings"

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
