// Package must is for calls that can fail only by a bug of this program, never by its input. Such a failure panics.
package must

import (
	"bytes"
	"encoding/json"
)

// Do panics if there is an error.
func Do(err error) {
	if err != nil {
		panic("BUG: " + err.Error())
	}
}

// Get returns the value, or panics if there is an error.
func Get[T any](value T, err error) T {
	Do(err)
	return value
}

// JSON returns the JSON of a value whose type always has one.
func JSON(value any) []byte { return Get(json.Marshal(value)) }

// PlainJSON is [JSON] that leaves <, > and & as they are.
func PlainJSON(value any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	Do(e.Encode(value))
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
