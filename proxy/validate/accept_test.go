package validate

import (
	"encoding/json"
	"strings"
	"testing"
)

func FuzzDepth(f *testing.F) {
	f.Add([]byte(`{"a":["\"[",[]]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		var v any
		if json.Unmarshal(text, &v) != nil {
			depthOf(text) // it ends
			return
		}
		if got, want := depthOf(text), nesting(v); got != want && !strings.Contains(string(text), `"`) {
			t.Errorf("%s is %d deep, want %d", text, got, want)
		} else if got < want {
			t.Errorf("%s is %d deep, want at least %d", text, got, want)
		}
	})
}

func nesting(v any) int {
	n := 0
	switch v := v.(type) {
	case map[string]any:
		for _, x := range v {
			n = max(n, nesting(x))
		}
		return n + 1
	case []any:
		for _, x := range v {
			n = max(n, nesting(x))
		}
		return n + 1
	}
	return 0
}
