package api

import (
	"encoding/json"

	"sluice/internal/must"
)

// Patched applies a JSON merge patch to was, validates the result as a request body of the route with this pattern, and
// decodes it into now. If validation fails, check adds the faults of the other members: see [addFaultsOfOthers].
func Patched[T any](c *Call, pattern string, was any, patch map[string]any, now *T, check func(*T) []Fault) error {
	var whole map[string]any
	must.Do(json.Unmarshal(must.JSON(was), &whole))
	MergePatch(whole, patch)
	text := must.JSON(whole)
	return addFaultsOfOthers(c.decodeAs(pattern, text, now), text, check)
}

// MergePatch applies patch to target (RFC 7396).
func MergePatch(target, patch map[string]any) {
	for name, value := range patch {
		inner, isMap := value.(map[string]any)
		switch was, _ := target[name].(map[string]any); {
		case value == nil:
			delete(target, name)
		case isMap:
			if was == nil {
				was = map[string]any{}
			}
			MergePatch(was, inner)
			target[name] = was
		default:
			target[name] = value
		}
	}
}
