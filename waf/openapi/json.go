package openapi

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"strings"
	"sync"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"sluice/internal/jsonedit"
)

// readJSON reads one value of a request. Like common services, it also accepts a byte-order mark, and NaN and
// Infinity as numbers.
func readJSON(text []byte) (any, error) {
	value, err := decodeJSON(text)
	if err == nil {
		return value, nil
	}
	if plain, _, e := transform.Bytes(unicode.BOMOverride(transform.Nop), text); e == nil {
		if value, e := decodeJSON(quoteNumbers(plain)); e == nil {
			return value, nil
		}
	}
	return nil, err
}

// jsonReader builds the value of one JSON text.
type jsonReader struct {
	source  bytes.Buffer // the decoder reads a bytes.Buffer in place
	decoder jsontext.Decoder
	text    string // a copy of the source, whose memory the strings and numbers of the value share
}

var jsonReaders = sync.Pool{New: func() any { return new(jsonReader) }}

// decodeJSON reads what a [json.Decoder] reads with UseNumber. That decoder builds each value by reflection, because it
// allows repeated names, and takes more than twice as long.
func decodeJSON(text []byte) (any, error) {
	r := jsonReaders.Get().(*jsonReader)
	defer r.release()
	r.source = *bytes.NewBuffer(text)
	r.text = string(text)
	r.decoder.Reset(&r.source, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	value, err := r.value()
	if err != nil {
		return nil, err
	}
	if _, err := r.decoder.ReadToken(); !errors.Is(err, io.EOF) {
		return nil, errors.New("there is more than one value")
	}
	return value, nil
}

// release returns the reader to its pool, without a reference to the request.
func (r *jsonReader) release() {
	r.source = bytes.Buffer{}
	r.text = ""
	r.decoder.Reset(&r.source)
	jsonReaders.Put(r)
}

// value reads the next value. The decoder checks the syntax and bounds the depth.
func (r *jsonReader) value() (any, error) {
	switch r.decoder.PeekKind() {
	case jsontext.KindBeginObject:
		return r.object()
	case jsontext.KindBeginArray:
		return r.array()
	case jsontext.KindString:
		return r.unquoted()
	}
	literal, err := r.literal()
	if err != nil {
		return nil, err
	}
	switch literal {
	case "null":
		return nil, nil
	case "true", "false":
		return literal == "true", nil
	}
	return json.Number(literal), nil
}

func (r *jsonReader) object() (map[string]any, error) {
	if _, err := r.decoder.ReadToken(); err != nil {
		return nil, err
	}
	object := map[string]any{}
	for r.decoder.PeekKind() != jsontext.KindEndObject {
		name, err := r.unquoted()
		if err != nil {
			return nil, err
		}
		object[name], err = r.value()
		if err != nil {
			return nil, err
		}
	}
	_, err := r.decoder.ReadToken()
	return object, err
}

func (r *jsonReader) array() ([]any, error) {
	if _, err := r.decoder.ReadToken(); err != nil {
		return nil, err
	}
	list := []any{}
	for r.decoder.PeekKind() != jsontext.KindEndArray {
		item, err := r.value()
		if err != nil {
			return nil, err
		}
		list = append(list, item)
	}
	_, err := r.decoder.ReadToken()
	return list, err
}

// literal reads the next value as it is written.
func (r *jsonReader) literal() (string, error) {
	raw, err := r.decoder.ReadValue()
	if err != nil {
		return "", err
	}
	end := int(r.decoder.InputOffset())
	return r.text[end-len(raw) : end], nil
}

// unquoted reads a string or a member's name.
func (r *jsonReader) unquoted() (string, error) {
	quoted, err := r.literal()
	if err != nil {
		return "", err
	}
	if !strings.Contains(quoted, `\`) && utf8.ValidString(quoted) {
		return quoted[1 : len(quoted)-1], nil
	}
	text, _ := jsontext.AppendUnquote(nil, quoted) // it fails only for invalid Unicode, which it replaces by U+FFFD
	return string(text), nil
}

// quoteNumbers puts NaN, Infinity and -Infinity into quotes, outside of strings.
func quoteNumbers(text []byte) []byte {
	var out []byte
	for len(text) > 0 {
		n, quote := 1, ""
		switch text[0] {
		case '"':
			n = jsonedit.StringEnd(text, 0)
			if n < 0 {
				n = len(text)
			}
		case 'N', 'I', '-':
			for _, word := range []string{"NaN", "Infinity", "-Infinity"} {
				if bytes.HasPrefix(text, []byte(word)) {
					n, quote = len(word), `"`
				}
			}
		}
		out = append(out, quote...)
		out = append(out, text[:n]...)
		out = append(out, quote...)
		text = text[n:]
	}
	return out
}
