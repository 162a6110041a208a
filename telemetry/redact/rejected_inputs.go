package redact

import (
	"bytes"
	"slices"
)

// A validation error of Pydantic, and so FastAPI's 422, repeats the rejected value as "input". That may be one field,
// or a whole body of any type, so it is always redacted. The captured request shows what may be shown of it.

// listsErrors reports whether a JSON array or object of this name shows that the document has validation errors.
func listsErrors(name []byte) bool {
	switch string(name) {
	case "detail", "details", "error", "loc":
		return true
	}
	return bytes.HasSuffix(name, []byte("errors")) || bytes.HasSuffix(name, []byte("Errors"))
}

// What follows the input in the two forms in which Python prints such errors.
var (
	afterInputOfException  = [][]byte{[]byte("\n"), []byte(", input_type=")}
	afterInputOfDictionary = [][]byte{
		[]byte("\n"), []byte(", 'ctx': "), []byte(", 'url': 'https://errors."), []byte("}, {'type': "),
	}
)

// printedInput finds the input of an error that a service has made a text, if the word src[i:word] names it.
func printedInput(src []byte, i, word int, known *scanCache) (none match) {
	const afterKey = "': "
	if i < known.inputEnd {
		return none
	}
	switch string(src[i:word]) {
	case "loc":
		known.hasErrors = known.hasErrors || bytes.HasPrefix(src[word:], []byte(afterKey))
	case "input":
		if known.hasErrors && bytes.HasPrefix(src[word:], []byte(afterKey)) {
			return fieldUpTo(src, word+len(afterKey), afterInputOfDictionary)
		}
	case "input_value":
		if bytes.HasSuffix(src[:i], []byte(", ")) && bytes.HasPrefix(src[word:], []byte("=")) {
			return fieldUpTo(src, word+1, afterInputOfException)
		}
	}
	return none
}

// fieldUpTo returns the value that begins at src[from], and ends before one of the texts or with src.
func fieldUpTo(src []byte, from int, ends [][]byte) match {
	end := from
	follows := func(text []byte) bool { return bytes.HasPrefix(src[end:], text) }
	for end < len(src) && !slices.ContainsFunc(ends, follows) {
		end++
	}
	return match{kind: Field, from: from, end: end}
}
