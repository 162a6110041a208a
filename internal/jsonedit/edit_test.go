package jsonedit

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// changes parses lines such as "remove a.b", "rename a b" and "set a".
func changes(t testing.TB, lines ...string) *Edit {
	t.Helper()
	var list []Change
	for i, line := range lines {
		word := strings.Fields(line)
		c := Change{Path: word[1], Value: i, Kind: map[string]Kind{"remove": Remove, "rename": Rename, "set": Set}[word[0]]}
		if c.Kind == Rename {
			c.Name = word[2]
		}
		list = append(list, c)
	}
	e, i, err := New(list)
	if err != nil {
		t.Fatalf("%s: %v", lines[i], err)
	}
	return e
}

// numbers sets each member to the number of its change.
func numbers(b []byte, value int) ([]byte, bool) { return fmt.Append(b, value), true }

func nothing(b []byte, _ int) ([]byte, bool) { return b, false }

func TestChanges(t *testing.T) {
	for _, tt := range []struct {
		changes    []string
		text, want string
	}{
		{nil, ` {"a": 1 } `, ` {"a": 1 } `},
		{[]string{"remove a"}, `{"a": 1, "b": 2}`, `{"b": 2}`},
		{[]string{"remove b"}, `{"a": 1, "b": 2}`, `{"a": 1}`},
		{[]string{"remove b"}, "{\n  \"a\": 1,\n  \"b\": 2,\n  \"c\": 3\n}\n", "{\n  \"a\": 1,\n  \"c\": 3\n}\n"},
		{[]string{"remove a", "remove b"}, "{\n  \"a\": 1,\n  \"b\": 2,\n  \"c\": 3\n}", "{\n  \"c\": 3\n}"},
		{[]string{"remove a"}, `{"a": 1}`, `{}`},
		{[]string{"remove a.b"}, `{"a": {"b": 1, "c": [1]}, "b": 2}`, `{"a": {"c": [1]}, "b": 2}`},
		{[]string{`remove a\.b`}, `{"a.b": 1, "a": {"b": 2}}`, `{"a": {"b": 2}}`},
		{[]string{"remove *.secret"}, `[{"secret": 1}, {"id": 2, "secret": 3}, 4]`, `[{}, {"id": 2}, 4]`},
		{[]string{"remove *.x", "remove a.y"}, `{"a": {"x": 1, "y": 2, "z": 3}, "b": {"x": 1, "y": 2}}`, `{"a": {"z": 3}, "b": {"y": 2}}`},
		{[]string{"rename a b"}, `{"a" : 1, "c": 2}`, `{"b" : 1, "c": 2}`},
		{[]string{"rename a b"}, `{"b": 3, "a": 1}`, `{"b": 1}`}, // the new name is taken
		{[]string{"rename a b"}, `{"b": 3}`, `{"b": 3}`},         // the client knows the new name already
		{[]string{"rename userId userid"}, `{"userId": 1}`, `{"userid": 1}`},
		{[]string{"set a"}, `{"b": 1, "a": [1, 2], "c": 3}`, `{"b": 1, "a": 0, "c": 3}`},
		{[]string{"set a"}, `{"b": 1}`, `{"b": 1,"a":0}`},
		{[]string{"set a"}, `{ }`, `{"a":0 }`},
		{[]string{"set a.b.c"}, `{}`, `{"a":{"b":{"c":0}}}`},
		{[]string{"set a.b"}, `{"a": null}`, `{"a": {"b":0}}`},
		{[]string{"set a.b"}, `{"a": "text"}`, `{"a": "text"}`},
		{[]string{"set *.c"}, `[{}, {"c": 9}, null]`, `[{"c":0}, {"c": 0}, null]`},
		{[]string{"set a"}, `[1]`, `[1]`},
		// Whichever of several names a service reads, it gets the new value.
		{[]string{"set org"}, `{"org": 5, "\u006frg": 6, "ORG": 7, "x": 8}`, `{"org": 0, "x": 8}`},
		{[]string{"remove org"}, `{"Org": 5, "\u006frg": 6, "x": 8}`, `{"x": 8}`},
		{[]string{"set a.org"}, `{"a": {"org": 1}, "A": {"org": 2}}`, `{"a": {"org": 0}, "A": {"org": 0}}`},
		// Only what is named changes.
		{[]string{"set a"}, `{"n": 12345678901234567890.10, "x": NaN, "y": -Infinity, "z": "\u00e9\/", "a": 1}`,
			`{"n": 12345678901234567890.10, "x": NaN, "y": -Infinity, "z": "\u00e9\/", "a": 0}`},
		{[]string{"set a"}, "\ufeff{}", "\ufeff{\"a\":0}"},
		{[]string{"set a"}, "{}\n{\"a\":5}\n", "{\"a\":0}\n{\"a\":0}\n"},
		{[]string{"set a"}, `{"a":5} /* more`, `{"a":0} /* more`},
		{[]string{"set a"}, " \n", " \n"},
		{[]string{"remove a"}, `{"a": "}\\\"", "b": "\\"}`, `{"b": "\\"}`},
	} {
		got, err := changes(t, tt.changes...).Append([]byte("x"), []byte(tt.text), numbers)
		if err != nil || string(got) != "x"+tt.want {
			t.Errorf("%q on %s\n got %s, %v\nwant x%s", tt.changes, tt.text, got, err, tt.want)
		}
	}
}

func TestWithoutAValueAMemberIsRemoved(t *testing.T) {
	for text, want := range map[string]string{
		`{"a": 1, "b": 2}`: `{"b": 2}`, `{"b": 2, "a": 1}`: `{"b": 2}`, `{}`: `{}`, `{"c": null}`: `{"c": null}`,
	} {
		if got, err := changes(t, "set a", "set c.d").Append(nil, []byte(text), nothing); err != nil || string(got) != want {
			t.Errorf("%s: got %s, %v, want %s", text, got, err, want)
		}
	}
}

func TestOtherTextIsRejected(t *testing.T) {
	e := changes(t, "set a", "rename b c")
	for _, text := range []string{
		`{`, `}`, `{"a"}`, `{"a":}`, `{"a":1,}`, `{'a':1}`, `{a:1}`, `{"a":1 "b":2}`, `{"x":[1}`, `{"a":"1}`, `{/*"*/"a":1}`, `{"x":/**/1}`,
		"{\x00\"\x00a\x00", "\xff\xfe{\x00}\x00", `{"\x":1}`, `{,}`, `:`, `"`, `"\"`,
	} {
		if got, err := e.Append(nil, []byte(text), numbers); err == nil {
			t.Errorf("%q became %q", text, got)
		}
	}
}

func TestChangesThatContradictAreRejected(t *testing.T) {
	for _, lines := range [][]string{
		{"set a", "remove a"}, {"set a", "set a.b"}, {"set a.b", "remove a"}, {"rename a b", "set b"}, {"set b.c", "rename a B"},
		{"remove a..b"}, {"remove ."}, {"remove a.*"}, {"set A", "set a"}, {"remove " + strings.Repeat("a.", maxSteps) + "a"},
	} {
		var list []Change
		for _, line := range lines {
			word := append(strings.Fields(line), "")
			list = append(list, Change{Path: word[1], Name: word[2], Kind: map[string]Kind{"remove": Remove, "rename": Rename, "set": Set}[word[0]]})
		}
		if _, _, err := New(list); err == nil {
			t.Errorf("%q is accepted", lines)
		}
	}
}

// TestRandomTexts compares with the same changes to decoded values.
func TestRandomTexts(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 21))
	names := []string{"a", "b", "c", "d", "e.f"}
	var value func(depth int) any
	value = func(depth int) any {
		switch n := r.IntN(8); {
		case n < 3 && depth > 0:
			m := map[string]any{}
			for _, name := range names {
				if r.IntN(2) == 0 {
					m[name] = value(depth - 1)
				}
			}
			return m
		case n == 3 && depth > 0:
			list := []any{}
			for range r.IntN(4) {
				list = append(list, value(depth-1))
			}
			return list
		}
		return []any{nil, true, 1.5, `a"\{[`, "", "é\n"}[r.IntN(6)]
	}
	for range 3000 {
		before := value(4)
		text, err := json.Marshal(before)
		if r.IntN(2) == 0 {
			text, err = json.MarshalIndent(before, "", " ")
		}
		if err != nil {
			t.Fatal(err)
		}
		a, b := names[r.IntN(3)], names[r.IntN(3)]
		got, err := changes(t, "remove "+a+"."+b, "set d."+a, "rename d.e e", "remove *.d").Append(nil, text, numbers)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		var after any
		if err := json.Unmarshal(got, &after); err != nil {
			t.Fatalf("%s became %s: %v", text, got, err)
		}
		if want := changed(before, a, b); !reflect.DeepEqual(after, want) {
			t.Fatalf("%s\nbecame %s\nwant %v", text, got, want)
		}
		// A piece of a text is either rejected or copied; it never makes the editor fail.
		for range 5 {
			broken := slices.Clone(text)
			broken[r.IntN(len(broken))] = "{}[]\",:\\ x\x00"[r.IntN(11)]
			_, _ = changes(t, "remove a.b", "rename b c").Append(nil, broken[:r.IntN(len(broken)+1)], numbers)
		}
	}
}

// changed does what TestRandomTexts asks for with a decoded value.
func changed(v any, a, b string) any {
	list, isList := v.([]any)
	if isList {
		for _, element := range list {
			if m, ok := element.(map[string]any); ok {
				delete(m, "d")
			}
		}
		return v
	}
	m, ok := v.(map[string]any)
	if !ok {
		return v
	}
	for _, name := range slices.Collect(maps.Keys(m)) {
		if inside, ok := m[name].(map[string]any); ok {
			if name == a {
				delete(inside, b)
			}
			delete(inside, "d")
		}
	}
	inside, ok := m["d"].(map[string]any)
	if d, there := m["d"]; !ok && (!there || d == nil) {
		inside, ok = map[string]any{}, true
		m["d"] = inside
	}
	if ok {
		inside[a] = 1.0
	}
	return v
}

func BenchmarkAppend(b *testing.B) {
	e := changes(b, "set organization.id", "rename qty quantity", "remove debug")
	text := []byte(`{"qty": 3, "name": "teapot", "tags": ["a", "b"], "price": 25.10, "customer": {"id": 7, "name": "Ann"}, "debug": true}`)
	out := make([]byte, 0, 1024)
	b.SetBytes(int64(len(text)))
	b.ReportAllocs()
	for b.Loop() {
		var err error
		if out, err = e.Append(out[:0], text, numbers); err != nil {
			b.Fatal(err)
		}
	}
}
