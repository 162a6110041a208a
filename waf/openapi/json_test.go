package openapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// standardValue is the judge: the one value that the standard library reads from the text.
func standardValue(text []byte) (value any, ok bool) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&value) != nil {
		return nil, false
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return nil, false
	}
	return value, true
}

func TestJSONIsReadAsTheStandardDecoderReadsIt(t *testing.T) {
	accepted, rejected := 0, 0
	check := func(text string) {
		t.Helper()
		source := []byte(text)
		want, ok := standardValue(source)
		got, err := decodeJSON(source)
		if string(source) != text {
			t.Fatalf("%.200q was changed to %.200q", text, source)
		}
		clear(source) // the value must outlast the body's buffer
		if (err == nil) != ok || !reflect.DeepEqual(got, want) {
			t.Fatalf("%.200q: got %#v and the error %v, want %#v and accepted: %v", text, got, err, want, ok)
		}
		if ok {
			accepted++
		} else {
			rejected++
		}
	}
	for _, depth := range []int{0, 10_000, 10_001} {
		check(strings.Repeat("[", depth) + strings.Repeat("]", depth))
		check(strings.Repeat(`{"a":`, depth) + "1" + strings.Repeat("}", depth))
	}
	tokens := []string{
		"{", "}", "[", "]", ",", ":", " ", "\n", `"`, `\`, `"a"`, `"a":`, `""`, "1", "-", "0", ".5", "e9",
		"true", "nul", "null", "NaN", "\ufeff", "\x00", "\xff", "\xe2\x82", "\xed\xa0\x80",
		`\ud83d`, `\ude00`, `\u0061`, `\u12`, `\n`, "é",
	}
	for _, a := range tokens {
		for _, b := range tokens {
			for _, c := range tokens {
				check(a + b + c)
				check("{}" + a + b + c)
				check(`"` + a + b + c + `"`)
			}
		}
	}
	const sample = `{"a":{"x":1},"a":{"y":[]}, "\u0062" : [1e999,-0.50,true,false,null,{}],` +
		`"c\\":"é\ud800\n` + "\xff\"} "
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		text := []byte(sample)
		for range random.IntN(3) {
			at := random.IntN(len(text))
			text = slices.Replace(text, at, at+random.IntN(2), []byte(tokens[random.IntN(len(tokens))])...)
		}
		check(string(text))
		check(string(text[:random.IntN(len(text))]))
	}
	if accepted < 10_000 || rejected < 10_000 {
		t.Errorf("%d texts were accepted and %d rejected, want at least 10,000 of each", accepted, rejected)
	}
}

func TestJSONMayHaveAByteOrderMarkAndNaN(t *testing.T) {
	for text, want := range map[string]any{
		"\ufeff[1]":             []any{json.Number("1")},
		"\xff\xfe[\x00]\x00":    []any{},
		`[NaN,-Infinity,"NaN"]`: []any{"NaN", "-Infinity", "NaN"},
	} {
		got, err := readJSON([]byte(text))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %#v and the error %v, want %#v", text, got, err, want)
		}
	}
}
