package api

import (
	"encoding/json"
	"fmt"
	"testing"
)

func FuzzMergePatch(f *testing.F) {
	f.Add(`{"a":"b"}`, `{"a":null,"c":{"d":null}}`)
	f.Add(`{"a":{"b":1}}`, `{"a":{"b":{"c":null}}}`)
	f.Fuzz(func(t *testing.T, target, patch string) {
		var a, b map[string]any
		if json.Unmarshal([]byte(target), &a) != nil || json.Unmarshal([]byte(patch), &b) != nil || a == nil {
			return
		}
		MergePatch(a, b)
		once := fmt.Sprint(a)
		MergePatch(a, b)
		if again := fmt.Sprint(a); again != once {
			t.Errorf("applied twice it gives %s, once %s", again, once)
		}
	})
}
